// What an ordinary day costs a firm: a server and two laptops with one large folder, a month's edits in its history,
// and a page open on one laptop. Then the same for three Syncthing devices, if that is installed. Linux only.
//
//   npm run bench -- firm [--files 100000] [--idle 60] [--settle 100] [--only ours|syncthing] [--brief]
//
// The month's edits are made at once, since only their number matters. The second laptop has the files on its disk
// before it joins. --brief opens no page, and ends after the edits.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { DaemonClient } from '../../cli/client/daemon-client.ts';
import { formatAddress } from '../../codec/ids.ts';
import { orNull } from '../../codec/or-null.ts';
import { findTool } from '../../codec/system/base/tools.ts';
import { findBrowser, openBrowser } from '../cli/page/browser.ts';
import { Desktop, desktopRefusal } from '../harness/desktop.ts';
import { type Computer, onLoopback, ownMemoryMiB, withComputers } from '../harness/server.ts';
import { until } from '../harness/until.ts';
import type { World } from '../harness/world.ts';
import { diskWritesMiB, memoryOf, processorMsOf, trafficBytes } from './process-costs.ts';
import { median } from './side-by-side.ts';
import { Syncthing } from './syncthing.ts';

const { values: flags } = parseArgs({
  options: {
    files: { type: 'string', default: '100000' },
    idle: { type: 'string', default: '60' },
    // Links between peers stay open for 90 s after a transfer.
    settle: { type: 'string', default: '100' },
    only: { type: 'string' },
    brief: { type: 'boolean', default: false },
  },
});
const FILES = Number(flags.files);
const PASSWORD = 'a long password';
const FILES_PER_DIRECTORY = 10;
/** In a month, one file in this many is edited. */
const EDITED_EVERY = 17;
/** Longer than the time within which changes count as a burst. */
const BETWEEN_EDITS_MS = 3_000;
const HANDLES = 15_000;
const QUESTION_ROUNDS = 15;
const BETWEEN_QUESTIONS_MS = 100;
const MIB = 2 ** 20;
const DAY_SECONDS = 86_400;
const WAIT = { timeoutMs: 7_200_000, everyMs: 500 };

/** Their ids, by name. */
type Processes = ReadonlyMap<string, number>;

const print = (name: string, figures: string): void => console.log(`| ${name} | ${figures} |`);
const read = (folder: string, index: number) => orNull(() => readFileSync(join(folder, pathOf(index)), 'utf8'));

function pathOf(index: number): string {
  const directory = Math.floor(index / FILES_PER_DIRECTORY);
  return `client-${Math.floor(directory / 100)}/case-${directory}/letter-${index}.txt`;
}

function contentOf(index: number, version: number): string {
  return `${index}, version ${version}\n`.padEnd(100 + ((index * 7_919) % 3_900), 'Dear client,\n');
}

/** Writes every `step`th file. @returns their indexes. */
function writeFiles(folder: string, version: number, step = 1): number[] {
  const indexes = Array.from({ length: Math.ceil(FILES / step) }, (_, at) => at * step);
  for (const index of indexes) {
    mkdirSync(dirname(join(folder, pathOf(index))), { recursive: true });
    writeFileSync(join(folder, pathOf(index)), contentOf(index, version));
  }
  return indexes;
}

async function measure(what: string, processes: Processes, work: () => Promise<unknown>): Promise<void> {
  const beganMs = performance.now();
  const before = [...processes.values()].map((pid) => ({ cpuMs: processorMsOf(pid), mib: diskWritesMiB(pid) }));
  await work();
  const costs = [...processes].map(([name, pid], at) => {
    const cpuSeconds = (processorMsOf(pid) - before[at]!.cpuMs) / 1_000;
    return `${name} ${cpuSeconds.toFixed(2)} CPU s, ${(diskWritesMiB(pid) - before[at]!.mib).toFixed(1)} MiB written`;
  });
  print(what, [`${((performance.now() - beganMs) / 1_000).toFixed(1)} s`, ...costs].join('; '));
}

async function measureEdits(from: string, to: string, processes: Processes): Promise<void> {
  await measureDelay('an edit, until the other laptop has it', from, to, 3);
  await measureDelay('a new document', from, to, 5, '.md');
  await measure("a month's edits", processes, async () => {
    const missing = writeFiles(from, 2, EDITED_EVERY);
    const haveArrived = (): boolean => {
      while (missing.length > 0 && read(to, missing.at(-1)!) === contentOf(missing.at(-1)!, 2)) missing.pop();
      return missing.length === 0;
    };
    await until('the edits have arrived', haveArrived, WAIT);
  });
  await measureDelay('an edit after that month', from, to, 4);
}

/** From a save until the other laptop has it. */
async function delayMsOf(from: string, to: string, path: string, content: string): Promise<number> {
  const beganMs = performance.now();
  writeFileSync(join(from, path), content);
  const hasArrived = (): boolean => orNull(() => readFileSync(join(to, path), 'utf8')) === content;
  await until(`${path} has arrived`, hasArrived, { ...WAIT, everyMs: 5 });
  return performance.now() - beganMs;
}

/** @param suffix makes the saved files new ones, beside existing files. */
async function measureDelay(what: string, from: string, to: string, version: number, suffix = ''): Promise<void> {
  const delaysMs: number[] = [];
  for (const index of [1, FILES >> 1, FILES - 1]) {
    await sleep(BETWEEN_EDITS_MS);
    delaysMs.push(await delayMsOf(from, to, pathOf(index) + suffix, contentOf(index, version)));
  }
  print(what, `${(median(delaysMs) / 1_000).toFixed(2)} s`);
}

async function measureBesideHandles(from: string, to: string): Promise<void> {
  const handles = Array.from({ length: HANDLES }, () => openSync(import.meta.filename, 'r'));
  await measureDelay(`an edit, while another program has ${HANDLES} handles`, from, to, 6);
  for (const handle of handles) closeSync(handle);
}

/** What an open page asks again and again. */
async function measureQuestions(what: string, laptop: Computer): Promise<void> {
  const daemon = new DaemonClient((await laptop.ok<{ socket: string }>('status')).socket, WAIT.timeoutMs);
  const options = { signal: new AbortController().signal };
  const questions = {
    status: () => daemon.rpc('status', {}, options),
    folder: () => daemon.rpc('show_folder', { group_id: 'firm', brief: true }, options),
    trash: () => daemon.rpc('list_trash', { group_id: 'firm', limit: 100, partial_total: true }, options),
  };
  const figures: string[] = [];
  for (const [name, ask] of Object.entries(questions)) {
    const timesMs: number[] = [];
    for (let round = 0; round < QUESTION_ROUNDS; round++) {
      await sleep(BETWEEN_QUESTIONS_MS);
      const beganMs = performance.now();
      await ask();
      timesMs.push(performance.now() - beganMs);
    }
    figures.push(`${name} ${median(timesMs).toFixed(1)} ms, ${JSON.stringify(await ask()).length} bytes`);
  }
  daemon.close();
  print(what, figures.join('; '));
}

/** @param senders the processes whose traffic counts. */
async function measureRest(processes: Processes, senders: readonly number[]): Promise<void> {
  await sleep(Number(flags.settle) * 1_000);
  const ofLaptop = (name: string): number =>
    trafficBytes([processes.get(name)!], 'sent') + trafficBytes([processes.get(name)!], 'received');
  const count = (): [string, number][] => [
    ["all programs, the server's loopback included", trafficBytes(senders, 'sent')],
    ['ann, in both directions', ofLaptop('ann')],
    ['bob, in both directions', ofLaptop('bob')],
  ];
  const before = count();
  await measure('idle', processes, () => sleep(Number(flags.idle) * 1_000));
  for (const [at, [name, bytes]] of count().entries()) {
    const bytesPerSecond = (bytes - before[at]![1]) / Number(flags.idle);
    print(`idle traffic: ${name}`, `${((bytesPerSecond * DAY_SECONDS) / MIB).toFixed(1)} MiB a day`);
  }
}

/**
 * A process's own memory is anonymous. The rest is mostly its executable, of which a computer has one copy for all such
 * processes.
 */
function printMemory(processes: Processes, bareMiB: number | null): void {
  for (const [name, pid] of processes) {
    const own = ownMemoryMiB(pid);
    const factor = bareMiB === null ? '' : ` (${(own / bareMiB).toFixed(1)} × bare Node)`;
    print(
      `memory at rest: ${name}`,
      `${own.toFixed(0)} MiB own${factor}, ${(memoryOf(pid).now - own).toFixed(0)} MiB shared`,
    );
  }
}

async function bareNodeMiB(): Promise<number> {
  using node = spawn(process.execPath, ['-e', 'console.log(); setInterval(() => {}, 60_000)']);
  await once(node.stdout, 'data');
  return ownMemoryMiB(node.pid!);
}

async function ours(add: (name: string) => Computer, world: World): Promise<void> {
  const server = add('server');
  await server.ok('server', 'start', ...onLoopback(server, world).options, '--registration', 'invited');
  const ann = add('ann');
  const bob = add('bob');
  for (const [at, laptop] of [ann, bob].entries())
    laptop.env.MT_PEERD_ADDRESS = formatAddress(world.daemon(`laptop-${at}`).address);
  // The harness would end a command after two minutes.
  const runLong = async ({ home, env }: Computer, ...words: string[]): Promise<void> => {
    const child = world.startMt('', words, home, env);
    child.stdout.resume();
    const [errors, [code]] = await Promise.all([text(child.stderr), once(child, 'close')]);
    if (code !== 0) throw new Error(`mt ${words.join(' ')}: ${errors}`);
  };
  const done = (computer: Computer) =>
    runLong(computer, 'wait', 'firm', '--everyone', '--timeout', `${WAIT.timeoutMs / 1_000}`);
  const { password } = JSON.parse(await server.text('trackerd', 'users', 'add', 'operator', '--json'));
  await server.ok('login', 'operator', password);
  await server.ok('create_group', 'firm', '--team');
  const { code } = await server.ok<{ code: string }>('invite', 'firm', '--uses', '2');
  await ann.ok('join', code, 'ann', PASSWORD);
  await bob.ok('join', code, 'bob', PASSWORD);
  const pidOf = async (computer: Computer) => (await computer.ok<{ pid: number }>('status')).pid;
  const { programs, store } = await server.status();
  const processes = new Map([
    ...programs.map(({ name, pid }) => [name, pid!] as const),
    ...(store?.pid ? [['store', store.pid] as const] : []),
    ['ann', await pidOf(ann)],
    ['bob', await pidOf(bob)],
  ]);
  const senders = [...processes.values()];

  for (const laptop of [ann, bob]) writeFiles(laptop.path('Firm'), 1);
  // A file that was written just now is read again later.
  await sleep(BETWEEN_EDITS_MS);
  const joinWith = (laptop: Computer) => runLong(laptop, 'sync', 'firm', 'Firm', '--quiet').then(() => done(laptop));
  await measure(`publishing ${FILES} files`, processes, () => joinWith(ann));
  await measure('joining with the files on disk', processes, () => joinWith(bob));
  if (flags.brief) return await measureEdits(ann.path('Firm'), bob.path('Firm'), processes);

  const desktop = desktopRefusal() === null ? await Desktop.start(world.dir) : null;
  try {
    Object.assign(bob.env, desktop?.env);
    const { url } = await bob.ok<{ url: string }>('web', '--desktop', '--no-open');
    processes.set(desktop ? 'page with icon' : 'page', bob.pids().find((pid) => pid !== processes.get('bob'))!);
    await using browser = findBrowser() === null ? null : await openBrowser(findBrowser()!);
    const tab = await browser?.newPage();
    await tab?.goto(url);
    print('the page', browser ? 'is open in a browser' : 'is not open, since no browser is installed');
    await measureEdits(ann.path('Firm'), bob.path('Firm'), processes);
    await measureBesideHandles(ann.path('Firm'), bob.path('Firm'));
    await done(ann);
    await measure('idle, with the page open', processes, () => sleep(Number(flags.idle) * 1_000));
    await tab?.close();
    await measureRest(processes, senders);
    printMemory(processes, await bareNodeMiB());
  } finally {
    await desktop?.close();
  }
  await measureQuestions("the page's questions", bob);
  for (let index = 0; index < FILES; index += FILES_PER_DIRECTORY)
    writeFileSync(bob.path('Firm', dirname(pathOf(index)), '.DS_Store'), '');
  await done(bob);
  await measureQuestions('the same with a .DS_Store in each directory', bob);
  const beganMs = performance.now();
  await server.text('server', 'backup', 'backup');
  print('a backup', `${((performance.now() - beganMs) / 1_000).toFixed(1)} s`);
  await ann.text('daemon', 'stop');
  await ann.text('daemon', 'start');
  // The first edit precedes its directory's watch, so only the scan finds it.
  const editAfter = async (pauseMs: number, at: number): Promise<void> => {
    await sleep(pauseMs);
    const delayMs = await delayMsOf(ann.path('Firm'), bob.path('Firm'), pathOf((FILES >> 1) + at), contentOf(at, 7));
    print(`an edit ${pauseMs / 1_000} s after the daemon's start`, `${(delayMs / 1_000).toFixed(1)} s`);
  };
  await Promise.all([0, BETWEEN_EDITS_MS].map(editAfter));
}

async function syncthing(world: World): Promise<void> {
  const places = ['server', 'ann', 'bob'].map((name) => {
    const { host } = world.daemon(`syncthing-${name}`).address;
    return { listen: `${host}:22000`, dialled: `${host}:22000`, gui: `${host}:8384` };
  });
  const start = Syncthing.prepare(world.dir, places);
  // Paused, so that the files are complete before they are scanned.
  const server = start(0, {});
  const ann = start(1, { isPaused: true });
  const bob = start(2, { isPaused: true });
  try {
    for (const one of [server, ann, bob])
      await until('all are connected', async () => (await one.connectionCount()) === 2, WAIT);
    const processes = new Map(Object.entries({ server: server.pid, ann: ann.pid, bob: bob.pid }));
    writeFiles(ann.folder, 1);
    writeFiles(bob.folder, 1);
    const joinWith = async (laptop: Syncthing): Promise<void> => {
      await laptop.resume();
      for (const one of [laptop, server])
        await until('it has the files', () => one.hasFiles(FILES).catch(() => false), WAIT);
    };
    await measure(`publishing ${FILES} files`, processes, () => joinWith(ann));
    await measure('joining with the files on disk', processes, () => joinWith(bob));
    await measureEdits(ann.folder, bob.folder, processes);
    if (flags.brief) return;
    await measureRest(processes, [...processes.values()]);
    printMemory(processes, null);
  } finally {
    await Promise.all([server, ann, bob].map((one) => one.close()));
  }
}

if (flags.only !== 'syncthing') {
  console.log('| mini-torrent | |\n|---|---|');
  await withComputers(ours)();
}
if (flags.only !== 'ours' && findTool('syncthing') !== null) {
  console.log('\n| Syncthing | |\n|---|---|');
  await withComputers((_add, world) => syncthing(world))();
}
