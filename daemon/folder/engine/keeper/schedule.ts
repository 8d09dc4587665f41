// Decides when a keeper plans next. All times are on the monotonic clock.
import type { Clock, Timer } from '../../ports/clock.ts';

/** A keeper that has been offline for this long no longer counts for --copies. Until then it may only be restarting. */
const OFFLINE_MS = 60_000;
/** Changes that arrive within this time share one plan. */
const COALESCE_MS = 50;

export class PlanScheduler {
  readonly #run: () => void;
  readonly #clock: Clock;
  #timer: Timer | null = null;
  #dueAtMs = Number.POSITIVE_INFINITY;
  /** The earliest start of the next plan; infinite while a plan runs. */
  #earliestMs = 0;
  /** Since when another keeper has been offline. */
  #offlineSinceMs: number | null = null;

  /** @param run calls `finish` when it is done. */
  constructor(clock: Clock, run: () => void) {
    this.#clock = clock;
    this.#run = run;
  }

  /** Requests a plan within this time, or as soon after it as the pause allows. */
  requestWithin(delayMs: number): void {
    const atMs = this.#clock.monotonicMs() + Math.max(COALESCE_MS, delayMs);
    if (atMs >= this.#dueAtMs) return;
    this.#dueAtMs = atMs;
    this.#arm();
  }

  finish(pauseMs: number): void {
    this.#earliestMs = this.#clock.monotonicMs() + pauseMs;
    this.#arm();
  }

  /** Records whether a listing found an offline keeper. @returns whether offline keepers still count. */
  countsOffline(isOneOffline: boolean): boolean {
    const nowMs = this.#clock.monotonicMs();
    this.#offlineSinceMs = isOneOffline ? (this.#offlineSinceMs ?? nowMs) : null;
    const leftMs = (this.#offlineSinceMs ?? nowMs) + OFFLINE_MS - nowMs;
    if (isOneOffline && leftMs > 0) this.requestWithin(leftMs);
    return leftMs > 0;
  }

  cancel(): void {
    this.#dueAtMs = Number.POSITIVE_INFINITY;
    this.#arm();
  }

  #arm(): void {
    this.#timer?.cancel();
    const atMs = Math.max(this.#dueAtMs, this.#earliestMs);
    if (atMs === Number.POSITIVE_INFINITY) return;
    const ring = (): void => {
      this.#dueAtMs = Number.POSITIVE_INFINITY;
      this.#earliestMs = Number.POSITIVE_INFINITY;
      this.#run();
    };
    this.#timer = this.#clock.at(atMs, ring);
  }
}
