// What a large group costs real trackers, beside release 0.3.0 in the same run. Figures are of one tracker: the leader,
// or the one that is restarted. Linux only.
//
//   npm run bench -- trackers [--files 1000000] [--released-files 200000] [--only today|0.3.0] [--trackers 3]
//                             [--seconds N] [--profile DIR]
//
// `--trackers 1` reaches a large state soonest, because the tracker has a core to itself. `--seconds` ends the first
// sync early, and the table says how many files it has reached.
import { readdirSync, rmSync, statSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { PROGRAM, run, type TestClient, TestCluster, type TestTracker, until } from '../cluster/harness.ts';
import { batchesOf, Publisher, put } from '../cluster/publisher.ts';
import { unpackRelease } from '../harness/release.ts';
import { printProfiles } from './profile.ts';
import { cpuSecondsOf, fieldOf, fileOf, longestStallOf, probeTrackers } from './tracker-process.ts';

const { values: flags } = parseArgs({
  options: {
    files: { type: 'string', default: '1000000' },
    'released-files': { type: 'string', default: '200000' },
    only: { type: 'string' },
    trackers: { type: 'string', default: '3' },
    seconds: { type: 'string', default: 'Infinity' },
    profile: { type: 'string' },
  },
});
const TRACKERS = Number(flags.trackers);
const CATCH_UP_FILES = 200_000;
const LISTED_FILES = 100_000;
const EXPIRED_VERSIONS = 20_000;
/** The first sync reports its progress after this many files, and may end there. */
const STRETCH_FILES = 100_000;
/** Longer than the leader's pause between two steps of a job. */
const QUIET_MS = 300;
const MIB = 1024 * 1024;
const WAIT = { timeoutMs: 3_600_000, everyMs: 100 };
const count = (value: number) => value.toLocaleString('en-US');

probeTrackers(flags.profile);

const memoryOf = (tracker: TestTracker, name: string) => `${Math.round(fieldOf(tracker, 'status', name) / 1024)} MiB`;

function sizeOf({ dataDir }: TestTracker, prefix: string): string {
  const names = readdirSync(dataDir).filter((name) => name.startsWith(prefix));
  return `${count(Math.round(names.reduce((sum, name) => sum + statSync(join(dataDir, name)).size, 0) / MIB))} MiB`;
}

const costOf = (cpuSeconds: number, bytes: number, files: number) =>
  `${Math.round((cpuSeconds / files) * 1e6)} µs, ${count(Math.round(bytes / files))} bytes`;
const photoAt = (index: number) => `photos/IMG_${index}.jpg`;

class Run {
  readonly rows = new Map<string, string>();
  readonly #cluster: TestCluster;
  readonly #name: string;
  readonly #files: number;
  readonly #startedAtMs = performance.now();
  #ann!: TestClient;
  #leader!: TestTracker;
  /** The one that is wiped and restarted: a follower, if there is any. */
  #victim!: TestTracker;

  constructor(cluster: TestCluster, name: string, files: number) {
    this.#cluster = cluster;
    this.#name = name;
    this.#files = files;
  }

  async measure(): Promise<void> {
    await this.#start();
    const large = await this.#group('large');
    await this.#firstSync(large);
    await this.#rename(large);
    const flat = await this.#group('flat');
    const revisions = await this.#browse(flat);
    if (this.#name === 'today') await this.#expire(flat, revisions);
    // Unsaved commands make the restart replay a part of the log, as after any crash.
    await (await this.#group('last')).publish(0, 2_000);
    await this.#restart('restart after kill -9');
    this.#note('resident memory after it', memoryOf(this.#victim, 'VmRSS'));
  }

  async #start(): Promise<void> {
    const cluster = this.#cluster;
    const program = this.#name === 'today' ? PROGRAM : unpackRelease(this.#name, cluster.dir).trackerd;
    for (const tracker of cluster.trackers) tracker.program = program;
    await cluster.start();
    await until('the rules are in force', () =>
      cluster.trackers.some(({ stderr }) => /"version":([3-9]|\d\d)/.test(stderr)),
    );
    const most = String(10 * this.#files);
    await this.#admin('limits', '--files-per-user', most, '--entries-total', most, '--metadata-per-user', '64G');
    this.#leader = cluster.tracker(await cluster.leader());
    this.#victim = cluster.tracker((this.#leader.number % TRACKERS) + 1);
    this.#ann = (await (await cluster.client(this.#leader.number)).signUp('ann')).staysOnline();
  }

  async #firstSync(folder: Publisher): Promise<void> {
    const leader = this.#leader;
    const written = () => fieldOf(leader, 'io', 'write_bytes');
    const sum = { files: 0, cpuSeconds: 0, bytes: 0 };
    const tenth = Math.ceil(this.#files / 10);
    const catchUp = TRACKERS > 1 ? Math.min(CATCH_UP_FILES, this.#files) : 0;
    const endMs = performance.now() + 1000 * Number(flags.seconds);
    let tenthBytes = 0;
    let lastCost = '';
    while (sum.files < this.#files && performance.now() < endMs) {
      const from = sum.files;
      const to = Math.min(from + STRETCH_FILES, ...[tenth, catchUp, this.#files].filter((stop) => stop > from));
      const cpuSeconds = cpuSecondsOf(leader);
      const bytes = written();
      const stall = await this.#stall('the first sync', () => folder.publish(from, to));
      const spent = cpuSecondsOf(leader) - cpuSeconds;
      const bytesAdded = written() - bytes;
      Object.assign(sum, { files: to, cpuSeconds: sum.cpuSeconds + spent, bytes: sum.bytes + bytesAdded });
      lastCost = `${costOf(spent, bytesAdded, to - from)}; longest stall ${stall}`;
      this.#say(`${count(to)} files; each of the last: ${lastCost}`);
      if (to === tenth) tenthBytes = sum.bytes;
      if (to !== catchUp) continue;
      await this.#restart(`a wiped tracker catches up, ${count(catchUp)} files`, true);
    }
    this.#note('files', count(sum.files));
    this.#note('publishing a file: CPU, disk writes', costOf(sum.cpuSeconds, sum.bytes, sum.files));
    this.#note(`the same, for the last ${count(STRETCH_FILES)} at most`, lastCost);
    if (sum.files === this.#files)
      this.#note('disk writes ÷ those for a tenth of the files', (sum.bytes / tenthBytes).toFixed(1));
    this.#note('resident memory; its peak', `${memoryOf(leader, 'VmRSS')}; ${memoryOf(leader, 'VmHWM')}`);
    this.#note('state on disk', this.#name === 'today' ? sizeOf(leader, 'state.sqlite') : '');
    this.#note('data directory, with the log', sizeOf(leader, ''));
  }

  /** `package-0` has 17,500 files. */
  async #rename(folder: Publisher): Promise<void> {
    const path = 'package-0';
    for await (const change of folder.changes()) {
      if (change.path !== path) continue;
      const move = { op: 'move', path, expect: change.revision, to: 'moved' } as const;
      return void (await this.#stall('a rename', () => folder.commit([move])));
    }
    throw new Error(`the feed lacks ${path}`);
  }

  async #restart(what: string, isWiped = false): Promise<void> {
    const victim = this.#victim;
    await this.#untilQuiet();
    await victim.kill(flags.profile ? 'SIGTERM' : 'SIGKILL');
    if (isWiped) rmSync(victim.dataDir, { recursive: true });
    const fromMs = performance.now();
    this.#cluster.spawn(victim.number);
    await until(what, async () => victim.isReady && (TRACKERS === 1 || (await this.#isInStep())), WAIT);
    const seconds = (performance.now() - fromMs) / 1000;
    this.#note(what, `${cpuSecondsOf(victim).toFixed(1)} CPU s, ${seconds.toFixed(1)} s`);
  }

  /** @returns the revision of each batch of files. */
  async #browse(flat: Publisher): Promise<number[]> {
    const files = Math.min(LISTED_FILES, this.#files);
    const revisions: number[] = [];
    for (const batch of batchesOf(0, files))
      revisions.push(await flat.commit(batch.map((index) => put(photoAt(index), `photo ${index}`))));
    await this.#untilQuiet();
    const listing = { scope: 'directory', text: 'photos', order: 'name', descending: false, after: null };
    const queries = {
      lists: listing,
      sorts: { ...listing, order: 'changed', descending: true },
      searches: { ...listing, scope: 'search', text: 'img_12' },
      'searches, and finds all of': { ...listing, scope: 'search', text: 'img' },
    };
    const cpuMs = () => Number(fileOf(this.#leader, 'schedstat').split(' ')[0]) / 1e6;
    for (const [what, query] of Object.entries(queries)) {
      const times: number[] = [];
      while (times.length < 5) {
        const before = cpuMs();
        let from: string | null = null;
        do
          from = (await this.#ann.read('browse', { group_id: 'flat', from, ...query } as never)).resume as
            | string
            | null;
        while (from !== null);
        times.push(cpuMs() - before);
      }
      this.#note(`the page ${what} ${count(files)} files`, `${Math.round(times.sort((a, b) => a - b)[2]!)} CPU ms`);
    }
    return revisions;
  }

  /**
   * A lower quota ends a history by the same steps as age does. It acts on a group when that next changes, so the large
   * one is spared.
   */
  async #expire(flat: Publisher, revisions: readonly number[]): Promise<void> {
    const versions = Math.min(EXPIRED_VERSIONS, this.#files);
    for (const [at, batch] of [...batchesOf(0, versions)].entries())
      await flat.commit(batch.map((index) => put(photoAt(index), `edited ${index}`, revisions[at])));
    await this.#admin('limits', '--history-per-group', '1M');
    await this.#stall(`the expiry of ${count(versions)} versions`, async () => {
      await flat.commit([put('last', 'last')]);
      await this.#untilQuiet();
    });
    const { history_since } = await this.#ann.call('list_devices', { session: this.#ann.session, group_id: 'flat' });
    if (!history_since) throw new Error('no history has expired');
  }

  async #group(group_id: string): Promise<Publisher> {
    await this.#ann.command('create_group', { group_id });
    return new Publisher(this.#ann, group_id);
  }

  async #admin(...words: string[]): Promise<void> {
    const { code, stderr } = await run(this.#cluster, ...words, '--tracker-info', this.#cluster.infoFile);
    if (code !== 0) throw new Error(stderr);
  }

  async #isInStep(): Promise<boolean> {
    const { trackers } = await this.#ann.call('tracker_status', {});
    return trackers.length === TRACKERS && trackers.every(({ role, lag }) => role !== 'learner' && lag === 0);
  }

  /** Until the log has stopped growing. */
  async #untilQuiet(): Promise<void> {
    let last = '';
    await until(
      'the trackers are quiet',
      async () => {
        const before = last;
        last = JSON.stringify(
          (await this.#ann.call('tracker_status', {})).trackers.map(({ commit_index }) => commit_index),
        );
        return last === before && (await this.#isInStep());
      },
      { ...WAIT, everyMs: QUIET_MS },
    );
  }

  /** Notes the longest stall of all calls with this name. @returns that of this call. */
  async #stall(during: string, work: () => Promise<unknown>): Promise<string> {
    const leader = this.#leader;
    await longestStallOf(leader);
    await work();
    const { cpuMs, wallMs } = await longestStallOf(leader);
    const what = `longest stall during ${during}`;
    const [cpuBefore = 0, wallBefore = 0] = this.rows.get(what)?.match(/\d+/g)?.map(Number) ?? [];
    const shown = (cpu: number, wall: number) => `${Math.round(cpu)} CPU ms, ${Math.round(wall)} ms`;
    this.#note(what, shown(Math.max(cpuMs, cpuBefore), Math.max(wallMs, wallBefore)));
    return shown(cpuMs, wallMs);
  }

  #note(what: string, figure: string): void {
    this.rows.set(what, figure);
    this.#say(`${what}: ${figure}`);
  }

  #say(text: string): void {
    console.error(`${this.#name}, ${Math.round((performance.now() - this.#startedAtMs) / 1000)} s: ${text}`);
  }
}

const names = ['today', '0.3.0'].filter((name) => name === (flags.only ?? name));
const runs: Run[] = [];
for (const name of names) {
  const cluster = await TestCluster.make(TRACKERS);
  try {
    runs.push(new Run(cluster, name, Number(name === 'today' ? flags.files : flags['released-files'])));
    await runs.at(-1)!.measure();
    if (flags.profile) await Promise.all(cluster.trackers.map((tracker) => tracker.kill('SIGTERM')));
  } finally {
    await cluster.stop();
  }
}
console.log(`| load average ${loadavg()[1]!.toFixed(1)} | ${names.join(' | ')} |\n|---|${'---|'.repeat(names.length)}`);
for (const what of runs[0]!.rows.keys())
  console.log(`| ${what} | ${runs.map(({ rows }) => rows.get(what) ?? '').join(' | ')} |`);
if (flags.profile) printProfiles(flags.profile);
