// Paces the trackers' notifications of new revisions. During a stream of them, a folder reads the feed once in each
// period: a round for 50 files costs little more than a round for one, and each round ends with a report, which is a
// log entry. It only delays.

import type { Clock } from '../../ports/clock.ts';

/** This many revisions are a stream: within one period, or in a row while the folder is busy. */
const STREAM_REVISIONS = 6;
const PERIOD_MS = 1_000;
/** The period of a stream that has outlasted its first one. */
const LATER_PERIOD_MS = 2_000;

export class NotificationPacer {
  readonly #clock: Clock;
  readonly #deliver: (revision: number) => void;
  #revision = -1;
  #count = 0;
  #countedSinceMs = 0;
  #isStream = false;

  constructor(clock: Clock, deliver: (revision: number) => void) {
    this.#clock = clock;
    this.#deliver = deliver;
  }

  /**
   * Delivers a revision now, or at the end of the period during a stream.
   * @param isBusy the folder is still applying earlier changes.
   */
  add(revision: number, isBusy: boolean): void {
    const isPeriodOver = this.#clock.monotonicMs() - this.#countedSinceMs >= PERIOD_MS;
    if (isPeriodOver && !isBusy && !this.#isStream) this.#restartCount();
    if (revision !== this.#revision) this.#count++;
    this.#revision = revision;
    if (!this.#isStream) this.#release();
  }

  #release(): void {
    this.#deliver(this.#revision);
    const periodMs = this.#isStream ? LATER_PERIOD_MS : PERIOD_MS;
    this.#isStream = this.#count >= STREAM_REVISIONS;
    if (!this.#isStream) return;
    this.#restartCount();
    this.#clock.at(this.#countedSinceMs + periodMs, () => this.#release());
  }

  #restartCount(): void {
    this.#count = 0;
    this.#countedSinceMs = this.#clock.monotonicMs();
  }
}
