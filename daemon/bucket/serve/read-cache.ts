// The one memory budget of everything that is served from the bucket. Half of it holds blocks that were read ahead,
// and half those that were used, which other receivers and a delta's second pass want again. Proof never reads it.
import { LRUCache } from 'lru-cache';
import { MINUTE_MS } from '../../../codec/time.ts';
import { RateMeter } from '../../network/flow/rate-meter.ts';
import type { Trailer } from '../objects/format.ts';

export const READ_CACHE_BYTES = 64 * 2 ** 20;
/** What an entry costs beside its bytes. */
const ENTRY_BYTES = 2_048;
/** A block that was read ahead this long ago yields its memory to a new one, since its receiver may have left. */
const UNUSED_MS = 2_000;

/**
 * Nothing is read ahead while this much is under way, and also as much as arrives in one second. Requests share the
 * line, so on a slow one each further request delays the block that a receiver waits for.
 */
const LOADING_BYTES_MIN = 4 * 2 ** 20;

export interface Block {
  readonly bytes: Buffer;
  /** Set if the block is a whole content. */
  readonly trailer?: Trailer;
}

export interface BlockSource {
  readonly key: string;
  readonly size: number;
  /** The bytes that the bucket sends for it, if they are fewer. */
  readonly sentSize?: number;
  load(): Promise<Block>;
}

interface Entry {
  value: Block | Promise<Block>;
  readonly size: number;
  readonly beganAtMs: number;
}

export class ReadCache {
  readonly #ahead: LRUCache<string, Entry>;
  readonly #used: LRUCache<string, Entry>;
  readonly #arrived = new RateMeter();
  #loadingBytes = 0;

  constructor(sizeBytes: number) {
    const options = { maxSize: sizeBytes / 2, sizeCalculation: ({ size }: Entry) => size, ttlAutopurge: true };
    this.#ahead = new LRUCache({ ...options, ttl: MINUTE_MS });
    this.#used = new LRUCache({ ...options, ttl: MINUTE_MS / 2 });
  }

  /** Returns a block, synchronously if it has arrived. */
  get(source: BlockSource): Block | Promise<Block> {
    const { key } = source;
    const used = this.#used.get(key);
    if (used) return used.value;
    const entry = this.#ahead.get(key) ?? this.#load(source);
    this.#ahead.delete(key);
    this.#used.set(key, entry);
    return entry.value;
  }

  /** Begins to load a block. Returns false if the budget is spent. */
  readAhead(source: BlockSource): boolean {
    if (this.#used.has(source.key) || this.#ahead.has(source.key)) return true;
    if (this.#loadingBytes >= Math.max(LOADING_BYTES_MIN, this.#arrived.rate())) return false;
    while (this.#ahead.calculatedSize + source.size + ENTRY_BYTES > this.#ahead.maxSize) {
      const oldest = this.#ahead.rvalues().next().value;
      if (!oldest || performance.now() - oldest.beganAtMs < UNUSED_MS) return false;
      this.#ahead.pop();
    }
    this.#ahead.set(source.key, this.#load(source));
    return true;
  }

  clear(): void {
    this.#ahead.clear();
    this.#used.clear();
  }

  #load({ key, size, sentSize = size, load }: BlockSource): Entry {
    const loading = load();
    const entry: Entry = { value: loading, size: size + ENTRY_BYTES, beganAtMs: performance.now() };
    this.#loadingBytes += sentSize;
    loading.then(
      (block) => {
        this.#loadingBytes -= sentSize;
        this.#arrived.add(sentSize);
        entry.value = block;
      },
      () => {
        this.#loadingBytes -= sentSize;
        for (const cache of [this.#ahead, this.#used]) if (cache.peek(key) === entry) cache.delete(key);
      },
    );
    return entry;
  }
}
