// npm run bench -- updates [--mib 64] [--files 2000] [--file-kib 64] [--rounds 5] [--only directory]: the same edits
// with mini-torrent and with Syncthing, in turn, on one machine: bytes over the line (both ways, all protocols
// included), and seconds until the new version lies on the other side; medians. Needs the program `syncthing` in the
// PATH.
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { makeFile, sha1Of } from '../harness/files.ts';
import { Meter } from '../harness/meter.ts';
import type { Relay } from '../harness/relay.ts';
import { until } from '../harness/until.ts';
import { editSmallFile, editsOfLargeFile, writeBeside } from './edits.ts';
import { besideSyncthing, median, ourPair, syncthingPair } from './side-by-side.ts';

const MIB = 1024 * 1024;
const { values } = parseArgs({
  options: {
    mib: { type: 'string' },
    files: { type: 'string' },
    'file-kib': { type: 'string' },
    rounds: { type: 'string' },
    only: { type: 'string' },
  },
});
const FILE_SIZE = Number(values.mib ?? 64) * MIB;
const TREE_FILES = Number(values.files ?? 2_000);
const TREE_FILE_SIZE = Number(values['file-kib'] ?? 64) * 1024;
/** Both have something to tidy up after an update. */
const BETWEEN_MS = 1_500;
const ROUNDS = Number(values.rounds ?? 5);

/** A folder of a group of its own, which both sync. */
const SYNCED = 'team';
const EDITS = [
  ...editsOfLargeFile(FILE_SIZE).map((edit) => ({ ...edit, file: 'file' })),
  { what: `one small file of ${TREE_FILES}, synced`, file: `${SYNCED}/${TREE_FILES / 2}`, change: editSmallFile },
  { what: '… in a directory shared as one', file: `tree/${TREE_FILES / 2}`, change: editSmallFile },
].filter(({ what }) => what.includes(values.only ?? ''));
const DIRECTORIES = ['tree', SYNCED].filter((name) => EDITS.some(({ file }) => dirname(file) === name));

interface Side {
  readonly name: string;
  /** Where files are edited, and where they arrive. */
  readonly from: string;
  readonly to: string;
  readonly relay: Relay;
  /** Brings what was edited to the other side. @returns when it lies there; `settled` ends when all is done. */
  send(file: string): Promise<{ settled: Promise<unknown> }>;
  close(): Promise<void>;
}

async function ourSide(): Promise<Side> {
  const { alice, bob, relay, close } = await ourPair();
  // As Syncthing is asked: without the start of a program.
  const up = await Meter.of(alice);
  const down = await Meter.of(bob);
  await alice.ok('create_group', SYNCED);
  await bob.ok('join_group', SYNCED);
  await alice.ok('accept_request', SYNCED, 'bob');
  for (const person of [alice, bob]) await person.ok('sync', SYNCED, person.path(SYNCED));
  const send = async (file: string) => {
    const [name] = file.split('/') as [string];
    if (name === SYNCED) return await sendSynced(file);
    await up.ask('upload_file', { path: alice.path(name), group_id: 'lab', replace: true });
    const how = { destination: bob.dir, force: false, detach: false, peer: null };
    const arrived = arrival(bob.path(file));
    const settled = down.ask('download_file', { group_id: 'lab', file_name: name, ...how });
    await arrived();
    return { settled };
  };
  const sendSynced = async (file: string) => {
    const arrived = arrival(bob.path(file));
    await up.ask('upload_file', { path: alice.path(file), group_id: SYNCED, replace: true });
    await arrived();
    return { settled: Promise.resolve() };
  };
  return { name: 'mini-torrent', from: alice.dir, to: bob.dir, relay, send, close };
}

/** Waits for a new version: it is another file, which takes the name when it is whole. */
function arrival(path: string): () => Promise<unknown> {
  const inode = () => statSync(path, { throwIfNoEntry: false })?.ino;
  const before = inode();
  const isThere = () => (inode() ?? before) !== before;
  return () => until(`${path} has arrived`, isThere, { timeoutMs: 300_000, everyMs: 5 });
}

async function syncthingSide(): Promise<Side> {
  const { a, b, relay, close } = await syncthingPair();
  const send = async (file: string) => {
    const from = join(a.folder, file);
    const to = join(b.folder, file);
    await a.scan(file);
    const isThere = () => {
      const there = statSync(to, { throwIfNoEntry: false });
      const here = statSync(from);
      return there?.size === here.size && Math.trunc(there.mtimeMs) === Math.trunc(here.mtimeMs);
    };
    await until(`${file} has arrived`, isThere, { timeoutMs: 300_000, everyMs: 5 });
    return { settled: Promise.resolve() };
  };
  return { name: 'Syncthing', from: a.folder, to: b.folder, relay, send, close };
}

async function measure(side: Side): Promise<string[]> {
  makeFile(join(side.from, 'file'), FILE_SIZE, 'updates');
  for (const directory of DIRECTORIES) {
    mkdirSync(join(side.from, directory), { recursive: true });
    for (let i = 0; i < TREE_FILES; i++)
      makeFile(join(side.from, directory, String(i)), TREE_FILE_SIZE, `${directory}${i}`);
  }
  await (await side.send('file')).settled;
  if (DIRECTORIES.includes('tree')) await (await side.send('tree/0')).settled;
  const areAll = () => DIRECTORIES.every((name) => countIn(join(side.to, name)) === TREE_FILES);
  await until('all of it is there', areAll, { timeoutMs: 300_000, everyMs: 500 });
  await new Promise((resolve) => setTimeout(resolve, 3_000)); // what comes after the last file
  const cells: string[] = [];
  for (const edit of EDITS) {
    const rounds: { mib: number; seconds: number }[] = [];
    for (let round = 0; round < ROUNDS; round++) rounds.push(await bring(side, edit, round));
    const mib = median(rounds.map((one) => one.mib)).toFixed(2);
    cells.push(`${mib} MiB, ${median(rounds.map(({ seconds }) => seconds)).toFixed(2)} s`);
  }
  return cells;
}

function countIn(directory: string): number {
  return existsSync(directory) ? readdirSync(directory).filter((name) => /^\d+$/.test(name)).length : 0;
}

async function bring(side: Side, { what, file, change }: (typeof EDITS)[number], round: number) {
  const path = join(side.from, file);
  renameSync(writeBeside(path, change(readFileSync(path), round)), path);
  const before = side.relay.bytes;
  const beganMs = performance.now();
  const { settled } = await side.send(file);
  const seconds = (performance.now() - beganMs) / 1000;
  await settled;
  if (sha1Of(join(side.to, file)) !== sha1Of(path))
    throw new Error(`${side.name}, ${what}: another content in ${dirname(side.to)}`);
  await new Promise((resolve) => setTimeout(resolve, BETWEEN_MS));
  return { mib: (side.relay.bytes - before) / MIB, seconds };
}

await besideSyncthing(
  EDITS.map(({ what }) => what),
  { ours: ourSide, syncthing: syncthingSide },
  measure,
);
