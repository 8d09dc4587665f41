// Keeps what a session or a link needs (a key, connections) while requests use it, and for a while after the last one.
import { MtError } from '../../../codec/errors.ts';

const IDLE_MS = 60_000;

interface Pooled<T> {
  readonly made: Promise<T>;
  users: number;
  timer: NodeJS.Timeout | undefined;
}

/** A bounded, keyed cache of closable resources, which never evicts one that is in use. */
export class Pool<T extends { close(): unknown }> {
  readonly #sizeMax: number;
  /** Least recently used first. */
  readonly #all = new Map<string, Pooled<T>>();

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  get size(): number {
    return this.#all.size;
  }

  has(key: string): boolean {
    return this.#all.has(key);
  }

  /**
   * Runs `work` with the value for `key`, which `make` creates if needed.
   * @throws MtError OVERLOADED if the pool is full and no entry is idle.
   */
  async use<R>(key: string, make: () => Promise<T>, work: (value: T) => Promise<R>): Promise<R> {
    if (!this.#all.has(key) && this.#all.size >= this.#sizeMax) {
      const idle = [...this.#all].find(([, { users }]) => users === 0);
      if (!idle) throw new MtError('OVERLOADED', 'The server is busy', 'Try again in a minute.');
      void this.#remove(idle[0]);
    }
    const pooled = this.#all.get(key) ?? { made: make(), users: 0, timer: undefined };
    this.#all.delete(key);
    this.#all.set(key, pooled);
    clearTimeout(pooled.timer);
    pooled.users++;
    try {
      return await work(await pooled.made);
    } finally {
      const isLast = --pooled.users === 0 && this.#all.get(key) === pooled;
      if (isLast) pooled.timer = setTimeout(() => void this.#remove(key), IDLE_MS).unref();
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.#all.keys()].map((key) => this.#remove(key)));
  }

  async #remove(key: string): Promise<void> {
    const { made, timer } = this.#all.get(key)!;
    clearTimeout(timer);
    this.#all.delete(key);
    await (await made.catch(() => null))?.close();
  }
}
