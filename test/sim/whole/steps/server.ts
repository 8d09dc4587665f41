// The server is lost, and restored from a backup and the log archive. That loses at most the last 5 seconds, and never
// a freed file.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Computer } from '../world/computer.ts';
import { IN_GROUP } from '../world/group.ts';
import type { ServerBackup } from '../world/server-backup.ts';
import type { World } from '../world/world.ts';
import { isUnplugged, type StepKinds, step } from './step-kind.ts';

const LOST_MS_MAX = 5_000;
/** The delay is a sum of these pauses, which a busy machine stretches. */
const POLL_MS = 25;

export const SERVER_STEPS: StepKinds = {
  back_up: step({
    feature: 'lost-server',
    weight: 12,
    isOffline: true,
    keepsFiles: true,
    draw: ({ world }) => world.computers.has('store') && !world.backup?.exists && {},
    async run(world) {
      if (!world.computers.has('store') || world.backup?.exists) return;
      const backup = world.startBackups();
      if (await untilArchived(world, backup)) backup.make();
    },
  }),

  /** With `free`, the server is lost just after the user has saved and freed a new file. */
  lose_server: step({
    feature: 'lost-server',
    weight: 1.5,
    isOffline: true,
    keepsFiles: true,
    draw: ({ world, random, n }) => world.backup?.exists === true && { n, free: random.chance(0.5) },
    async run(world, me, { n, free }) {
      const { backup, group } = world;
      if (!backup?.exists || !(await untilArchived(world, backup))) return;
      const freed = free ? await saveAndFree(world, me, n) : null;
      const stamp = group.stamp();
      const isStill = world.wasAtRest && !free;
      await world.loseServer();

      await group.read();
      if (freed && !group.files.has(freed)) world.report('lost', `the restore lacks ${freed}, which was freed`);
      if (isStill && group.stamp() !== stamp) world.report('lost', `the restore has ${group.stamp()}, not ${stamp}`);
    },
  }),
};

/** Waits until the archive has all changes so far. @returns false if that has taken too long. */
async function untilArchived(world: World, backup: ServerBackup): Promise<boolean> {
  if (world.bucket) world.bucket.faultCount = 0;
  const { change_index } = await backup.head();
  for (let waitedMs = 0; backup.archivedIndex < change_index; waitedMs += POLL_MS) {
    if (waitedMs > LOST_MS_MAX) {
      world.report('lost', `the archive ends at ${backup.archivedIndex}, and the log at ${change_index}`);
      return false;
    }
    await sleep(POLL_MS);
  }
  return true;
}

/** @returns the file's name if it was freed, and only the bucket has it. */
async function saveAndFree(world: World, me: Computer, n: number): Promise<string | null> {
  const folder = world.receiverOf(me);
  if (!world.bucket || !me.isOnline || folder?.mode !== 'two-way' || isUnplugged(world, me, folder.path)) return null;
  const name = `last-${n}`;
  const path = `${folder.path}/${name}`;
  world.byHand(me, [path], () => world.disks.write(me, path, { n }));
  const { hash } = world.disks.at(me.name, path) ?? {};
  for (let tries = 0; hash && tries < 20 && world.disks.at(me.name, path); tries++) {
    await sleep(2 * POLL_MS);
    if (world.bucket.has(hash)) await world.run(me, 'free', { ...IN_GROUP, paths: [name] }, 1_000);
    await world.observe();
  }
  const holders = [...world.disks.files.values()].filter((file) => file.hash === hash).map(({ who }) => who);
  return `${holders}` === 'store' ? name : null;
}
