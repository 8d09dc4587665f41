// The trackers' time, independent of the local wall clock. Tickets carry the trackers' time, so a seeder or relay that
// is an hour off would refuse everybody or serve removed users. The trackers report their time every few seconds. In
// between it advances monotonically, since the wall clock may be set.
import { uptime } from 'node:os';

/** The resolution of `uptime` on some systems. */
const UPTIME_STEP_MS = 1_000;

export class ClusterClock {
  #lastSample: { readonly trackerMs: number; readonly atMs: number; readonly uptimeMs: number } | null = null;

  /** Records a tracker's time. @param trackerMs Unix ms at the tracker when it responded. */
  recordSample(trackerMs: number): void {
    this.#lastSample = { trackerMs, atMs: performance.now(), uptimeMs: uptime() * 1_000 + UPTIME_STEP_MS };
  }

  /**
   * Returns a lower bound on the current Unix ms, for irreversible decisions: one fast clock, here or at the trackers,
   * cannot advance it. Returns 0 until a tracker has reported.
   */
  lowerBoundMs(): number {
    return this.#lastSample ? Math.min(Date.now(), this.nowMs()) : 0;
  }

  /** Returns the trackers' time in Unix ms, or the local wall clock until a tracker has reported. */
  nowMs(): number {
    if (!this.#lastSample) return Date.now();
    const { trackerMs, atMs, uptimeMs } = this.#lastSample;
    // On some systems performance.now() stands still while the computer sleeps.
    return Math.round(trackerMs + Math.max(performance.now() - atMs, uptime() * 1_000 - uptimeMs));
  }
}
