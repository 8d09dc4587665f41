// What each feature costs through each interface, at two sizes that are ten times apart. Linux only.
//
//   npm run bench -- features [--only 'mt pin|webdav'] [--seed 1] [--files 2000]
//
// --only: a regular expression for the cases' names (feature-cases.ts). --files: the larger size.
// Each case gets a new group, with a tree that is drawn from the seed (feature-trees.ts). CPU time is that of all
// processes, without the start of `mt`. Growth compares it at the two sizes: 10 is linear, and the run fails above 15.
// The last column compares the real time with a peer's or a floor's. PROFILE=DIRECTORY writes profiles for profile.ts.
import { parseArgs } from 'node:util';
import { World } from '../harness/world.ts';
import { CASES, type Case, type Work } from './feature-cases.ts';
import { Scene, startTeam, type Team } from './feature-scene.ts';
import { drawTree } from './feature-trees.ts';
import { processorMsOfTree } from './process-costs.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    seed: { type: 'string', default: '1' },
    files: { type: 'string', default: '2000' },
  },
});
const GROWTH_MAX = 15;
/** Less CPU time than this is noise, so growth is measured from here. */
const CPU_MS_MIN = 50;

const cases = CASES.filter(({ name }) => new RegExp(values.only).test(name));
if (cases.length === 0) throw new Error(`No case's name matches "${values.only}"`);
const large = Number(values.files);
const small = Math.ceil(large / 10);

const world = new World({ trackerCount: 1 });
if (process.env.PROFILE) world.env.NODE_OPTIONS = `--cpu-prof --cpu-prof-dir=${process.env.PROFILE}`;
let groupCount = 0;

async function measure(work: Work) {
  const logIndex = async () => (await world.status(world.daemons[0]!)).trackers[0]!.last_index!;
  const before = { index: await logIndex(), cpuMs: processorMsOfTree(process.pid), atMs: performance.now() };
  await work();
  const ms = performance.now() - before.atMs;
  return { ms, cpuMs: processorMsOfTree(process.pid) - before.cpuMs, logEntries: (await logIndex()) - before.index };
}

async function run(team: Team, testCase: Case, fileCount: number) {
  const group = `group-${groupCount++}`;
  await using scene = new Scene(team, group, drawTree(Number(values.seed), fileCount, group));
  await scene.open(testCase);
  const ours = await measure(await testCase.prepare(scene));
  const baseline = fileCount === large ? await measure(await testCase.baseline[1](scene)) : ours;
  return { ...ours, ratio: ours.ms / baseline.ms };
}

const secondsOf = (ms: number): string => (ms / 1_000).toFixed(2);

/** Prints a case's row. @returns whether its growth is at most linear. */
async function report(team: Team, testCase: Case): Promise<boolean> {
  const few = await run(team, testCase, small);
  const many = await run(team, testCase, large);
  const growth = many.cpuMs / Math.max(few.cpuMs, CPU_MS_MIN);
  const cells = [
    testCase.name,
    secondsOf(few.cpuMs),
    secondsOf(many.cpuMs),
    growth > GROWTH_MAX ? `**${growth.toFixed(1)}**` : growth.toFixed(1),
    secondsOf(many.ms),
    many.logEntries,
    `${many.ratio.toFixed(1)} × ${testCase.baseline[0]}`,
  ];
  console.log(`| ${cells.join(' | ')} |`);
  return growth <= GROWTH_MAX;
}

try {
  const team = await startTeam(world);
  console.log(`| seed ${values.seed} | ${small} files, CPU s | ${large}, CPU s | growth | s | log entries | ratio |`);
  console.log('|---|---|---|---|---|---|---|');
  for (const testCase of cases) if (!(await report(team, testCase))) process.exitCode = 1;

  // A program writes its profile only if it is stopped.
  const programs = [team.gateway.program, ...world.daemons.map(({ program }) => program), ...world.trackers.values()];
  if (process.env.PROFILE) for (const program of programs) await program.stop();
} finally {
  await world.close();
}
