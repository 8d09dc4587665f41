// Paces a folder during a stream of new revisions. It reads the feed once a second, because a round for 50 files costs
// little more than a round for one. It reports once for a number of revisions, because a report is a log entry, and a
// period would make a slow server log more of them. It only delays.

import type { Clock } from '../../ports/clock.ts';

/** This many revisions are a stream: within one period, or in a row while the folder is busy. */
const STREAM_REVISIONS = 6;
const PERIOD_MS = 1_000;
/** During a stream, one report covers this many revisions, or this many contents. */
export const REPORTED_AT_ONCE = 32;

export class NotificationPacer {
  readonly #clock: Clock;
  readonly #deliver: (revision: number) => void;
  #revision = -1;
  #deliveredRevision = -1;
  #count = 0;
  #countedSinceMs = 0;
  #isStream = false;
  /** The revisions since the last report. */
  #unreportedCount = 0;
  /** When the stream will have been silent for a period. One that only slows down still defers the reports. */
  #silentAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, deliver: (revision: number) => void) {
    this.#clock = clock;
    this.#deliver = deliver;
  }

  /** Until when a routine report waits, unless further revisions come; null if it does not. */
  get reportDueMs(): number | null {
    const isDeferred = this.#unreportedCount < REPORTED_AT_ONCE && this.#clock.monotonicMs() < this.#silentAtMs;
    return isDeferred ? this.#silentAtMs : null;
  }

  /**
   * Delivers a revision now, or at the end of the period during a stream.
   * @param isBusy the folder is still applying earlier changes.
   */
  add(revision: number, isBusy: boolean): void {
    const nowMs = this.#clock.monotonicMs();
    const isPeriodOver = nowMs - this.#countedSinceMs >= PERIOD_MS;
    if (isPeriodOver && !isBusy && !this.#isStream) this.#restartCount();
    const isNew = revision !== this.#revision;
    this.#revision = revision;
    if (isNew) {
      this.#count++;
      this.#unreportedCount++;
    }

    if (!this.#isStream) this.#release();
    if (isNew && (this.#isStream || nowMs < this.#silentAtMs)) this.#silentAtMs = nowMs + PERIOD_MS;
  }

  onReported(): void {
    this.#unreportedCount = 0;
  }

  /** Delivers the last revision now, and lets the next report go at once. */
  flush(): void {
    if (this.#deliveredRevision !== this.#revision) this.#deliverLast();
    this.#unreportedCount = REPORTED_AT_ONCE;
  }

  #deliverLast(): void {
    this.#deliveredRevision = this.#revision;
    this.#deliver(this.#revision);
  }

  #release(): void {
    this.#deliverLast();
    this.#isStream = this.#count >= STREAM_REVISIONS;
    if (!this.#isStream) return;
    this.#restartCount();
    this.#clock.at(this.#countedSinceMs + PERIOD_MS, () => this.#release());
  }

  #restartCount(): void {
    this.#count = 0;
    this.#countedSinceMs = this.#clock.monotonicMs();
  }
}
