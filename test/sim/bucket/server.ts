// A server: the real tracker state, and a store that runs the real keeper on an index in memory.
import { hash as digest } from 'node:crypto';
import Database from 'better-sqlite3';
import { findSession } from '../../../cluster/state/access/guards.ts';
import { payloadOfCommit } from '../../../cluster/state/log/commit-payload.ts';
import type { Applied, CommandType, Payloads } from '../../../cluster/state/log/types.ts';
import { listContents } from '../../../cluster/state/queries/copy-queries.ts';
import { checkPurged } from '../../../cluster/state/queries/purge-plan.ts';
import { changes, checkContents } from '../../../cluster/state/queries/tree-queries.ts';
import type { ArchiveStatus, LogHead } from '../../../codec/archive/ports.ts';
import type { LogPorts } from '../../../codec/control/bucket.ts';
import { type Revived, revivedTestOf } from '../../../codec/control/revived.ts';
import { type ErrorCode, MtError, toMtError } from '../../../codec/errors.ts';
import { MINUTE_MS } from '../../../codec/time.ts';
import type { Commit, CommitResult } from '../../../codec/tracker/tree-rpc.ts';
import { BucketIndex } from '../../../daemon/bucket/index/index.ts';
import { Keeper } from '../../../daemon/bucket/keeper/keeper.ts';
import type { Fetch, GroupTrackers, KeeperPorts } from '../../../daemon/bucket/keeper/ports.ts';
import { listedOf } from '../../../daemon/folder/service/version-listing.ts';
import { closeState, ok, restoreFrom, type StateWorld, snapshotOf, tokenOf } from '../../cluster/state/world.ts';
import { Log } from './log.ts';
import { Ledger } from './oracles.ts';
import { GEOMETRY, STORE_KEY } from './provider.ts';
import type { File, Simulation } from './simulation.ts';

export const G = { group_id: 'g' };
/** Small pages, so that the tree changes between two of them. */
const PAGE_ROWS = 3;
/** A signature's life. */
const LATE_MS_MAX = 15 * MINUTE_MS;
const SLOW_MS = 2 * MINUTE_MS;
/** The writer's poll of its bases would be most of a run's events, so it is slowed down. */
const BASES_POLL = { ms: 3_000, slowedMs: 30 * MINUTE_MS };

/** What happens to a request. `lost`: its answer is. `slow`: it is answered, after two minutes. */
export type Outcome = 'answered' | 'refused' | 'lost' | 'late' | 'slow';

/** One history of a store's index. A lost server's replacement, and a disk image, begin another. */
export interface Incarnation {
  /** The contents whose head or marker a listing has shown to it. */
  readonly shown: Set<File>;
  /** It began on an empty disk. */
  readonly isFresh: boolean;
}

interface Backup {
  readonly image: Uint8Array;
  readonly log: Log;
  readonly ledger: Ledger;
}

export class Server {
  readonly name: string;
  readonly world: StateWorld;
  /** The store's daemon in `world`. */
  daemon: string;
  log: Log;
  ledger = new Ledger();
  backup: Backup | null = null;
  /** The index at the time of `backup`. */
  backedUpIndex: Buffer | null = null;
  incarnation: Incarnation = { shown: new Set(), isFresh: false };
  /** The last off-site copy, which is the archive's base. */
  copy: Backup | null = null;
  /** The state at each index at which a segment may end. */
  checkpoints = new Map<number, Backup>();
  /** What restores have recorded for the store. */
  revived: Revived = [];
  process: Process | null = null;
  /** The index as a kill would leave it, and as a power cut may. */
  disk: { written?: Buffer; flushed?: Buffer } = {};
  readonly #sim: Simulation;

  constructor(sim: Simulation, name: string, world: StateWorld, daemon: string) {
    this.#sim = sim;
    this.name = name;
    this.world = world;
    this.daemon = daemon;
    this.log = new Log(tokenOf(name));
  }

  start(): void {
    const secret = `code ${this.#sim.prng.int(0, 2 ** 30)}`;
    this.world.at = this.#sim.events.wallMs;
    if (!findSession(this.world.state, this.world.actor(this.daemon))) {
      this.world.registerClient(this.daemon);
      ok(this.world.storeCode(secret));
      ok(this.world.storeLogin(this.daemon, secret));
    }
    this.#extendLog();
    if (this.log.state === 'open') this.log.state = 'starting';
    this.process = new Process(this.#sim, this);
  }

  kill(isPowerCut = false): void {
    this.process?.kill();
    this.process = null;
    if (isPowerCut) this.disk = { ...this.disk, written: this.disk.flushed! };
  }

  backUp(): Backup {
    const { world, log, ledger } = this;
    return { image: snapshotOf(world.state), log: new Log(log.clusterId, log.entries), ledger: ledger.restored() };
  }

  /** Takes the trackers back to a backup. Without a new timeline, it was a copy of their data directory. */
  restore({ image, log, ledger }: Backup, hasNewTimeline: boolean): void {
    const { events, prng } = this.#sim;
    closeState(this.world.state);
    this.world.state = restoreFrom(image);
    this.world.index = log.entries.length;
    this.ledger = ledger.restored(events.wallMs);
    this.log = new Log(hasNewTimeline ? tokenOf(`timeline ${prng.int(0, 2 ** 30)}`) : log.clusterId, log.entries);
    this.checkpoints = new Map();
    this.copy = null;
  }

  run<T extends CommandType>(daemon: string, type: T, payload: Payloads[T]): Applied {
    this.world.at = this.#sim.events.wallMs;
    const applied = this.world.run(daemon, type, payload);
    this.world.finishJobs();
    this.#extendLog();
    this.process?.notify();
    return applied;
  }

  /** Logs what an idle tracker does. */
  expire(): void {
    this.world.at = this.#sim.events.wallMs;
    this.world.runCluster('expire', { sessions: [] });
    this.#extendLog(false);
  }

  tree() {
    const { changes: rows, ...page } = changes(this.world.state, this.world.actor('ann'), {
      ...G,
      since: 0,
      after: null,
    });
    return { ...page, files: rows.filter(({ kind }) => kind === 'file') };
  }

  standingOf({ hash }: File): { retiredAt: number | null; isPinned: boolean } {
    const hashes = [Buffer.from(hash, 'hex')];
    const { retired_at, pinned } = checkContents(this.world.state, this.world.actor('ann'), { ...G, hashes });
    return { retiredAt: retired_at[0] as number | null, isPinned: pinned[0]! };
  }

  #extendLog(isChange = true): void {
    const { count, nowMs } = this.#sim.events;
    this.log.extend(this.world.index, `${this.name} ${count}`, nowMs, isChange);
  }
}

/** One run of a store, from its start to its kill. Its requests may outlive it. */
export class Process {
  readonly server: Server;
  readonly incarnation: Incarnation;
  readonly keeper: Keeper;
  readonly #sim: Simulation;
  readonly #db: Database.Database;
  readonly #daemon: string;
  #onEvent: ((event: { sources: boolean }) => void) | null = null;
  #onHead: (() => void) | null = null;
  #isNotifying = false;
  #isAlive = true;

  constructor(sim: Simulation, server: Server) {
    const { events, provider } = sim;
    this.#sim = sim;
    this.server = server;
    this.incarnation = server.incarnation;
    this.#daemon = server.daemon;
    const db = new Database(server.disk.written ?? ':memory:');
    this.#db = db;
    const index = new (class extends BucketIndex {
      override durably<T>(work: () => T): T {
        const result = super.durably(work);
        server.disk.flushed = db.serialize();
        return result;
      }
    })(db);

    const ports: KeeperPorts = {
      clock: {
        wallMs: () => events.wallMs,
        lowerBoundMs: () => events.wallMs,
        monotonicMs: () => events.nowMs,
        at: (atMs, run) => this.#at(atMs, run),
        pause: () => this.#delay(),
      },
      log: {
        debug: () => {},
        info: () => {},
        warn: () => {},
        error: (fields: unknown) => sim.fail(`${server.name} logs an error: ${(fields as { err: Error }).err.stack}`),
      },
      fingerprint: server.daemon,
      computerName: server.name,
      dropCached: () => {},
      randomHex: (size) => digest('sha256', `${sim.drawCount++}`).slice(0, 2 * size),
      undoDays: undefined,
      isRevived: revivedTestOf(server.revived),
      listGroups: () => this.#call('groups', () => [{ groupId: 'g', createdAtMs: sim.createdAtMs }]),
      trackersOf: () => this.#trackers(),
      fetch: (_group, fetches) => {
        for (const fetch of fetches) void this.#fetch(fetch).then(() => fetch.end(), fetch.end);
      },
    };
    const storage = provider.storageOf(this);
    const logPorts = this.#logPorts();
    const geometry = { ...GEOMETRY, ...sim.scenario.geometry };
    this.keeper = new Keeper({ ports, index, storage, logStorage: storage, logPorts, storeKey: STORE_KEY, geometry });
    this.keeper.onMemberships();
  }

  kill(): void {
    this.#isAlive = false;
    this.server.disk.written = this.image();
    this.#db.close();
  }

  image(): Buffer {
    return this.#db.serialize();
  }

  notify(): void {
    if (this.#isNotifying) return;
    this.#isNotifying = true;
    void this.#delay().then(() => {
      this.#isNotifying = false;
      if (!this.#sim.withholdsEvents) this.#onEvent?.({ sources: true });
      this.#onHead?.();
    });
  }

  /** Sends a request, which may be refused, lose its answer, or take effect long after its sender gave up. */
  request<T>(
    what: string,
    effect: (isLate: boolean) => T,
    fail: (isUnanswered: boolean) => Error,
    forced: Outcome | null = null,
  ): Promise<T> {
    const sim = this.#sim;
    const { events, prng } = sim;
    const isFaulty = sim.hasFaults && prng.chance(sim.scenario.failureRate);
    const outcome = forced ?? (isFaulty ? prng.pick(['refused', 'lost', 'late'] as const) : 'answered');
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const respond = (settle: () => void) => void this.#delay().then(settle);

    if (outcome === 'refused' || outcome === 'late') respond(() => reject(fail(outcome === 'late')));
    if (outcome === 'refused') return promise;
    const lateMs = (): number => sim.scenario.lateMs ?? prng.int(0, LATE_MS_MAX);
    const delayMs = outcome === 'late' ? lateMs() : outcome === 'slow' ? SLOW_MS : sim.latencyMs();
    events.at(events.nowMs + delayMs, () => {
      sim.trace(`  ${this.server.name}: ${what} (${outcome})`);
      try {
        const result = effect(outcome === 'late' || !this.#isAlive);
        respond(() => (outcome === 'answered' || outcome === 'slow' ? resolve(result) : reject(fail(true))));
      } catch (error) {
        if (toMtError(error).code === 'INTERNAL') sim.fail(String((error as Error).stack));
        respond(() => reject(error));
      }
    });
    return promise;
  }

  #call<T>(what: string, effect: () => T): Promise<T> {
    return this.request(what, effect, () => new MtError('OUTCOME_UNKNOWN', 'No response'));
  }

  #logPorts(): LogPorts {
    const { server } = this;
    const sim = this.#sim;
    const { log } = server;
    const enter = (state: LogHead['state']): void => {
      log.state = state;
      if (state === 'ahead') this.#at(sim.events.nowMs + 3 * MINUTE_MS, () => sim.open(server));
      this.notify();
    };
    if (log.state === 'ahead') enter('ahead');
    this.#at(sim.events.nowMs + 10_000, () => log.state === 'starting' && enter('open'));

    const head = (): LogHead => {
      if (!server.checkpoints.has(log.head.index)) server.checkpoints.set(log.head.index, server.backUp());
      return log.head;
    };
    // The tracker is on the same computer, so its log fails only with the store.
    const respond = <T>(effect: () => T): Promise<T> => this.#delay(5).then(effect);
    return {
      source: {
        head: () => respond(head),
        changed: (known) =>
          new Promise((resolve) => {
            this.#onHead = () =>
              (known.change_index !== log.head.change_index || known.state !== log.state) && resolve(log.head);
            this.#onHead();
          }),
        read: (after, through) => respond(() => log.read(after, through)),
        listed: (end) =>
          respond(() => {
            const isAhead = end !== null && !log.has(end);
            if (log.state !== 'ahead' && (isAhead || log.state === 'starting')) enter(isAhead ? 'ahead' : 'open');
            return isAhead;
          }),
      },
      bases: async () => {
        const copy = server.copy?.log.head;
        return { bases: copy ? [{ cluster_id: copy.cluster_id, index: copy.index, at: 0 }] : [], is_base_needed: true };
      },
      onStatus: ({ needs_base }: ArchiveStatus) => {
        if (!needs_base) return;
        this.#at(sim.events.nowMs + 300, () => {
          if (log.state === 'open' && !sim.withholdsCopies) server.copy = server.backUp();
        });
      },
      clock: {
        now: () => sim.events.wallMs,
        sleep: (ms, signal) =>
          new Promise((resolve) => {
            const wake = (): void => {
              timer.cancel();
              signal.removeEventListener('abort', wake);
              resolve();
            };
            const timer = this.#at(sim.events.nowMs + (ms === BASES_POLL.ms ? BASES_POLL.slowedMs : ms), wake);
            if (signal.aborted) wake();
            else signal.addEventListener('abort', wake);
          }),
      },
    };
  }

  #trackers(): GroupTrackers {
    const { server } = this;
    const { world } = server;
    const actor = () => world.actor(this.#daemon);
    const contentsOf = (hashes: Uint8Array[]) => checkContents(world.state, actor(), { ...G, hashes });
    const list = (file_names?: string[]) =>
      this.#call('list_contents', () => {
        const rows = listContents(world.state, actor(), { ...G, after: null, limit: 1_000, file_names }).contents;
        const { pinned } = contentsOf(rows.map(({ manifest_hash }) => manifest_hash));
        return rows.map((row, index) => listedOf(row, !row.listed && pinned[index]!));
      });
    return {
      changes: (position) =>
        this.#call('changes', () => ({
          ...changes(world.state, actor(), { ...G, ...position }, PAGE_ROWS),
          epoch: server.log.clusterId,
        })),
      listVersions: async function* (fileNames) {
        yield await list(fileNames);
      },
      checkContents: (hashes) => this.#call('check_contents', () => contentsOf(hashes)),
      checkPurged: (items) =>
        this.#call('check_purged', () => checkPurged(world.state, actor(), { ...G, items }).verdicts),
      commit: (commit) => this.#call('commit', () => this.#commit({ ...G, ...commit })),
      reportCopies: (report) =>
        this.#call('report_copies', () => resultOf(server.run(this.#daemon, 'report_copies', { ...G, ...report }))),
      watch: (onEvent) => {
        this.#onEvent = onEvent;
      },
    };
  }

  #commit(commit: Commit): CommitResult {
    const { server } = this;
    const { oracles } = this.#sim;
    if (commit.epoch !== server.log.clusterId) throw new MtError('VERSION_CONFLICT', 'Another epoch');
    if (commit.evict.length > 0) this.#sim.onEviction();
    const reasons = commit.evict.map(({ hash }) => oracles.hasReason(server, this.#sim.fileOf(hash)));
    const result = oracles.keepingVersions(server, commit.release, () =>
      resultOf(server.run(this.#daemon, 'commit', payloadOfCommit(commit))),
    ) as CommitResult;
    if (result.outcome === 'applied') oracles.onCommitted(server, commit, result.kept, reasons);
    return result;
  }

  async #fetch({ content, signal, store }: Fetch): Promise<void> {
    const file = this.#sim.files.get(content.hash)!;
    await this.#delay();
    signal.throwIfAborted();
    const { retiredAt } = this.server.standingOf(file);
    if (!this.#sim.isMemberOnline || !this.server.ledger.atMember.has(file) || retiredAt === 0)
      throw new MtError('NO_SEEDERS', 'Nobody has it');
    const read = async (into: Buffer, position: number): Promise<void> => {
      await this.#delay();
      file.bytes.copy(into, 0, position);
    };
    const { uploading } = this.#sim.oracles;
    uploading.add(file);
    await store({ manifest: file.manifest, attributes: null, read }).finally(() => uploading.delete(file));
  }

  #at(atMs: number, run: () => void) {
    return this.#sim.events.at(atMs, () => this.#isAlive && run());
  }

  #delay(ms = this.#sim.latencyMs()): Promise<void> {
    return new Promise((resolve) => this.#at(this.#sim.events.nowMs + ms, resolve));
  }
}

function resultOf({ reply }: Applied): unknown {
  if (!reply.ok) throw new MtError(reply.error.code as ErrorCode, reply.error.message);
  return reply.result;
}
