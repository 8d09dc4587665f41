// What a large group costs three real trackers, beside release 0.3.0 in the same run. Figures are of one tracker: the leader, or the one
// that is restarted. Linux only.
//
//   npm run bench:trackers -- [--files 1000000] [--only today|0.3.0] [--profile DIR]
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { PROGRAM, run, type TestClient, TestCluster, type TestTracker, until } from '../cluster/harness.ts';
import { batchesOf, Publisher, pathOf, put } from '../cluster/publisher.ts';
import { unpackRelease } from '../harness/release.ts';
import { printProfiles } from './profile.ts';

const { values: flags } = parseArgs({
  options: { files: { type: 'string', default: '1000000' }, only: { type: 'string' }, profile: { type: 'string' } },
});
const FILES = Number(flags.files);
const CATCH_UP_FILES = FILES / 5;
const LISTED_FILES = FILES / 10;
const MIB = 1024 * 1024;
const WAIT = { timeoutMs: 3_600_000, everyMs: 100 };
const TICKS_PER_S = 100;
const count = (value: number) => value.toLocaleString('en-US');

const profiling = flags.profile ? ` --cpu-prof --cpu-prof-dir=${flags.profile}` : '';
process.env.MT_NODE_ARGS = `--import=${join(import.meta.dirname, 'stall-probe.ts')}${profiling}`;

const fileOf = ({ process }: TestTracker, name: string) => readFileSync(`/proc/${process!.pid}/${name}`, 'utf8');
const fieldOf = (tracker: TestTracker, file: string, name: string) =>
  Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(fileOf(tracker, file))![1]);
const memoryOf = (tracker: TestTracker, name: string) => `${Math.round(fieldOf(tracker, 'status', name) / 1024)} MiB`;

function cpuSecondsOf(tracker: TestTracker): number {
  const [user, system] = fileOf(tracker, 'stat').split(') ')[1]!.split(' ').slice(11, 13).map(Number);
  return (user! + system!) / TICKS_PER_S;
}

class Run {
  readonly rows = new Map<string, string>();
  readonly #cluster: TestCluster;
  readonly #name: string;
  #ann!: TestClient;
  #leader!: TestTracker;
  /** The follower that is wiped and restarted. */
  #victim!: TestTracker;

  constructor(cluster: TestCluster, name: string) {
    this.#cluster = cluster;
    this.#name = name;
  }

  async measure(): Promise<void> {
    await this.#start();
    const folder = await this.#group('large');
    await this.#firstSync(folder);
    for await (const { path, revision: expect } of folder.changes()) {
      if (path !== 'package-0') continue;
      await this.#stall('a rename', () => folder.commit([{ op: 'move', path, expect, to: 'moved' }]));
      break;
    }
    await this.#restart(`restart after kill -9, ${count(FILES)} files`);
    this.#note('resident memory after it', memoryOf(this.#victim, 'VmRSS'));
    const flat = await this.#group('flat');
    await this.#browse(flat);
    if (this.#name === 'today') await this.#expire();
    await this.#stall('the removal of the group', async () => {
      await this.#admin('groups', 'remove', 'large').catch(console.error); // 0.3.0 may answer too late
      await this.#untilQuiet();
    });
  }

  async #start(): Promise<void> {
    const cluster = this.#cluster;
    const program = this.#name === 'today' ? PROGRAM : unpackRelease(this.#name, cluster.dir).trackerd;
    for (const tracker of cluster.trackers) tracker.program = program;
    await cluster.start();
    await until('the rules are in force', () => cluster.trackers.some(({ stderr }) => /"version":[34]/.test(stderr)));
    const most = String(10 * FILES);
    await this.#admin('limits', '--files-per-user', most, '--entries-total', most, '--metadata-per-user', '64G');
    this.#leader = cluster.tracker(await cluster.leader());
    this.#victim = cluster.tracker((this.#leader.number % 3) + 1);
    this.#ann = (await (await cluster.client(this.#leader.number)).signUp('ann')).staysOnline();
  }

  async #firstSync(folder: Publisher): Promise<void> {
    const leader = this.#leader;
    const written = () => fieldOf(leader, 'io', 'write_bytes');
    const sum = { cpuSeconds: 0, bytes: 0 };
    const publish = async (from: number, to: number): Promise<void> => {
      const [cpuSeconds, bytes] = [cpuSecondsOf(leader), written()];
      await this.#stall('the first sync', () => folder.publish(from, to));
      sum.cpuSeconds += cpuSecondsOf(leader) - cpuSeconds;
      sum.bytes += written() - bytes;
    };
    await publish(0, FILES / 10);
    const tenth = sum.bytes;
    await publish(FILES / 10, CATCH_UP_FILES);
    await this.#restart(`a wiped tracker catches up, ${count(CATCH_UP_FILES)} files`, true);
    await publish(CATCH_UP_FILES, FILES);
    this.#note('publishing a file', `${Math.round((sum.cpuSeconds / FILES) * 1e6)} µs`);
    this.#note(
      'disk writes, and their ratio to those for a tenth of the files',
      `${Math.round(sum.bytes / MIB)} MiB, ${(sum.bytes / tenth).toFixed(1)}`,
    );
    this.#note('peak resident memory', memoryOf(leader, 'VmHWM'));
    const sizes = readdirSync(leader.dataDir).map((name) => statSync(join(leader.dataDir, name)).size);
    this.#note('data directory', `${Math.round(sizes.reduce((a, b) => a + b) / MIB)} MiB`);
  }

  async #restart(what: string, isWiped = false): Promise<void> {
    const victim = this.#victim;
    await this.#untilQuiet();
    await victim.kill(flags.profile ? 'SIGTERM' : 'SIGKILL');
    if (isWiped) rmSync(victim.dataDir, { recursive: true });
    this.#cluster.spawn(victim.number);
    await until(what, async () => victim.isReady && (await this.#isInStep()), WAIT);
    this.#note(what, `${cpuSecondsOf(victim).toFixed(1)} CPU s`);
    await this.#untilQuiet();
  }

  async #browse(flat: Publisher): Promise<void> {
    for (const batch of batchesOf(0, LISTED_FILES))
      await flat.commit(batch.map((index) => put(`photos/IMG_${index}.jpg`, `photo ${index}`)));
    await this.#untilQuiet();
    const listing = { scope: 'directory', text: 'photos', order: 'name', descending: false, after: null };
    const queries = {
      lists: listing,
      sorts: { ...listing, order: 'changed', descending: true },
      searches: { ...listing, scope: 'search', text: 'img_12' },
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
      this.#note(
        `the page ${what} ${count(LISTED_FILES)} files`,
        `${Math.round(times.sort((a, b) => a - b)[2]!)} CPU ms`,
      );
    }
  }

  /** A lower quota makes the same job end a history as age does. */
  async #expire(): Promise<void> {
    const folder = await this.#group('edited');
    for (const batch of batchesOf(0, LISTED_FILES)) {
      const revision = await folder.commit(batch.map((index) => put(pathOf(index), `old ${index}`)));
      await folder.commit(batch.map((index) => put(pathOf(index), `new ${index}`, revision)));
    }
    await this.#admin('limits', '--history-per-group', '1M');
    await this.#stall(`the expiry of ${count(LISTED_FILES)} versions`, async () => {
      await folder.commit([put('last', 'last')]);
      await this.#untilQuiet();
    });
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
    return trackers.length === 3 && trackers.every(({ role, lag }) => role !== 'learner' && lag === 0);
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
      { ...WAIT, everyMs: 2_000 },
    );
  }

  async #stall(during: string, work: () => Promise<unknown>): Promise<void> {
    const leader = this.#leader;
    const longest = async (): Promise<{ cpuMs: number; wallMs: number }> => {
      leader.stdout = '';
      leader.process!.kill('SIGUSR2');
      return JSON.parse((await until('the probe answers', () => /stall (.*)\n/.exec(leader.stdout), WAIT))[1]!);
    };
    await longest();
    await work();
    const { cpuMs, wallMs } = await longest();
    const what = `longest stall during ${during}`;
    const [cpuBefore = 0, wallBefore = 0] = this.rows.get(what)?.match(/\d+/g)?.map(Number) ?? [];
    this.#note(
      what,
      `${Math.round(Math.max(cpuMs, cpuBefore))} CPU ms, ${Math.round(Math.max(wallMs, wallBefore))} ms`,
    );
  }

  #note(what: string, figure: string): void {
    this.rows.set(what, figure);
    console.error(`${this.#name}: ${what}: ${figure}`);
  }
}

const names = ['today', '0.3.0'].filter((name) => name === (flags.only ?? name));
const runs: Run[] = [];
for (const name of names) {
  const cluster = await TestCluster.make(3);
  try {
    runs.push(new Run(cluster, name));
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
