// The test gate: runs every test/**/*.test.ts as a process of its own and cannot report a failure as success.
//
//   node test/gate.ts [--long | --release | --portable] [--only TEXT]... [--skip TEXT]... [--repeat N] [--load]
//                     [--root DIR] [--limit SECONDS] [--jobs N] [--share SEED --seconds N] [--results DIR [--failed]]
//
// gate-lists.ts says which files belong to which tier. `--only` finds a file in any tier.
// `--portable`, the default on Windows, leaves out the files that need Unix.
// `--no-skips` fails a file that skips a test, for a machine that is meant to have every tool.
// Container tests run with `--only containers` or MT_REQUIRE_ENGINE=1; with the latter they may not skip.
import { existsSync, globSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { startLoad } from './gate/load.ts';
import { runInPool } from './gate/pool.ts';
import { killAll, runProcess } from './gate/process.ts';
import { type FileResult, hasFailed, printLeftOut, printLogs, printResult } from './gate/report.ts';
import { SavedResults } from './gate/saved-results.ts';
import { Share } from './gate/share.ts';
import { hasFailedSoFar, judge } from './gate/verdict.ts';
import { ALONE, isContainers, isPortable, LISTED, LONGEST, runsPrograms, SET_UPS, tierOf } from './gate-lists.ts';
import { UMASK } from './harness/environment.ts';

/** Many times what a file takes on a quiet machine: only one that hangs meets its limit. */
const UNIT_LIMIT_MS = 400_000;
/** For long files, and those of real programs. */
const LONG_LIMIT_MS = 900_000;
/** For the file that installs and tests several whole clones. */
const SET_UPS_LIMIT_MS = 5_400_000;
/**
 * More failed files than this are no accident, so none of them runs again. `.ci/run` has the same limit for all its
 * stages together.
 */
const FLAKY_FILES_MAX = 2;
/** A floor below this share of the tests would not notice that a whole directory is left out. */
const FLOOR_SHARE_MIN = 0.9;
/** More files at once would compete for the disk. */
const CORES_MAX = 4;
const IN_TURN = { min: 1, max: 1 };

const { values: flags } = parseArgs({
  options: {
    only: { type: 'string', multiple: true, default: [] },
    skip: { type: 'string', multiple: true, default: [] },
    long: { type: 'boolean', default: false },
    release: { type: 'boolean', default: false },
    portable: { type: 'boolean', default: process.platform === 'win32' },
    repeat: { type: 'string' },
    load: { type: 'boolean', default: false },
    root: { type: 'string', default: import.meta.dirname },
    limit: { type: 'string' },
    jobs: { type: 'string' },
    share: { type: 'string' },
    seconds: { type: 'string' },
    results: { type: 'string' },
    'no-skips': { type: 'boolean', default: false },
    failed: { type: 'boolean', default: false },
  },
});
const { root } = flags;
const repeat = countOf('repeat');
const limitSeconds = countOf('limit');
const jobs = countOf('jobs');
const tier = flags.release ? 'release' : flags.long ? 'long' : 'daily';
if (!flags.share !== !flags.seconds) refuse('--share and --seconds need each other.');
if (flags.failed && !flags.results) refuse('--failed needs --results.');
const share = flags.share ? new Share(flags.share, countOf('seconds')! * 1000) : null;
const saved = flags.results ? new SavedResults(flags.results) : null;
const mustHaveEngine = process.env.MT_REQUIRE_ENGINE === '1';

for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.on(signal, () => {
    killAll();
    process.exit(signal === 'SIGINT' ? 130 : 143);
  });
}
process.umask(UMASK);
process.exitCode = await main();

async function main(): Promise<number> {
  const startedAt = performance.now();
  const chosen = chooseFiles();
  const files = flags.portable ? chosen.filter(isPortable) : chosen;
  if (flags.failed && files.length === 0) {
    console.log('No file failed in the last run.\n0 passed, 0 failed');
    return 0;
  }
  using _load = flags.load ? startLoad() : null;
  const first: FileResult[] = [];
  for (let round = 0; round < (repeat ?? 1); round++)
    first.push(...(await (share ? runInOrder(share.order(files)) : runAll(files))).filter((result) => result !== null));
  // `--repeat` looks for rare failures, which a rerun would hide.
  const again = repeat ? [] : await rerun(first.filter(hasFailed));
  const results = first.map(
    (result) => again.find((other) => other.file === result.file && !hasFailed(other)) ?? result,
  );
  const flaky = first.filter((result) => !results.includes(result));

  const leftOut = files.filter((file) => !results.some((result) => result.file === file));
  const problems = problemsOfRun(results);
  const passed = sum(results, (result) => result.passed);
  const failed = sum(results, (result) => result.failed) + problems.length;
  const cpuSeconds = sum([...first, ...again], (result) => result.cpuSeconds ?? 0);
  printLeftOut(leftOut, files.length);
  printLogs([...results, ...again.filter(hasFailed)], flaky);
  if (files.length < chosen.length) {
    console.log(`\nLEFT OUT ${chosen.length - files.length} of ${chosen.length} files, which need Linux or macOS`);
  }
  for (const problem of problems) console.log(`\nFAILED: ${problem}`);
  const seconds = (performance.now() - startedAt) / 1000;
  console.log(
    `\n${files.length - leftOut.length} files in ${seconds.toFixed(1)} s, with ${cpuSeconds.toFixed(1)} CPU s`,
  );
  console.log(`${passed} passed, ${failed} failed`);
  return failed === 0 && passed > 0 ? 0 : 1;
}

function countOf(name: 'repeat' | 'limit' | 'jobs' | 'seconds'): number | undefined {
  const text = flags[name];
  if (text === undefined) return undefined;
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  return refuse(`--${name} takes a whole number from 1, not "${text}".`);
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

/** The longest come first, so that none of them is left alone at the end. */
function chooseFiles(): string[] {
  const wantsContainers = mustHaveEngine || flags.only.some((text) => text.includes('containers'));
  const rank = (file: string) => (LONGEST.has(file) ? 0 : runsPrograms(file) ? 1 : 2);
  return globSync('**/*.test.ts', { cwd: root })
    .map((file) => file.replaceAll('\\', '/'))
    .filter((file) => !file.startsWith('fixtures/'))
    .filter(isSelected)
    .filter((file) => !flags.skip.some((text) => file.includes(text)))
    .filter((file) => !isContainers(file) || wantsContainers)
    .sort()
    .sort((a, b) => rank(a) - rank(b));
}

function isSelected(file: string): boolean {
  if (flags.failed) {
    const last = saved!.get(file);
    return last !== null && hasFailed(last);
  }
  return flags.only.length === 0 ? tierOf(file) === tier : flags.only.some((text) => file.includes(text));
}

/** Runs the files without postponing those that run alone, for which a share would then never have time. */
async function runInOrder(files: readonly string[]): Promise<(FileResult | null)[]> {
  const end = files.findIndex((file) => ALONE.has(file)) + 1;
  return end === 0 ? runAll(files) : [...(await runAll(files.slice(0, end))), ...(await runInOrder(files.slice(end)))];
}

async function runAll(files: readonly string[]): Promise<(FileResult | null)[]> {
  const cores = Math.min(availableParallelism(), CORES_MAX);
  const size = { min: jobs ?? cores + 1, max: jobs ?? 3 * cores };
  const sideBySide = files.filter((file) => !ALONE.has(file) && !isContainers(file));
  const together = await Promise.all([
    runInPool(sideBySide, size, runFirst),
    runInPool(files.filter(isContainers), IN_TURN, runFirst), // each has six containers
  ]);
  const alone = files.filter((file) => ALONE.has(file));
  return [...together.flat(), ...(await runInPool(alone, IN_TURN, runFirst))];
}

/** Returns the saved or the new result of a file's first run, or null if the share has no time for the file. */
async function runFirst(file: string): Promise<FileResult | null> {
  let result = flags.failed ? null : saved?.get(file);
  if (!result) {
    const limitMs = Math.min(limitMsOf(file), Math.ceil(share?.timeLeftMs(file) ?? Number.POSITIVE_INFINITY));
    if (limitMs === 0) return null;
    result = await runFile(file, limitMs);
    if (result.timedOut && limitMs < limitMsOf(file) && !hasFailedSoFar(result)) {
      console.log(`LEFT OUT ${file} (stopped unfinished after ${Math.round(limitMs / 1000)} s)`);
      return null;
    }
    saved?.save(result);
  }
  printResult(result);
  return result;
}

/**
 * Real programs depend on the machine's load, so their files get a second run. Unit tests, simulators and soaks do not.
 */
async function rerun(failures: readonly FileResult[]): Promise<FileResult[]> {
  const files = failures.filter(({ file, isUnsafe }) => runsPrograms(file) && !isUnsafe).map(({ file }) => file);
  if (files.length > FLAKY_FILES_MAX) {
    console.log(
      `\n${files.length} files of real programs failed. That is more than ${FLAKY_FILES_MAX}, so none runs again.`,
    );
    return [];
  }
  if (files.length > 0) console.log(`\nOnce more, alone: ${files.join(', ')}`);
  return runInPool(files, IN_TURN, async (file) => {
    const result = await runFile(file, limitMsOf(file));
    printResult(result);
    return result;
  });
}

function limitMsOf(file: string): number {
  if (limitSeconds) return limitSeconds * 1000;
  if (file === SET_UPS) return SET_UPS_LIMIT_MS;
  const isLong = runsPrograms(file) || tierOf(file) !== 'daily';
  return isLong ? LONG_LIMIT_MS : UNIT_LIMIT_MS;
}

async function runFile(file: string, limitMs: number): Promise<FileResult> {
  const startedAt = performance.now();
  const source = readFileSync(join(root, file), 'utf8');
  const exit = await runProcess(join(root, file), dirname(root), limitMs);
  const verdict = judge(exit, { source, limitMs, skipsForbiddenBy: optionAgainstSkips(file) });
  return { file, ...exit, ...verdict, elapsedMs: performance.now() - startedAt };
}

function problemsOfRun(results: readonly FileResult[]): string[] {
  const listed = root === import.meta.dirname ? [...LISTED] : [];
  const problems = listed
    .filter((file) => !existsSync(join(root, file)))
    .map((file) => `the gate names ${file}, which is gone`);
  if (results.length === 0) problems.push('no test file was found');
  const isWhole =
    results.length > 0 &&
    flags.only.length === 0 &&
    flags.skip.length === 0 &&
    !flags.portable &&
    !repeat &&
    !share &&
    !flags.failed;
  if (isWhole && tier !== 'release' && !results.some(hasFailed)) problems.push(...floorProblems(results));
  return problems;
}

/**
 * Skips count, because each prints its reason, and their number depends on the machine. Container tests are in no tier.
 */
function floorProblems(results: readonly FileResult[]): string[] {
  const count = sum(results, ({ file, passed, skips }) => (isContainers(file) ? 0 : passed + skips.length));
  const floor: number = JSON.parse(readFileSync(join(root, 'floor.json'), 'utf8'))[tier] ?? 0;
  if (count < floor) return [`only ${count} tests ran, test/floor.json asks for ${floor}`];
  if (floor >= Math.floor(FLOOR_SHARE_MIN * count)) return [];
  return [`${count} tests ran, but test/floor.json asks for only ${floor}. Raise its "${tier}" to ${count}`];
}

function sum(results: readonly FileResult[], of: (result: FileResult) => number): number {
  return results.reduce((total, result) => total + of(result), 0);
}

function optionAgainstSkips(file: string): string | null {
  if (flags['no-skips']) return '--no-skips';
  return mustHaveEngine && isContainers(file) ? 'MT_REQUIRE_ENGINE=1' : null;
}
