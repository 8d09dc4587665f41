// Sends snapshots between trackers. The leader streams the newest one in chunks. The follower builds a separate state from them, fetches
// missing manifests, and checks every hash before its core sees the snapshot.
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { isMtError, MtError, toMtError } from '../../codec/errors.ts';
import type { SnapshotHeader } from '../../codec/tracker-link.ts';
import type { InstallSnapshot } from '../raft/messages.ts';
import type { NodeId } from '../raft/types.ts';
import { manifestHashes } from '../state/lookups.ts';
import { SnapshotReader } from '../state/restore.ts';
import type { State } from '../state/state.ts';
import { isDamage, isDiskFull } from '../store/database.ts';
import type { Snapshot } from '../store/snapshot-table.ts';
import type { Store } from '../store/store.ts';
import { sha256 } from './digest.ts';
import type { ReceivedSnapshot } from './driver.ts';
import type { LinkConnection } from './link.ts';
import type { Links } from './links.ts';

/**
 * The timeout for one chunk, or for the end with all missing manifests. It bounds how long a stalled receiver holds the
 * stream.
 */
const CALL_MS = 30_000;
/** Manifests are fetched this many at a time and written in one transaction. */
const MANIFESTS_AT_ONCE = 32;
/** How long a stream counts as active after its last call, since fetching manifests and installing take time. */
const BUSY_MS = 2 * CALL_MS;

/** Between two tries with one receiver: doubled each time, since a disk may be full for days. */
const PAUSE_MS_MIN = 1_000;
const PAUSE_MS_MAX = 60_000;

interface Tries {
  count: number;
  lastAtMs: number;
  /** Why the last one failed: logged once. */
  problem: string | null;
}

/** The leader's side. One stream a receiver; a new one replaces the old. */
export class SnapshotSender {
  readonly #store: Store;
  readonly #links: Links;
  readonly #log: Logger;
  readonly #onDamage: (error: Error) => void;
  readonly #streams = new Map<NodeId, symbol>();
  readonly #tries = new Map<NodeId, Tries>();

  /** @param onDamage called if the stored snapshot is corrupt, so that this node's data cannot be trusted. */
  constructor(store: Store, links: Links, log: Logger, onDamage: (error: Error) => void) {
    this.#store = store;
    this.#links = links;
    this.#log = log;
    this.#onDamage = onDamage;
  }

  /**
   * Streams to `message.to`, after a pause when that was tried before; `done` is not called for a stream that was replaced.
   * The consensus core asks again at once for a member that did not take the last one.
   */
  async send(message: InstallSnapshot, done: (index: number, ok: boolean) => void): Promise<void> {
    const own = Symbol();
    const { to, term } = message;
    this.#streams.set(to, own);
    const isCurrent = () => this.#streams.get(to) === own;
    const tries = this.#triesOf(to);
    if (tries.count > 0) {
      await sleep(Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** (tries.count - 1)), undefined, { ref: false });
      if (!isCurrent()) return;
    }
    tries.count++;
    const snapshot = this.#store.snapshots.newest();
    const { index } = snapshot.meta;
    try {
      const rpc = this.#links.byNode(to)?.rpc;
      if (!rpc) throw new MtError('TRACKER_UNREACHABLE', 'no link to the receiver');
      this.#log[tries.problem === null ? 'info' : 'debug']({ index, size: snapshot.size }, 'sends a snapshot');
      await this.#stream(rpc, snapshot, term, isCurrent);
      tries.problem = null;
      if (isCurrent()) done(index, true);
    } catch (error) {
      if (isDamage(error) || isMtError(error, 'INTEGRITY')) this.#verify(snapshot);
      if (!isCurrent()) return;
      const { message: problem } = toMtError(error);
      if (problem !== tries.problem) {
        this.#log.warn({ index, error: problem }, 'a snapshot was not taken; it is sent again, less and less often');
      }
      tries.problem = problem;
      done(index, false);
    } finally {
      tries.lastAtMs = performance.now();
      if (isCurrent()) this.#streams.delete(to);
    }
  }

  /** Resets the backoff of a member that has restarted or is reachable again. */
  forget(receiver: NodeId): void {
    this.#tries.delete(receiver);
  }

  /** Stops all streams, because this tracker is no longer the leader. */
  stop(): void {
    this.#streams.clear();
    this.#tries.clear();
  }

  #triesOf(receiver: NodeId): Tries {
    const known = this.#tries.get(receiver);
    if (known && performance.now() - known.lastAtMs < 2 * PAUSE_MS_MAX) return known;
    const tries = { count: 0, lastAtMs: performance.now(), problem: null };
    this.#tries.set(receiver, tries);
    return tries;
  }

  /** The receiver sees a wrong chunk before the hash of all can show it here. An older snapshot may have been removed meanwhile. */
  #verify(snapshot: Snapshot): void {
    if (this.#store.snapshots.newest() !== snapshot) return;
    try {
      for (const _ of this.#store.snapshots.chunks(snapshot));
    } catch (error) {
      if (!isDamage(error)) throw error;
      this.#onDamage(error);
    }
  }

  async #stream(rpc: LinkConnection, snapshot: Snapshot, term: number, isCurrent: () => boolean): Promise<void> {
    const { meta, chain, chunkCount, size, hash } = snapshot;
    const { voters, learners, info } = meta.membership;
    const header = {
      meta: { ...meta, membership: { voters: [...voters], learners: [...learners], info: { ...info } } },
      chain,
      chunk_count: chunkCount,
      size,
      hash,
    };
    const { index } = meta;
    await rpc.call('snapshot_begin', header, { timeoutMs: CALL_MS });
    let position = 0;
    for (const data of this.#store.snapshots.chunks(snapshot)) {
      if (!isCurrent()) return;
      await rpc.call('snapshot_chunk', { index, position, data }, { timeoutMs: CALL_MS });
      position++;
    }
    if (isCurrent()) await rpc.call('snapshot_end', { index, term }, { timeoutMs: CALL_MS });
  }
}

interface Receiving {
  readonly header: SnapshotHeader;
  readonly reader: SnapshotReader;
  readonly hash: ReturnType<typeof createHash>;
  position: number;
  size: number;
}

/** The follower's side. One snapshot at a time: a new header forgets an unfinished one. */
export class SnapshotReceiver {
  readonly #store: Store;
  readonly #links: Links;
  readonly #log: Logger;
  #receiving: Receiving | null = null;
  #busyUntilMs = 0;
  readonly #appliedIndex: () => number;
  /** The index of the last snapshot that did not fit on the disk; 0 if all did. */
  #missedIndex = 0;

  constructor(store: Store, links: Links, log: Logger, appliedIndex: () => number) {
    this.#store = store;
    this.#links = links;
    this.#log = log;
    this.#appliedIndex = appliedIndex;
  }

  /** A snapshot that this tracker needs does not fit on its disk: it stays behind until there is room. */
  get hasNoRoom(): boolean {
    return this.#appliedIndex() < this.#missedIndex;
  }

  /** A snapshot is on its way, or has come and may not be installed yet. */
  get isBusy(): boolean {
    return performance.now() < this.#busyUntilMs;
  }

  begin(header: SnapshotHeader): void {
    this.#busyUntilMs = performance.now() + BUSY_MS;
    const unfinished = this.#receiving?.header.meta.index;
    if (unfinished !== undefined) this.#write(header.meta.index, () => this.#store.snapshots.dropChunks(unfinished));
    const hash = createHash('sha256');
    this.#receiving = { header, reader: new SnapshotReader(sha256), hash, position: 0, size: 0 };
  }

  chunk(index: number, position: number, data: Uint8Array): void {
    const receiving = this.#require(index);
    this.#busyUntilMs = performance.now() + BUSY_MS;
    if (position !== receiving.position) {
      throw new MtError('PROTOCOL', `snapshot chunk: expected ${receiving.position}, got ${position}`);
    }
    receiving.reader.push(data);
    receiving.hash.update(data);
    receiving.size += data.length;
    receiving.position++;
    // The one that is served now may be the very same: its chunks are in place already.
    if (index === this.#store.snapshots.newest().meta.index) return;
    this.#write(index, () => this.#store.snapshots.putChunk(index, position, data));
  }

  /** @throws MtError INTEGRITY when it is not what the header says, or a manifest cannot be had. */
  async end(index: number, from: NodeId): Promise<ReceivedSnapshot> {
    const { header, reader, hash, position, size } = this.#require(index);
    this.#busyUntilMs = performance.now() + BUSY_MS;
    this.#receiving = null;
    const state = reader.finish();
    const { meta, chain, chunk_count: chunkCount } = header;
    const fits = position === chunkCount && size === header.size && hash.digest().equals(header.hash);
    if (!fits || state.index !== meta.index) throw new MtError('INTEGRITY', 'The snapshot is not what its header says');
    await this.#fetchManifests(state, from);
    this.#missedIndex = 0;
    return { snapshot: { meta, chain, chunkCount, size, hash: header.hash }, state };
  }

  async #fetchManifests(state: State, from: NodeId): Promise<void> {
    let missing: Uint8Array[] = [];
    for (const hash of manifestHashes(state)) {
      if (this.#store.manifests.has(hash)) continue;
      missing.push(hash);
      if (missing.length < MANIFESTS_AT_ONCE) continue;
      await this.#fetch(missing, state.index, from);
      missing = [];
    }
    if (missing.length > 0) await this.#fetch(missing, state.index, from);
  }

  async #fetch(hashes: readonly Uint8Array[], index: number, from: NodeId): Promise<void> {
    const rpc = this.#links.byNode(from)?.rpc;
    if (!rpc) throw new MtError('TRACKER_UNREACHABLE', 'no link to the sender of the snapshot');
    const found = await Promise.all(hashes.map((hash) => rpc.call('get_manifest', { hash }, { timeoutMs: CALL_MS })));
    this.#write(index, () => {
      for (const [at, { manifest: bytes }] of found.entries()) {
        const hash = hashes[at]!;
        if (!bytes || !Buffer.from(sha256(bytes)).equals(hash))
          throw new MtError('INTEGRITY', 'A manifest is not right');
        this.#store.manifests.put({ hash, bytes });
      }
    });
  }

  /** @throws MtError DISK_FULL, which is logged once and is not fatal: the leader retries. */
  #write(index: number, work: () => void): void {
    try {
      this.#store.transaction(work);
    } catch (cause) {
      if (!isDiskFull(cause)) throw cause;
      if (!this.hasNoRoom)
        this.#log.warn('no room for the snapshot that the leader sends: make room, and it comes again');
      this.#missedIndex = index;
      throw new MtError('DISK_FULL', 'The disk of the receiving tracker is full', undefined, { cause });
    }
  }

  #require(index: number): Receiving {
    if (this.#receiving?.header.meta.index === index) return this.#receiving;
    throw new MtError('PROTOCOL', `no snapshot at ${index} is under way here`);
  }
}
