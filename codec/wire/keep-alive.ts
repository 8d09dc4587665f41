// Keepalives: detects a peer that no longer responds to probes, or no longer reads. This module handles no frames; it
// only notifies its owner when to probe and when to close.
import {
  FRAME_BYTES_PER_MS_MIN,
  FRAME_MS_MAX,
  KEEP_ALIVE_LOST_MS,
  KEEP_ALIVE_MS,
  RPC_UNSENT_STUCK_MS,
} from '../limits.ts';

/** Starts a periodic timer that does not keep the process alive. */
export type IntervalScheduler = (intervalMs: number, work: () => void) => { stop(): void };

export interface KeepAliveTimes {
  readonly probeMs: number;
  readonly lostMs: number;
  /**
   * A custom timer. By default each connection has its own phase, which spreads the checks of a server's many
   * connections.
   */
  readonly every?: IntervalScheduler | undefined;
}

const everyFromNow: IntervalScheduler = (intervalMs, work) => {
  const timer = setInterval(work, intervalMs).unref();
  return { stop: () => clearInterval(timer) };
};

/** The connection that a `KeepAlive` monitors, probes and closes. */
export interface KeepAliveOwner {
  probe(): void;
  giveUp(why: string): void;
  /** Reports whether this side has paused reading. The peer's inactivity is then ignored. */
  isPaused(): boolean;
  unsentBytes(): number;
  /** Describes the incomplete frame: the number of frames before it, and how many of its bytes have arrived. */
  unfinished(): { readonly frame: number; readonly bytes: number };
}

export class KeepAlive {
  readonly #owner: KeepAliveOwner;
  readonly #times: KeepAliveTimes;
  #timer: ReturnType<IntervalScheduler>;
  #factor = 1;
  #receivedAt = performance.now();
  /** When output last drained, or began to queue. */
  #sentAt = performance.now();
  #probed = false;
  /** The frame that was incomplete at the last check, and since when. */
  #slow: { frame: number; sinceMs: number } | null = null;

  constructor(owner: KeepAliveOwner, times: KeepAliveTimes = { probeMs: KEEP_ALIVE_MS, lostMs: KEEP_ALIVE_LOST_MS }) {
    this.#owner = owner;
    this.#times = times;
    this.#timer = this.#startTimer();
  }

  /** When data last arrived, on the clock of performance.now(). */
  get receivedAtMs(): number {
    return this.#receivedAt;
  }

  /** Records that data has arrived or that reading has resumed. */
  received(): void {
    this.#receivedAt = performance.now();
    this.#probed = false;
  }

  /** Records that output has drained or has begun to queue. */
  sent(): void {
    this.#sentAt = performance.now();
  }

  /** Multiplies the original probe interval and timeout by this factor. */
  slow(factor: number): void {
    if (factor === this.#factor) return;
    this.#factor = factor;
    this.stop();
    this.#timer = this.#startTimer();
  }

  stop(): void {
    this.#timer.stop();
  }

  #startTimer(): ReturnType<IntervalScheduler> {
    const { every = everyFromNow, probeMs } = this.#times;
    return every(this.#factor * probeMs, () => this.#check());
  }

  /**
   * Reports whether a frame arrives below the minimum byte rate. This is sampled, so a frame that starts and ends
   * between two checks passes.
   */
  #isTooSlow(nowMs: number): boolean {
    const { frame, bytes } = this.#owner.unfinished();
    if (bytes === 0 || this.#owner.isPaused()) {
      this.#slow = null;
      return false;
    }
    if (this.#slow?.frame !== frame) this.#slow = { frame, sinceMs: nowMs };
    return nowMs - this.#slow.sinceMs > FRAME_MS_MAX + bytes / FRAME_BYTES_PER_MS_MIN;
  }

  /**
   * Probes an idle peer, or closes the connection to a stuck one. An idle peer gets a probe and one more interval, so
   * that a process that was suspended can first read its pending input.
   */
  #check(): void {
    const now = performance.now();
    if (this.#owner.unsentBytes() > 0 && now - this.#sentAt > RPC_UNSENT_STUCK_MS) {
      this.#owner.giveUp('The other side stopped reading');
      return;
    }
    const silentMs = now - this.#receivedAt;
    if (this.#isTooSlow(now)) {
      this.#owner.giveUp('The other side sends a frame too slowly');
      return;
    }
    if (this.#owner.isPaused() || silentMs < this.#factor * this.#times.probeMs) return;
    if (silentMs > this.#factor * this.#times.lostMs && this.#probed) {
      this.#owner.giveUp('The other side went silent');
      return;
    }
    this.#probed = true;
    this.#owner.probe();
  }
}
