// The trackers' common time: the median of their clocks, used for signing tickets and for display. A tracker whose own
// clock is far from it reports that in tracker_status.
import type { OtherClock } from './cluster-status.ts';

/** Tickets allow for a minute. A clock that is off by half of that is reported. */
const OFF_MS_MAX = 30_000;
/** Load alone can make a correct clock appear this far off. */
const AGREES_MS = 1_000;
const POLL_MS = 10_000;

export class MedianClock {
  readonly #queryOthers: () => Promise<readonly OtherClock[]>;
  #aheadMs = 0;
  #polledAtMs = Number.NEGATIVE_INFINITY;

  constructor(queryOthers: () => Promise<readonly OtherClock[]>) {
    this.#queryOthers = queryOthers;
  }

  /** Returns Unix ms by the median clock, or by the local clock if they agree. */
  nowMs(): number {
    return Math.abs(this.#aheadMs) < AGREES_MS ? Date.now() : Date.now() - this.#aheadMs;
  }

  /** A warning for tracker_status if this clock is off; otherwise null. */
  get note(): string | null {
    const offMs = Math.abs(this.#aheadMs);
    if (offMs < OFF_MS_MAX) return null;
    return `its clock is ${formatOffset(offMs)} ${this.#aheadMs > 0 ? 'ahead of' : 'behind'} the other trackers: set it right`;
  }

  /** Measures the other clocks every POLL_MS. Called once a second. */
  async poll(): Promise<void> {
    if (performance.now() - this.#polledAtMs < POLL_MS) return;
    this.#polledAtMs = performance.now();
    this.#aheadMs = aheadOfMedian((await this.#queryOthers()).map(({ ahead_ms }) => ahead_ms));
  }
}

/**
 * Returns how far this clock is ahead of the median of all clocks, its own included. Of an even number, the median is
 * the earlier of the middle two, so that all trackers choose the same.
 */
export function aheadOfMedian(others: readonly number[]): number {
  const all = [0, ...others].sort((a, b) => a - b);
  return -all[Math.floor((all.length - 1) / 2)]! || 0;
}

function formatOffset(ms: number): string {
  const seconds = Math.round(ms / 1_000);
  if (seconds < 120) return `${seconds} seconds`;
  if (seconds < 2 * 3_600) return `${Math.round(seconds / 60)} minutes`;
  return seconds < 2 * 86_400 ? `${Math.round(seconds / 3_600)} hours` : `${Math.round(seconds / 86_400)} days`;
}
