// Lets a release write its data with real commands, and then upgrades all of its programs together.
import { orNull } from '../../codec/or-null.ts';
import { Scene } from './folders.ts';
import { BINS } from './program.ts';
import { unpackRelease } from './release.ts';
import type { World } from './world.ts';

/** Starts the trackers and two members from a release, whose `mt` the world then uses. The group is `lab`. */
export async function sceneOfRelease(world: World, release: string): Promise<Scene> {
  world.bins = unpackRelease(release, world.dir);
  await world.startTrackers();
  return new Scene(world, 'lab', await world.people('ann', 'bob'));
}

/** Restarts the trackers and the running daemons as today's. */
export async function upgradeWorld(world: World): Promise<void> {
  const running = world.daemons.filter((daemon) => orNull(() => daemon.program.isRunning));
  await Promise.all(running.map(({ program }) => program.stop()));
  await Promise.all([...world.trackers.values()].map((tracker) => tracker.stop()));
  world.bins = BINS;
  await world.startTrackers();
  await Promise.all(running.map((daemon) => daemon.start()));
}
