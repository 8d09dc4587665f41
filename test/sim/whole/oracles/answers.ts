// A command that succeeds has done what it says, and every version that has a seeder can be downloaded.
import { hash as digest } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Computer } from '../world/computer.ts';
import { fileNamed } from '../world/group.ts';
import type { World } from '../world/world.ts';

/** Long enough for a download on a busy machine. */
const DOWNLOAD_MS_MAX = 20_000;
/** How much longer a download may take that reports no problem. */
const SLOW_DOWNLOAD_MS_MAX = 60_000;
const POLL_MS = 200;

/** Runs a command. @returns its result, and the group's files unless they have changed meanwhile. */
export async function withTree<T>(world: World, run: () => Promise<T>): Promise<[T, Map<string, string> | null]> {
  const before = world.group.stamp();
  const result = await run();
  await world.group.read();
  world.scan();
  return [result, world.group.stamp() === before ? world.group.tree() : null];
}

/** Checks that a command has left these files in a directory. */
export function checkTree(
  world: World,
  computer: Computer,
  directory: string,
  wanted: Iterable<readonly [string, string]>,
): void {
  const { disks } = world;
  for (const [name, hash] of wanted) {
    const path = join(directory, name);
    const found = disks.at(computer.name, path)?.hash;
    if (found === hash || !disks.contents.has(hash)) continue;
    world.report('wrong-answer', `${computer.name}/${path} has ${disks.nameOf(found)}, not ${disks.nameOf(hash)}`);
  }
}

/** Downloads each version that has a seeder. Call it at rest, with everybody online. */
export async function checkServed(world: World): Promise<void> {
  const { eve, group, disks } = world;
  const directory = join(eve.home, '..', 'downloads');
  mkdirSync(directory);
  const tried = new Set<string>();
  for (const name of group.names) {
    const versions = await group.versionsOf(name);
    for (const { version, sha1, seeders } of versions) {
      if (seeders === 0 || tried.has(sha1)) continue;
      const about = `${name}@${version}=${disks.nameOf(sha1)}`;
      const destination = join(directory, String(tried.add(sha1).size));
      const isCurrent = version === versions[0]!.version && group.files.get(name)?.sha1 === sha1;
      const request = { ...fileNamed(name), destination, version: isCurrent ? null : version };
      if (!(await world.run(eve, 'download_file', request, DOWNLOAD_MS_MAX)))
        return await explainFailure(world, { name, version, about, destination });
      if (disks.contents.has(sha1) && digest('sha1', readFileSync(destination)) !== sha1)
        world.report('wrong-answer', `eve's download of ${about} has other bytes`);
    }
  }
}

/** A download that is only slow is no violation, if it ends. Neither is one whose seeder has just reported a change. */
async function explainFailure(
  world: World,
  { name, version, about, destination }: { name: string; version: number; about: string; destination: string },
): Promise<void> {
  const isOffered = async (): Promise<boolean> =>
    (await world.group.versionsOf(name)).some((row) => row.version === version && row.seeders > 0);
  if (!(await isOffered())) return;
  const { downloads } = await world.eve.call('show_downloads', {});
  const reason =
    world.refusal === 'CANCELLED' ? downloads.find((row) => row.reason_code === 'NO_SEEDERS')?.reason : world.refusal;
  if (reason) return world.report('unserved', `${about} has a seeder, and its download says: ${reason}`);

  const endMs = performance.now() + SLOW_DOWNLOAD_MS_MAX;
  while (!existsSync(destination) && (await isOffered())) {
    if (performance.now() > endMs)
      return world.report('unserved', `${about} has a seeder, and its download never ends`);
    await sleep(POLL_MS);
  }
}
