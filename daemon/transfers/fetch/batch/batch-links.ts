// The pool of batch connections, one per group and peer, with a backoff for peers that failed.
import { isDeepStrictEqual } from 'node:util';
import type { MtError } from '../../../../codec/errors.ts';
import { addressesOf, type PeerInfo } from '../../../../codec/tracker/reach.ts';
import type { FetchContext } from '../context.ts';
import { BatchLink, CHECK_MS, type LinkFailure } from './batch-link.ts';

/** A peer of an older release is dialled again after this, in case it was upgraded. */
const OLDER_MS = 60_000;

interface Entry {
  readonly link: BatchLink;
  readonly peer: PeerInfo;
  /** On the clock of performance.now(); null until the connection's failure was seen. */
  retryAtMs: number | null;
}

export class BatchLinks {
  readonly #context: FetchContext;
  readonly #entries = new Map<string, Entry>();
  /** Runs only while there are entries. */
  #timer: NodeJS.Timeout | null = null;

  constructor(context: FetchContext) {
    this.#context = context;
  }

  /** Returns the connection that is open or being dialled. */
  find(groupId: string, peer: PeerInfo): BatchLink | null {
    const link = this.#entries.get(keyOf(groupId, peer))?.link;
    return link && !link.failure ? link : null;
  }

  /**
   * Returns the failure for which the peer is in backoff, or null if it may be dialled. A new address ends the backoff.
   */
  recentFailure(groupId: string, peer: PeerInfo): LinkFailure | null {
    const entry = this.#entries.get(keyOf(groupId, peer));
    if (!entry?.link.failure || isOver(entry)) return null;
    return isDeepStrictEqual(addressesOf(entry.peer), addressesOf(peer)) ? entry.link.failure : null;
  }

  open(groupId: string, peer: PeerInfo, openers: ConstructorParameters<typeof BatchLink>[2]): BatchLink {
    const link = new BatchLink(this.#context, peer, openers);
    this.#entries.set(keyOf(groupId, peer), { link, peer, retryAtMs: null });
    this.#timer ??= setInterval(() => this.#check(), CHECK_MS).unref();
    return link;
  }

  closeAll(error: MtError): void {
    for (const { link } of this.#entries.values()) link.close({ kind: 'interrupted', error });
    this.#entries.clear();
    this.#check();
  }

  #check(): void {
    for (const [key, entry] of this.#entries) {
      if (!entry.link.failure) entry.link.check();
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
  const { failure, owedMs } = entry.link;
  const pauseMs = { older: OLDER_MS, unresponsive: owedMs, interrupted: 0 }[failure!.kind];
  entry.retryAtMs ??= performance.now() + pauseMs;
  return performance.now() >= entry.retryAtMs;
}

function keyOf(groupId: string, { fingerprint }: PeerInfo): string {
  return `${groupId} ${fingerprint}`;
}
