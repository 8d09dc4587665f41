// The server's store as a daemon that is started by hand, in a world with open registration.
import * as assert from 'uvu/assert';
import type { Daemon, World } from './world.ts';

/** Runs a subcommand of `mt trackerd`, which must succeed. @returns its JSON output. */
export async function trackerd(world: World, ...words: string[]): Promise<string> {
  const program = world.spawn(words[0]!, world.bins.trackerd, [
    ...words,
    '--tracker-info',
    world.trackerInfo,
    '--json',
  ]);
  assert.is((await program.exit()).code, 0, program.stderr);
  return program.stdout;
}

export async function startStore(world: World, name: string): Promise<Daemon> {
  const store = await world.daemon(name).start();
  await store.ok('join', JSON.parse(await trackerd(world, 'store_code')).code);
  return store;
}

/** Creates a team group, and admits it to the store with the cluster key. */
export async function createStoredGroup(world: World, owner: Daemon, group: string): Promise<void> {
  await owner.ok('create_group', group, '--team');
  await trackerd(world, 'groups', 'store', group);
}
