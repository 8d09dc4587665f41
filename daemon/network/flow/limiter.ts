// A token bucket rate limiter for content; control messages bypass it. Tokens of a late tick carry over, so the average
// is exact. Callers are served round-robin, and urgent requests get most of the turns.
import assert from 'node:assert';
import { getOrInsert } from '../../../codec/maps.ts';
import { TokenBucket } from '../../../codec/service/token-bucket.ts';

/** The bucket size, as time at the full rate. A timer may be this late without losing tokens. */
const BURST_MS = 100;
/** A limited sender releases this much time's worth at once, which leaves gaps for control frames. */
const RELEASE_MS = 50;
const RELEASE_BYTES_MIN = 4 * 1024;
/** Urgent requests get this many turns for each turn of the others, whose receivers would otherwise time out. */
export const URGENT_TURNS = 5;

interface Request {
  readonly bytes: number;
  readonly grant: () => void;
}

/** A limit that may exempt the local network. */
export interface ScopedLimiter {
  readonly rate: number;
  /** Returns the limiter that applies to a connection. */
  for(connection: { readonly isNear: boolean }): Pick<Limiter, 'take'>;
}

export class Limiter implements ScopedLimiter {
  exemptsNear = false;
  #bytesPerS = 0;
  #bucket = new TokenBucket({ perSecond: 0, burst: 0 }, performance.now());
  #timer: NodeJS.Timeout | null = null;
  /** The waiting requests of each key, in round-robin order. */
  readonly #queues = new Map<string, Request[]>();
  readonly #urgentQueues = new Map<string, Request[]>();
  #urgentTurnsInRow = 0;
  readonly #releaseMs: number;

  constructor(bytesPerS = 0, { releaseMs = RELEASE_MS } = {}) {
    this.#releaseMs = releaseMs;
    this.setRate(bytesPerS);
  }

  /** Bytes a second; 0 = no limit. */
  get rate(): number {
    return this.#bytesPerS;
  }

  for({ isNear }: { readonly isNear: boolean }): Limiter {
    return isNear && this.exemptsNear ? NO_LIMIT : this;
  }

  /** Changes the rate at once, also for waiting requests. */
  setRate(bytesPerS: number): void {
    assert(bytesPerS >= 0);
    const nowMs = performance.now();
    let tokens = this.#bucket.tokensAt(nowMs);
    // Scale a debt so that it lasts no longer: bytes sent at a higher rate are not charged at the new one.
    if (tokens < 0) tokens *= this.#bytesPerS > 0 ? Math.min(1, bytesPerS / this.#bytesPerS) : 0;
    this.#bytesPerS = bytesPerS;
    this.#bucket = new TokenBucket({ perSecond: bytesPerS, burst: (bytesPerS * BURST_MS) / 1000 }, nowMs, tokens);
    this.#serve();
  }

  /** Returns how many bytes to send at a time under the current rate. */
  releaseSize(max: number): number {
    if (this.#bytesPerS === 0) return max;
    return Math.min(max, Math.max(RELEASE_BYTES_MIN, Math.floor((this.#bytesPerS * this.#releaseMs) / 1000)));
  }

  /**
   * Requests `bytes` for `key` (a user or a file): before sending them, or after receiving them and before reading
   * more.
   * @param grant called once they are granted, unless that happens at once.
   * @returns true if they are granted at once.
   */
  take(bytes: number, key: string, grant: () => void, { isUrgent = false } = {}): boolean {
    if (this.#bytesPerS === 0) return true;
    if (!this.#hasWaiting && this.#bucket.tokensAt(performance.now()) > 0) {
      this.#bucket.take(bytes);
      return true;
    }
    const queues = isUrgent ? this.#urgentQueues : this.#queues;
    getOrInsert(queues, key, () => []).push({ bytes, grant });
    this.#schedule();
    return false;
  }

  /** Returns granted bytes that were not used. Waiting requests are granted that much sooner. */
  refund(bytes: number): void {
    if (bytes === 0) return;
    this.#bucket.refund(bytes);
    this.#schedule();
  }

  close(): void {
    if (this.#timer) clearTimeout(this.#timer);
    this.#queues.clear();
    this.#urgentQueues.clear();
  }

  get #hasWaiting(): boolean {
    return this.#queues.size + this.#urgentQueues.size > 0;
  }

  #serve(): void {
    while (this.#hasWaiting && (this.#bytesPerS === 0 || this.#bucket.tokensAt(performance.now()) > 0)) {
      const isOthersTurn = this.#queues.size > 0 && this.#urgentTurnsInRow >= URGENT_TURNS;
      const isUrgent = this.#urgentQueues.size > 0 && !isOthersTurn;
      this.#urgentTurnsInRow = isUrgent ? this.#urgentTurnsInRow + 1 : 0;
      const queues = isUrgent ? this.#urgentQueues : this.#queues;

      const [key, queue] = queues.entries().next().value!;
      const request = queue.shift()!;
      // Round-robin: to the end of the queue, if it wants more.
      queues.delete(key);
      if (queue.length > 0) queues.set(key, queue);
      this.#bucket.take(request.bytes);
      request.grant();
    }
    this.#schedule();
  }

  #schedule(): void {
    if (this.#timer) clearTimeout(this.#timer);
    this.#timer = null;
    if (!this.#hasWaiting) return;
    const waitMs = this.#bytesPerS === 0 ? 0 : Math.max(1, Math.ceil(this.#bucket.waitMs(0, performance.now())));
    this.#timer = setTimeout(() => this.#serve(), waitMs);
  }
}

const NO_LIMIT = new Limiter();
