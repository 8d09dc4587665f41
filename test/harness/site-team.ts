// A team in the networks of sites.ts: `mt server` on the computer "server", and a member of one group on each other.
import { execFileSync } from 'node:child_process';
import { copyFileSync, globSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { BINS, type Bins } from './program.ts';
import { unpackRelease } from './release.ts';
import { Computer } from './server.ts';
import { type Delivery, deliver, type Files, folderDelivery, randomFiles } from './site-delivery.ts';
import type { Sites } from './sites.ts';
import { until } from './until.ts';
import type { World } from './world.ts';

export const GROUP = 'lab';
const PASSWORD = 'correct horse';
const TRACKER_PORT = 5353;
/** Members join this many at a time, so that none times out on a small machine. */
const JOINS_AT_ONCE = 4;

export interface TeamOptions {
  readonly store?: 'on' | 'off' | 'full';
  /** The hosts of separate trackers. With them, "server" runs only the store and the owner's daemon. */
  readonly trackers?: readonly string[];
  /** Returns the release that a host runs, or undefined for this build. */
  readonly releaseOf?: (host: string) => string | undefined;
  readonly logLevel?: string;
  /** The address at which members reach the server, if not its public one. */
  readonly serverAddress?: string | undefined;
}

export class SiteTeam {
  /** The synced folders by host, with the store's if that takes files. */
  readonly folders = new Map<string, string>();
  readonly #world: World;
  readonly #sites: Sites;
  readonly #options: TeamOptions;
  readonly #computers = new Map<string, Computer>();
  readonly #releases = new Map<string, Bins>();
  #invitation = '';

  constructor(world: World, sites: Sites, options: TeamOptions = {}) {
    this.#world = world;
    this.#sites = sites;
    this.#options = options;
    world.env.NODE_OPTIONS = `--require=${JSON.stringify(join(import.meta.dirname, 'cheap-scrypt.cjs'))}`;
    for (const program of ['PEERD', 'TRACKERD', 'STORE']) world.env[`MT_${program}_LOG_LEVEL`] = options.logLevel;
  }

  /** Starts the server and these members, and waits until their folders sync. */
  async start(members: readonly string[]): Promise<void> {
    const { trackers, store = 'on' } = this.#options;
    const stored = this.computer('server').path('stored');
    mkdirSync(stored);
    await (trackers ? this.#startCluster(trackers, stored) : this.#startServer(stored));
    if (store === 'on') this.folders.set('server', join(stored, GROUP));

    this.#invitation = (await this.ok<{ code: string }>('server', 'invite', GROUP, '--uses', '100')).code;
    await this.join(members);
    await Promise.all(members.map((host) => this.sync(host)));
    await deliver(this.prepare(members[0]!, randomFiles(1, 100)));
  }

  async join(hosts: readonly string[]): Promise<void> {
    const waiting = hosts.values();
    const joinNext = async (): Promise<void> => {
      for (const host of waiting) await this.ok(host, 'join', this.#invitation, host, PASSWORD);
    };
    await Promise.all(Array.from({ length: JOINS_AT_ONCE }, joinNext));
  }

  async sync(host: string): Promise<void> {
    this.folders.set(host, this.computer(host).path(GROUP));
    await this.ok(host, 'sync', GROUP, this.folders.get(host)!);
  }

  prepare(from: string, files: Files): Delivery {
    return folderDelivery(this.folders, from, files);
  }

  computer(host: string): Computer {
    if (!this.#computers.has(host))
      this.#computers.set(host, new Computer(this.#world, host, this.#sites.host(host).netns));
    return this.#computers.get(host)!;
  }

  /** Runs a command that must succeed, with the host's release of `mt`. */
  ok<T = Record<string, unknown>>(host: string, ...args: string[]): Promise<T> {
    this.#world.bins = this.#binsOf(host);
    return this.computer(host).ok<T>(...args);
  }

  isReleased(host: string): boolean {
    return this.#binsOf(host) !== BINS;
  }

  /** Kills the leading tracker. @returns a function that starts it again. */
  async killLeader(): Promise<() => Promise<unknown>> {
    const findLeader = async () => (await this.ok<{ leader: number | null }>('server', 'tracker_status')).leader;
    const number = await until('there is a leader', findLeader);
    await this.#world.trackers.get(number)!.kill();
    return () => this.#startTracker(number);
  }

  saveLogs(directory: string): void {
    mkdirSync(directory, { recursive: true });
    for (const [host, computer] of this.#computers)
      for (const path of globSync(computer.state('*', '*.log')))
        copyFileSync(path, join(directory, `${host}-${basename(path)}`));
    for (const [number, { stderr }] of this.#world.trackers)
      writeFileSync(join(directory, `tracker${number}.log`), stderr);
  }

  #binsOf(host: string): Bins {
    const release = this.#options.releaseOf?.(host);
    if (release === undefined) return BINS;
    if (!this.#releases.has(release)) this.#releases.set(release, unpackRelease(release, this.#world.dir));
    return this.#releases.get(release)!;
  }

  /** Runs the server's `mt` without added flags. @param before a shell command for the same mount namespace. */
  #onServer(args: readonly string[], before = 'true'): string {
    const { netns, home, env } = this.computer('server');
    const shell = ['sh', '-c', `${before} && exec "$@"`, 'sh', process.execPath, this.#binsOf('server').mt, ...args];
    const options = { cwd: home, env: { ...this.#world.env, ...env }, stdio: 'pipe' } as const;
    return execFileSync('ip', ['netns', 'exec', netns!, ...shell], options).toString();
  }

  /** Returns the command that gives a full store its disk. Only the store's mount namespace has it. */
  get #mountStore(): string | undefined {
    return this.#options.store === 'full' ? 'mount -n -t tmpfs -o size=64k,mode=700 full stored' : undefined;
  }

  async #startServer(stored: string): Promise<void> {
    for (const port of [443, TRACKER_PORT]) this.#sites.forward('server', port);
    const { serverAddress } = this.#options;
    const url = `https://${serverAddress ?? this.#sites.host('server').publicAddress}`;
    const reach = ['--listen', '0.0.0.0:443', '--url', url];
    if (serverAddress) reach.push('--tracker-listen', `${serverAddress}:${TRACKER_PORT}`);
    const store = ['--store', this.#options.store === 'off' ? 'off' : stored];
    this.#onServer(
      ['server', 'start', '--registration', 'invited', '--timeout', '120', ...reach, ...store],
      this.#mountStore,
    );

    const { password } = JSON.parse(this.#onServer(['trackerd', 'users', 'add', 'owner', '--json']));
    await this.ok('server', 'login', 'owner', password);
    await this.ok('server', 'create_group', GROUP, '--team');
  }

  async #startCluster(hosts: readonly string[], stored: string): Promise<void> {
    const { trackerInfo, env, dir } = this.#world;
    env.MT_CLUSTER_KEY = join(dir, 'cluster.key');
    const keyLine = /^key .*/m.exec(this.#onServer(['trackerd', 'init']))![0];
    const addresses = hosts.map((host) => `${this.#sites.host(host).address}:${TRACKER_PORT}`);
    writeFileSync(trackerInfo, [...addresses, keyLine, ''].join('\n'));
    await Promise.all(hosts.map((_, index) => this.#startTracker(index + 1)));

    await this.ok('server', 'daemon', 'start', trackerInfo);
    await this.ok('server', 'create_user', 'owner', PASSWORD);
    await this.ok('server', 'login', 'owner', PASSWORD);
    await this.ok('server', 'create_group', GROUP, '--team');
    if (this.#options.store === 'off') return;

    const admin = (...words: string[]) =>
      this.#onServer(['trackerd', ...words, '--tracker-info', trackerInfo, '--json']);
    const data = this.computer('server').state('store');
    const socket = ['--socket', join(data, 'peerd.sock')];
    this.#onServer(['daemon', 'start', '0.0.0.0:18001', trackerInfo, '--data-dir', data, ...socket], this.#mountStore);
    await this.ok('server', 'join', JSON.parse(admin('store_code')).code, ...socket);
    await this.ok('server', 'top_folder', stored, ...socket);
    admin('groups', 'store', GROUP);
  }

  #startTracker(number: number): Promise<string> {
    const host = this.#options.trackers![number - 1]!;
    const args = [this.#world.trackerInfo, String(number)];
    const program = this.#world.spawn(host, this.#binsOf(host).trackerd, args, this.#sites.host(host).netns);
    this.#world.trackers.set(number, program);
    return program.ready();
  }
}
