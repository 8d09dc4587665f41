// The rate limiter for uploads. Without a user's limit, TCP shares the internet line equally among connections, so a
// save would get only a fraction of it. Bulk therefore gets a limit of its own while urgent content is sent.
import { TokenBucket } from '../../../codec/service/token-bucket.ts';
import { Limiter, URGENT_TURNS } from './limiter.ts';
import { RateMeter } from './rate-meter.ts';

const TICK_MS = 100;
/** Keeps bulk's receivers from timing out. */
const BULK_BYTES_PER_S_MIN = 64 * 1024;
/** A written frame is still in the socket's buffer. Bulk yields for as long as a slow line needs to send it. */
const DRAIN = { bytesPerMs: 100, msMax: 1_500 };
/** The ms for which bulk may yield, so that a slow receiver of urgent content cannot starve it. */
const YIELD_BUDGET = { burst: 20_000, perSecond: 100 };

interface Path {
  readonly isNear: boolean;
  readonly isLoopback: boolean;
}

export class UploadLimiter extends Limiter {
  readonly #bulk = new Limiter();
  readonly #urgent = new RateMeter();
  readonly #budget = new TokenBucket(YIELD_BUDGET, performance.now());
  #drainedAtMs = 0;

  /** Returns the limiter for a connection's content that is not urgent. */
  forBulk(path: Path): Limiter {
    return this.#isUnlimitedLine(path) ? this.#bulk : this.for(path);
  }

  /** Counts urgent bytes that were written to a connection, and makes bulk yield to them. */
  noteUrgent(path: Path, bytes: number): void {
    if (!this.#isUnlimitedLine(path)) return;
    const nowMs = performance.now();
    this.#urgent.add(bytes, nowMs);
    this.#drainedAtMs = Math.min(nowMs + DRAIN.msMax, Math.max(nowMs, this.#drainedAtMs) + bytes / DRAIN.bytesPerMs);
    if (this.#bulk.rate === 0) this.#tick();
  }

  override close(): void {
    super.close();
    this.#bulk.close();
  }

  #isUnlimitedLine({ isNear, isLoopback }: Path): boolean {
    return this.rate === 0 && !isNear && !isLoopback;
  }

  /** Sets bulk's limit for the next tick, or lifts it. */
  #tick(): void {
    const nowMs = performance.now();
    const yields = nowMs < this.#drainedAtMs && this.#budget.tokensAt(nowMs) >= TICK_MS;
    if (yields) {
      this.#budget.take(TICK_MS);
      setTimeout(() => this.#tick(), TICK_MS).unref();
    }
    this.#bulk.setRate(yields ? Math.max(BULK_BYTES_PER_S_MIN, this.#urgent.rate(nowMs) / URGENT_TURNS) : 0);
  }
}
