// One running folder: connects its engine to the real disk, the trackers and the clock, and decides when a round runs. Its timers only
// debounce, retry and rescan.

import { randomInt } from 'node:crypto';
import { hostname } from 'node:os';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import * as fastq from 'fastq';
import type { Logger } from 'pino';
import { type MtError, toMtError } from '../../codec/errors.ts';
import type { FileHasher } from '../disk/hash.ts';
import { every, type Ticker } from '../system/ticks.ts';
import type { TrackerClient } from '../trackers/client.ts';
import type { FolderTransfers } from '../transfer/folder-ports.ts';
import { FolderCloned } from './apply/committer.ts';
import { RootChanged } from './disk.ts';
import { Engine } from './engine.ts';
import { explainFailure } from './failures.ts';
import { Keeper } from './keeper/keeper.ts';
import { ThinFiles } from './keeper/thin-files.ts';
import { Maintenance } from './maintenance.ts';
import { OfficeLocks } from './office-locks.ts';
import type { FolderSettings } from './policy.ts';
import { RealDisk } from './real-disk.ts';
import { MoveRunner } from './relocate-runner.ts';
import { Watcher } from './scan/watcher.ts';
import { FolderDb } from './store/folder-db.ts';
import type { FolderRecord, MoveSource } from './store/folder-records.ts';
import type { FolderTrackers } from './tracker-port.ts';
import type { Clock } from './workspace.ts';

/** The engine blocks the daemon's thread for at most about this long. */
const SLICE_MS = 15;
/** Events that arrive within this time are scanned together. */
const COALESCE_MS = 20;
const TICK_MS = 2_000;
const RESUBSCRIBE_MS = 1_000;
/** After this time without a quorum the folder reports that it is offline, and keeps trying. */
const CALL_MS_MAX = 10_000;

export interface FolderParts {
  readonly client: TrackerClient;
  readonly transfers: FolderTransfers;
  readonly hasher: FileHasher;
  readonly log: Logger;
  readonly databasePath: string;
  /** Runs before each round, which it can prevent by throwing. */
  readonly beforeRound: (folder: Folder) => Promise<void>;
  readonly isHeldElsewhere: (hash: string) => boolean;
  readonly readElsewhere: (hash: string) => Uint8Array | null;
  /** Stores that the folder has left this directory, unless its record names another one by now. */
  readonly onMoved: (folder: Folder, from: MoveSource) => Promise<void>;
}

export class Folder {
  readonly engine: Engine;
  readonly disk: RealDisk;
  readonly watcher: Watcher;
  readonly maintenance: Maintenance;
  readonly keeper: Keeper;
  readonly thinFiles: ThinFiles;
  /** Why the whole folder cannot go on. */
  failure: MtError | null = null;
  #record: FolderRecord;
  readonly #parts: FolderParts;
  readonly #db: FolderDb;
  readonly #move: MoveRunner;
  readonly #officeLocks: OfficeLocks;
  readonly #closing = new AbortController();
  readonly #turns = fastq.promise((work: () => Promise<unknown>) => work(), 1);
  readonly #listeners = new Set<() => void>();
  readonly #tick: Ticker;
  #alarm: NodeJS.Timeout | null = null;
  #alarmAtMs = Number.POSITIVE_INFINITY;
  #isRoundQueued = false;
  #isCloned = false;

  /** @param nested subdirectories that are folders of their own. */
  constructor(record: FolderRecord, nested: readonly string[], parts: FolderParts) {
    this.#record = record;
    this.#parts = parts;
    this.#db = new FolderDb(parts.databasePath);
    this.watcher = new Watcher((path, isDeep) => this.#onEvent(path, isDeep));
    this.disk = new RealDisk(() => this.#record, this.watcher, parts.hasher);
    const { id, groupId, userId } = record;
    const { signal } = this.#closing;
    this.engine = new Engine({
      ...{ ...parts, id, groupId, userId, signal, db: this.#db, disk: this.disk, clock: realClock() },
      settings: settingsOf(record, nested),
      trackers: trackersOf(parts.client, groupId, signal),
      computerName: hostname().slice(0, 64),
      newToken: () => randomInt(1, 2 ** 47),
      root: () => this.disk.root,
      wake: () => this.wake(),
    });
    this.maintenance = new Maintenance(this.engine, this.disk, this.watcher, parts.client.clock);
    this.keeper = new Keeper(this, parts);
    this.thinFiles = new ThinFiles(parts.client, groupId, signal);
    this.#move = new MoveRunner(this, parts, (error) => this.#onFailure(error));
    this.#officeLocks = new OfficeLocks(this, parts);
    this.#tick = every(TICK_MS, () => this.#onTick());
    void this.#subscribe();
    this.wake();
  }

  get record(): FolderRecord {
    return this.#record;
  }

  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  /** Whether a round is running or about to. */
  get isBusy(): boolean {
    return !this.#turns.idle();
  }

  /** Whether its files are on their way to another directory. */
  get isMoving(): boolean {
    return this.#move.isPending;
  }

  /** Asks for a round. */
  wake(): void {
    if (this.#isRoundQueued || this.#isCloned || this.signal.aborted) return;
    this.#isRoundQueued = true;
    void this.#turns.push(() => this.#round());
  }

  /** Runs work on the trees between two rounds, and makes it durable. A round follows. @throws MtError */
  async change<T>(work: (engine: Engine) => Promise<T> | T): Promise<T> {
    try {
      return (await this.#turns.push(async () => {
        this.signal.throwIfAborted();
        return await this.engine.transact(() => work(this.engine));
      })) as T;
    } catch (error) {
      throw explainFailure(error, this.#record);
    } finally {
      this.wake();
    }
  }

  /**
   * Changes the folder's settings or its directory. The caller stores the record afterwards.
   * @param isNamed the user has named the directory again, and so accepts it as the folder.
   */
  async configure(record: FolderRecord, nested: readonly string[], isNamed: boolean): Promise<void> {
    const before = { record: this.#record, settings: this.engine.settings };
    await this.#move.stop();
    try {
      await this.change(async (engine) => {
        this.#record = record;
        if (isNamed && record.movingFrom) await this.#markNewRoot();
        engine.configure(settingsOf(record, nested));
        // The other directory may be an incomplete copy, whose missing files nobody deleted.
        if (record.path !== before.record.path || record.inode !== before.record.inode) engine.unconfirmBases();
        if (isNamed) await engine.accept();
        this.keeper.configure();
      });
      this.failure = this.#isCloned ? this.failure : null;
    } catch (error) {
      this.#record = before.record;
      await this.change((engine) => engine.configure(before.settings)).catch(() => {});
      this.keeper.configure();
      throw error;
    } finally {
      this.#move.resume();
    }
  }

  /** Resolves after the next round, or the next notification from the trackers. */
  nextChange(signal: AbortSignal): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const either = AbortSignal.any([signal, this.signal]);
    const done = (): void => {
      this.#listeners.delete(done);
      either.removeEventListener('abort', done);
      resolve();
    };
    this.#listeners.add(done);
    either.addEventListener('abort', done);
    if (either.aborted) done();
    return promise;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#tick.stop();
    clearTimeout(this.#alarm ?? undefined);
    await this.#move.stop();
    await this.#turns.push(async () => {
      this.watcher.close();
      this.disk.release();
      this.#db.sql.close();
    });
  }

  /** The base moves with the files, so the marker goes first. */
  async #markNewRoot(): Promise<void> {
    const { marker, db } = this.engine.space;
    this.watcher.remove('', true);
    await this.disk.open();
    await marker.create(db.progress.generation);
  }

  async #round(): Promise<void> {
    // Other work gets a turn between two rounds, and pending events are delivered.
    await nextTurn();
    this.#isRoundQueued = false;
    if (this.signal.aborted || this.#isCloned) return;
    if (this.isMoving) {
      this.#move.start();
      return this.#notify();
    }
    const { engine } = this;
    const { tracker } = this.#parts.client;
    if (tracker && tracker.clusterId !== engine.space.db.progress.epoch) engine.onRemoteChange();
    try {
      await this.#parts.beforeRound(this);
      if (await this.maintenance.round(tracker !== null)) this.wake();
      this.failure = null;
      this.#wakeAt(engine.parts.scanner.debounce.nextDueMs);
      this.keeper.afterRound();
      this.#officeLocks.check();
    } catch (error) {
      this.#onFailure(error);
      const isAbandoned = !this.#record.isActive && this.failure?.code === 'PATH_NOT_FOUND';
      // After a failure the next tick tries again.
      if (isAbandoned && tracker) await engine.withdraw().catch(() => {});
    }
    setImmediate(() => this.#notify());
  }

  #onFailure(error: unknown): void {
    if (this.signal.aborted) return;
    // The next round finds out what is there now.
    if (error instanceof RootChanged) return this.#wakeAt(performance.now() + 10 * COALESCE_MS);
    this.#isCloned = error instanceof FolderCloned;
    const failure = explainFailure(error, this.#record);
    const about = { group: this.#record.groupId, directory: this.#record.path };
    if (failure.message !== this.failure?.message) {
      if (failure.code === 'INTERNAL') this.#parts.log.error({ ...about, err: error }, 'folder sync failed');
      else this.#parts.log.warn({ ...about, code: failure.code }, failure.message);
    }
    this.failure = failure;
  }

  #onEvent(path: string, isDeep: boolean): void {
    this.engine.parts.scanner.notify(path, isDeep);
    this.maintenance.onEvent(path);
    this.#officeLocks.onEvent(path);
    // A folder that has failed waits for its tick, since each attempt starts with a full scan.
    if (!this.failure) this.#wakeAt(performance.now() + COALESCE_MS);
  }

  #onTick(): void {
    if (!this.isBusy) this.#officeLocks.check();
    if (this.failure || this.engine.trackerError || this.maintenance.isDue()) this.wake();
  }

  #wakeAt(atMs: number): void {
    if (atMs >= this.#alarmAtMs || this.signal.aborted) return;
    clearTimeout(this.#alarm ?? undefined);
    this.#alarmAtMs = atMs;
    const ring = (): void => {
      this.#alarmAtMs = Number.POSITIVE_INFINITY;
      this.wake();
    };
    this.#alarm = setTimeout(ring, Math.max(0, Math.ceil(atMs - performance.now()))).unref();
  }

  #notify(): void {
    for (const listener of [...this.#listeners]) listener();
  }

  /** Follows the group's notifications until the folder closes. */
  async #subscribe(): Promise<void> {
    const { client, log } = this.#parts;
    const onEvent = ({ revision, sources }: { revision: number; sources: boolean }): void => {
      if (this.signal.aborted) return;
      const isChanged = revision !== this.engine.space.db.progress.revision;
      if (isChanged) this.engine.onRemoteChange();
      if (sources) this.#wakeAt(this.maintenance.onSources());
      if (sources) this.keeper.onSources();
      if (isChanged || !this.engine.isSettled) this.wake();
      this.#notify();
    };
    while (!this.signal.aborted) {
      await client
        .watch('watch_tree', { group_id: this.#record.groupId }, onEvent, this.signal)
        .catch((error: unknown) => {
          log.debug(
            { code: toMtError(error).code, group: this.#record.groupId },
            "a folder's notifications have ended",
          );
          this.onGap();
        });
      await sleep(RESUBSCRIBE_MS, null, { signal: this.signal, ref: false }).catch(() => {});
    }
  }

  /** Notifications may have been missed, also about the end of the membership. */
  onGap(): void {
    this.engine.onRemoteChange();
    this.maintenance.onGap();
    this.wake();
  }
}

function settingsOf(record: FolderRecord, nested: readonly string[]): FolderSettings {
  const { mode, isActive, isPaused, selection, localRules, isDeep, groupMadeAt } = record;
  return { mode, isActive, isPaused, selection, localRules, isDeep, groupMadeAt, nested };
}

function trackersOf(client: TrackerClient, group_id: string, signal: AbortSignal): FolderTrackers {
  const call = { signal, timeoutMs: CALL_MS_MAX };
  return {
    changes: (since, after) => client.read('changes', { group_id, since, after }, call),
    commit: (commit) => client.command('commit', { group_id, ...commit }, call),
    checkPast: async (items) => (await client.read('check_past', { group_id, items }, call)).past,
    checkLost: async (hashes) => (await client.read('check_contents', { group_id, hashes }, call)).lost,
    checkContents: (hashes) => client.read('check_contents', { group_id, hashes }, call),
  };
}

function realClock(): Clock {
  let sliceEndMs = 0;
  return {
    wallMs: () => Date.now(),
    monotonicMs: () => performance.now(),
    isSliceOver: () => performance.now() > sliceEndMs,
    pause: async () => {
      await nextTurn();
      sliceEndMs = performance.now() + SLICE_MS;
    },
  };
}
