// npm run bench -- archive [--only save|restore]: the log archive of `mt server`.
//
//   save      [--saves 10]   One member's saves, archived in `--backup` and in a bucket. The bucket is the harness's S3
//             server, which delays each request by 30 ms. It needs restic.
//   restore   [--files 100000] [--week 14000]   `mt server restore` of a backup with that many files, without and with
//             a week's saves, each in a segment of its own: 20 people, 100 saves a day. It checks the result.
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { decodeSegment, encodeSegment, parseSegmentName } from '../../codec/archive/segment.ts';
import { bucketFlags } from '../harness/bucket-team.ts';
import { writeFiles } from '../harness/offsite.ts';
import { S3Server } from '../harness/s3-server.ts';
import { type Computer, onLoopback, withComputers } from '../harness/server.ts';
import { StoredTeam } from '../harness/stored-team.ts';
import { until } from '../harness/until.ts';
import type { Daemon, World } from '../harness/world.ts';
import { publishNames } from './published-names.ts';
import { Caller, enter } from './tracker-load.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    saves: { type: 'string', default: '10' },
    files: { type: 'string', default: '100000' },
    week: { type: 'string', default: '14000' },
  },
});
/** Longer than a save's entries may take to be archived. */
const QUIET_MS = 5_000;
const IDLE_MS = 15_000;
const PEOPLE = 20;

function print(what: string, value: number, unit = ''): void {
  console.log(`  ${what.padEnd(52)} ${value.toFixed(2).padStart(9)} ${unit}`);
}

function logDirectoryIn(backups: string): string {
  return join(backups, readdirSync(backups).find((name) => name.endsWith('.log'))!);
}

function segmentNamesIn(directory: string): string[] {
  return readdirSync(directory).filter(parseSegmentName).sort();
}

async function measureSaves(add: (name: string) => Computer, world: World): Promise<void> {
  await using s3 = await S3Server.start();
  s3.delayMs = 30;
  const team = new StoredTeam(world, add);
  const { server, bob } = team;
  await team.found('--backup', 'backups', ...bucketFlags(server, s3.access()));
  await until('both archives have a base', async () =>
    (await server.status()).log_archives!.every(({ has_base }) => has_base),
  );
  await sleep(QUIET_MS);
  const directory = logDirectoryIn(server.path('backups'));
  const logCalls = () => s3.calls.filter(({ key, operation }) => key.startsWith('log/') || operation === 'LIST');

  const count = Number(values.saves);
  const earlierCount = segmentNamesIn(directory).length;
  const delaysMs = { directory: [] as number[], bucket: [] as number[] };
  s3.takeCounts();
  for (let save = 0; save < count; save++) {
    const segmentCount = segmentNamesIn(directory).length;
    const putCount = () => logCalls().filter(({ operation }) => operation === 'PUT').length;
    const earlierPuts = putCount();
    const beganMs = performance.now();
    writeFiles(bob.path('Team'), { 'plan.txt': `save ${save}` });
    const time = async (into: number[], isDone: () => boolean): Promise<void> => {
      await until('the save is archived', isDone, { everyMs: 10 });
      into.push(performance.now() - beganMs);
    };
    await Promise.all([
      time(delaysMs.directory, () => segmentNamesIn(directory).length > segmentCount),
      time(delaysMs.bucket, () => putCount() > earlierPuts),
    ]);
    await sleep(QUIET_MS);
  }

  for (const [place, delays] of Object.entries(delaysMs)) {
    print(`from a save to its segment in the ${place}: median`, delays.sort((a, b) => a - b)[count >> 1]! / 1_000, 's');
    print('  at most', delays.at(-1)! / 1_000, 's');
  }
  const written = segmentNamesIn(directory).slice(earlierCount);
  print('segments in the directory for each save', written.length / count);
  print(
    '  their size',
    written.reduce((sum, name) => sum + readFileSync(join(directory, name)).length, 0) / count / 1_000,
    'kB',
  );
  print("requests for the bucket's log, for each save", logCalls().length / count);
  s3.takeCounts();
  await sleep(IDLE_MS);
  print(`requests in ${IDLE_MS / 1_000} idle seconds`, s3.calls.length);
}

/** Cuts a directory's segments into one for each entry, as saves that are minutes apart would leave them. */
function splitSegments(directory: string): void {
  const segments = segmentNamesIn(directory).map((name) => decodeSegment(name, readFileSync(join(directory, name))));
  rmSync(directory, { recursive: true });
  mkdirSync(directory);
  for (const { clusterId, previousChain, entries } of segments)
    for (const [at, entry] of entries.entries()) {
      const { name, bytes } = encodeSegment(clusterId, entries[at - 1]?.chain ?? previousChain, [entry]);
      writeFileSync(join(directory, name), bytes);
    }
}

async function measureRestore(add: (name: string) => Computer, world: World): Promise<void> {
  const server = add('server');
  const backup = server.path('backups', 'lab.backup');
  await server.ok(
    'server',
    'start',
    ...onLoopback(server, world).options,
    '--backup',
    'backups',
    '--store',
    'off',
    '--registration',
    'open',
  );
  await server.ok('create_user', 'ann', 'pw-ann');
  await server.ok('login', 'ann', 'pw-ann');
  const ann = { name: 'ann', ok: server.ok.bind(server) } as Daemon;
  const pathOf = (index: number): string => `files/${Math.floor(index / 100)}/${index}.txt`;
  await publishNames(world, ann, { groupId: 'lab', count: Number(values.files), pathOf });
  await server.ok('server', 'backup', backup);

  const entered = await enter(world.trackerAddress(1));
  const saveAsOnePerson = async (): Promise<void> => {
    const caller = new Caller(entered);
    await caller.prepare();
    await caller.readFeed();
    for (let save = 0; save < Number(values.week) / PEOPLE; save++) await caller.commitFile();
  };
  await Promise.all(Array.from({ length: PEOPLE }, saveAsOnePerson));
  entered.rpc.close();
  await server.ok('server', 'stop');
  const directory = logDirectoryIn(server.path('backups'));
  splitSegments(directory);
  print('segments', segmentNamesIn(directory).length);

  const savedCount = PEOPLE * Math.ceil(Number(values.week) / PEOPLE);
  const fileCounts = { backup: Number(values.files), end: Number(values.files) + savedCount };
  for (const [end, fileCount] of Object.entries(fileCounts)) {
    const beganMs = performance.now();
    const text = await add(`until-${end}`).text('server', 'restore', backup, '--until', end);
    const tookMs = performance.now() - beganMs;
    assert.match(text, new RegExp(`Restored .*, ${fileCount} files\\.`));
    print(`mt server restore --until ${end}: ${fileCount} files`, tookMs / 1_000, 's');
  }
}

if (values.only !== 'restore') await withComputers(measureSaves)();
if (values.only !== 'save') await withComputers(measureRestore)();
