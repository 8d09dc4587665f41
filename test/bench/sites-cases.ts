// The cases of `bench -- sites`. Each returns its figures as text, and leaves every folder in sync.
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../cli/client/library.ts';
import {
  arrivals,
  type Delivery,
  deliver,
  type Files,
  type Measurement,
  randomFiles,
  watchFor,
} from '../harness/site-delivery.ts';
import { GROUP, type SiteTeam } from '../harness/site-team.ts';
import { DSL, type Sites } from '../harness/sites.ts';
import { until } from '../harness/until.ts';
import { median } from './side-by-side.ts';
import type { Prepare } from './sites-rivals.ts';
import { csvFile, databaseFile, sourceFiles, xmlFile, zstdSizeOf } from './sites-samples.ts';
import { cpuSeconds, sum } from './transfer-scenarios.ts';

const KB = 1_000;
const MB = 1_000_000;
/** Longer than the time within which a folder treats changes as one burst. */
const QUIET_MS = 3_000;

export interface Scene {
  readonly sites: Sites;
  readonly hosts: readonly string[];
  readonly prepare: Prepare;
  readonly measure: (delivery: Delivery) => Promise<Measurement>;
  /** null for another product. */
  readonly team: SiteTeam | null;
}

interface Case {
  readonly what: string;
  readonly isRack?: true;
  /** The other products that can run it. */
  readonly rivals?: readonly string[];
  readonly run: (scene: Scene) => Promise<string>;
}

const BOTH = ['syncthing', 'libtorrent'];
const ALL = [...BOTH, 'syncthing-always'];

export const CASES: Readonly<Record<string, Case>> = {
  documents: {
    what: '80 × 100 KB from a home',
    rivals: BOTH,
    run: (scene) => add(scene, 'ann', randomFiles(80, 100 * KB)),
  },
  large: { what: '36 MB from a home', rivals: BOTH, run: (scene) => add(scene, 'ann', randomFiles(1, 36 * MB)) },
  csv: { what: 'a CSV file of 24 MB from a home', rivals: ALL, run: (scene) => addSample(scene, csvFile(24 * MB)) },
  xml: { what: 'an XML file of 24 MB from a home', rivals: ALL, run: (scene) => addSample(scene, xmlFile(24 * MB)) },
  database: {
    what: 'a SQLite database of 100,000 rows from a home',
    rivals: ALL,
    run: (scene) => addSample(scene, databaseFile(100_000)),
  },
  sources: {
    what: 'about 1,000 source files from a home',
    rivals: ALL,
    run: (scene) => addSample(scene, sourceFiles(1_000)),
  },
  'home-photos': {
    what: '4 × 3 MB that do not compress, from a home',
    rivals: ALL,
    run: (scene) => addSample(scene, randomFiles(4, 3 * MB)),
  },
  insertion: {
    what: '1 MB inserted into 16 MB at a home',
    rivals: ['syncthing'],
    run: (scene) => insert(scene, { count: 1, sizeBytes: MB }),
  },
  insertions: {
    what: '20 × 50 KB inserted into 16 MB at a home',
    rivals: ['syncthing'],
    run: (scene) => insert(scene, { count: 20, sizeBytes: 50 * KB }),
  },
  'office-documents': {
    what: '80 × 100 KB from the office',
    rivals: BOTH,
    run: (scene) => add(scene, 'desk1', randomFiles(80, 100 * KB)),
  },
  photos: {
    what: '12 × 3 MB from the office',
    rivals: BOTH,
    run: (scene) => add(scene, 'desk1', randomFiles(12, 3 * MB)),
  },
  'photos-limited': { what: '12 × 3 MB to the other desks, with --up 100K --scope internet', run: addLimitedPhotos },
  edit: { what: 'a lone edit of 2 KB in the office', rivals: ['syncthing'], run: editNote },
  ping: { what: "the office's ping while it sends 24 MB", rivals: BOTH, run: pingWhileSending },
  'slow-seeder': { what: 'a change of 4 MiB beside a seeder with --up 50K', run: updateBesideSlowSeeder },
  save: {
    what: '3 MB to the next desk, while a home sends 8 × 20 MB',
    run: (scene) => saveDuringBulk(scene, { from: 'desk1', to: 'desk2' }),
  },
  'own-save': {
    what: '3 MB from the home that sends 8 × 20 MB',
    run: (scene) => saveDuringBulk(scene, { from: 'ann', to: 'desk2' }),
  },
  'own-save-limited': {
    what: 'the same with --up 700K',
    run: (scene) => saveDuringBulk(scene, { from: 'ann', to: 'desk2', up: '700K' }),
  },
  laptop: { what: 'a new laptop in the office fetches the folder', run: addLaptop },
  'rack-small': {
    what: 'a rack fetches a snapshot of 50 × 100 KB',
    isRack: true,
    rivals: ['libtorrent'],
    run: (scene) => fetchSnapshot(scene, randomFiles(50, 100 * KB)),
  },
  'rack-large': {
    what: 'a rack fetches a snapshot of 30 × 2 MB',
    isRack: true,
    rivals: ['libtorrent'],
    run: (scene) => fetchSnapshot(scene, randomFiles(30, 2 * MB)),
  },
};

function sizeOf(files: Files): number {
  return [...files.values()].reduce((sum, { length }) => sum + length, 0);
}

/** Formats the seconds, the bytes of each line as multiples of `sizeBytes`, and the connections. */
function format({ seconds, bytes, connections, dials }: Measurement, sizeBytes: number): string {
  const times = [`all ${Math.max(...Object.values(seconds)).toFixed(2)} s`];
  for (const host of ['desk2', 'server', 'bob'])
    if (host in seconds) times.push(`${host} ${seconds[host]!.toFixed(2)}`);
  const ratio = (count: number): string => (count / sizeBytes).toFixed(2);
  const lines = ['annHome', 'office', 'branch', 'bobHome', 'origin', 'server']
    .filter((name) => name in bytes)
    .map((name) => `${name} ↑${ratio(bytes[name]!.up)} ↓${ratio(bytes[name]!.down)}`);
  return `${times.join(', ')} | ${lines.join(', ')} | ${connections} connections of ${dials} dials`;
}

/** Gives the files to everybody before a measurement. */
async function spread({ sites, prepare }: Scene, from: string, files: Files): Promise<void> {
  await sites.unthrottled(async () => deliver(await prepare(from, files)));
  await sleep(QUIET_MS);
}

async function add(
  { prepare, measure }: Scene,
  from: string,
  files: Files,
  sizeBytes = sizeOf(files),
): Promise<string> {
  return format(await measure(await prepare(from, files)), sizeBytes);
}

/** Sends files from a home. It also gives the uplink's bytes ÷ the files' compressed size, and the homes' CPU time. */
async function addSample({ sites, prepare, measure }: Scene, files: Files): Promise<string> {
  const zstdBytes = zstdSizeOf(files);
  const { close, ...delivery } = await prepare('ann', files);
  const pids = ['ann', 'bob'].flatMap((host) => processesOf(sites, host));
  const cpuNow = (): number => sum(pids.map(cpuSeconds));
  const cpuBefore = cpuNow();
  const measurement = await measure(delivery);
  const cpuS = cpuNow() - cpuBefore;
  close?.();

  const sizes = `${(sizeOf(files) / MB).toFixed(1)} MB, ${(zstdBytes / MB).toFixed(2)} at zstd 1`;
  const sent = `uplink ${(measurement.bytes.annHome!.up / zstdBytes).toFixed(2)} × that`;
  return `${format(measurement, sizeOf(files))} | ${sizes}, ${sent}, ${cpuS.toFixed(2)} CPU s`;
}

function processesOf(sites: Sites, host: string): number[] {
  const lines = execFileSync('ip', ['netns', 'pids', sites.host(host).netns], { encoding: 'utf8' });
  return lines.split('\n').filter(Boolean).map(Number);
}

async function editNote(scene: Scene): Promise<string> {
  await spread(scene, 'desk1', new Map([['note.bin', randomBytes(KB)]]));
  return await add(scene, 'desk1', new Map([['note.bin', randomBytes(2 * KB)]]));
}

async function insert(scene: Scene, { count, sizeBytes }: { count: number; sizeBytes: number }): Promise<string> {
  const files = randomFiles(1, 16 * MB);
  await spread(scene, 'ann', files);

  const [name, content] = [...files][0]!;
  const step = Math.ceil(content.length / (count + 1));
  const parts = [content.subarray(0, step)];
  for (let at = step; at < content.length; at += step)
    parts.push(randomBytes(sizeBytes), content.subarray(at, at + step));
  return await add(scene, 'ann', new Map([[name, Buffer.concat(parts)]]), count * sizeBytes);
}

async function addLimitedPhotos({ sites, team, hosts, measure }: Scene): Promise<string> {
  const desks = hosts.filter((host) => host.startsWith('desk'));
  if (desks.some((host) => team!.isReleased(host))) return 'skipped: it needs this build on every desk';
  const setLimits = (...flags: string[]) => Promise.all(desks.map((host) => team!.ok(host, 'limits', ...flags)));
  await setLimits('--up', '100K', '--scope', 'internet');
  const files = randomFiles(12, 3 * MB);
  const delivery = team!.prepare('desk1', files);
  const measurement = await measure({ ...delivery, receivers: desks.slice(1) });

  await setLimits('--up', '0', '--scope', 'all');
  await sites.unthrottled(() => arrivals(delivery));
  return format(measurement, sizeOf(files));
}

async function pingWhileSending({ sites, prepare, measure }: Scene): Promise<string> {
  const files = randomFiles(1, 24 * MB);
  const delivery = await prepare('desk1', files);
  const ping = spawn('ip', [
    'netns',
    'exec',
    sites.host('desk2').netns,
    'ping',
    '-ni0.2',
    sites.host('pinged').address,
  ]);
  const output = ping.stdout.toArray();
  const measurement = await measure(delivery);
  ping.kill('SIGINT');

  const timesMs = (await output)
    .join('')
    .match(/(?<=time=)[\d.]+/g)!
    .map(Number)
    .sort((a, b) => a - b);
  const highMs = timesMs[Math.floor(timesMs.length * 0.9)];
  const used = measurement.bytes.office!.up / Math.max(...Object.values(measurement.seconds)) / DSL.up;
  const summary = `ping ${median(timesMs)} ms (90th percentile ${highMs}) at ${Math.round(100 * used)} % of the uplink`;
  return `${summary}; ${format(measurement, sizeOf(files))}`;
}

/** Only desk1, the slow desk3 and the store have the change when desk2 resumes its folder. */
async function updateBesideSlowSeeder(scene: Scene): Promise<string> {
  const team = scene.team!;
  const files = randomFiles(1, 16 * MB);
  await spread(scene, 'desk1', files);

  const [name, content] = [...files][0]!;
  const change = randomBytes(4 * 2 ** 20);
  const edited = Buffer.concat([content.subarray(0, 4 * MB), change, content.subarray(4 * MB + change.length, -1)]);
  const delivery = team.prepare('desk1', new Map([[name, edited]]));
  const seeders = delivery.receivers.filter((host) => ['desk3', 'server'].includes(host));
  const paused = delivery.receivers.filter((host) => !seeders.includes(host));
  await Promise.all(paused.map((host) => team.ok(host, 'sync', GROUP, '--pause')));
  await scene.sites.unthrottled(() => deliver({ ...delivery, receivers: seeders }));
  await team.ok('desk3', 'limits', '--up', '50K');
  await sleep(QUIET_MS);

  const resume = (host: string) => team.ok(host, 'sync', GROUP, '--resume');
  const measurement = await scene.measure({ ...delivery, receivers: ['desk2'], start: () => void resume('desk2') });

  await team.ok('desk3', 'limits', '--up', '0');
  await Promise.all(paused.map(resume));
  await scene.sites.unthrottled(() => arrivals(delivery));
  return format(measurement, change.length);
}

async function saveDuringBulk(
  scene: Scene,
  { from, to, up = '0' }: { from: string; to: string; up?: string },
): Promise<string> {
  const { sites } = scene;
  const team = scene.team!;
  await team.ok('ann', 'limits', '--up', up);
  const idleSave = team.prepare(from, randomFiles(1, 3 * MB));
  const idle = await deliver({ ...idleSave, receivers: [to] });
  await sites.unthrottled(() => arrivals(idleSave));

  const clips = team.prepare('ann', randomFiles(8, 20 * MB));
  const before = await sites.traffic();
  clips.start();
  const isSending = async () => (await sites.traffic(before)).bytes.annHome!.up > 4 * MB;
  await until('the clips fill the uplink', isSending, { everyMs: 1_000 });
  const save = team.prepare(from, randomFiles(1, 3 * MB));
  const { seconds } = await scene.measure({ ...save, receivers: [to] });

  await team.ok('ann', 'limits', '--up', '0');
  await sites.unthrottled(() => Promise.all([arrivals(clips), arrivals(save)]));
  return `${to} ${seconds[to]!.toFixed(2)} s, and ${idle[to]!.toFixed(2)} s on an idle day`;
}

async function addLaptop(scene: Scene): Promise<string> {
  const team = scene.team!;
  await spread(scene, 'desk1', new Map([...randomFiles(80, 100 * KB), ...randomFiles(4, 3 * MB)]));
  await team.join(['laptop']);

  const cwd = team.folders.get('desk1')!;
  const files = new Map(globSync('*.bin', { cwd }).map((name) => [name, readFileSync(join(cwd, name))]));
  const hasArrived = watchFor(team.computer('laptop').path(GROUP), files);
  const measurement = await scene.measure({ receivers: ['laptop'], start: () => void team.sync('laptop'), hasArrived });
  return format(measurement, sizeOf(files));
}

async function fetchSnapshot(scene: Scene, files: Files): Promise<string> {
  const { team, hosts } = scene;
  if (!team) return await add(scene, 'origin', files);

  const exclude = globSync('*.bin', { cwd: team.folders.get('origin')! });
  const name = `set${exclude.length}`;
  await deliver(team.prepare('origin', files));
  await team.ok('origin', 'wait', GROUP);
  await team.ok('origin', 'snapshot', GROUP, name);

  // Through the client library, so that all nodes start at the same moment.
  const receivers = hosts.filter((host) => host.startsWith('node'));
  const finished = new Set<string>();
  const fetchOn = async (host: string): Promise<void> => {
    const computer = team.computer(host);
    const client = connect({ socket: computer.state('peer', 'peerd.sock') });
    await client.call('download_snapshot', { group_id: GROUP, name, directory: computer.path(name), exclude });
    client.close();
    finished.add(host);
  };
  const measurement = await scene.measure({
    receivers,
    start: () => receivers.forEach(fetchOn),
    hasArrived: (host) => finished.has(host),
  });

  const wrong = receivers.filter((host) => !watchFor(team.computer(host).path(name), files)());
  if (wrong.length > 0) throw new Error(`The snapshot differs on ${wrong.join(', ')}`);
  return format(measurement, sizeOf(files));
}
