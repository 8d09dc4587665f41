// Follows the backlog of one direction over time, for its estimate and to detect a stall. Pure; the time is an input.
import { TimeLeft } from '../time-left.ts';
import type { Backlog } from './folder-api.ts';

/** A transfer is stalled after this long without progress. That is twice the longest pause between heartbeats. */
const STALLED_MS = 60_000;

export type Amount = Pick<Backlog, 'files' | 'bytes'>;

export class BacklogMeter {
  backlog: Backlog | null = null;
  isStalled = false;
  #timeLeft = new TimeLeft();
  #activeAtMs = 0;

  /** A busy line is no stall: a large piece may be on its way, or another folder may have its turn. */
  sample(amount: Amount | null, { nowMs, isLineBusy }: { nowMs: number; isLineBusy: boolean }): void {
    if (!amount && this.backlog) this.#timeLeft = new TimeLeft();
    if (!amount || isLineBusy || amount.bytes !== this.backlog?.bytes) this.#activeAtMs = nowMs;
    this.isStalled = nowMs - this.#activeAtMs >= STALLED_MS;
    this.backlog = amount && {
      files: amount.files,
      bytes: amount.bytes,
      seconds_left: this.#timeLeft.update(amount.bytes, nowMs),
    };
  }
}
