// The rate limiter for uploads. Without a user's limit, content over the internet yields to other traffic once it fills
// the router's queue (line-monitor.ts). Until then, TCP shares the line equally among connections, so a save would get
// only a fraction of it. Bulk therefore gets a limit of its own while urgent content is sent.
import { TokenBucket } from '../../../codec/service/token-bucket.ts';
import { Limiter, URGENT_TURNS } from './limiter.ts';
import { LINE_ROUND_TRIP_MS_MIN, LineMonitor, type LineMonitorPorts, type MonitoredPeer } from './line-monitor.ts';
import { RateMeter } from './rate-meter.ts';

const TICK_MS = 100;
/** Keeps bulk's receivers from timing out. */
const BULK_BYTES_PER_S_MIN = 64 * 1024;
/** A written frame is still in the socket's buffer. Bulk yields for as long as a slow line needs to send it. */
const DRAIN = { bytesPerMs: 100, msMax: 1_500 };
/** The ms for which bulk may yield, so that a slow receiver of urgent content cannot starve it. */
const YIELD_BUDGET = { burst: 20_000, perSecond: 100 };
/** Each release waits in the router's queue, and so adds its time to the delay. */
const LINE_RELEASE_MS = 20;

interface Path extends MonitoredPeer {
  readonly isNear: boolean;
  readonly isLoopback: boolean;
  /** The socket's remote address, which may be a relay's, is a public IPv4 address. */
  readonly isPublic: boolean;
}

export class UploadLimiter extends Limiter {
  readonly #bulk = new Limiter();
  readonly #urgent = new RateMeter();
  readonly #budget = new TokenBucket(YIELD_BUDGET, performance.now());
  #drainedAtMs = 0;
  /** The connection that has all undrained urgent content, if one has. A read must not yield to its own beginning. */
  #onlyUrgent: Path | null = null;
  readonly #line = new Limiter(0, { releaseMs: LINE_RELEASE_MS });
  #monitor: LineMonitor | null = null;

  get mayYield(): boolean {
    return this.#monitor !== null;
  }

  /** The rate to which uploads over the internet are slowed for other traffic; null while they are not. */
  get yieldRate(): number | null {
    return this.rate === 0 ? (this.#monitor?.yieldRate ?? null) : null;
  }

  /** Lets uploads yield to other traffic or, with null, ends that. */
  yieldWith(ports: LineMonitorPorts | null): void {
    if (this.mayYield === (ports !== null)) return;
    this.#monitor?.stop();
    this.#monitor = ports && new LineMonitor(ports, (bytesPerS) => this.#line.setRate(bytesPerS));
  }

  /** Returns the limiter for a connection's urgent content. */
  forUrgent(path: Path): Limiter {
    return this.#yields(path) ? this.#line : this.for(path);
  }

  /** Returns the limiter for a connection's content that is not urgent. */
  forBulk(path: Path): Limiter {
    if (this.#yields(path)) return this.#line;
    return this.#isUnlimitedLine(path) && path !== this.#onlyUrgent ? this.#bulk : this.for(path);
  }

  /** Counts content that was written to a connection. Bulk yields to urgent content. */
  noteSent(path: Path, bytes: number, { isUrgent }: { isUrgent: boolean }): void {
    if (!this.#isUnlimitedLine(path)) return;
    if (leavesBuilding(path)) this.#monitor?.noteSent(path, bytes);
    if (!isUrgent) return;

    const nowMs = performance.now();
    this.#urgent.add(bytes, nowMs);
    this.#onlyUrgent = nowMs >= this.#drainedAtMs || path === this.#onlyUrgent ? path : null;
    this.#drainedAtMs = Math.min(nowMs + DRAIN.msMax, Math.max(nowMs, this.#drainedAtMs) + bytes / DRAIN.bytesPerMs);
    if (this.#bulk.rate === 0) this.#tick();
  }

  override close(): void {
    super.close();
    this.#bulk.close();
    this.#line.close();
    this.yieldWith(null);
  }

  #yields(path: Path): boolean {
    return this.#line.rate > 0 && this.#isUnlimitedLine(path) && leavesBuilding(path);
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

/** Reports whether a peer outside the local network is further away than another subnet of the same office. */
function leavesBuilding({ rttMs, isPublic }: Path): boolean {
  return isPublic || rttMs === null || rttMs >= LINE_ROUND_TRIP_MS_MIN;
}
