// npm run bench -- large [--files 1000000] [--idle 60] [--settle 100]: a folder of generated files of 0.1 to 4 KB, 20
// files for every 3 directories, between two real daemons and one tracker with its default limits. Meanwhile a third
// user lists groups ten times a second.
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { PRIVATE_DIRECTORY } from '../../daemon/folder/rules/ignore.ts';
import { describe } from '../harness/mt.ts';
import { until } from '../harness/until.ts';
import { type Daemon, World } from '../harness/world.ts';
import { median } from './side-by-side.ts';
import { cpuSeconds, peakMiB } from './transfer-scenarios.ts';

const { values } = parseArgs({
  options: {
    files: { type: 'string', default: '1000000' },
    idle: { type: 'string', default: '60' },
    // Links between peers stay open for 90 s after a transfer.
    settle: { type: 'string', default: '100' },
  },
});
const FILES = Number(values.files);
const WAIT = { timeoutMs: 7_200_000, everyMs: 500 };
const run = promisify(execFile);

function pathOf(index: number): string {
  const directory = Math.floor(index * 0.15);
  return `package-${Math.floor(directory / 1_000)}/module-${directory}/file-${index}.js`;
}

function contentOf(index: number): string {
  return `${index}\n`.padEnd(100 + ((index * 7_919) % 3_900), 'export const value = 1;\n');
}

async function isUpToDate(daemon: Daemon): Promise<boolean> {
  const answer = await daemon.ok('sync').catch((error) => console.error(error.message));
  return answer?.synced[0].status === 'up_to_date';
}

const world = new World({ trackerCount: 1 });
if (process.env.PROFILE) world.env.NODE_OPTIONS = `--cpu-prof --cpu-prof-dir=${process.env.PROFILE}`;
let tracker = await world.startTracker(1);
const { ann, bob, carl } = await world.people('ann', 'bob', 'carl');
const pids = (): number[] => [ann.program.pid, bob.program.pid, tracker.pid];
const print = (name: string, figures: string): void => console.log(`| ${name} | ${figures} |`);
const secondsSince = (beganMs: number): string => `${((performance.now() - beganMs) / 1000).toFixed(1)} s`;
const costOf = (pid: number): string => `${cpuSeconds(pid)} CPU s, ${peakMiB(pid)} MiB`;

function residentMiB(pid: number): number {
  return Math.round(Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1024);
}

function createFiles(): void {
  let directory = '';
  for (let index = 0; index < FILES; index++) {
    const path = ann.path('Team', pathOf(index));
    if (dirname(path) !== directory) mkdirSync(dirname(path), { recursive: true });
    directory = dirname(path);
    writeFileSync(path, contentOf(index));
  }
}

/** Seconds, and the CPU seconds of the sender, the receiver and the tracker. */
async function timed(work: () => Promise<unknown>): Promise<string> {
  const beganMs = performance.now();
  const before = pids().map(cpuSeconds);
  await work();
  const cpu = pids().map((pid, index) => (cpuSeconds(pid) - before[index]!).toFixed(2));
  return `${secondsSince(beganMs)}, ${cpu.join(' + ')} CPU s`;
}

async function firstSync(): Promise<void> {
  const latenciesMs: number[] = [];
  let isSyncing = true;
  let failedCount = 0;
  const probing = (async () => {
    for (; isSyncing; await sleep(100)) {
      const beganMs = performance.now();
      await carl.ok('list_groups').catch(() => failedCount++);
      latenciesMs.push(performance.now() - beganMs);
    }
  })();
  const showProgress = (): void => {
    const samples = Array.from({ length: 100 }, (_, percent) => pathOf(Math.floor((FILES * percent) / 100)));
    const percent = samples.filter((path) => existsSync(bob.path('Team', path))).length;
    console.error(`${percent} % of the files have arrived, ${pids().map(cpuSeconds).join(' + ')} CPU s`);
  };
  const progress = setInterval(showProgress, 60_000).unref();
  const figures = await timed(async () => {
    for (const one of [ann, bob]) {
      // With --quiet, the command does not count the files first.
      const result = await one.mt('sync', 'team', one.path('Team'), '--quiet');
      if (result.code !== 0) throw new Error(`mt sync: ${describe(result)}`);
    }
    // A status costs more while many files are pending, so the disk is polled first.
    let arrived = 0;
    const haveArrived = (): boolean => {
      while (arrived < FILES && existsSync(bob.path(`Team/${pathOf(arrived)}`))) arrived += 100;
      return arrived >= FILES;
    };
    await until('the files have arrived', haveArrived, WAIT);
    for (const one of [ann, bob]) await until('the folder is up to date', () => isUpToDate(one), WAIT);
  });
  isSyncing = false;
  clearInterval(progress);
  await probing;
  latenciesMs.sort((a, b) => a - b);
  print(`first sync of ${FILES} files`, figures);
  const p99 = latenciesMs[Math.floor(latenciesMs.length * 0.99)]!;
  const longest = latenciesMs.at(-1)!;
  print(
    "another user's command meanwhile",
    `p99 ${p99.toFixed(0)} ms, at most ${longest.toFixed(0)} ms, ${failedCount} failed`,
  );
  print('log entries', String((await world.status(carl)).trackers[0]!.last_index));
  print('resident memory at its end', `${pids().map(residentMiB).join(', ')} MiB`);
  print('peak memory', `${pids().map(peakMiB).join(', ')} MiB`);
}

/** Edits a file. @returns a function that waits until the other daemon has replaced its copy. */
function edit(index: number, from: Daemon, to: Daemon): () => Promise<unknown> {
  const [source, target] = [from, to].map((one) => one.path('Team', pathOf(index))) as [string, string];
  const { ino } = statSync(target);
  writeFileSync(source, `edited by ${from.name}`);
  const hasArrived = (): boolean => (statSync(target, { throwIfNoEntry: false })?.ino ?? ino) !== ino;
  return () => until('the edit has arrived', hasArrived, { ...WAIT, everyMs: 5 });
}

async function editSeconds(index: number): Promise<number> {
  const beganMs = performance.now();
  await edit(index, ann, bob)();
  return (performance.now() - beganMs) / 1000;
}

async function restartTracker(): Promise<void> {
  await tracker.stop();
  const beganMs = performance.now();
  tracker = await world.startTracker(1);
  print('restart of the tracker, until it is ready', `${secondsSince(beganMs)}, ${costOf(tracker.pid)}`);
}

async function restartReceiver(): Promise<void> {
  await bob.program.stop();
  const arrival = edit(FILES - 2, ann, bob);
  // `mt wait` would scan the sender's whole folder.
  await sleep(1_000);
  await until('the edit is published', () => isUpToDate(ann), WAIT);
  const beganMs = performance.now();
  await bob.start();
  await arrival();
  print("restart of the receiver, until a member's change has arrived", secondsSince(beganMs));
  const editedMs = performance.now();
  await edit(FILES - 3, bob, ann)();
  print('an edit that the receiver makes next, until the sender has it', secondsSince(editedMs));
  await until('the folder is up to date', () => isUpToDate(bob), WAIT);
  print('restart of the receiver, until it is up to date', `${secondsSince(beganMs)}, ${costOf(bob.program.pid)}`);
}

/** @throws unless both folders have the same names and bytes. */
async function compareFolders(): Promise<void> {
  const beganMs = performance.now();
  await run('diff', ['--recursive', '--brief', `--exclude=${PRIVATE_DIRECTORY}`, ann.path('Team'), bob.path('Team')]);
  // Equal folders could both have lost a file.
  for (let index = 0; index < FILES; index++) statSync(bob.path('Team', pathOf(index)));
  print('contents of both folders', `equal, compared in ${secondsSince(beganMs)}`);
}

try {
  await ann.ok('create_group', 'team', '--team');
  await bob.ok('join_group', 'team');
  await ann.ok('accept_request', 'team', 'bob');
  createFiles();
  await sleep(2_000);
  print('figures are of', 'the sender, the receiver, the tracker');
  await firstSync();
  const notes = await Promise.all([ann, bob].map(async (one) => (await one.ok('sync')).synced[0].notes ?? []));
  print('notes of the daemons', notes.flat().join(' ') || 'none');
  const edits = [await editSeconds(1), await editSeconds(FILES >> 1), await editSeconds(FILES - 1)];
  print('one small edit, with the debounce', `${median(edits).toFixed(2)} s`);
  if (process.env.PROFILE) console.error(pids().join(' '));
  await restartReceiver();
  await restartTracker();
  await Promise.all([compareFolders(), sleep(Number(values.settle) * 1000)]);
  print(`idle for ${values.idle} s`, await timed(() => sleep(Number(values.idle) * 1000)));
  if (process.env.PROFILE) console.error(pids().join(' '));
  for (const program of [ann.program, bob.program, tracker]) await program.stop();
  if (process.env.MT_KEEP !== '1') await Promise.all([ann, bob].map((one) => run('rm', ['-r', one.path('Team')])));
} finally {
  await world.close();
}
