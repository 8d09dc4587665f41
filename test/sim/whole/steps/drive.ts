// Reading through the drive: the right bytes or an error with a cause, also from a handle that was opened long ago.
// Saving in it: a folder becomes hidden, and the oracles of every folder judge the result.
import { hash as digest } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { CallError } from '../../../../cli/drive/call-error.ts';
import { isMtError } from '../../../../codec/errors.ts';
import { DirectDrive } from '../../../harness/drive.ts';
import { driveOf } from '../oracles/drives.ts';
import type { Computer } from '../world/computer.ts';
import { isWithin } from '../world/disks.ts';
import { GROUP, IN_GROUP } from '../world/group.ts';
import type { World } from '../world/world.ts';
import { begin } from './folders.ts';
import { type Draw, type StepKinds, step, withOne } from './step-kind.ts';

/** The drive's own timeout is short, and it remembers a failure. So a call without a cause is repeated this long. */
const PATIENCE_MS = 20_000;
const POLL_MS = 250;

/** An ended folder moves up by one level, and must stay in the home. */
const HIDDEN = 'Drives/Hidden';

type Opened = Pick<Computer['driveHandles'][0], 'path' | 'hash' | 'isInItem'>;

export const DRIVE_STEPS: StepKinds = {
  drive_open: step({
    feature: 'drive',
    weight: 3,
    draw({ world: { group }, random }) {
      const label =
        random.chance(0.3) && group.snapshots.size > 0 ? random.pick([...group.snapshots.keys()]) : undefined;
      const tree = (label && group.snapshots.get(label)) || group.tree();
      return withOne(random, tree.keys(), (name) => ({ name, label }));
    },
    async run(world, me, { name, label }) {
      const { group, disks, wasAtRest } = world;
      const hash = label ? group.snapshots.get(label)?.get(name) : wasAtRest && group.tree().get(name);
      const path = label ? `${GROUP}/.mt-snapshots/${label}/${name}` : `${GROUP}/${name}`;
      if (!hash || !disks.contents.has(hash)) return;
      const stamp = group.stamp();
      const opened = { path, hash, isInItem: !label && !group.files.has(name) };
      const handle = await unlessUnavailable(world, me, opened, () => driveOf(me).open(path));
      await group.read();
      if (handle !== null && group.stamp() === stamp) me.driveHandles.push({ handle, ...opened });
    },
  }),

  drive_read: step({
    feature: 'drive',
    weight: 4,
    draw: ({ me }) => me.driveHandles.length > 0 && {},
    async run(world, me) {
      for (const opened of me.driveHandles.splice(0, 2)) await checkHandle(world, me, opened);
    },
  }),

  drive_sync: step({
    feature: 'drive',
    weight: 2,
    draw: ({ world, me }) => !world.receiverOf(me) && {},
    run: (world, me) =>
      world.receiverOf(me) ??
      begin(world, me, HIDDEN, GROUP, () =>
        world.run(me, 'sync_in_drive', { ...IN_GROUP, path: me.at(HIDDEN), yes: true }),
      ),
  }),

  drive_save: step({
    feature: 'drive',
    weight: 8,
    draw: (draw) =>
      withPath(draw, [...draw.paths.filter((path) => !path.includes('/')), ...draw.world.group.files.keys()]),
    run: (world, me, { name, n }) =>
      changeInDrive(world, me, name, (drive, path) => drive.write(path, world.disks.newContent(me, { n }).bytes)),
  }),

  drive_rm: step({
    feature: 'drive',
    weight: 3,
    draw: (draw) => withPath(draw, draw.world.group.files.keys()),
    run: (world, me, { name }) => changeInDrive(world, me, name, (drive, path) => drive.remove(path)),
  }),
};

function withPath({ world, me, random, n }: Draw, names: Iterable<string>) {
  return world.receiverOf(me)?.path === HIDDEN && withOne(random, names, (name) => ({ name, n }));
}

/** Makes a program's change, which the drive may refuse. */
async function changeInDrive(
  world: World,
  me: Computer,
  name: string,
  change: (drive: DirectDrive, path: string) => Promise<void>,
) {
  if (world.receiverOf(me)?.path !== HIDDEN) return;
  const drive = DirectDrive.saving(me.socket);
  world.scan();
  try {
    await change(drive, `${GROUP}/${name}`);
  } catch (error) {
    if (!isExpected(error)) throw error;
    world.trace.push(`    drive: ${error.message}`);
  } finally {
    drive.close();
  }
  world.scan((who, path) => who === me.name && path === `${HIDDEN}/${name}`);
  world.leaks.exposeToFolders(me, `${HIDDEN}/${name}`);
}

function isExpected(error: unknown): error is Error {
  return error instanceof CallError || (isMtError(error) && !isMtError(error, 'INTERNAL', 'PROTOCOL'));
}

async function checkHandle(world: World, me: Computer, { handle, ...opened }: Computer['driveHandles'][0]) {
  const { path, hash } = opened;
  const drive = driveOf(me);
  const bytes = await unlessUnavailable(world, me, opened, () => drive.readHandle(handle));
  drive.files.release(handle);
  if (!bytes) return;
  const got = digest('sha1', bytes);
  const about = `${me.name} read ${world.disks.nameOf(got)} from ${path}`;
  world.trace.push(`    ${about}`);
  if (got !== hash) world.report('wrong-answer', `${about}, which was opened as ${world.disks.nameOf(hash)}`);
  if (world.wasAtRest && bytes.length > 0 && !world.group.members.has(me.name)) world.report('leaked', about);
}

/** Makes a call of a program. @returns null if it fails. That is a violation if nothing explains it. */
async function unlessUnavailable<T>(
  world: World,
  me: Computer,
  file: Opened,
  call: () => Promise<T>,
): Promise<T | null> {
  for (const endMs = performance.now() + PATIENCE_MS; ; await sleep(POLL_MS)) {
    try {
      return await call();
    } catch (error) {
      if (!isExpected(error)) throw error;
      const mustWork = await isAvailable(world, me, file);
      if (mustWork && performance.now() < endMs) continue;
      world.trace.push(`    drive: ${error.message}`);
      if (mustWork)
        world.report('unserved', `${file.path} has a seeder, and ${me.name}'s drive says: ${error.message}`);
      return null;
    }
  }
}

/** Reports whether this member can reach a seeder of the version, or of the item that has it. */
async function isAvailable(world: World, me: Computer, { path, hash, isInItem }: Opened): Promise<boolean> {
  const { group, disks, computers, wasAtRest } = world;
  // A paused folder is listed as a seeder, and so is a daemon that has just stopped.
  const areAllServing = [...computers.values()].every(({ isRunning, isPaused }) => isRunning && !isPaused);
  if (!wasAtRest || !areAllServing || !group.members.has(me.name)) return false;
  const inGroup = path.replace(/^[^/]+\/(\.mt-snapshots\/[^/]+\/)?/, '');
  // A handle inside an item reads that item. Once the item is unpacked, the file of the same path is another content.
  const names = [...group.names].filter((name) => isWithin(inGroup, name) && !(isInItem && name === inGroup));
  const versions = (await Promise.all(names.map((name) => group.versionsOf(name)))).flat();
  return versions.some(({ sha1, seeders }) => seeders > 0 && disks.partsOf(sha1).includes(hash));
}
