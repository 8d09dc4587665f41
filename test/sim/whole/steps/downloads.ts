// download_file of one file or item, and the commands for a download that has not ended.
import { mkdirSync } from 'node:fs';
import { basename, dirname, relative } from 'node:path';
import { checkTree } from '../oracles/answers.ts';
import type { Computer } from '../world/computer.ts';
import { fileNamed, OTHER_GROUP } from '../world/group.ts';
import type { World } from '../world/world.ts';
import {
  BRIEF_MS,
  type Draw,
  isUnplugged,
  type StepKind,
  type StepKinds,
  step,
  waitMsFor,
  withOne,
} from './step-kind.ts';

type Get = {
  name: string;
  to: string;
  version?: number | undefined;
  update?: boolean;
  force?: boolean;
  detach?: boolean;
};

export const DOWNLOAD_STEPS: StepKinds = {
  get: step({ feature: 'singles', weight: 10, keepsFiles: true, draw: drawGet, run: get }),

  /** Downloads into the working directory, which is another group's folder. The oracle of leaks judges that. */
  get_unnamed: step({
    feature: 'singles',
    weight: 1,
    keepsFiles: true,
    draw: ({ world, me, random }) =>
      me.folders.some(({ group }) => group === OTHER_GROUP) &&
      withOne(random, world.group.files.keys(), (name) => ({ name })),
    async run(world, me, { name }) {
      const folder = me.folders.find(({ group }) => group === OTHER_GROUP);
      if (!folder || isUnplugged(world, me, folder.path)) return;
      const request = { ...fileNamed(name), destination: me.at(folder.path), is_named: false, update: true };
      await world.run(me, 'download_file', request, BRIEF_MS);
    },
  }),

  /** Begins a download that a rate limit keeps from ending, and pauses it. */
  get_paused: step({
    feature: 'paused-downloads',
    weight: 4,
    keepsFiles: true,
    draw: (draw) => drawGet(draw, 0.8),
    async run(world, me, args) {
      await me.call('limits', { up: null, down: 1, scope: 'all' });
      await get(world, me, { ...args, detach: true });
      await world.run(me, 'pause_download', fileNamed(args.name));
      await me.call('limits', { up: null, down: 0 });
    },
  }),

  pause_download: onDownload('pause_download', 0.5),
  resume_download: onDownload('resume_download', 1.5),
  cancel_download: onDownload('cancel_download', 1.5),
};

function onDownload(method: 'pause_download' | 'resume_download' | 'cancel_download', weight: number): StepKind {
  return step({
    feature: 'paused-downloads',
    weight,
    keepsFiles: true,
    draw: ({ me, random }) => withOne(random, me.unfinished.keys(), (name) => ({ name })),
    run: (world, me, { name }) => world.run(me, method, fileNamed(name)),
  });
}

function drawGet({ world, me, random, has }: Draw, versionChance = 0.4): Get | undefined {
  const { group } = world;
  const isRepeat = me.unfinished.size > 0 && random.chance(0.7);
  const names = isRepeat ? me.unfinished.keys() : random.chance(0.95) ? group.files.keys() : group.names;
  return withOne(random, names, (name) => {
    const directories = ['dl', 'dl', 'dl', 'dl2', 'src', ...(has('nesting') ? ['Team', 'out/d'] : [])];
    const to = isRepeat ? me.unfinished.get(name)! : `${random.pick(directories)}/${basename(name)}`;
    const newest = group.files.get(name)?.version ?? 2;
    const version =
      has('versions') && newest > 1 && random.chance(versionChance) ? random.int(1, newest - 1) : undefined;
    return { name, to, version, update: random.chance(0.7), force: random.chance(0.1), detach: random.chance(0.05) };
  });
}

/** Prepares a download's destination. @returns false if its disk is unplugged. */
export function prepareDestination(world: World, me: Computer, to: string): boolean {
  if (isUnplugged(world, me, to)) return false;
  world.byHand(me, [], () => mkdirSync(dirname(me.at(to)), { recursive: true }));
  return true;
}

async function get(world: World, me: Computer, { name, to, version, ...flags }: Get): Promise<void> {
  const { group, disks } = world;
  if (!prepareDestination(world, me, to)) return;
  world.counts.onSharing(me.name, name);
  const before = await group.versionsOf(name);
  const wanted = before.find((row) => row.version === (version ?? group.files.get(name)?.version));
  const isItem = before.some(({ sha1 }) => !disks.contents.has(sha1));
  world.losses.onDownload(me.name, to, isItem ? 'whole' : flags.force ? 'force' : 'update');

  const { update = false, force = false, detach = false } = flags;
  const request = { ...fileNamed(name), destination: me.at(to), version: version ?? null, update, force, detach };
  const result = await world.run(
    me,
    'download_file',
    request,
    wanted?.seeders ? waitMsFor(world, [wanted.sha1]) : BRIEF_MS,
  );
  if (result ? result.state !== 'complete' : world.refusal === 'CANCELLED') me.unfinished.set(name, to);
  if (result?.state !== 'complete') return;
  me.unfinished.delete(name);

  world.scan();
  const path = relative(me.home, result.destination);
  if (world.folderAround(me, path)) return;
  checkTree(world, me, path, disks.items.get(result.sha1) ?? [['', result.sha1]]);
  if (wanted && world.wasAtRest && result.sha1 !== wanted.sha1) {
    await group.read();
    if (group.files.get(name)?.sha1 !== result.sha1 || version !== undefined)
      world.report('wrong-answer', `download_file gave ${disks.nameOf(result.sha1)}, not ${disks.nameOf(wanted.sha1)}`);
  }
  world.counts.onShared(me, { name, hash: result.sha1, path });
}
