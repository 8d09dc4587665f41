// Decides when to start a crashed daemon again. Pure; the time is an input.
import { backoffMs } from '../../codec/backoff.ts';

/** The pauses grow beyond a minute, so a daemon that keeps crashing is announced as stopped. */
const BACKOFF = { minMs: 10_000, maxMs: 600_000 };

export class RestartBackoff {
  #attempts = 0;
  #attemptedMs = Number.NEGATIVE_INFINITY;

  /** Reports whether a restart is due, and if so counts the attempt. Call it while the daemon is down. */
  take(nowMs: number): boolean {
    const waitedMs = Math.abs(nowMs - this.#attemptedMs);
    // Longer than any pause, so the daemon has run in between.
    if (waitedMs > 2 * BACKOFF.maxMs) this.#attempts = 0;
    else if (waitedMs < backoffMs(BACKOFF, this.#attempts - 1)) return false;
    this.#attempts++;
    this.#attemptedMs = nowMs;
    return true;
  }
}
