// npm run bench -- keeper [--files 100000] [--directories 1]: what a keeper of many files costs. A real tracker, a
// member who shares tiny files, and a keeper that finds the same files in its directory, so that no hour goes by with
// fetching them. Then the keeper is started again and measured, and the member is off.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { MINUTE_MS } from '../../codec/time.ts';
import { until } from '../harness/until.ts';
import { type Daemon, World } from '../harness/world.ts';
import { memoryOf, processorMsOf } from './process-costs.ts';

const { values } = parseArgs({
  options: { files: { type: 'string', default: '100000' }, directories: { type: 'string', default: '1' } },
});
const FILES = Number(values.files);
/** Over which the files are spread; 1: all lie at the top. */
const DIRECTORIES = Number(values.directories);
/** What is promised for 100,000 files. */
const PROMISES = { startMs: 10_000, memoryMib: 200, listMs: 1_000, idleMsPerMinute: 600 };
/** To make the scene: 20 files a second at least. */
const PREPARE = { timeoutMs: 60_000 + FILES * 50, everyMs: 1_000 };
/** The last look at the group after a start is over by then, and its garbage is given back. */
const CALM_MS = 60_000;
const ROUNDS = 5;

async function keptBy(daemon: Daemon): Promise<{ files: number; state: string }> {
  return (await daemon.ok<{ kept: [{ files: number; state: string }] }>('show_kept')).kept[0];
}

async function isComplete(daemon: Daemon): Promise<boolean> {
  const { files, state } = await keptBy(daemon);
  return files === FILES && state === 'complete';
}

/** The median of some runs, in ms: `mt` and its start included. */
async function timeOf(daemon: Daemon, ...command: string[]): Promise<number> {
  const times: number[] = [];
  for (let round = 0; round < ROUNDS; round++) times.push((await daemon.mt(...command)).elapsedMs);
  return times.sort((a, b) => a - b)[Math.floor(ROUNDS / 2)]!;
}

async function makeScene(world: World): Promise<{ kim: Daemon; sharedMs: number; foundMs: number }> {
  await world.startTracker(1);
  const { ann, kim } = await world.people('ann', 'kim');
  await world.group('lab', ann, kim);
  const shared = ann.path('shared');
  const kept = kim.path('kept');
  for (let i = 0; i < FILES; i++) {
    const directory = join(shared, DIRECTORIES === 1 ? '' : `${i % DIRECTORIES}`);
    if (i < DIRECTORIES) mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, `photo-${i}.jpg`), `${i}`);
  }
  execFileSync('cp', ['-r', shared, kept]);
  const watchedAtMs = performance.now();
  await ann.ok('watch', shared, 'lab');
  await ann.ok('wait', 'lab');
  const sharedMs = performance.now() - watchedAtMs;
  await kim.ok('keep', 'lab', kept);
  await until('all files are kept', () => isComplete(kim), PREPARE);
  const foundMs = performance.now() - watchedAtMs - sharedMs;
  await ann.program.stop();
  return { kim, sharedMs, foundMs };
}

const world = new World({ trackerCount: 1 });
try {
  const { kim, sharedMs, foundMs } = await makeScene(world);
  await kim.program.stop();
  const beganAtMs = performance.now();
  await kim.start();
  const readyMs = performance.now() - beganAtMs;
  await until('it knows that all is there', () => isComplete(kim), { ...PREPARE, everyMs: 100 });
  const knowsMs = performance.now() - beganAtMs;
  const listMs = await timeOf(kim, 'list_files', 'lab');
  const keptMs = await timeOf(kim, 'show_kept');
  await sleep(CALM_MS);
  const usedMs = processorMsOf(kim.program.pid);
  await sleep(MINUTE_MS);
  const idleMs = processorMsOf(kim.program.pid) - usedMs;
  const { now, most } = memoryOf(kim.program.pid);
  const rows: [string, number, string, number | null][] = [
    ['sharing them from a watched directory', sharedMs, 'ms', null],
    ['finding them in the directory of the keeper', foundMs, 'ms', null],
    ['start, until it is ready', readyMs, 'ms', PROMISES.startMs],
    ['start, until it has compared all files', knowsMs, 'ms', null],
    ['mt list_files', listMs, 'ms', PROMISES.listMs],
    ['mt show_kept', keptMs, 'ms', PROMISES.listMs],
    ['processor, a minute without changes', idleMs, 'ms', PROMISES.idleMsPerMinute],
    ['memory then', now, 'MiB', PROMISES.memoryMib],
    ['memory at most', most, 'MiB', null],
  ];
  console.log(`A keeper of ${FILES} files:`);
  for (const [what, value, unit, most] of rows) {
    const isMissed = most !== null && value > most;
    if (isMissed) process.exitCode = 1;
    const promise = most === null ? '' : `  (promised: ${most} ${unit}${isMissed ? ', MISSED' : ''})`;
    console.log(`${what.padEnd(44)} ${value.toFixed(0).padStart(7)} ${unit}${promise}`);
  }
} finally {
  await world.close();
}
