// BitTorrent clients as contenders of bench/transfer.ts: how each is started, and one run with any of them. All but
// libtorrent-ssl are plaintext. They run without DHT and the like, each with the settings that make it fast on a local
// line.
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { existsSync, linkSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { until } from '../harness/until.ts';
import { metainfo, PIECE_SIZE, type TorrentPeer, TorrentTracker } from './torrent.ts';
import { type Contender, type Payload, type Run, type Scenario, timeRun } from './transfer-scenarios.ts';

const READY_MS_MAX = 30_000;
const PORT_FIRST = 20_000;

interface Start {
  readonly role: 'seed' | 'leech';
  readonly peer: TorrentPeer;
  /** Its own; `content` is where the file is or shall be. */
  readonly dir: string;
  readonly content: string;
  readonly torrent: string;
  readonly uploadLimit: number;
  /** To be made when the download is complete. */
  readonly stamp: string;
  /** A program that makes it. */
  readonly hook: string;
}

interface Client {
  readonly name: string;
  /** Why it cannot run here; null: it can. */
  missing(): string | null;
  command(start: Start): string[];
  /** By default the torrent is a plain one of BEP 3. */
  writeTorrent?(of: { path: string; announce: string; torrent: string }): void;
  /** Waits for a line before it begins: it is a daemon that runs already. */
  readonly isTold: boolean;
}

const PYTHON = '/usr/bin/python3';

const LIBTORRENT: Client = {
  name: 'libtorrent',
  isTold: true,
  missing: () => (spawnSync(PYTHON, ['-c', 'import libtorrent']).status === 0 ? null : 'python3-libtorrent'),
  command: ({ role, peer, content, torrent, uploadLimit, stamp }) => [
    PYTHON,
    join(import.meta.dirname, 'libtorrent-peer.py'),
    ...[torrent, content, peer.host, String(peer.port), role, String(uploadLimit), stamp],
  ],
};

const CLIENTS: readonly Client[] = [
  LIBTORRENT,
  {
    ...LIBTORRENT,
    name: 'libtorrent-ssl',
    missing: () => LIBTORRENT.missing() ?? absent('openssl'),
    writeTorrent: ({ path, announce, torrent }) =>
      execFileSync(PYTHON, [join(import.meta.dirname, 'libtorrent-ssl.py'), path, announce, `${PIECE_SIZE}`, torrent]),
  },
  { name: 'aria2', isTold: false, missing: () => absent('aria2c'), command: aria2 },
  { name: 'transmission', isTold: false, missing: () => absent('transmission-daemon'), command: transmission },
];

/**
 * @param host the address of peer N; 10.* rather than 127.*, which transmission takes no peers from.
 * @returns the contender, or why there is none.
 */
export function torrentContender(name: string, host: (number: number) => string): Contender | { missing: string } {
  const client = CLIENTS.find((one) => one.name === name);
  if (!client) return { missing: `no client of that name is known (${CLIENTS.map((one) => one.name).join(', ')})` };
  const missing = client.missing();
  if (missing !== null) return { missing: `${missing} is not installed` };
  return { name, run: (scenario, payload) => new Swarm(client, scenario, payload, host).run() };
}

function absent(program: string): string | null {
  return spawnSync(program, ['--version']).error ? program : null;
}

function aria2({ role, peer, content, torrent, uploadLimit, hook }: Start): string[] {
  return [
    'aria2c',
    ...[
      '--no-conf',
      '--quiet',
      '--summary-interval=0',
      '--auto-save-interval=0',
      '--async-dns=false',
      '--event-poll=epoll',
    ],
    ...[`--dir=${content}`, '--allow-overwrite=true', '--file-allocation=none', '--disk-cache=64M'],
    ...[`--interface=${peer.host}`, `--listen-port=${peer.port}`, '--enable-dht=false', '--enable-dht6=false'],
    ...['--bt-enable-lpd=false', '--enable-peer-exchange=false', '--bt-max-peers=0', '--bt-tracker-interval=3'],
    ...['--bt-request-peer-speed-limit=1000M', '--bt-min-crypto-level=plain', '--seed-ratio=0.0', '--seed-time=60'],
    `--max-overall-upload-limit=${uploadLimit}`,
    role === 'seed' ? '--bt-seed-unverified=true' : `--on-bt-download-complete=${hook}`,
    torrent,
  ];
}

function transmission({ role, peer, dir, content, torrent, uploadLimit, hook }: Start): string[] {
  const home = join(dir, 'home');
  mkdirSync(join(home, 'torrents'), { recursive: true });
  mkdirSync(join(home, 'resume'), { recursive: true });
  linkSync(torrent, join(home, 'torrents', basename(torrent))); // loaded at the start
  const settings = {
    'bind-address-ipv4': peer.host,
    'cache-size-mb': 64,
    'dht-enabled': false,
    'download-dir': content,
    'download-queue-enabled': false,
    encryption: 0,
    'lpd-enabled': false,
    'peer-limit-global': 1000,
    'peer-limit-per-torrent': 500,
    'peer-port': peer.port,
    'pex-enabled': false,
    'port-forwarding-enabled': false,
    preallocation: 0,
    'queue-stalled-enabled': false,
    'rename-partial-files': false,
    'rpc-enabled': false,
    'script-torrent-done-enabled': role === 'leech',
    'script-torrent-done-filename': hook,
    'speed-limit-up': Math.floor(uploadLimit / 1000),
    'speed-limit-up-enabled': uploadLimit > 0,
    'start-added-torrents': true,
    'upload-slots-per-torrent': 100,
    'utp-enabled': false,
  };
  writeFileSync(join(home, 'settings.json'), JSON.stringify(settings));
  return ['transmission-daemon', '-f', '-g', home];
}

interface Member {
  readonly child: ChildProcess;
  readonly start: Start;
}

class Swarm {
  readonly #client: Client;
  readonly #scenario: Scenario;
  readonly #payload: Payload;
  readonly #dir: string;
  readonly #peers: readonly TorrentPeer[];
  readonly #host: (number: number) => string;
  readonly #members: Member[] = [];

  constructor(client: Client, scenario: Scenario, payload: Payload, host: (number: number) => string) {
    this.#client = client;
    this.#scenario = scenario;
    this.#payload = payload;
    this.#host = host;
    this.#dir = mkdtempSync(join(payload.dir, `${client.name}-`));
    const count = scenario.seeders + scenario.leechers;
    this.#peers = Array.from({ length: count }, (_, i) => ({ host: host(i + 1), port: PORT_FIRST + i }));
  }

  async run(): Promise<Run> {
    const tracker = new TorrentTracker(this.#peers);
    try {
      return await this.#measure(tracker);
    } catch (error) {
      throw new Error(`${(error as Error).message}\n${this.#logs()}`);
    } finally {
      for (const { child } of this.#members) child.kill('SIGKILL');
      tracker.close();
      rmSync(this.#dir, { recursive: true, force: true });
    }
  }

  async #measure(tracker: TorrentTracker): Promise<Run> {
    const { seeders: seederCount, leechers: leecherCount } = this.#scenario;
    const torrent = join(this.#dir, 'payload.torrent');
    const { path } = this.#payload;
    const announce = await tracker.listen(this.#host(250));
    if (this.#client.writeTorrent) this.#client.writeTorrent({ path, announce, torrent });
    else writeFileSync(torrent, metainfo(path, announce));
    const wait = { timeoutMs: READY_MS_MAX };
    const seeders = this.#peers.slice(0, seederCount).map((peer) => this.#start('seed', peer, torrent));
    await until('all seed', () => seeders.every(({ start }) => tracker.isSeeding(start.peer.port)), wait);
    const leecherPeers = this.#peers.slice(seederCount, seederCount + leecherCount);
    const startAll = () => leecherPeers.map((peer) => this.#start('leech', peer, torrent));
    let leechers = this.#client.isTold ? startAll() : [];
    await until('all listen', () => leechers.every(({ start }) => logOf(start).includes('ready')), wait);
    const pidsOf = (members: readonly Member[]) => members.map(({ child }) => child.pid!);
    const ready = {
      seederPids: pidsOf(seeders),
      leecherPids: () => pidsOf(leechers),
      begin: async () => {
        if (this.#client.isTold) for (const { child } of leechers) child.stdin!.write('\n');
        else leechers = startAll();
      },
      isDone: () => leechers.every(({ start }) => existsSync(start.stamp)),
      copies: leecherPeers.map(({ host }) => join(this.#dir, host, 'content', basename(this.#payload.path))),
    };
    return await timeRun(ready, this.#scenario, this.#payload);
  }

  #start(role: 'seed' | 'leech', peer: TorrentPeer, torrent: string): Member {
    const dir = join(this.#dir, peer.host);
    const content = join(dir, 'content');
    mkdirSync(content, { recursive: true });
    if (role === 'seed') linkSync(this.#payload.path, join(content, basename(this.#payload.path)));
    const stamp = join(dir, 'stamp');
    const hook = join(dir, 'hook');
    writeFileSync(hook, `#!/bin/sh\n: > '${stamp}'\n`, { mode: 0o755 });
    const start: Start = { role, peer, dir, content, torrent, uploadLimit: this.#scenario.uploadLimit, stamp, hook };
    const [program, ...args] = this.#client.command(start);
    const log = openSync(join(dir, 'log'), 'w');
    const child = spawn(program!, args, { cwd: dir, env: { ...process.env, HOME: dir }, stdio: ['pipe', log, log] });
    child.stdin!.on('error', () => {});
    const member = { child, start };
    this.#members.push(member);
    return member;
  }

  #logs(): string {
    return this.#members.map(({ start }) => logOf(start).slice(-500)).join('\n');
  }
}

function logOf({ dir }: Start): string {
  return readFileSync(join(dir, 'log'), 'utf8');
}
