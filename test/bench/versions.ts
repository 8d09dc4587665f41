// npm run bench -- versions: what a file's versions cost in a bucket, beside restic. A member publishes each version of
// a history (histories.ts) to a real server, and restic backs up the same directory. Both use the harness's S3 server.
// The store's figures leave out the log archive and the off-site copies. It needs restic, tar, mke2fs and debugfs.
//
//   --only csv,xml   these histories. By default all run except `large`, a file of 5 GB, which needs 15 GB of disk
//   --scale 1        multiplies their sizes. SEED=7 draws other histories
//   --only reads     instead, reads files of 8 MiB in each format, from a store that has just started
//   --delay-ms 30    the bucket's delay for each request of those reads
//   --cases link     only the reads whose title has this text
//   --rounds 5       how often each of them is measured
import { execFileSync, spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import * as assert from 'uvu/assert';
import { DaemonClient } from '../../cli/client/daemon-client.ts';
import { closing } from '../../codec/closing.ts';
import { orNull } from '../../codec/or-null.ts';
import { HOUR_MS } from '../../codec/time.ts';
import { bucketFlags } from '../harness/bucket-team.ts';
import { cheapenResticKey } from '../harness/cheap-restic-key.ts';
import { DirectDrive } from '../harness/drive.ts';
import { MIB, runTool } from '../harness/gateway.ts';
import { writeFiles } from '../harness/offsite.ts';
import { S3_KEYS, S3_REGION, S3Server } from '../harness/s3-server.ts';
import { SEED } from '../harness/seed.ts';
import { withComputers } from '../harness/server.ts';
import { StoredTeam } from '../harness/stored-team.ts';
import { Draws, HISTORIES } from './histories.ts';
import { memoryOf, processorMsOf, processorMsOfEndedChildren } from './process-costs.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    scale: { type: 'string', default: '1' },
    cases: { type: 'string', default: '' },
    rounds: { type: 'string', default: '5' },
    'delay-ms': { type: 'string', default: '30' },
  },
});
const MB = 1e6;
/** The most that the store may keep, as a multiple of restic's bytes. */
const RATIO_MAX = 1.03;
const SAMPLE_MS = 50;
const WAIT = { signal: new AbortController().signal, unbounded: true };
const RESTIC_PASSWORD = 'bench';
const READ_FILE_SIZE = 8 * MIB;
const RANGE_SIZE = 64 * 1024;

interface Site {
  readonly team: StoredTeam;
  readonly bucket: MeteredBucket;
  /** The member's daemon. Calling it directly saves three commands for each version. */
  readonly daemon: DaemonClient;
}

/** What one product has spent on a history. */
class Costs {
  uploadedBytes = 0;
  downloadedBytes = 0;
  /** For each version. */
  readonly requests: number[] = [];
  processorMs = 0;
  memoryMib = 0;
}

/** An S3 server, with the traffic and the size of the objects that count. */
class MeteredBucket {
  readonly s3: S3Server;
  #uploadedBytes = 0;

  constructor(s3: S3Server) {
    this.s3 = s3;
    const set = s3.objects.set.bind(s3.objects);
    s3.objects.set = (key, body) => {
      if (isCounted(key)) this.#uploadedBytes += body.length;
      return set(key, body);
    };
  }

  get storedBytes(): number {
    return this.s3.objects.entries().reduce((sum, [key, body]) => sum + (isCounted(key) ? body.length : 0), 0);
  }

  /** Adds the traffic of `work` to the costs, as one version's. */
  async meter(costs: Costs, work: () => Promise<unknown>): Promise<void> {
    this.s3.takeCounts();
    this.#uploadedBytes = 0;
    await work();
    costs.uploadedBytes += this.#uploadedBytes;
    costs.downloadedBytes += this.s3.bytesRead;
    costs.requests.push(this.s3.calls.filter(({ key }) => isCounted(key)).length);
  }
}

function isCounted(key: string): boolean {
  return !/^(backups|log\/)/.test(key);
}

function filesIn(directory: string): string[] {
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
}

/** Records a process's memory in the costs, until the result is disposed. */
function sampleMemory(costs: Costs, pid: number, which: 'now' | 'most'): Disposable {
  const sample = (): void => {
    costs.memoryMib = Math.max(costs.memoryMib, orNull(() => memoryOf(pid)[which]) ?? 0);
  };
  return setInterval(sample, SAMPLE_MS);
}

/** Creates a repository in the bucket. Its key is cheap to derive, or each backup would add half a CPU second. */
function initRestic({ s3 }: MeteredBucket, directory: string): void {
  const env = { PATH: process.env.PATH, RESTIC_PASSWORD };
  execFileSync('restic', ['-q', '--no-cache', '-r', directory, 'init', '--repository-version', '2'], { env });
  cheapenResticKey(directory, RESTIC_PASSWORD);
  for (const path of filesIn(directory)) s3.objects.set(relative(directory, path), readFileSync(path));
}

async function backUp({ s3 }: MeteredBucket, costs: Costs, directory: string, cache: string): Promise<void> {
  const env = {
    PATH: process.env.PATH,
    TMPDIR: process.env.TMPDIR,
    RESTIC_PASSWORD,
    RESTIC_REPOSITORY: s3.access().address,
    RESTIC_CACHE_DIR: cache,
    AWS_ACCESS_KEY_ID: S3_KEYS.access_key_id,
    AWS_SECRET_ACCESS_KEY: S3_KEYS.secret_access_key,
    AWS_DEFAULT_REGION: S3_REGION,
  };
  const beforeMs = processorMsOfEndedChildren(process.pid);
  const restic = spawn('restic', ['-q', 'backup', '.'], { cwd: directory, env, stdio: 'inherit' });
  using _sampling = sampleMemory(costs, restic.pid!, 'most');
  assert.is((await once(restic, 'exit'))[0], 0, 'restic has failed');
  costs.processorMs += processorMsOfEndedChildren(process.pid) - beforeMs;
}

/** Waits until the store has every file. */
async function settle(daemon: DaemonClient): Promise<void> {
  await daemon.rpc('wait_for_folder', { group_id: 'lab', everyone: true }, WAIT);
}

async function setPaused(daemon: DaemonClient, paused: boolean): Promise<void> {
  await daemon.rpc('sync', { group_id: 'lab', path: null, paused }, WAIT);
}

function printRow(cells: readonly (string | number)[]): void {
  const widths = [13, 8, 10, 10, 10, 12, 13, 7, 8, 10];
  const texts = cells.map((cell) => (typeof cell === 'number' ? cell.toFixed(1) : cell));
  console.log(texts.map((text, at) => (at < 2 ? text.padEnd(widths[at]!) : text.padStart(widths[at]!))).join(''));
}

function cellsOf(storedBytes: number, costs: Costs): (string | number)[] {
  const [first, ...later] = costs.requests;
  const requests = `${first}+${later.reduce((sum, count) => sum + count, 0)}`;
  const megabytes = [storedBytes, costs.uploadedBytes, costs.downloadedBytes].map((bytes) => bytes / MB);
  return [...megabytes, requests, costs.processorMs / 1_000, costs.memoryMib.toFixed(0)];
}

async function measureHistory(name: string, { team, bucket, daemon }: Site): Promise<void> {
  const { bob, server } = team;
  const directory = bob.path('Team', name);
  const work = bob.path('work', name);
  const scratch = join(work, 'scratch');
  for (const path of [directory, scratch]) mkdirSync(path, { recursive: true });
  await using resticS3 = await S3Server.start();
  const resticBucket = new MeteredBucket(resticS3);
  initRestic(resticBucket, join(work, 'repository'));

  const pid = (await server.status()).store!.pid!;
  const storedBefore = bucket.storedBytes;
  const ours = new Costs();
  const restic = new Costs();
  const sizeByStamp = new Map<string, number>();
  const stage = { directory, scratch, draw: new Draws(`${SEED} ${name}`), scale: Number(values.scale) };
  // A paused folder publishes no version that is still being written.
  await setPaused(daemon, true);
  for (const _ of HISTORIES[name]!(stage)) {
    for (const path of filesIn(directory)) sizeByStamp.set(`${path} ${statSync(path).mtimeMs}`, statSync(path).size);
    await resticBucket.meter(restic, () => backUp(resticBucket, restic, directory, join(work, 'cache')));
    await bucket.meter(ours, async () => {
      using _sampling = sampleMemory(ours, pid, 'now');
      const beforeMs = processorMsOf(pid);
      await setPaused(daemon, false);
      await settle(daemon);
      ours.processorMs += processorMsOf(pid) - beforeMs;
    });
    await setPaused(daemon, true);
  }
  rmSync(work, { recursive: true });

  const storedBytes = bucket.storedBytes - storedBefore;
  const ratio = storedBytes / resticBucket.storedBytes;
  if (ratio > RATIO_MAX) process.exitCode = 1;
  const plainBytes = sizeByStamp.values().reduce((sum, size) => sum + size);
  const verdict = `  ${ratio.toFixed(3)}${ratio > RATIO_MAX ? ' MISSED' : ''}`;
  printRow([name, 'store', plainBytes / MB, ...cellsOf(storedBytes, ours), verdict]);
  printRow(['', 'restic', '', ...cellsOf(resticBucket.storedBytes, restic)]);
}

/** Draws a file for each way in which the bucket stores one. Format 1 needs an incompressible file of at most 8 MiB. */
const READ_FILES: Record<string, (draw: Draws) => Buffer> = {
  'format 1': (draw) => draw.noise(READ_FILE_SIZE),
  'fine parts': (draw) => Buffer.from(draw.noise(READ_FILE_SIZE / 2).toString('hex')),
  'coarse parts': (draw) => draw.noise(READ_FILE_SIZE + 1),
};

/** A way to read a range of a file. */
interface ReadCase {
  readonly title: string;
  readonly first: number;
  readonly length: number;
  readonly isLinked?: boolean;
  read(file: ReadFile): Promise<Uint8Array>;
}

interface ReadFile extends Pick<ReadCase, 'first' | 'length'> {
  readonly name: string;
  readonly url: string | null;
}

function readCasesOf({ team: { bob }, daemon }: Site): ReadCase[] {
  // The drive's core, with the timeout of `mt mount`, and without the kernel. Each read gets a new one, because a drive
  // that has read three files fetches their neighbours too.
  const openDrive = () => closing(new DirectDrive(daemon.socketPath, { kind: 'all' }, 10_000));
  const output = bob.path('read');
  const fromLink = async ({ url, first, length }: ReadFile): Promise<Uint8Array> => {
    const range = `${first}-${first + length - 1}`;
    await runTool('curl', ['-sS', '--fail', '--insecure', '--range', range, '--output', output, url!]);
    return readFileSync(output);
  };
  const rangeFromDrive = async ({ name, first, length }: ReadFile): Promise<Uint8Array> => {
    using drive = openDrive();
    const handle = await drive.open(`lab/${name}`);
    return await drive.files.read(handle, { first, length }).finally(() => drive.files.release(handle));
  };
  const fromDrive = async ({ name }: ReadFile): Promise<Uint8Array> => {
    using drive = openDrive();
    return await drive.read(`lab/${name}`);
  };
  const download = async ({ name }: ReadFile): Promise<Uint8Array> => {
    const path = bob.path(`download ${dirname(name)}`);
    await bob.ok('download_file', 'lab', name, path);
    return readFileSync(path);
  };
  const range = { first: READ_FILE_SIZE / 2 + 8 * RANGE_SIZE, length: RANGE_SIZE };
  const whole = { first: 0, length: READ_FILE_SIZE };
  return [
    { title: '64 KiB through the drive', ...range, read: rangeFromDrive },
    { title: '8 MiB through the drive', ...whole, read: fromDrive },
    { title: '64 KiB through a link', ...range, isLinked: true, read: fromLink },
    { title: '8 MiB through a link', ...whole, isLinked: true, read: fromLink },
    { title: 'mt download_file of 8 MiB', ...whole, read: download },
  ];
}

/** Reads each file once, so that no cache has it. The formats take turns, so that they meet the same conditions. */
async function measureReads(site: Site): Promise<void> {
  const { team, bucket, daemon } = site;
  const { bob, server } = team;
  const cases = readCasesOf(site).filter(({ title }) => title.includes(values.cases));
  const formats = Object.keys(READ_FILES);
  const row = cases.flatMap((readCase) => formats.map((format) => ({ ...readCase, format })));
  // The first reads connect to the store, and do not count.
  const warmUps = row.filter(({ length, format }) => length > RANGE_SIZE && format === 'fine parts');
  const planned = [...warmUps, ...Array.from({ length: Number(values.rounds) }, () => row).flat()];
  const reads = planned.map((read, index) => ({ ...read, name: `${index}/file`, url: null as string | null }));

  const draw = new Draws(`${SEED} reads`);
  const digests = new Map<string, string>();
  for (const { name, format, first, length } of reads) {
    const bytes = READ_FILES[format]!(draw);
    writeFiles(bob.path('Team'), { [name]: bytes });
    digests.set(name, hash('sha256', bytes.subarray(first, first + length)));
  }
  await settle(daemon);
  for (const read of reads.filter(({ isLinked }) => isLinked))
    read.url = (await bob.ok<{ download_url: string }>('link', 'lab', read.name)).download_url;
  await server.text('offsite', 'run');
  await bob.ok('free', 'lab', ...reads.map(({ name }) => name));
  await server.ok('server', 'stop');
  await server.ok('server', 'start');
  await settle(daemon);

  const results: { key: string; seconds: number; requestCount: number }[] = [];
  for (const [index, read] of reads.entries()) {
    const isMeasured = index >= warmUps.length;
    bucket.s3.delayMs = isMeasured ? Number(values['delay-ms']) : 0;
    const costs = new Costs();
    let seconds = 0;
    await bucket.meter(costs, async () => {
      const beganMs = performance.now();
      const bytes = await read.read(read);
      seconds = (performance.now() - beganMs) / 1_000;
      assert.is(hash('sha256', bytes.subarray(0, read.length)), digests.get(read.name), `${read.title}: wrong bytes`);
    });
    if (isMeasured) results.push({ key: `${read.title}, ${read.format}`, seconds, requestCount: costs.requests[0]! });
  }

  console.log('The median, the least and the most of all rounds:');
  for (const [key, rounds] of Map.groupBy(results, (result) => result.key)) {
    const seconds = spreadOf(
      rounds.map((round) => round.seconds),
      3,
    );
    const requests = spreadOf(
      rounds.map((round) => round.requestCount),
      0,
    );
    console.log(`${key.padEnd(42)}${seconds} s, ${requests} requests`);
  }
}

function spreadOf(numbers: readonly number[], digits: number): string {
  const sorted = numbers.toSorted((a, b) => a - b).map((number) => number.toFixed(digits));
  return `${sorted[sorted.length >> 1]} (${sorted[0]} to ${sorted.at(-1)})`;
}

const names = values.only?.split(',') ?? Object.keys(HISTORIES).filter((name) => name !== 'large');
const unknown = values.only === 'reads' ? undefined : names.find((name) => !Object.hasOwn(HISTORIES, name));
if (unknown !== undefined) throw new Error(`There is no history "${unknown}". Choose from: ${Object.keys(HISTORIES)}`);

await using s3 = await S3Server.start();
const bucket = new MeteredBucket(s3);
await withComputers(async (add, world) => {
  const team = new StoredTeam(world, add);
  await team.found(...bucketFlags(team.server, s3.access()));
  const { socket } = await team.bob.ok<{ socket: string }>('status');
  using daemon = closing(new DaemonClient(socket, HOUR_MS));
  const site = { team, bucket, daemon };
  await settle(daemon);
  if (values.only === 'reads') return await measureReads(site);

  console.log("Sizes are in MB. The requests are the first version's, plus those of all later ones.");
  printRow(['', '', 'plain', 'stored', 'uploaded', 'downloaded', 'requests', 'CPU s', 'MiB', '÷ restic']);
  for (const name of names) await measureHistory(name, site);
})();
