// npm run bench -- trees [--files 2000] [--mib 260] [--file-kib 10240] [--only files|crowd] [--release 0.9.0]: the
// ways to fetch a tree, beside `mt keep`. `files`: what a new daemon spends on many small files. `crowd`: what the
// origin sends when six daemons fetch at once.
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { Folder } from '../harness/folders.ts';
import { unpackRelease } from '../harness/release.ts';
import { type Daemon, World } from '../harness/world.ts';
import { memoryOf, processorMsOf } from './process-costs.ts';

const { values } = parseArgs({
  options: {
    files: { type: 'string', default: '2000' },
    mib: { type: 'string', default: '260' },
    'file-kib': { type: 'string', default: '10240' },
    only: { type: 'string' },
    release: { type: 'string' },
  },
});
const MIB = 1024 * 1024;
const FILES_PER_DIRECTORY = 200;
const CROWD_SIZE = 6;

const world = new World({ trackerCount: 1 });
if (values.release) world.bins = unpackRelease(values.release, world.dir);

/** Runs `mt` without the harness's time limit. */
async function mt({ member, group }: Folder, command: string, ...words: string[]): Promise<void> {
  const child = world.startMt(member.socket, [command, group, ...words], member.dir, {});
  child.stdout.resume();
  child.stderr.pipe(process.stderr, { end: false });
  const [code] = await once(child, 'exit');
  if (code !== 0) throw new Error(`mt ${command} exited with ${code}`);
}

const WAYS: Record<string, (folder: Folder) => Promise<void>> = {
  keep: (folder) => mt(folder, 'keep', folder.root).then(() => mt(folder, 'wait')),
  download_snapshot: (folder) => mt(folder, 'download_snapshot', 'all', folder.root),
  'download_file set/': (folder) => mt(folder, 'download_file', 'set/', folder.root),
};

async function publish(owner: Daemon, group: string, files: number, sizeBytes: number): Promise<Folder> {
  const origin = new Folder(owner, group);
  await world.group(group, owner);
  for (let i = 0; i < files; i++) origin.file(`set/${Math.floor(i / FILES_PER_DIRECTORY)}/${i}`, sizeBytes);
  await mt(await origin.sync(), 'wait');
  await origin.ok('snapshot', 'all');
  return origin;
}

async function newMember(origin: Folder): Promise<Folder> {
  const folder = new Folder(await world.person(`user${world.daemons.length}`), origin.group);
  await folder.ok('join_group');
  await origin.ok('accept_request', folder.member.name);
  return folder;
}

/** Stops a member, so that it is no source for the next row. */
async function retire({ member, root }: Folder): Promise<void> {
  await member.program.stop();
  rmSync(root, { recursive: true });
}

const secondsOf = (ms: number): number => Math.round(ms / 10) / 100;

async function measureFiles(owner: Daemon): Promise<void> {
  const origin = await publish(owner, 'files', Number(values.files), 1_000);
  const logIndex = async () => (await world.status(owner)).trackers[0]!.last_index!;
  const rows: Record<string, object> = {};
  for (const [name, fetch] of Object.entries(WAYS)) {
    const folder = await newMember(origin);
    const { pid } = folder.member.program;
    const before = { index: await logIndex(), cpuMs: processorMsOf(pid), atMs: performance.now() };
    await fetch(folder);
    rows[name] = {
      'time, s': secondsOf(performance.now() - before.atMs),
      "daemon's CPU, s": secondsOf(processorMsOf(pid) - before.cpuMs),
      'peak memory, MiB': Math.round(memoryOf(pid).most),
      'log entries': (await logIndex()) - before.index,
    };
    console.error(`files: ${name} is done`);
    await retire(folder);
  }
  console.log(`${values.files} files of 1,000 bytes:`);
  console.table(rows);
}

async function measureCrowd(owner: Daemon): Promise<void> {
  const fileBytes = Number(values['file-kib']) * 1024;
  const files = Math.ceil((Number(values.mib) * MIB) / fileBytes);
  const origin = await publish(owner, 'crowd', files, fileBytes);
  const sentBytes = async () => (await owner.ok<{ bytes_uploaded: number }>('status')).bytes_uploaded;
  const rows: Record<string, object> = {};
  for (const [name, fetch] of Object.entries(WAYS)) {
    const crowd: Folder[] = [];
    while (crowd.length < CROWD_SIZE) crowd.push(await newMember(origin));
    const before = { bytes: await sentBytes(), atMs: performance.now() };
    await Promise.all(crowd.map(fetch));
    rows[name] = {
      'time, s': secondsOf(performance.now() - before.atMs),
      'sent by the origin, MiB': Math.round(((await sentBytes()) - before.bytes) / MIB),
    };
    console.error(`crowd: ${name} is done`);
    await Promise.all(crowd.map(retire));
  }
  console.log(`${CROWD_SIZE} daemons fetch ${files} files of ${values['file-kib']} KiB at once:`);
  console.table(rows);
}

try {
  await world.startTracker(1);
  const owner = await world.person('ann');
  if (values.only !== 'crowd') await measureFiles(owner);
  if (values.only !== 'files') await measureCrowd(owner);
} finally {
  await world.close();
}
