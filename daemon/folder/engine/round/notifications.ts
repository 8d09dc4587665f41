// Paces the trackers' notifications of new revisions. While they come faster than the folder applies them, it reads the
// feed twice a second, because a round for 50 files costs little more than a round for one. It only delays.

import type { Clock } from '../../ports/clock.ts';

/** This many revisions are a stream: in a row while the folder is busy, or within one period. */
const STREAM_REVISIONS = 6;
const PERIOD_MS = 500;

export class NotificationPacer {
  readonly #clock: Clock;
  readonly #deliver: (revision: number) => void;
  #revision = -1;
  #count = 0;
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
    if (!isBusy && !this.#isStream) this.#count = 0;
    if (revision !== this.#revision) this.#count++;
    this.#revision = revision;
    if (!this.#isStream) this.#release();
  }

  #release(): void {
    this.#deliver(this.#revision);
    this.#isStream = this.#count >= STREAM_REVISIONS;
    if (!this.#isStream) return;
    this.#count = 0;
    this.#clock.at(this.#clock.monotonicMs() + PERIOD_MS, () => this.#release());
  }
}
