// What must not spread: ignored files, the files of another group, and what a user does during an absence.
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { HOUR_MS } from '../../../../codec/time.ts';
import { PEOPLE } from '../story.ts';
import type { Computer } from '../world/computer.ts';
import { isWithin } from '../world/disks.ts';
import { GROUP, IN_GROUP, OTHER_GROUP } from '../world/group.ts';
import type { World } from '../world/world.ts';
import { DOWNLOAD_STEPS } from './downloads.ts';
import { begin } from './folders.ts';
import { admit, MEMBER_STEPS } from './members.ts';
import { isUnplugged, type StepKinds, step, withOne } from './step-kind.ts';

const POLL_MS = 50;
/** The time that a folder gets to publish a file that it should not. */
const SCAN_MS = 2_000;
/** Added to a step's number for its second content. No story has this many steps. */
const SECOND_CONTENT = 100_000;

export const PRIVACY_STEPS: StepKinds = {
  ignore: step({
    feature: 'ignore',
    weight: 4,
    keepsFiles: true,
    draw: ({ world, me, random }) =>
      world.receiverOf(me) && !world.leaks.ignoring.has(me.name) && { local: random.chance(0.5) },
    async run(world, me, { local }) {
      const request = { ...IN_GROUP, add: ['*.key'], remove: [], local: local === true };
      if (!(await world.run(local ? me : world.eve, 'ignore', request))) return;
      for (const name of local ? [me.name] : PEOPLE) world.leaks.ignoring.add(name);
    },
  }),

  write_private: step({
    feature: 'ignore',
    weight: 4,
    isOffline: true,
    draw: ({ world, me, random, n }) =>
      world.leaks.ignoring.has(me.name) && { name: random.pick(['x.key', 'd/x.key']), n },
    run(world, me, { name, n }) {
      const folder = world.receiverOf(me);
      if (!folder || !world.leaks.ignoring.has(me.name) || isUnplugged(world, me, folder.path)) return;
      const path = `${folder.path}/${name}`;
      world.byHand(me, [path], () => {
        world.disks.write(me, path, { n }).isPrivate = true;
      });
    },
  }),

  /** The owner removes the group's rule, and adds it again. No member's private file is published in between. */
  renew_rule: step({
    feature: 'ignore',
    weight: 2,
    keepsFiles: true,
    draw: ({ world, me }) => world.receiverOf(me) && PEOPLE.every((name) => world.leaks.ignoring.has(name)) && {},
    async run(world, me) {
      const change = (add: string[], remove: string[]) =>
        world.run(world.eve, 'ignore', { ...IN_GROUP, add, remove, local: false });
      if (!(await change(['*.key'], []))) return;
      const running = PEOPLE.map((name) => world.computers.get(name)!).filter(({ isRunning }) => isRunning);
      for (const computer of running) await world.run(computer, 'wait_for_folder', IN_GROUP, SCAN_MS);
      await change([], ['*.key']);
      await world.run(me, 'wait_for_folder', IN_GROUP, SCAN_MS);
      await change(['*.key'], []);
    },
  }),

  /** A project whose .gitignore lists a dot name appears in a running folder. That file then loses its line. */
  add_project: step({
    feature: 'ignore',
    weight: 2,
    draw: ({ world, me, n }) => world.receiverOf(me)?.mode === 'two-way' && { n },
    async run(world, me, { n }) {
      const folder = world.receiverOf(me);
      if (folder?.mode !== 'two-way' || isUnplugged(world, me, folder.path)) return;
      // The oracles know only generated contents, so they must not see the .gitignore.
      if (!(await world.run(me, 'ignore', { ...IN_GROUP, add: ['.gitignore'], remove: [], local: true }))) return;
      const secret = `${folder.path}/.env${n}.key`;
      const gitignore = me.at(`${folder.path}/.gitignore`);
      world.byHand(me, [secret], () => {
        world.disks.write(me, secret, { n }).isPrivate = true;
      });
      writeFileSync(gitignore, '.env*\n');
      const isScanned = await world.run(me, 'wait_for_folder', IN_GROUP, SCAN_MS);
      if (!isScanned) world.byHand(me, [secret], () => rmSync(me.at(secret)));
      rmSync(gitignore);
    },
  }),

  sync_other: step({
    feature: 'other-group',
    weight: 4,
    keepsFiles: true,
    draw: ({ me }) => me.name !== 'cat' && !me.folders.some(({ group }) => group === OTHER_GROUP) && {},
    run: (world, me) =>
      begin(world, me, 'Side', OTHER_GROUP, () =>
        world.run(me, 'sync', { group_id: OTHER_GROUP, path: me.at('Side') }),
      ),
  }),

  /** The data directory is lost, and the folder is brought back. Its private files stay private. */
  reinstall: step({
    feature: 'reinstalls',
    weight: 2,
    draw: ({ world, me }) => world.receiverOf(me)?.mode === 'two-way' && {},
    async run(world, me) {
      const folder = world.receiverOf(me);
      if (folder?.mode === 'two-way' && existsSync(me.at(`${folder.path}/.mt-kept`))) await reinstall(world, me);
    },
  }),

  /**
   * The same with a watch, which must not start. With `fetch`, the user first downloads its published file. With
   * `retire`, the old computer is retired.
   */
  reinstall_watch: step({
    feature: 'reinstalls',
    weight: 2,
    draw: ({ world, me, random, n }) =>
      mayLoseWatch(world, me) && { n, fetch: random.chance(0.5), retire: random.chance(0.5) },
    async run(world, me, { n, fetch, retire }) {
      const path = `Scan${n}`;
      const name = `scan${n}`;
      const watch = (yes: boolean) =>
        begin(world, me, path, GROUP, () => world.run(me, 'watch', { ...IN_GROUP, path: me.at(path), yes }));
      if (!mayLoseWatch(world, me)) return;
      world.byHand(me, [path], () => world.disks.write(me, `${path}/${name}`, { n }));
      if (!(await watch(true)) || !(await isPublishedSoon(world, name))) return;
      if (!(await world.run(me, 'ignore', { ...IN_GROUP, add: ['*.key'], remove: [], local: true }))) return;
      const secret = `${path}/x.key`;
      world.byHand(me, [secret], () => {
        world.disks.write(me, secret, { n: n + SECOND_CONTENT }).isPrivate = true;
      });

      const download = { name, to: `dl/${name}` };
      const other = PEOPLE.map((who) => world.computers.get(who)!).find((one) => one !== me && one.isOnline);
      if (fetch && other) await DOWNLOAD_STEPS.get!.run(world, other, download);
      await reinstall(world, me, path);
      if (fetch) await DOWNLOAD_STEPS.get!.run(world, me, download);
      if (retire) await me.retireFormerInstallations();
      // If it starts, the oracle of leaks judges what it publishes.
      if (await watch(false)) return;
      world.byHand(me, [secret], () => rmSync(me.at(secret)));
      await watch(true);
    },
  }),

  /** A backup has the file names of every group, so it must be refused in a folder or a watch. */
  back_up_into: step({
    feature: 'other-group',
    weight: 1,
    isOffline: true,
    keepsFiles: true,
    draw: ({ me, random }) => withOne(random, me.folders, ({ path }) => ({ path })),
    async run(world, me, { path }) {
      const folder = me.folders.find((other) => other.path === path);
      const isInPlace = folder && existsSync(me.at(folder.mode === 'send' ? path : `${path}/.mt-kept`));
      if (isInPlace && (await me.tryBackUp(`${path}/lab.backup`)))
        world.report('leaked', `a backup was written into ${me.name}'s ${path}`);
    },
  }),

  suspension: { ...absence((_, me, isOff, work) => me.whileSuspended({ isOff }, work)), keepsFiles: true },

  retirement: { ...absence((_, me, isOff, work) => me.whileRetired({ isOff }, work)), keepsFiles: true },

  /** The user is removed, and then accepts a new invitation on this computer. */
  reinvitation: absence(async (world, me, isOff, work) => {
    if (isOff) await me.stop();
    await MEMBER_STEPS.be_removed!.run(world, me, {});
    if (!world.group.members.has(me.name)) work();
    if (isOff) await me.start();
    const invitation = await world.run(world.eve, 'invite', { ...IN_GROUP, uses: 1, life_ms: HOUR_MS });
    if (invitation) await admit(world, me.name, () => world.run(me, 'join', { code: invitation.code, user: null }));
  }),
};

/** Returns a step in which the absent user deletes a file and saves a letter. Neither may reach the group. */
function absence(during: (world: World, me: Computer, isOff: boolean, work: () => void) => Promise<void>) {
  return step({
    feature: 'absences',
    weight: 1.5,
    draw: ({ world, me, random, n }) =>
      world.receiverOf(me)?.mode === 'two-way' &&
      withOne(random, world.group.files.keys(), (name) => ({ name, n, off: random.chance(0.5) })),
    async run(world, me, { name, n, off }) {
      const folder = world.receiverOf(me);
      if (folder?.mode !== 'two-way' || !existsSync(me.at(`${folder.path}/.mt-kept`))) return;
      await during(world, me, off === true, () => {
        const path = `${folder.path}/${name}`;
        const isSpare = (world.group.files.get(name)?.copies ?? 0) > 1 && world.disks.at(me.name, path);
        if (isSpare) world.byHand(me, [path], () => rmSync(me.at(path)));
        const letter = `${folder.path}/letter-${n}.key`;
        world.byHand(me, [letter], () => {
          world.disks.write(me, letter, { n }).isPrivate = true;
        });
      });
    },
  });
}

function mayLoseWatch(world: World, me: Computer): boolean {
  const folder = world.receiverOf(me);
  return !folder || (folder.mode === 'two-way' && existsSync(me.at(`${folder.path}/.mt-kept`)));
}

/** Replaces the daemon, and brings its folder back. @param watched a directory whose files stay private too. */
async function reinstall(world: World, me: Computer, watched?: string): Promise<void> {
  const folder = world.receiverOf(me);
  // The rule is gone, and only a folder records what it has covered.
  for (const { who, path, hash } of world.disks.files.values()) {
    const content = world.disks.contents.get(hash);
    const isCovered = [folder?.path, watched].some((root) => root && isWithin(path, root));
    if (content && who === me.name && !isCovered) content.isPrivate = false;
  }
  world.leaks.ignoring.delete(me.name);
  world.counts.release(({ who }) => who === me.name);
  await me.reinstall();
  if (!folder) return;
  await begin(world, me, folder.path, GROUP, () =>
    world.run(me, 'sync', { ...IN_GROUP, path: me.at(folder.path), yes: true }),
  );
}

/** A reader's watch publishes nothing. */
async function isPublishedSoon(world: World, name: string): Promise<boolean> {
  for (let tries = 0; tries < 40 && !world.group.files.has(name); tries++) {
    await sleep(POLL_MS);
    await world.observe();
  }
  return world.group.files.has(name);
}
