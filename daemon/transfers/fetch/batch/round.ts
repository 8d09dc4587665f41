// Fetches items under one batch ticket. Each item is requested from one source, and from the next when that source
// lacks it, fails, or falls behind. The first verified copy counts. No item is requested twice from the same source.

import { hasCause, withCause } from '../../../../codec/causes/causes.ts';
import { unreachableHoldersReason } from '../../../../codec/causes/unreached.ts';
import { MtError, type Reason } from '../../../../codec/errors.ts';
import type { PeerInfo } from '../../../../codec/tracker/reach.ts';
import type { FetchedContent, WantedContent } from '../../../network/flow/folder-ports.ts';
import type { LocatedBatch } from '../../../network/flow/ports.ts';
import { Bitfield } from '../../../pieces/bitfield.ts';
import { NoSeeders } from '../reasons.ts';
import type { BatchConnection, ConnectionFailure, SourceRequest } from './batch-connection.ts';
import type { BatchConnectionPool } from './batch-connection-pool.ts';
import { type ReceivedFile, RecordParser } from './record-parser.ts';
import { verifiedManifest } from './verify.ts';

/**
 * A source with this many more bytes to send than another one loses its preference. Less is not worth a second
 * connection.
 */
const SPLIT_BYTES = 4 * 1024 * 1024;
/** A request that delivers less than HEDGE_BYTES_MIN in HEDGE_MS is slow. */
const HEDGE_MS = 1_000;
const HEDGE_BYTES_MIN = 64 * 1024;

export interface BatchItem extends WantedContent {
  /** Its index in the caller's list. */
  readonly index: number;
  readonly manifestHash: Uint8Array;
}

/** An item that did not arrive. */
export interface MissedItem {
  readonly item: BatchItem;
  readonly error: MtError;
  /** `again`: a connection was interrupted. `older`: a peer without batches has it. null: nothing else can be tried. */
  readonly next: 'again' | 'older' | null;
}

export interface BatchRoundOptions {
  readonly groupId: string;
  readonly items: readonly BatchItem[];
  readonly located: LocatedBatch;
  readonly connections: BatchConnectionPool;
  readonly ownFingerprint: string;
  readonly signal: AbortSignal;
  readonly onContent: (item: BatchItem, bytes: Uint8Array, content: FetchedContent) => void;
}

interface Wanted {
  readonly item: BatchItem;
  /** Its position among the contents of the ticket. */
  readonly position: number;
  readonly pieceSize: number;
  /** The sources not tried yet, the preferred source first. */
  sources: PeerInfo[];
  /** The number of pending requests that include it. */
  requestCount: number;
  isDone: boolean;
  reason: Reason | undefined;
  next: MissedItem['next'];
}

interface Running {
  readonly peer: PeerInfo;
  readonly connection: BatchConnection;
  readonly request: SourceRequest;
  readonly wanted: readonly Wanted[];
  receivedCount: number;
  /** Bytes received since the last check for slow sources. */
  recentBytes: number;
}

export class BatchRound {
  readonly #options: BatchRoundOptions;
  readonly #wanted: Wanted[] = [];
  readonly #unknown: MissedItem[] = [];
  readonly #hashes: Buffer;
  readonly #running = new Set<Running>();
  readonly #ended = Promise.withResolvers<MissedItem[]>();
  #isOver = false;

  /** @throws MtError PROTOCOL if the tracker's response does not fit the items. */
  constructor(options: BatchRoundOptions) {
    this.#options = options;
    const { groupId, items, located, ownFingerprint } = options;
    const sources = located.sources
      .filter(({ peer }) => peer.fingerprint !== ownFingerprint)
      .map(({ peer, items: bits }) => ({ peer, has: Bitfield.fromBytes(bits, items.length) }));
    if (located.piece_shifts.length !== items.length || sources.some(({ has }) => !has)) {
      throw new MtError('PROTOCOL', `locate_batch: expected an answer about ${items.length} files`);
    }

    for (const [at, item] of items.entries()) {
      const shift = located.piece_shifts[at]!;
      if (shift === 0) {
        const error = new MtError('NO_SUCH_FILE', `"${item.fileName}" in ${groupId} does not have that content`);
        this.#unknown.push({ item, error, next: null });
        continue;
      }
      this.#wanted.push({
        item,
        position: this.#wanted.length,
        pieceSize: 2 ** shift,
        sources: sources.filter(({ has }) => has!.has(at)).map(({ peer }) => peer),
        requestCount: 0,
        isDone: false,
        reason: undefined,
        next: null,
      });
    }
    this.#hashes = Buffer.concat(this.#wanted.map(({ item }) => item.manifestHash));
  }

  /**
   * Fetches the items, and returns those that did not arrive.
   * @throws the signal's reason, or what `onContent` threw.
   */
  async run(): Promise<MissedItem[]> {
    const { signal } = this.#options;
    signal.throwIfAborted();
    const onAbort = () => this.#fail(signal.reason);
    signal.addEventListener('abort', onAbort, { once: true });
    const timer = setInterval(() => this.#hedge(), HEDGE_MS);
    try {
      this.#advance();
      return await this.#ended.promise;
    } finally {
      clearInterval(timer);
      signal.removeEventListener('abort', onAbort);
    }
  }

  /** Cancels redundant requests, requests unassigned items, and ends the round when nothing is pending. */
  #advance(): void {
    if (this.#isOver) return;
    for (const running of this.#running) if (openItems(running).length === 0) this.#cancel(running);
    this.#assign(
      this.#wanted.filter(({ isDone, requestCount }) => !isDone && requestCount === 0),
      () => true,
    );
    if (this.#running.size > 0) return;
    this.#isOver = true;
    const missed = this.#wanted
      .filter(({ isDone }) => !isDone)
      .map(({ item, reason, next }) => ({ item, next, error: new NoSeeders(item.fileName, reason) }));
    this.#ended.resolve([...this.#unknown, ...missed]);
  }

  /**
   * Sends hedged requests to idle sources: for all outstanding items of a silent source, and for the second half of a
   * slow source's. Only half, because the bottleneck may be our own downlink.
   */
  #hedge(): void {
    this.#advance();
    if (this.#isOver) return;
    const all = [...this.#running];
    const isSilent = ({ connection }: Running) => connection.stalledMs >= HEDGE_MS;
    const coming = new Set(all.filter((running) => !isSilent(running)).flatMap(openItems));
    const late = new Set<Wanted>();
    for (const running of all) {
      const open = openItems(running);
      const isSlow = running.recentBytes < HEDGE_BYTES_MIN && !running.connection.isLimited;
      const alone = isSlow ? open.filter(({ requestCount }) => requestCount === 1) : [];
      const repeated = isSilent(running) ? open.filter((file) => !coming.has(file)) : alone.slice(alone.length >> 1);
      for (const wanted of repeated) late.add(wanted);
      running.recentBytes = 0;
    }
    this.#assign(
      this.#wanted.filter((wanted) => late.has(wanted)),
      (peer) => !all.some((running) => running.peer === peer),
    );
  }

  /** Requests each file from the least loaded of its remaining sources. */
  #assign(all: readonly Wanted[], mayUse: (peer: PeerInfo) => boolean): void {
    const { groupId, connections } = this.#options;
    const plans = new Map<PeerInfo, { wanted: Wanted[]; loadBytes: number; failure: ConnectionFailure | null }>();
    const planOf = (peer: PeerInfo) => {
      if (!plans.has(peer)) {
        const connection = connections.find(groupId, peer);
        const isPrompt = connection?.isConnected === true && connection.stalledMs < HEDGE_MS;
        // Prefer a responsive connection, then a new one, then a stalled one.
        const loadBytes =
          (connection?.pendingBytes ?? 0) + (isPrompt ? 0 : connection?.stalledMs ? 4 : 1) * SPLIT_BYTES;
        plans.set(peer, { wanted: [], loadBytes, failure: connections.recentFailure(groupId, peer) });
      }
      return plans.get(peer)!;
    };

    // Loads are compared in steps of SPLIT_BYTES, so that a small batch stays with one peer.
    const rank = (peer: PeerInfo) => Math.floor(planOf(peer).loadBytes / SPLIT_BYTES);
    for (const wanted of all) {
      let best: PeerInfo | null = null;
      for (const peer of wanted.sources) {
        const { failure } = planOf(peer);
        if (failure) noteFailure(wanted, peer, failure);
        else if (mayUse(peer) && (!best || rank(peer) < rank(best))) best = peer;
      }
      if (!best) continue;
      wanted.sources = wanted.sources.filter((peer) => peer !== best);
      planOf(best).wanted.push(wanted);
      planOf(best).loadBytes += wanted.item.sizeBytes;
    }

    for (const [peer, { wanted }] of plans) if (wanted.length > 0) this.#request(peer, wanted);
  }

  #request(peer: PeerInfo, wanted: readonly Wanted[]): void {
    const { groupId, connections, located } = this.#options;
    const openers = () => wanted.map(({ item: { fileName, manifestHash } }) => ({ groupId, fileName, manifestHash }));
    const connection = connections.find(groupId, peer) ?? connections.open(groupId, peer, openers());

    const bits = new Bitfield(this.#wanted.length);
    for (const file of wanted) {
      bits.set(file.position);
      file.requestCount++;
    }

    const sizes = wanted.map(({ item }) => item.sizeBytes);
    const request: SourceRequest = {
      ticket: located.ticket,
      hashes: this.#hashes,
      wanted: bits.toBytes(),
      sizeBytes: sizes.reduce((sum, size) => sum + size),
      parser: new RecordParser(sizes, (file) => this.#onRecord(running, file)),
      onEnd: (failure) => {
        this.#running.delete(running);
        for (const file of wanted.slice(running.receivedCount)) {
          file.requestCount--;
          if (failure) noteFailure(file, peer, failure);
        }
        this.#advance();
      },
    };

    const running: Running = { peer, connection, request, wanted, receivedCount: 0, recentBytes: 0 };
    this.#running.add(running);
    connection.request(request);
  }

  #onRecord(running: Running, file: ReceivedFile | null): void {
    const wanted = running.wanted[running.receivedCount++]!;
    wanted.requestCount--;
    running.recentBytes += file?.bytes.length ?? 0;
    if (this.#isOver || wanted.isDone) return;
    const manifest = file && verifiedManifest(file.bytes, wanted.pieceSize, wanted.item.hash);
    if (!manifest) {
      const user = running.peer.user_id;
      wanted.reason = withCause(`${user} ${file ? 'sent other content' : 'no longer has this version'}`, 'not_sent', {
        user,
      });
      return;
    }
    wanted.isDone = true;
    try {
      this.#options.onContent(wanted.item, file.bytes, { manifest, attributes: file.attributes });
    } catch (error) {
      this.#fail(error);
    }
  }

  #cancel(running: Running): void {
    this.#running.delete(running);
    running.connection.cancel(running.request);
  }

  #fail(error: unknown): void {
    this.#isOver = true;
    for (const running of this.#running) this.#cancel(running);
    this.#ended.reject(error);
  }
}

function openItems({ wanted, receivedCount }: Running): Wanted[] {
  return wanted.slice(receivedCount).filter(({ isDone }) => !isDone);
}

function noteFailure(wanted: Wanted, { user_id }: PeerInfo, { kind, error }: ConnectionFailure): void {
  const isSilent = kind === 'unresponsive' && ['TIMEOUT', 'CLOSED'].includes(error.code);
  const message = `${user_id} has this file, but did not send it: ${error.message}`;
  if (hasCause(error.reason, 'large_packets')) wanted.reason = withCause(message, 'large_packets');
  else
    wanted.reason = isSilent ? unreachableHoldersReason([user_id]) : withCause(message, 'not_sent', { user: user_id });
  if (kind === 'older') wanted.next = 'older';
  else if (kind === 'interrupted') wanted.next ??= 'again';
}
