// npm run test:limits: the floods of SECURITY.md at their full size. Takes some minutes, and prints a table. A flood at
// a tracker that misses the latency target runs again, alternately on this build and on a release (verdict.ts).
//
//   --only TEXT   the floods whose name has it, such as `tracker` or `daemon`
//   --compare     compares with the release even if the target is met
import { parseArgs } from 'node:util';
import { LAST_RELEASE, unpackRelease } from '../harness/release.ts';
import { inWorld } from '../harness/world.ts';
import type { CrowdOptions, CrowdReport } from './crowd.ts';
import { atDaemon, atTracker, honest, type Outcome } from './scenes.ts';
import { isRegression, medianOf, meetsTarget, RATIO_MAX } from './verdict.ts';

/** It met the target on a faster processor. It stays fixed, so that small regressions add up until they fail. */
const RELEASE = LAST_RELEASE;
const ROUND_COUNT = 5;
const { values } = parseArgs({ options: { only: { type: 'string', default: '' }, compare: { type: 'boolean' } } });
const regressions: string[] = [];
const rows: Outcome[] = [];
const done = ({ done }: CrowdReport) => done;

type Scene = [Pick<CrowdOptions, 'mode' | 'count'>, (report: CrowdReport) => boolean];
const SCENES: readonly Scene[] = [
  [{ mode: 'idle', count: 1 }, done],
  [{ mode: 'half', count: 10_000 }, done],
  [{ mode: 'slow', count: 2_000 }, ({ closed }) => closed > 100],
  [{ mode: 'begun', count: 500 }, ({ closed }) => closed >= 500],
  [{ mode: 'flood', count: 8 }, done],
  [{ mode: 'deaf', count: 50 }, done],
  [{ mode: 'logins', count: 8 }, done],
  [{ mode: 'writes', count: 4 }, ({ open }) => open === 4],
  [{ mode: 'manifests', count: 4 }, ({ open }) => open === 4],
  [{ mode: 'idle', count: 10_000 }, ({ open }) => open >= 10_000],
];

const show = (outcome: Outcome) => {
  rows.push(outcome);
  console.log(JSON.stringify(outcome));
};
for (const scene of SCENES) {
  const [{ count, mode }] = scene;
  if (!`${count} ${mode} at a tracker`.includes(values.only)) continue;
  const first = await floodTracker(scene, null);
  if (meetsTarget(first) && !values.compare) show(first);
  else await compareWithRelease(scene);
}
for (const [mode, count] of [
  ['peers', 2_000],
  ['sponges', 100],
] as const) {
  if (!`${count} ${mode} at a daemon`.includes(values.only)) continue;
  await inWorld(async (world) => {
    await world.startTracker(1);
    show(await atDaemon(world, mode, count));
  }, 1)();
}

console.table(rows);
for (const scene of regressions) {
  console.error(
    `${scene}: other users' commands miss the target, and take over ${RATIO_MAX} times as long as on ${RELEASE}`,
  );
}
process.exitCode = regressions.length > 0 ? 1 : 0;

/** Runs one flood on a new tracker. @param release null for this build. */
async function floodTracker([options, gathered]: Scene, release: string | null): Promise<Outcome> {
  let outcome: Outcome | undefined;
  await inWorld(async (world) => {
    if (release) world.bins = unpackRelease(release, world.dir);
    await world.startTracker(1);
    await world.allowManyGroups();
    const member = await honest(world);
    outcome = await atTracker(world, member, options, gathered);
    member.close();
  }, 1)();
  return outcome!;
}

async function compareWithRelease(scene: Scene): Promise<void> {
  const ofBuild: Outcome[] = [];
  const ofRelease: Outcome[] = [];
  for (let round = 0; round < ROUND_COUNT; round++) {
    ofRelease.push(await floodTracker(scene, RELEASE));
    ofBuild.push(await floodTracker(scene, null));
  }
  const build = { ...ofBuild[0]!, ...medianOf(ofBuild) };
  const release = { ...ofRelease[0]!, ...medianOf(ofRelease), scene: `${build.scene} on ${RELEASE}` };
  show(build);
  show(release);
  if (isRegression(build, release)) regressions.push(build.scene);
}
