// The pool of batch connections, one per group and peer, with a backoff for peers that failed.

import { isDeepStrictEqual } from 'node:util';
import type { MtError } from '../../../../codec/errors.ts';
import { addressesOf, type PeerInfo } from '../../../../codec/tracker/reach.ts';
import type { RankedSource } from '../../../sources/ranking.ts';
import type { FetchContext } from '../context.ts';
import { BatchConnection, CHECK_MS, type ConnectionFailure } from './batch-connection.ts';

/** Loads are compared in steps of this size. Less is not worth a second connection. */
const SPLIT_BYTES = 4 * 1024 * 1024;
/** A smaller request measures the round trip, and not the speed. */
const MEASURED_BYTES_MIN = 1024 * 1024;
/** A connection that has waited this long for content is silent. */
export const SILENT_MS = 1_000;

interface Entry {
  readonly connection: BatchConnection;
  readonly peer: PeerInfo;
  /** On the clock of performance.now(); null until the connection's failure was seen. */
  retryAtMs: number | null;
}

export class BatchConnectionPool {
  readonly #context: FetchContext;
  readonly #entries = new Map<string, Entry>();
  /** Runs only while there are entries. */
  #timer: NodeJS.Timeout | null = null;

  constructor(context: FetchContext) {
    this.#context = context;
  }

  /** Returns the connection that is open or being dialled. */
  find(groupId: string, peer: PeerInfo): BatchConnection | null {
    const connection = this.#entries.get(keyOf(groupId, peer))?.connection;
    return connection && !connection.failure ? connection : null;
  }

  /**
   * Returns the failure for which the peer is in backoff, or null if it may be dialled. A new address ends the backoff.
   */
  recentFailure(groupId: string, peer: PeerInfo): ConnectionFailure | null {
    const entry = this.#entries.get(keyOf(groupId, peer));
    if (!entry?.connection.failure || isOver(entry)) return null;
    return isDeepStrictEqual(addressesOf(entry.peer), addressesOf(peer)) ? entry.connection.failure : null;
  }

  /**
   * Describes a peer for the ranking of sources. A responsive connection comes first, then a new one, then a silent
   * one.
   * @returns a function of the bytes that are about to be requested from it.
   */
  rank(groupId: string, peer: PeerInfo): (plannedBytes: number) => RankedSource {
    const connection = this.find(groupId, peer);
    const { isNear, bytesPerS } = this.#context.dialler.peers.get(peer.fingerprint);
    const isPrompt = connection?.isConnected === true && connection.stalledMs < SILENT_MS;
    const penalty = isPrompt ? 0 : connection?.stalledMs ? 4 : 1;
    const requestedBytes = connection?.pendingBytes ?? 0;
    return (plannedBytes) => {
      // A slow peer's load counts sooner: a step takes it at most half a second.
      const stepBytes = Math.min(SPLIT_BYTES, (bytesPerS ?? Number.POSITIVE_INFINITY) / 2);
      const steps = penalty + Math.floor((requestedBytes + plannedBytes) / stepBytes);
      return { isNear: isNear === true, bytesPerS, pendingBytes: steps * stepBytes };
    };
  }

  /** Records that a supposed neighbour is none if its connection is relayed. Only a new dial notices that itself. */
  checkNeighbour(connection: BatchConnection, peer: PeerInfo): void {
    if (connection.isRelayed) this.#context.dialler.peers.noteNeighbour(peer, false);
  }

  /** Records the speed of a finished request to a holder. */
  noteSpeed({ fingerprint }: PeerInfo, sample: { readonly bytes: number; readonly ms: number }): void {
    if (sample.bytes >= MEASURED_BYTES_MIN) this.#context.dialler.peers.noteSpeed(fingerprint, sample);
  }

  open(groupId: string, peer: PeerInfo, openers: ConstructorParameters<typeof BatchConnection>[2]): BatchConnection {
    const connection = new BatchConnection(this.#context, peer, openers);
    this.#entries.set(keyOf(groupId, peer), { connection, peer, retryAtMs: null });
    this.#timer ??= setInterval(() => this.#check(), CHECK_MS).unref();
    return connection;
  }

  closeAll(error: MtError): void {
    for (const { connection } of this.#entries.values()) connection.close({ kind: 'interrupted', error });
    this.#entries.clear();
    this.#check();
  }

  #check(): void {
    for (const [key, entry] of this.#entries) {
      if (!entry.connection.failure) entry.connection.check();
      else if (isOver(entry)) this.#entries.delete(key);
    }
    if (this.#entries.size > 0 || !this.#timer) return;
    clearInterval(this.#timer);
    this.#timer = null;
  }
}

/**
 * Reports whether a peer's backoff is over. It lasts as long as the failure took, so a refused connection is retried at
 * once.
 */
function isOver(entry: Entry): boolean {
  const { failure, stalledMs } = entry.connection;
  const pauseMs = failure!.kind === 'unresponsive' ? stalledMs : 0;
  entry.retryAtMs ??= performance.now() + pauseMs;
  return performance.now() >= entry.retryAtMs;
}

function keyOf(groupId: string, { fingerprint }: PeerInfo): string {
  return `${groupId} ${fingerprint}`;
}
