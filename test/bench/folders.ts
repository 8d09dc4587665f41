// A synced folder with mini-torrent and with Syncthing (`syncthing` in the PATH; --alone leaves it out). The tree is
// copies of this project's node_modules without files over 4 MiB. Each cell has the seconds until the other side has
// the change, and the CPU seconds of all processes, the tracker included, until they are idle again. Every round starts
// new processes, and every figure is the median of the rounds. --mib adds edits of a file of that size.
// --directory instead renames and deletes one directory that has all files, beside release 0.3.0 (--alone leaves that
// out).
// --rewind instead measures one rewind of all files, beside their first sync.
// --delay instead measures only the time from a save to the other computer, with Syncthing at its shortest watcher
// delay.
//
//   npm run bench -- folders [--files 5000] [--rounds 3] [--mib 0] [--idle 60] [--settle 100] [--alone]
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { DEBOUNCE_MS } from '../../daemon/folder/engine/base/debounce.ts';
import { makeFile, sha1Of } from '../harness/files.ts';
import type { Relay } from '../harness/relay.ts';
import { until } from '../harness/until.ts';
import type { Daemon } from '../harness/world.ts';
import { type Edit, editSmallFile, editsOfLargeFile, writeBeside } from './edits.ts';
import { IDLE_COLLECTION_MS } from './process-costs.ts';
import { median, ourPair, syncthingPair } from './side-by-side.ts';
import { cpuSeconds, peakMiB } from './transfer-scenarios.ts';

const MIB = 1024 * 1024;
const { values } = parseArgs({
  options: {
    files: { type: 'string', default: '5000' },
    mib: { type: 'string', default: '0' },
    rounds: { type: 'string', default: '3' },
    idle: { type: 'string', default: '60' },
    // Links between peers stay open for 90 s after a transfer.
    settle: { type: 'string', default: '100' },
    rewind: { type: 'boolean', default: false },
    directory: { type: 'boolean', default: false },
    delay: { type: 'boolean', default: false },
    alone: { type: 'boolean', default: false },
  },
});
const FILES = Number(values.files);
const LARGE_SIZE = Number(values.mib) * MIB;
const ROUNDS = Number(values.rounds);
const IDLE_S = Number(values.idle);
/** The directory that is renamed and deleted. */
const PART_FILES = values.directory ? FILES : Math.min(2_800, FILES >> 1);
const COMPARED_RELEASE = '0.3.0';
/** An archive is collected 10 s after it has grown. Without this wait, only a slow deletion would count that work. */
const COLLECTION_MS = 10_000;
/** Syncthing 1.19 takes whole seconds. */
const SYNCTHING_DELAY_S_MIN = 1;
const WAIT = { timeoutMs: 3_600_000, everyMs: 10 };
/** Less CPU than this in `QUIET_MS` counts as idle. */
const QUIET_CPU_S = 0.15;
const QUIET_MS = 3_000;
const QUIET_SAMPLES = 12;

interface Side {
  readonly folders: string[];
  /** The members' processes. */
  readonly daemons: number[];
  readonly trackers: readonly number[];
  readonly relay: Relay;
  /** Starts another member, and adds its folder and process to the lists. */
  join(): Promise<void>;
  logEntries(): Promise<number | null>;
  close(): Promise<void>;
}

async function ourSide(release?: string): Promise<Side & { alice: Daemon }> {
  const { world, alice, bob, tracker, relay, close } = await ourPair(release);
  const carol = await (await world.daemon('carol').start()).enter();
  await alice.ok('create_group', 'team', '--team');
  for (const one of [bob, carol]) {
    await one.ok('join_group', 'team');
    await alice.ok('accept_request', 'team', one.name);
  }
  const [folders, daemons]: [string[], number[]] = [[], []];
  const waiting = [alice, bob, carol];
  const join = async () => {
    const one = waiting.shift()!;
    await one.ok('sync', 'team', one.path('Team'), '--guard', 'off');
    folders.push(one.path('Team'));
    daemons.push(one.program.pid);
  };
  await join();
  await join();
  const logEntries = async () => (await world.status(alice)).trackers[0]!.last_index;
  return { alice, folders, daemons, trackers: [tracker.pid], relay, join, logEntries, close };
}

async function syncthingSide(watchDelayS = DEBOUNCE_MS / 1000): Promise<Side> {
  const { a, b, startThird, relay, close } = await syncthingPair(watchDelayS);
  const folders = [a.folder, b.folder];
  const daemons = [a.pid, b.pid];
  const join = async () => {
    const third = startThird();
    await until('its worker runs', () => existsSync(`${dirname(third.folder)}/c-home/index-v0.14.0.db`), WAIT);
    folders.push(third.folder);
    daemons.push(third.pid);
  };
  return { folders, daemons, trackers: [], relay, join, logEntries: async () => null, close };
}

/** @returns the paths of the files below `directory`. The first of them are in `part/`. */
function makeTree(directory: string): string[] {
  const source = join(import.meta.dirname, '../../node_modules');
  const files = readdirSync(source, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(source, join(entry.parentPath, entry.name)))
    .filter((path) => statSync(join(source, path)).size <= 4 * MIB && !/(~|\.te?mp|-wal|-shm|-journal)$/.test(path))
    .sort();
  return Array.from({ length: FILES }, (_, index) => {
    const file = files[index % files.length]!;
    const copy = Math.floor(index / files.length);
    const path = `${index < PART_FILES ? 'part' : `copy-${copy}`}/${file}`;
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    // A line of its own keeps a product from fetching each content once for all copies.
    writeFileSync(join(directory, path), Buffer.concat([readFileSync(join(source, file)), Buffer.from(`\n${copy}\n`)]));
    return path;
  });
}

const FORMATS = {
  seconds: (value: number) => `${value.toFixed(value < 10 ? 2 : 1)} s`,
  cpu: (value: number) => `${value.toFixed(value < 10 ? 2 : 1)} CPU s`,
  sentMiB: (value: number) => `${value.toFixed(2)} MiB sent`,
  entries: (value: number) => `${value} log entries`,
  residentMiB: (value: number) => `${value} MiB`,
};
type Figures = { readonly [Key in keyof typeof FORMATS]?: number };
/** By the title of their row. */
type Round = Record<string, Figures>;

function cpuOf({ daemons, trackers }: Side): number {
  return [...daemons, ...trackers].reduce((sum, pid) => sum + cpuSeconds(pid), 0);
}

async function untilIdle(side: Side): Promise<void> {
  const samples = [cpuOf(side)];
  while (samples.length <= QUIET_SAMPLES || samples.at(-1)! - samples.at(-1 - QUIET_SAMPLES)! > QUIET_CPU_S) {
    await sleep(QUIET_MS / QUIET_SAMPLES);
    samples.push(cpuOf(side));
  }
}

/** Waits for the garbage collection that follows our processes' work, which costs more than an edit. */
async function untilCollected({ trackers }: Side): Promise<void> {
  if (trackers.length > 0) await sleep(IDLE_COLLECTION_MS);
}

/** @param countedMs CPU time is counted for at least this long after the change has arrived. */
async function timed(side: Side, change: () => unknown, isThere: () => boolean, countedMs = 0): Promise<Figures> {
  const entries = await side.logEntries();
  const beganMs = performance.now();
  const cpu = cpuOf(side);
  const bytes = side.relay.bytes;
  await change();
  await until('the other side has it', isThere, WAIT);
  const seconds = (performance.now() - beganMs) / 1000;
  await sleep(countedMs);
  await untilIdle(side);
  const figures = { seconds, cpu: cpuOf(side) - cpu, sentMiB: (side.relay.bytes - bytes) / MIB };
  return entries === null ? figures : { ...figures, entries: (await side.logEntries())! - entries };
}

/** Whether all paths exist, at little cost for each poll. */
function hasAll(folder: () => string, paths: readonly string[]): () => boolean {
  const left = [...paths];
  return () => {
    while (left.length > 0 && existsSync(join(folder(), left.at(-1)!))) left.pop();
    return left.length === 0;
  };
}

/** Both products rename a new version over the old one when it is complete. */
async function edit(side: Side, file: string, change: Edit['change']): Promise<Figures> {
  const [from, to] = side.folders.map((folder) => join(folder, file)) as [string, string];
  const before = statSync(to).ino;
  const written = writeBeside(join(side.folders[0]!, '../edited'), change(readFileSync(from), 0));
  const isThere = () => (statSync(to, { throwIfNoEntry: false })?.ino ?? before) !== before;
  const figures = await timed(side, () => renameSync(written, from), isThere);
  if (sha1Of(to) !== sha1Of(from)) throw new Error(`${file}: another content in ${to}`);
  return figures;
}

function cell(figures: Figures): string {
  const keys = Object.keys(figures) as (keyof Figures)[];
  return keys.map((key) => FORMATS[key](figures[key]!)).join(', ');
}

async function firstSync(side: Side): Promise<{ paths: string[]; figures: Figures }> {
  const [from, to] = side.folders as [string, string];
  const made = join(from, '../made');
  const paths = makeTree(made);
  await sleep(DEBOUNCE_MS);
  const moveIn = () => {
    for (const name of readdirSync(made)) renameSync(join(made, name), join(from, name));
  };
  return {
    paths,
    figures: await timed(
      side,
      moveIn,
      hasAll(() => to, paths),
    ),
  };
}

/** The first member overwrites every file in place, so only the second member's archive has the old versions. */
async function measureRewind(): Promise<void> {
  const side = await ourSide();
  const { alice, folders } = side;
  try {
    const { paths, figures } = await firstSync(side);
    console.log(`| first sync of ${FILES} files | ${cell(figures)} |`);
    const sizes = paths.map((path) => statSync(join(folders[0]!, path)).size);
    const haveSizes = (extra: number) => {
      const left = folders.flatMap((folder) =>
        paths.map((path, i) => ({ path: join(folder, path), size: sizes[i]! + extra })),
      );
      return () => {
        while (left.length > 0 && statSync(left.at(-1)!.path).size === left.at(-1)!.size) left.pop();
        return left.length === 0;
      };
    };
    await alice.ok('snapshot', 'team', 'before');
    const overwrite = () => {
      for (const path of paths) appendFileSync(join(folders[0]!, path), '!');
    };
    console.log(`| overwrite them | ${cell(await timed(side, overwrite, haveSizes(1)))} |`);
    const rewind = () => alice.ok('rewind', 'team', '--to', 'before', '--yes');
    console.log(`| rewind them | ${cell(await timed(side, rewind, haveSizes(0)))} |`);
  } finally {
    await side.close();
  }
}

async function renameAndDelete(side: Side, paths: readonly string[]): Promise<Round> {
  const [from, to] = side.folders as [string, string];
  const hasRenamed = hasAll(
    () => to,
    paths.slice(0, PART_FILES).map((path) => path.replace('part', 'renamed')),
  );
  const rename = () => renameSync(join(from, 'part'), join(from, 'renamed'));
  const remove = () => rmSync(join(from, 'renamed'), { recursive: true });
  return {
    [`rename a directory of ${PART_FILES} files`]: await timed(
      side,
      rename,
      () => hasRenamed() && !existsSync(join(to, 'part')),
    ),
    'delete it': await timed(side, remove, () => !existsSync(join(to, 'renamed')), COLLECTION_MS),
  };
}

async function runRound(side: Side): Promise<Round> {
  const from = side.folders[0]!;
  const { paths, figures } = await firstSync(side);
  const small = paths.findLast(
    (path) => statSync(join(from, path)).size > 2_000 && statSync(join(from, path)).size < 20_000,
  )!;
  const hasJoined = hasAll(() => side.folders[2]!, paths.slice(PART_FILES));
  await untilCollected(side);
  const round: Round = {
    [`first sync of ${FILES} files, two members`]: figures,
    'one small edit': await edit(side, small, editSmallFile),
    ...(await renameAndDelete(side, paths)),
    [`a third member joins, ${FILES - PART_FILES} files`]: await timed(side, side.join, hasJoined),
    'peak memory of a daemon': { residentMiB: Math.max(...side.daemons.map(peakMiB)) },
  };
  if (LARGE_SIZE === 0) return round;
  makeFile(join(from, 'large'), LARGE_SIZE, 'folders');
  await until('the large file is there', () => side.folders.every((folder) => existsSync(join(folder, 'large'))), WAIT);
  await untilIdle(side);
  for (const { what, change } of editsOfLargeFile(LARGE_SIZE)) round[what] = await edit(side, 'large', change);
  return round;
}

/** The processes of every round keep running, so that one idle period at the end serves all rounds. */
async function measureBesideSyncthing(): Promise<void> {
  const products = { 'mini-torrent': ourSide, ...(!values.alone && { Syncthing: syncthingSide }) };
  const columns: Record<string, Round[]> = {};
  const sides: Side[] = [];
  let settled: Promise<void> | undefined;
  try {
    for (const [name, start] of Object.entries(products)) {
      columns[name] = [];
      for (let count = 0; count < ROUNDS; count++) {
        sides.push(await start());
        columns[name].push(logged(name, await runRound(sides.at(-1)!)));
      }
      settled ??= sleep(Number(values.settle) * 1000);
    }
    await settled;
    const before = sides.map(({ daemons }) => daemons.map(cpuSeconds));
    await sleep(IDLE_S * 1000);
    for (const [index, round] of Object.values(columns).flat().entries()) {
      const used = sides[index]!.daemons.map((pid, at) => cpuSeconds(pid) - before[index]![at]!);
      round[`idle for ${IDLE_S} s, the busiest daemon`] = { cpu: Math.max(...used) };
    }
    printTable(columns);
  } finally {
    for (const side of sides) await side.close();
  }
}

async function measureDirectory(): Promise<void> {
  const releases = values.alone ? [undefined] : [undefined, COMPARED_RELEASE];
  const columns: Record<string, Round[]> = {};
  for (let count = 0; count < ROUNDS; count++) {
    for (const release of releases) {
      const name = release ?? 'mini-torrent';
      const side = await ourSide(release);
      try {
        const { paths } = await firstSync(side);
        columns[name] = [...(columns[name] ?? []), logged(name, await renameAndDelete(side, paths))];
      } finally {
        await side.close();
      }
    }
  }
  printTable(columns);
}

async function measureDelay(): Promise<void> {
  const syncthing = { [`Syncthing, delay ${SYNCTHING_DELAY_S_MIN} s`]: () => syncthingSide(SYNCTHING_DELAY_S_MIN) };
  const columns: Record<string, Round[]> = {};
  for (const [name, start] of Object.entries({ 'mini-torrent': ourSide, ...(!values.alone && syncthing) })) {
    const side = await start();
    const [from, to] = side.folders.map((folder) => join(folder, 'notes.txt')) as [string, string];
    const isThere = () => statSync(to, { throwIfNoEntry: false })?.size === statSync(from).size;
    const inPlace = () => appendFileSync(from, 'one more line\n'.repeat(100));
    const byRename = () => {
      writeFileSync(`${from}.new`, `one more line\n${readFileSync(from)}`);
      renameSync(`${from}.new`, from);
    };
    try {
      await timed(side, inPlace, isThere);
      await untilCollected(side);
      columns[name] = [];
      for (let count = 0; count < ROUNDS; count++) {
        const round = {
          'a save in place': await timed(side, inPlace, isThere),
          'a save by a temporary file and a rename': await timed(side, byRename, isThere),
        };
        columns[name].push(logged(name, round));
      }
    } finally {
      await side.close();
    }
  }
  printTable(columns);
}

function logged(name: string, round: Round): Round {
  for (const [row, figures] of Object.entries(round)) console.error(`${name}, ${row}: ${cell(figures)}`);
  return round;
}

/** @param columns the rounds of one or two products, by name. */
function printTable(columns: Record<string, Round[]>): void {
  const names = Object.keys(columns);
  const products = Object.values(columns);
  console.log(`| median of ${ROUNDS} | ${names.join(' | ')} | CPU ratio |\n|---|${'---|'.repeat(names.length + 1)}`);
  for (const row of Object.keys(products[0]![0]!)) {
    const medians = products.map((rounds) => medianOf(rounds.map((round) => round[row]!)));
    const [ours, theirs] = medians.map(({ cpu }) => cpu);
    const ratio = ours !== undefined && theirs ? (ours / theirs).toFixed(2) : '';
    console.log(`| ${row} | ${medians.map(cell).join(' | ')} | ${ratio} |`);
  }
}

function medianOf(rounds: readonly Figures[]): Figures {
  const keys = Object.keys(rounds[0]!) as (keyof Figures)[];
  return Object.fromEntries(keys.map((key) => [key, median(rounds.map((figures) => figures[key]!))]));
}

if (values.rewind) await measureRewind();
else if (values.delay) await measureDelay();
else if (values.directory) await measureDirectory();
else await measureBesideSyncthing();
process.exit(0);
