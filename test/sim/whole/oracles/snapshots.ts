// A snapshot that has succeeded survives the next edit, and can be fetched.
import { join } from 'node:path';
import { IN_GROUP } from '../world/group.ts';
import type { World } from '../world/world.ts';

/** Long enough for a download on a busy machine. */
const DOWNLOAD_MS_MAX = 20_000;

/** Checks a snapshot without unsecured files, just after one edit. @param files the hash of each path. */
export async function checkSnapshot(world: World, name: string, files: ReadonlyMap<string, string>): Promise<void> {
  const { disks, eve, group, wasAtRest } = world;
  const computers = [...world.computers.values()].filter((computer) => group.members.has(computer.name));
  // Nobody edits a keeper's files, so it counts on record. Deleting them by hand is a second act of a user.
  const keepers = computers.filter((computer) => world.receiverOf(computer)?.mode === 'receive');
  if (keepers.some(({ isOnline, isPaused }) => !wasAtRest || !isOnline || isPaused)) return;

  const isOnDisk = (hash: string): boolean => computers.some((computer) => disks.has(computer.name, hash));
  for (const [path, hash] of files) {
    // A scan can miss a file that a daemon's thread is moving.
    if (!isOnDisk(hash)) world.scan();
    if (disks.contents.has(hash) && !isOnDisk(hash))
      return world.report('lost', `one edit has destroyed ${path}=${disks.nameOf(hash)} of the snapshot ${name}`);
  }

  if (!computers.every(({ isOnline, isPaused }) => isOnline && !isPaused)) return;
  const request = { ...IN_GROUP, name, directory: join(eve.home, '..', `snapshot-${name}`) };
  if (!(await world.run(eve, 'download_snapshot', request, DOWNLOAD_MS_MAX)) && world.refusal !== 'CANCELLED')
    world.report('unserved', `the snapshot ${name} cannot be fetched after one edit: ${world.refusal}`);
}
