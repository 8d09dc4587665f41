// The rate limiter for background downloads. It applies the daemon's download limit, and while a user's download runs,
// a small fraction of that download's rate.
import { Limiter, type ScopedLimiter } from './limiter.ts';

/** The fraction of the foreground downloads' rate. */
const PART = 1 / 10;
/** A floor that keeps background connections alive, and leaves bandwidth for a foreground download's first bytes. */
const BYTES_PER_S_MIN = 64 * 1024;

export class BackgroundLimiter implements ScopedLimiter {
  readonly #line: Limiter;
  readonly #own = new Limiter();

  /** @param line the limiter for all downloads of this daemon. */
  constructor(line: Limiter) {
    this.#line = line;
  }

  get rate(): number {
    return this.#own.rate === 0 || this.#line.rate === 0
      ? this.#own.rate + this.#line.rate
      : Math.min(this.#own.rate, this.#line.rate);
  }

  for(connection: { readonly isNear: boolean }): Pick<Limiter, 'take'> {
    return this.#line.for(connection) === this.#line ? this : this.#own;
  }

  /**
   * Sets the limit to a fraction of the foreground rate.
   * @param bytesPerS the rate of all foreground downloads; null if there is none.
   */
  yieldTo(bytesPerS: number | null): void {
    const rate = bytesPerS === null ? 0 : Math.max(BYTES_PER_S_MIN, Math.round(bytesPerS * PART));
    if (rate !== this.#own.rate) this.#own.setRate(rate);
  }

  /** Takes tokens from both limiters. See Limiter.take. */
  take(bytes: number, key: string, grant: () => void): boolean {
    const onOwn = () => {
      if (this.#line.take(bytes, key, grant)) grant();
    };
    return this.#own.take(bytes, key, onOwn) && this.#line.take(bytes, key, grant);
  }

  close(): void {
    this.#own.close();
  }
}
