// A retry timer with growing delays and no attempt limit. No event announces that a disk was remounted or space was
// freed.
import { backoffMs } from '../../../codec/backoff.ts';

const PAUSE_MS_MIN = 1_000;
/** The longest usual delay: about as long as a person waits after fixing the cause. */
const PAUSE_MS_MAX = 10_000;
/** The longest delay for conditions that may last days, and for retries that query the trackers. */
export const LONG_PAUSE_MS_MAX = 60_000;

export class RetryTimer {
  readonly #attempt: () => void;
  #timer: NodeJS.Timeout | null = null;
  #failures = 0;

  constructor(attempt: () => void) {
    this.#attempt = attempt;
  }

  /** Schedules another attempt, unless one is pending. */
  schedule(pauseMsMax = PAUSE_MS_MAX): void {
    if (this.#timer) return;
    const pauseMs = backoffMs({ minMs: PAUSE_MS_MIN, maxMs: pauseMsMax }, this.#failures++);
    this.#timer = setTimeout(() => {
      this.#timer = null;
      this.#attempt();
    }, pauseMs).unref();
  }

  /** Cancels the scheduled attempt. */
  cancel(): void {
    if (this.#timer) clearTimeout(this.#timer);
    this.#timer = null;
  }

  /** Resets the delay after a success. */
  reset(): void {
    this.cancel();
    this.#failures = 0;
  }
}
