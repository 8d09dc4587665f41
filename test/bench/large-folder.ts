// npm run bench:large -- [--files 1000000] [--idle 60] [--settle 100]: a folder of generated files of 0.1 to 4 KB, 20 files for every 3 directories, between two real
// daemons and one tracker with its default limits. Meanwhile a third user lists groups ten times a second.
import { existsSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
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

function pathOf(index: number): string {
  const directory = Math.floor(index * 0.15);
  return `package-${Math.floor(directory / 1_000)}/module-${directory}/file-${index}.js`;
}

function contentOf(index: number): string {
  return `${index}\n`.padEnd(100 + ((index * 7_919) % 3_900), 'export const value = 1;\n');
}

async function isUpToDate(daemon: Daemon): Promise<boolean> {
  const { synced } = await daemon.ok('sync');
  return synced[0].status === 'up_to_date';
}

const world = new World({ trackerCount: 1 });
if (process.env.PROFILE) world.env.NODE_OPTIONS = `--cpu-prof --cpu-prof-dir=${process.env.PROFILE}`;
const tracker = await world.startTracker(1);
const { ann, bob, carl } = await world.people('ann', 'bob', 'carl');
const pids = (): number[] => [ann.program.pid, bob.program.pid, tracker.pid];
const print = (name: string, figures: string): void => console.log(`| ${name} | ${figures} |`);

/** Seconds, and the CPU seconds of the sender, the receiver and the tracker. */
async function timed(work: () => Promise<unknown>): Promise<string> {
  const [beganMs, before] = [performance.now(), pids().map(cpuSeconds)];
  await work();
  const cpu = pids().map((pid, index) => (cpuSeconds(pid) - before[index]!).toFixed(2));
  return `${((performance.now() - beganMs) / 1000).toFixed(1)} s, ${cpu.join(' + ')} CPU s`;
}

async function firstSync(): Promise<void> {
  const latenciesMs: number[] = [];
  let isSyncing = true;
  const probing = (async () => {
    for (; isSyncing; await sleep(100)) {
      const beganMs = performance.now();
      await carl.ok('list_groups');
      latenciesMs.push(performance.now() - beganMs);
    }
  })();
  const figures = await timed(async () => {
    for (const one of [ann, bob]) await one.ok('sync', 'team', one.path('Team'));
    // A status costs more while many files are pending, so the disk is polled first.
    let arrived = 0;
    const haveArrived = (): boolean => {
      while (arrived < FILES && existsSync(bob.path(`Team/${pathOf(arrived)}`))) arrived += 1_000;
      return arrived >= FILES;
    };
    await until('the files have arrived', haveArrived, WAIT);
    for (const one of [ann, bob]) await until('the folder is up to date', () => isUpToDate(one), WAIT);
  });
  isSyncing = false;
  await probing;
  latenciesMs.sort((a, b) => a - b);
  print(`first sync of ${FILES} files`, figures);
  const [p99, longest] = [latenciesMs[Math.floor(latenciesMs.length * 0.99)]!, latenciesMs.at(-1)!];
  print("another user's command meanwhile", `p99 ${p99.toFixed(0)} ms, at most ${longest.toFixed(0)} ms`);
  print('log entries', String((await world.status(carl)).trackers[0]!.last_index));
  print('peak memory', `${pids().map(peakMiB).join(', ')} MiB`);
}

async function editSeconds(index: number): Promise<number> {
  const [from, to] = [ann, bob].map((one) => one.path(`Team/${pathOf(index)}`)) as [string, string];
  const { ino } = statSync(to);
  const beganMs = performance.now();
  writeFileSync(from, 'edited');
  await until('the edit has arrived', () => statSync(to).ino !== ino, { ...WAIT, everyMs: 5 });
  return (performance.now() - beganMs) / 1000;
}

try {
  await ann.ok('create_group', 'team', '--team');
  await bob.ok('join_group', 'team');
  await ann.ok('accept_request', 'team', 'bob');
  for (let index = 0; index < FILES; index++) {
    const path = join(ann.path('made'), pathOf(index));
    if (index === 0 || dirname(pathOf(index - 1)) !== dirname(pathOf(index)))
      mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, contentOf(index));
  }
  renameSync(ann.path('made'), ann.path('Team'));
  await sleep(2_000);
  await firstSync();
  for (let index = 0; index < FILES; index++) {
    if (readFileSync(bob.path(`Team/${pathOf(index)}`), 'utf8') !== contentOf(index))
      throw new Error(`${pathOf(index)} differs`);
  }
  await sleep(Number(values.settle) * 1000);
  print(`idle for ${values.idle} s`, await timed(() => sleep(Number(values.idle) * 1000)));
  const notes = await Promise.all([ann, bob].map(async (one) => (await one.ok('sync')).synced[0].notes));
  print('notes of the daemons', notes.flat().join(' ') || 'none');
  const edits = [await editSeconds(1), await editSeconds(FILES >> 1), await editSeconds(FILES - 1)];
  print('one small edit, with the debounce', `${median(edits).toFixed(2)} s`);
  if (process.env.PROFILE) console.error(pids().join(' '));
  await bob.program.stop();
  const stoppedMs = performance.now();
  await bob.start();
  await until('the folder is up to date', () => isUpToDate(bob).catch(() => false), WAIT);
  const { pid } = bob.program;
  const restart = `${((performance.now() - stoppedMs) / 1000).toFixed(1)} s, ${cpuSeconds(pid)} CPU s, ${peakMiB(pid)} MiB`;
  print('restart of the receiver, until it is up to date', restart);
  if (process.env.PROFILE) console.error(bob.program.pid);
  for (const program of [ann.program, bob.program, tracker]) await program.stop();
} finally {
  await world.close();
}
