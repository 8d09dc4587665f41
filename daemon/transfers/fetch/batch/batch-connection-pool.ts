// The pool of batch connections, one per group and peer, with a backoff for peers that failed.
import { isDeepStrictEqual } from 'node:util';
import type { MtError } from '../../../../codec/errors.ts';
import { addressesOf, type PeerInfo } from '../../../../codec/tracker/reach.ts';
import type { FetchContext } from '../context.ts';
import { BatchConnection, CHECK_MS, type ConnectionFailure } from './batch-connection.ts';

/** A peer of an older release is dialled again after this, in case it was upgraded. */
const OLDER_MS = 60_000;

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
  const pauseMs = { older: OLDER_MS, unresponsive: stalledMs, interrupted: 0 }[failure!.kind];
  entry.retryAtMs ??= performance.now() + pauseMs;
  return performance.now() >= entry.retryAtMs;
}

function keyOf(groupId: string, { fingerprint }: PeerInfo): string {
  return `${groupId} ${fingerprint}`;
}
