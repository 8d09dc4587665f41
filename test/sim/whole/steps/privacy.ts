// What must not spread: ignored files, the files of another group, and what a suspended user does.
import { existsSync, rmSync } from 'node:fs';
import { PEOPLE } from '../story.ts';
import { isWithin } from '../world/disks.ts';
import { GROUP, IN_GROUP, OTHER_GROUP } from '../world/group.ts';
import { begin } from './folders.ts';
import { isUnplugged, type StepKinds, step, withOne } from './step-kind.ts';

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
      if (folder?.mode !== 'two-way' || !existsSync(me.at(`${folder.path}/.mt-kept`))) return;
      // The rule is gone, and only a folder records what it has covered.
      for (const { who, path, hash } of world.disks.files.values()) {
        const content = world.disks.contents.get(hash);
        if (content && who === me.name && !isWithin(path, folder.path)) content.isPrivate = false;
      }
      world.leaks.ignoring.delete(me.name);
      world.counts.release(({ who }) => who === me.name);
      await me.reinstall();
      await begin(world, me, folder.path, GROUP, () =>
        world.run(me, 'sync', { ...IN_GROUP, path: me.at(folder.path) }),
      );
    },
  }),

  /** The suspended user deletes a file and saves a letter. Neither may reach the group. */
  suspension: step({
    feature: 'suspensions',
    weight: 2,
    keepsFiles: true,
    draw: ({ world, me, random, n }) =>
      world.receiverOf(me)?.mode === 'two-way' &&
      withOne(random, world.group.files.keys(), (name) => ({ name, n, off: random.chance(0.5) })),
    async run(world, me, { name, n, off }) {
      const folder = world.receiverOf(me);
      if (folder?.mode !== 'two-way' || !existsSync(me.at(`${folder.path}/.mt-kept`))) return;
      await me.whileSuspended({ isOff: off === true }, () => {
        const path = `${folder.path}/${name}`;
        const isSpare = (world.group.files.get(name)?.copies ?? 0) > 1 && world.disks.at(me.name, path);
        if (isSpare) world.byHand(me, [path], () => rmSync(me.at(path)));
        const letter = `${folder.path}/letter-${n}.key`;
        world.byHand(me, [letter], () => {
          world.disks.write(me, letter, { n }).isPrivate = true;
        });
      });
    },
  }),
};
