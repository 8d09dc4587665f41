// Takes a snapshot of the state at intervals of log entries, in small steps so that the event loop stays free. Then the log can begin
// later. The history stays in the database for audits.
import { createHash } from 'node:crypto';
import type { Logger } from 'pino';
import type { Index, Membership } from '../raft/types.ts';
import { manifestInUse } from '../state/lookups.ts';
import { countRecords, takeSnapshot } from '../state/snapshot.ts';
import type { Snapshot } from '../state/types.ts';
import { isDiskFull } from '../store/database.ts';
import type { Store } from '../store/store.ts';
import { sha256 } from './digest.ts';
import type { Driver } from './driver.ts';
import { SNAPSHOT_CHUNK_PAUSE_MS, type SnapshotSettings } from './settings.ts';

/**
 * Reading this many snapshot rows takes as long as applying one entry. So a start takes at most twice as long as
 * reading the state, and the snapshot cost per command does not grow with the state.
 */
const ROWS_PER_ENTRY = 16;
/** After a full disk. */
const RETRY_MS = 10_000;
/** Manifests that are checked for use in one turn of the event loop. */
const MANIFESTS_PER_TURN = 2_000;

interface Making {
  readonly snapshot: Snapshot;
  readonly term: number;
  readonly membership: Membership;
  readonly hash: ReturnType<typeof createHash>;
  /** Manifests that no file has at that index. */
  readonly unused: readonly Uint8Array[];
  readonly startedMs: number;
  chunkCount: number;
  size: number;
}

export class SnapshotMaker {
  readonly #store: Store;
  readonly #driver: Driver;
  readonly #log: Logger;
  readonly #settings: SnapshotSettings;
  readonly #isReceiving: () => boolean;
  #making: Making | null = null;
  #isSearching = false;
  #timer: NodeJS.Timeout | undefined;
  #retryAtMs = 0;

  /** @param isReceiving whether a snapshot from the leader is on its way: its manifests come before its state. */
  constructor(store: Store, driver: Driver, log: Logger, settings: SnapshotSettings, isReceiving: () => boolean) {
    this.#isReceiving = isReceiving;
    this.#store = store;
    this.#driver = driver;
    this.#log = log;
    this.#settings = settings;
  }

  /** Starts one when enough was applied since the last. */
  poll(): void {
    if (!this.#making && !this.#isSearching && this.#isDue()) this.#search(Buffer.alloc(0), []);
  }

  #isDue(): boolean {
    const { state, isDiskFull: noRoom } = this.#driver;
    if (noRoom || state.witness !== null || performance.now() < this.#retryAtMs) return false;
    // A commit writes thousands of rows, and takes as long to replay as hundreds of other entries.
    const entries = Math.max(
      state.index - this.#store.snapshots.newest().meta.index,
      state.rowsWritten / ROWS_PER_ENTRY,
    );
    if (entries < this.#settings.everyEntries || entries < countRecords(state) / ROWS_PER_ENTRY) return false;
    return state.index !== this.#store.snapshots.newest().meta.index;
  }

  /** Collects unused manifests page by page, and then starts the snapshot. One that becomes unused meanwhile may wait for the next. */
  #search(after: Uint8Array, unused: Uint8Array[]): void {
    const page = this.#store.manifests.hashesAfter(after, MANIFESTS_PER_TURN);
    unused.push(...this.#unusedOf(page));
    this.#isSearching = page.length === MANIFESTS_PER_TURN;
    if (this.#isSearching) this.#timer = setTimeout(() => this.#search(page.at(-1)!, unused), SNAPSHOT_CHUNK_PAUSE_MS);
    else if (this.#isDue()) this.#start(unused);
  }

  /** Leaves out manifests that are in use, or were fetched for an incoming snapshot. */
  #unusedOf(hashes: readonly Uint8Array[]): Uint8Array[] {
    const { state } = this.#driver;
    return this.#isReceiving() ? [] : hashes.filter((hash) => !manifestInUse(state, hash));
  }

  #start(unused: readonly Uint8Array[]): void {
    const { state } = this.#driver;
    this.#making = {
      snapshot: takeSnapshot(state, sha256),
      term: this.#store.log.term(state.index)!,
      membership: this.#driver.appliedMembership,
      hash: createHash('sha256'),
      unused: this.#unusedOf(unused),
      startedMs: performance.now(),
      chunkCount: 0,
      size: 0,
    };
    this.#next();
  }

  /** Discards an unfinished snapshot, because the state was replaced or the tracker stops. */
  abandon(): void {
    clearTimeout(this.#timer);
    this.#isSearching = false;
    this.#making?.snapshot.close();
    this.#making = null;
  }

  #next(): void {
    const making = this.#making;
    if (!making) return;
    const chunk = making.snapshot.next();
    if (chunk === null) {
      this.#making = null;
      this.#complete(making);
      return;
    }
    making.hash.update(chunk);
    try {
      // The snapshot's own row, written last, makes all of its chunks durable with it.
      this.#store.transactionUnsynced(() =>
        this.#store.snapshots.putChunk(making.snapshot.index, making.chunkCount, chunk),
      );
    } catch (error) {
      this.#giveUp(making.snapshot.index, error);
      return;
    }
    making.chunkCount++;
    making.size += chunk.length;
    this.#timer = setTimeout(() => this.#next(), SNAPSHOT_CHUNK_PAUSE_MS);
  }

  /** A full disk only postpones the snapshot, since the log is still there. Any other error is fatal. */
  #giveUp(index: Index, error: unknown): void {
    this.abandon();
    if (!isDiskFull(error)) throw error;
    try {
      // Free its chunks' space for the log.
      this.#store.transaction(() => this.#store.snapshots.dropChunks(index));
    } catch (again) {
      if (!isDiskFull(again)) throw again;
    }
    this.#retryAtMs = performance.now() + RETRY_MS;
    this.#log.warn('no room for a snapshot');
  }

  #complete({ snapshot, term, membership, hash, chunkCount, size, startedMs, unused }: Making): void {
    const { index } = snapshot;
    const meta = { index, term, membership };
    const chain = this.#store.log.chainAt(index);
    let dropped = 0;
    try {
      const made = { meta, chain, chunkCount, size, hash: hash.digest() };
      dropped = this.#store.completeSnapshot(made, this.#settings.entriesKept, this.#unusedOf(unused));
    } catch (error) {
      this.#giveUp(index, error);
      return;
    }
    this.#log.info({ index, size, tookMs: Math.round(performance.now() - startedMs), dropped }, 'snapshot taken');
  }
}
