// What many daemons cost three real trackers. The daemons are light ones (test/cluster/crowd.ts), all in this process.
// Linux only.
//
//   npm run bench -- members [--only idle,outside,failover,edit,sync,twins,publish] [--daemons 1000,10000]
//                            [--members 200] [--twins 20000] [--files 200000] [--idle-seconds 10] [--tracker-share 1]
//                            [--profile DIR]
//
// With --tracker-share 0.1, each tracker runs for only a tenth of the time during the failover.
// It needs a file descriptor for each daemon (`ulimit -Hn`).
import { syncBuiltinESMExports } from 'node:module';
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { parseArgs } from 'node:util';
import { Worker } from 'node:worker_threads';
import { COMMIT_STEPS_USUAL } from '../../codec/tracker/tree-rpc.ts';
import { Crowd } from '../cluster/crowd.ts';
import { type TestClient, TestCluster, type TestTracker, until } from '../cluster/harness.ts';
import { batchesOf, Publisher, pathOf, put } from '../cluster/publisher.ts';
import { printProfiles } from './profile.ts';
import { cpuSecondsOf, fieldOf, longestStallOf, probeTrackers } from './tracker-process.ts';

const ROWS = ['idle', 'outside', 'failover', 'edit', 'sync', 'twins', 'publish'] as const;
type Row = (typeof ROWS)[number];

const { values: flags } = parseArgs({
  options: {
    only: { type: 'string', default: ROWS.join() },
    daemons: { type: 'string', default: '1000,10000' },
    members: { type: 'string', default: '200' },
    twins: { type: 'string', default: '20000' },
    files: { type: 'string', default: '200000' },
    'idle-seconds': { type: 'string', default: '10' },
    'tracker-share': { type: 'string', default: '1' },
    profile: { type: 'string' },
  },
});
const chosen = flags.only.split(',');
const unknown = chosen.find((row) => !ROWS.includes(row as Row));
if (unknown !== undefined) throw new Error(`--only takes some of ${ROWS.join()}, not "${unknown}"`);
const wants = (...rows: Row[]) => rows.some((row) => chosen.includes(row));

const GROUP_SIZE = 10;
const SAVED_FILES = 500;
const SYNCED_FILES = 100;
/** The first edits compile the code that the later ones use. */
const EDITS = { unmeasured: 2, measured: 5 };
/** Longer than the leader's pause between two steps of a job. */
const QUIET_MS = 300;
const PROGRESS_MS = 10_000;
const LOG_CHARS_SHOWN = 2_000;
const WAIT = { timeoutMs: 120_000, everyMs: 100 };
const count = (value: number) => value.toLocaleString('en-US');
const table: string[] = [];
/** As that of Linux's CPU quotas. */
const SHARE_PERIOD_MS = 100;
let dials = 0;

function say(text: string): void {
  const { user, system } = process.cpuUsage();
  console.error(`${Math.round(performance.now() / 1000)} s (${Math.round((user + system) / 1e6)} CPU s here): ${text}`);
}

class Run {
  readonly cluster: TestCluster;
  readonly crowd = new Crowd();
  #observer: TestClient | undefined;

  constructor(cluster: TestCluster) {
    this.cluster = cluster;
  }

  get running(): TestTracker[] {
    return this.cluster.trackers.filter(({ process }) => process);
  }

  /** Adds a row to the table: what the work cost the trackers that still run, divided by `times`. */
  async measure(what: string, work: () => Promise<string | undefined>, times = 1): Promise<void> {
    await Promise.all(this.running.map(longestStallOf));
    const before = await this.position();
    const links = this.crowd.sum('links');
    const cpuBefore = new Map(this.running.map((tracker) => [tracker, cpuSecondsOf(tracker)]));
    const note = await work();
    const cpuSeconds = this.running.reduce((sum, tracker) => sum + cpuSecondsOf(tracker) - cpuBefore.get(tracker)!, 0);
    const stalls = await Promise.all(this.running.map(longestStallOf));
    const longest = (kind: 'cpuMs' | 'wallMs') => Math.round(Math.max(...stalls.map((stall) => stall[kind])));
    const after = await this.position();
    await this.crowd.untilAtRest();
    const cells = [
      what,
      (cpuSeconds / times).toFixed(2),
      `${longest('cpuMs')}; ${longest('wallMs')}`,
      count((after.index - before.index) / times),
      after.term - before.term,
      count(this.crowd.sum('links') - links),
      note ?? '',
    ];
    table.push(`| ${cells.join(' | ')} |`);
    say(table.at(-1)!);
  }

  async position(): Promise<{ index: number; term: number }> {
    if (!this.#observer?.rpc.isOpen) this.#observer = await this.cluster.client(this.running[0]!.number);
    const { trackers } = await this.#observer.call('tracker_status', {});
    const most = (field: 'commit_index' | 'term') => Math.max(...trackers.map((tracker) => tracker[field] ?? 0));
    return { index: most('commit_index'), term: most('term') };
  }

  async untilQuiet(): Promise<undefined> {
    let last = -1;
    const isQuiet = async () => {
      const before = last;
      last = (await this.position()).index;
      return last === before;
    };
    await until('the log has stopped growing', isQuiet, { ...WAIT, everyMs: QUIET_MS });
  }

  /** A user beside the crowd, at the leader. */
  async signUp(userId: string): Promise<TestClient> {
    return (await (await this.cluster.client(await this.cluster.leader())).signUp(userId)).staysOnline();
  }

  async folderOf(owner: TestClient, group_id: string): Promise<Publisher> {
    await owner.command('create_group', { group_id, team: true });
    return new Publisher(owner, group_id);
  }
}

async function withCluster(groupSizes: readonly number[], work: (run: Run) => Promise<void>): Promise<void> {
  const run = new Run(await TestCluster.make(3));
  const { crowd, cluster } = run;
  const progress = setInterval(
    () => say(`${count(crowd.daemons.length)} daemons, ${count(crowd.sum('links'))} links`),
    PROGRESS_MS,
  );
  try {
    await crowd.start(cluster, groupSizes).finally(() => clearInterval(progress));
    say(`${count(run.crowd.daemons.length)} daemons are online`);
    await work(run);
    if (flags.profile) await Promise.all(run.running.map((tracker) => tracker.kill('SIGTERM')));
  } catch (error) {
    for (const { number, stderr } of cluster.trackers) say(`tracker ${number}:\n${stderr.slice(-LOG_CHARS_SHOWN)}`);
    throw error;
  } finally {
    await run.crowd.close();
    await run.cluster.stop();
  }
}

async function manyDaemons(run: Run): Promise<void> {
  const { crowd, cluster } = run;
  const daemons = `${count(crowd.daemons.length)} daemons`;
  await until('every daemon has sent a heartbeat', () => crowd.daemons.every(({ counts }) => counts.heartbeats), WAIT);
  if (wants('idle')) {
    const seconds = Number(flags['idle-seconds']);
    await run.measure(`${daemons}, idle for ${seconds} s`, async () => {
      const before = run.running.map(cpuSecondsOf);
      await sleep(1000 * seconds);
      const share = Math.max(...run.running.map((tracker, at) => cpuSecondsOf(tracker) - before[at]!)) / seconds;
      const mib = Math.max(...run.running.map((tracker) => fieldOf(tracker, 'status', 'VmRSS'))) / 1024;
      return `at most ${Math.round(100 * share)} % of a core and ${Math.round(mib)} MiB for each tracker`;
    });
  }
  if (wants('outside')) {
    const folder = await run.folderOf(await run.signUp('outsider'), 'outside');
    const save = (text: string, expect: number) =>
      folder.commit(Array.from({ length: SAVED_FILES }, (_, at) => put(pathOf(at), `${text} ${at}`, expect)));
    const revision = await save('first', 0);
    await run.untilQuiet();
    await run.measure(`${daemons}; somebody outside their groups saves ${SAVED_FILES} files`, async () => {
      const told = () => crowd.sum('sessionEvents') + crowd.sum('treeEvents');
      const before = told();
      await save('second', revision);
      await run.untilQuiet();
      return `${told() - before} notifications`;
    });
  }
  if (!wants('failover')) return;
  const leader = cluster.tracker(await cluster.leader());
  await run.measure(`${daemons}; \`kill -9\` of the leader`, async () => {
    const moved = crowd.daemons.filter(({ client }) => client.tracker?.number === leader.number);
    const fromMs = performance.now();
    const expiries = crowd.sum('expiries');
    const resets = moved.map(({ counts }) => counts.resets);
    const dialsBefore = dials;
    await leader.kill();
    using _slowed = slowDown(run.running, Number(flags['tracker-share']));
    const beats = crowd.daemons.map(({ counts }) => counts.heartbeats);
    const missing = () => moved.filter(({ counts }, at) => counts.resets === resets[at]).length;
    const progress = setInterval(
      () => say(`${missing()} are missing, ${crowd.sum('links')} links, ${dials - dialsBefore} dials`),
      PROGRESS_MS,
    );
    await until('the daemons are back', () => missing() === 0, WAIT).finally(() => clearInterval(progress));
    await crowd.untilAtRest();
    const seconds = ((performance.now() - fromMs) / 1000).toFixed(1);
    const hasRenewed = () => crowd.daemons.every(({ counts }, at) => counts.heartbeats > beats[at]!);
    await until('every lease is renewed', hasRenewed, WAIT);
    return `its ${count(moved.length)} daemons are back in ${seconds} s, with ${count(dials - dialsBefore)} dials; ${crowd.sum('expiries') - expiries} expired leases`;
  });
}

/** Stops and continues the trackers, so that each runs for this share of the time. */
function slowDown(trackers: readonly TestTracker[], share: number): Disposable {
  const signalAll = (signal: NodeJS.Signals) => trackers.forEach(({ process }) => void process?.kill(signal));
  if (share >= 1) return { [Symbol.dispose]: () => {} };
  // In a thread, because this one is busy with the daemons' handshakes.
  const workerData = {
    pids: trackers.map(({ process }) => process!.pid),
    runMs: share * SHARE_PERIOD_MS,
    periodMs: SHARE_PERIOD_MS,
  };
  const worker = new Worker(new URL('./slow-down-worker.ts', import.meta.url), { workerData });
  return { [Symbol.dispose]: () => void worker.terminate().then(() => signalAll('SIGCONT')) };
}

async function largeGroup(run: Run): Promise<void> {
  const { crowd } = run;
  const [author] = crowd.daemons;
  const group = `a group of ${count(crowd.daemons.length)}`;
  const publish = async (...steps: ReturnType<typeof put>[]) => {
    const revision = await author!.publish(steps);
    await crowd.untilAtRest(author!.account.groupId, revision);
    return revision;
  };
  let revision = 0;
  const edit = async (times: number): Promise<undefined> => {
    for (let left = times; left > 0; left--) revision = await publish(put('plan.txt', `after ${revision}`, revision));
  };
  await edit(EDITS.unmeasured);
  if (wants('edit'))
    await run.measure(`one edit in ${group} (mean of ${EDITS.measured})`, () => edit(EDITS.measured), EDITS.measured);
  if (!wants('sync')) return;
  await run.measure(`the first sync of ${SYNCED_FILES} files in ${group}`, async () => {
    await publish(...Array.from({ length: SYNCED_FILES }, (_, at) => put(pathOf(at), String(at))));
    return undefined;
  });
}

async function manyFiles(run: Run): Promise<void> {
  const ann = await run.signUp('ann');
  if (wants('twins')) {
    const twins = Number(flags.twins);
    const folder = await run.folderOf(ann, 'twins');
    const bob = await run.signUp('bob');
    await bob.command('join_group', { group_id: 'twins' });
    await ann.command('accept_request', { group_id: 'twins', user_id: 'bob' });
    for (const batch of batchesOf(0, twins)) await folder.commit(batch.map((at) => put(pathOf(at), 'same')));
    await run.measure(`a second member holds a content that ${count(twins)} files have`, async () => {
      await new Publisher(bob, 'twins').commit([], ['same']);
      return run.untilQuiet();
    });
  }
  if (!wants('publish')) return;
  const files = Number(flags.files);
  const folder = await run.folderOf(ann, 'large');
  await run.measure(`publishing ${count(files)} files`, async () => {
    await folder.publish(0, files, COMMIT_STEPS_USUAL);
    return undefined;
  });
}

/** One thread does the work of all daemons, and must not be what the figures measure. */
function lightenDials(): void {
  // The post-quantum key share costs the dialling side 1.5 ms, and a tracker 0.1 ms.
  tls.DEFAULT_ECDH_CURVE = 'X25519';
  Error.stackTraceLimit = 0;
  // From 7,000 sockets on one address, Linux tries thousands of ports for each `bind`.
  const { connect } = tls;
  const fromOwnAddress = (options: tls.ConnectionOptions) => {
    const localAddress = `127.1.${(++dials >> 7) & 255}.${1 + (dials & 127)}`;
    return connect('localAddress' in options ? ({ ...options, localAddress } as typeof options) : options);
  };
  tls.connect = fromOwnAddress as typeof connect;
  syncBuiltinESMExports();
}

lightenDials();
probeTrackers(flags.profile);
for (const daemons of wants('idle', 'outside', 'failover') ? flags.daemons.split(',').map(Number) : []) {
  await withCluster(new Array(Math.ceil(daemons / GROUP_SIZE)).fill(GROUP_SIZE), manyDaemons);
}
if (wants('edit', 'sync')) await withCluster([Number(flags.members)], largeGroup);
if (wants('twins', 'publish')) await withCluster([], manyFiles);
console.log('| | CPU s of all trackers | longest stall: CPU ms; ms | log entries | elections | redials | |');
console.log(`|---|---:|---:|---:|---:|---:|---|\n${table.join('\n')}`);
console.log(`\nIt took ${Math.round(performance.now() / 1000)} s, at a load average of ${loadavg()[1]!.toFixed(1)}.`);
if (flags.profile) printProfiles(flags.profile);
