// What each feature costs through each interface, at two sizes that are ten times apart. Linux only.
//
//   npm run bench -- features [--only 'mt pin|webdav'] [--seed 1] [--files 2000] [--once]
//
// --only: a regular expression for the cases' names (feature-cases.ts). --files: the larger size.
// --once: only the larger size, without its peer or floor, and with the CPU time of each program.
// Each case gets a new group, with a tree that is drawn from the seed (feature-trees.ts). CPU time is that of all
// processes, without the start of `mt`. Growth compares it at the two sizes: 10 is linear, and the run fails above 15.
// The last column compares the real time with a peer's or a floor's. PROFILE=DIRECTORY writes profiles for profile.ts.
import { parseArgs } from 'node:util';
import type { Program } from '../harness/program.ts';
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
    once: { type: 'boolean', default: false },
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

function programsOf({ gateway }: Team): Map<string, Program> {
  const daemons = world.daemons.map(({ name, program }) => [name, program] as const);
  return new Map([['gateway', gateway.program], ...daemons, ['tracker', world.trackers.get(1)!]]);
}

async function measure(work: Work) {
  const logIndex = async () => (await world.status(world.daemons[0]!)).trackers[0]!.last_index!;
  const before = { index: await logIndex(), cpuMs: processorMsOfTree(process.pid), atMs: performance.now() };
  await work();
  const ms = performance.now() - before.atMs;
  return { ms, cpuMs: processorMsOfTree(process.pid) - before.cpuMs, logEntries: (await logIndex()) - before.index };
}

function newScene(team: Team, fileCount: number): Scene {
  const group = `group-${groupCount++}`;
  return new Scene(team, group, drawTree(Number(values.seed), fileCount, group));
}

async function run(team: Team, testCase: Case, fileCount: number) {
  await using scene = newScene(team, fileCount);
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

/** Prints a case's costs at the larger size, by program. */
async function reportOnce(team: Team, testCase: Case): Promise<void> {
  await using scene = newScene(team, large);
  await scene.open(testCase);
  const work = await testCase.prepare(scene);
  const before = [...programsOf(team)].map(([name, { pid }]) => ({ name, pid, cpuMs: processorMsOfTree(pid) }));
  const { ms, cpuMs, logEntries } = await measure(work);
  const parts = before.map(({ name, pid, cpuMs }) => `${name} ${secondsOf(processorMsOfTree(pid) - cpuMs)}`);
  const totals = `${secondsOf(ms)} s, ${logEntries} log entries, ${secondsOf(cpuMs)} CPU s`;
  console.log(`${testCase.name}: ${totals} (${parts.join(', ')})`);
}

async function reportAll(team: Team): Promise<void> {
  console.log(`| seed ${values.seed} | ${small} files, CPU s | ${large}, CPU s | growth | s | log entries | ratio |`);
  console.log('|---|---|---|---|---|---|---|');
  for (const testCase of cases) if (!(await report(team, testCase))) process.exitCode = 1;
}

try {
  const team = await startTeam(world);
  if (values.once) for (const testCase of cases) await reportOnce(team, testCase);
  else await reportAll(team);

  // A program writes its profile only if it is stopped.
  if (process.env.PROFILE) for (const program of programsOf(team).values()) await program.stop();
} finally {
  await world.close();
}
