// The token bucket of every rate limit. It has no clock: callers pass the time, in ms of any monotonic clock.

import { LRUCache } from 'lru-cache';
import { lruLimit } from '../maps.ts';

/** A token bucket's refill rate and capacity. */
export interface BucketSize {
  readonly perSecond: number;
  /** The bucket's capacity. */
  readonly burst: number;
}

export class TokenBucket {
  readonly #size: BucketSize;
  /** Negative while the bucket is in debt. */
  #tokens: number;
  #atMs: number;

  /** @param tokens the initial count; by default the bucket is full. */
  constructor(size: BucketSize, nowMs: number, tokens = size.burst) {
    this.#size = size;
    this.#tokens = tokens;
    this.#atMs = nowMs;
  }

  tokensAt(nowMs: number): number {
    const { perSecond, burst } = this.#size;
    this.#tokens = Math.min(burst, this.#tokens + (Math.max(0, nowMs - this.#atMs) * perSecond) / 1000);
    this.#atMs = nowMs;
    return this.#tokens;
  }

  /** Returns the time until the bucket holds this many tokens; 0 if it already does. */
  waitMs(tokens: number, nowMs: number): number {
    return (Math.max(0, tokens - this.tokensAt(nowMs)) * 1000) / this.#size.perSecond;
  }

  /** Takes tokens even if that causes a debt, so that a large request is paid off later instead of being split. */
  take(tokens: number): void {
    this.#tokens -= tokens;
  }

  refund(tokens: number): void {
    this.#tokens += tokens;
  }
}

/** A bucket for each key, for counting requests. The least recently used one is evicted, and starts full again. */
export class TokenBuckets {
  readonly #size: BucketSize;
  readonly #buckets: LRUCache<string, TokenBucket>;

  constructor(size: BucketSize, keysMax: number) {
    this.#size = size;
    this.#buckets = new LRUCache(lruLimit(keysMax));
  }

  /** Takes one token if there is one. @returns 0 if so, otherwise the ms until there is one. */
  tryTake(key: string, nowMs: number): number {
    const bucket = this.#buckets.get(key) ?? new TokenBucket(this.#size, nowMs);
    this.#buckets.set(key, bucket);
    const waitMs = bucket.waitMs(1, nowMs);
    if (waitMs === 0) bucket.take(1);
    return waitMs;
  }

  refund(key: string): void {
    this.#buckets.get(key)?.refund(1);
  }
}
