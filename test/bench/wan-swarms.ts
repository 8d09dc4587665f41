// What bench/wan.ts lets move a file: mini-torrent's real programs, and libtorrent, in the same hosts over the same
// lines.
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { makeFile, sha1Of } from '../harness/files.ts';
import { Meter } from '../harness/meter.ts';
import { inNetns } from '../harness/program.ts';
import { unpackRelease } from '../harness/release.ts';
import { until } from '../harness/until.ts';
import type { WideNetwork } from '../harness/wide-network.ts';
import { type Daemon, World } from '../harness/world.ts';

/** One file from one seeder to all leechers at once. */
export interface WanCase {
  /** Ms between any two hosts. */
  readonly rttMs: number;
  /** What each host can send. */
  readonly bytesPerS: number;
  readonly sizeBytes: number;
  readonly leechers: number;
  /** How long a packet may wait at a line. */
  readonly queueMs: number;
  readonly lossPercent: number;
}

export interface Moved {
  /** null: not done in time. */
  readonly seconds: number | null;
  /** What the seeder's line carried, headers and all, ÷ the file. */
  readonly copies: number;
  /** Packets that the seeder had to repeat, for each one that it sent. */
  readonly lost: number;
}

const FILE = { group_id: 'wan', file_name: 'payload' };
export const TRACKER = 1;
export const SEEDER = 2;
const leecherHosts = ({ leechers }: WanCase) => Array.from({ length: leechers }, (_, i) => SEEDER + 1 + i);

export function setLines(network: WideNetwork, { rttMs, bytesPerS, queueMs, lossPercent }: WanCase): void {
  // Delay and loss are met at both ends of a way. Trackers have a line without a limit.
  network.set(0, { delay: rttMs / 4, up: bytesPerS, queue: queueMs, loss: lossPercent });
  network.set(TRACKER, { up: 0 });
}

/**
 * Until the last of them has it, with daemons that know nobody yet. Asked over open sockets, as the other product is.
 * @param release whose programs run instead of this checkout's.
 */
export async function moveByOurs(
  network: WideNetwork,
  wan: WanCase,
  timeoutMs: number,
  release?: string,
): Promise<Moved> {
  const addresses = [{ host: network.address(TRACKER), port: 5353 }];
  const world = new World({ trackerCount: 1, addresses, netns: network.netns(TRACKER) });
  try {
    if (release) world.bins = unpackRelease(release, world.dir);
    await world.spawn('init', world.bins.trackerd, ['init']).exit();
    await world.startTracker(1);
    const enter = async (name: string, host: number): Promise<Daemon> => {
      const daemon = world.daemon(name, network.netns(host));
      return (await daemon.start('--trust-first-use')).enter();
    };
    const [seeder, ...leechers] = await Promise.all([
      enter('seeder', SEEDER),
      ...leecherHosts(wan).map((host) => enter(`leecher${host}`, host)),
    ]);
    await world.group('wan', seeder!, ...leechers);
    setLines(network, wan);
    const { path, sha1 } = seeder!.file('payload', wan.sizeBytes);
    await seeder!.ok('upload_file', path, 'wan');
    const meters = await Promise.all(leechers.map(Meter.of));
    const moved = await measured(network, wan, () => {
      const how = { force: false, detach: false, peer: null };
      const fetches = leechers.map((leecher, i) =>
        meters[i]!.ask('download_file', { ...FILE, destination: leecher.path('copy'), ...how }),
      );
      return within(Promise.all(fetches), timeoutMs);
    });
    if (moved.seconds === null) return moved;
    const differing = leechers.find((leecher) => sha1Of(leecher.path('copy')) !== sha1);
    if (differing) throw new Error(`the copy of ${differing.name} differs`);
    return moved;
  } finally {
    if (process.env.MT_KEEP === '1') console.log(world.dir, world.logs());
    await world.close();
  }
}

const PYTHON = '/usr/bin/python3';

/** Why libtorrent cannot run here; null: it can. */
export function libtorrentRefusal(): string | null {
  const isThere = spawnSync(PYTHON, ['-c', 'import libtorrent']).status === 0;
  return isThere ? null : 'libtorrent is left out: python3-libtorrent is not installed.';
}

export async function moveByLibtorrent(network: WideNetwork, wan: WanCase, timeoutMs: number): Promise<Moved> {
  const dir = mkdtempSync(join(tmpdir(), 'mt-wan-'));
  const script = join(import.meta.dirname, 'wan-libtorrent.py');
  const path = join(dir, 'payload');
  const children: ChildProcess[] = [];
  try {
    makeFile(path, wan.sizeBytes, 'payload');
    execFileSync(PYTHON, [script, 'make', path]);
    const hosts = leecherHosts(wan);
    const start = async (
      role: string,
      host: number,
      content: string,
    ): Promise<{ child: ChildProcess; said: () => string }> => {
      mkdirSync(content, { recursive: true });
      const peers = [SEEDER, ...hosts].filter((peer) => peer !== host).map((peer) => network.address(peer));
      const [command, ...before] = inNetns(network.netns(host));
      const args = [...before, PYTHON, script, role, `${path}.torrent`, content, network.address(host), ...peers];
      const child = spawn(command!, args, { stdio: ['pipe', 'pipe', 'inherit'] });
      children.push(child);
      let output = '';
      child.stdout!.setEncoding('utf8').on('data', (text: string) => {
        output += text;
      });
      await until('libtorrent is ready', () => output.includes('ready'));
      return { child, said: () => output };
    };
    await start('seed', SEEDER, dir);
    const leechers = await Promise.all(hosts.map((host) => start('leech', host, join(dir, String(host)))));
    setLines(network, wan);
    return await measured(network, wan, async () => {
      for (const { child } of leechers) child.stdin!.write('\n');
      const areDone = () => leechers.every(({ said }) => said().includes('done'));
      return within(until('all have it', areDone, { timeoutMs: timeoutMs * 2 }), timeoutMs);
    });
  } finally {
    for (const child of children) child.kill('SIGKILL');
    rmSync(dir, { recursive: true, force: true });
  }
}

async function measured(network: WideNetwork, wan: WanCase, move: () => Promise<boolean>): Promise<Moved> {
  const before = await network.sent(SEEDER);
  const packets = network.packets(SEEDER);
  const from = performance.now();
  const isDone = await move();
  const seconds = (performance.now() - from) / 1000;
  const copies = ((await network.sent(SEEDER)) - before) / wan.sizeBytes;
  const { sent, repeated } = network.packets(SEEDER);
  return { seconds: isDone ? seconds : null, copies, lost: (repeated - packets.repeated) / (sent - packets.sent) };
}

/** Whether it was done in time. */
async function within(work: Promise<unknown>, timeoutMs: number): Promise<boolean> {
  const timer = Promise.withResolvers<false>();
  const timeout = setTimeout(() => timer.resolve(false), timeoutMs);
  try {
    work.catch(() => {}); // given up, it may still fail
    return await Promise.race([work.then(() => true), timer.promise]);
  } finally {
    clearTimeout(timeout);
  }
}
