// Decides when a watcher's events are scanned. The longer a burst of events lasts, the more of them one scan takes, so
// that `rm -r` is seen as a few missing directories instead of file by file. It only delays.

import { DEBOUNCE_MS, LONE_MS } from '../base/debounce.ts';

/** Events that arrive within this time are scanned together. */
const COALESCE_MS = 20;
/** The delay for an event about a synced file. A lone edit is quiet by then, so one scan suffices. */
const EDIT_COALESCE_MS = LONE_MS + 10;
/** From this many events without a pause, they are a burst. */
const BURST_EVENTS = 50;
const PAUSE_MS = 200;
/**
 * The delay during a burst. It is less than the debounce, which counts from a file's ctime, so that no edit is
 * published later.
 */
const BURST_COALESCE_MS = DEBOUNCE_MS / 4;

/** Coalesces a watcher's events. All times are on the monotonic clock. */
export class EventCoalescer {
  /** When the events since the last scan are to be scanned. */
  dueMs = Number.POSITIVE_INFINITY;
  #eventCount = 0;
  #lastEventMs = Number.NEGATIVE_INFINITY;

  /** Counts an event, and schedules its scan. @param mayBeEdit whether the event is about a synced file. */
  onEvent(nowMs: number, mayBeEdit: () => boolean): void {
    this.#eventCount = nowMs - this.#lastEventMs > PAUSE_MS ? 1 : this.#eventCount + 1;
    this.#lastEventMs = nowMs;
    const delayMs = this.#eventCount >= BURST_EVENTS ? BURST_COALESCE_MS : mayBeEdit() ? EDIT_COALESCE_MS : COALESCE_MS;
    this.dueMs = Math.min(this.dueMs, nowMs + delayMs);
  }

  /** Reports whether a round that has other work is to leave the events alone. */
  isCollecting(nowMs: number): boolean {
    return this.#eventCount >= BURST_EVENTS && nowMs < this.dueMs;
  }

  onScan(): void {
    this.dueMs = Number.POSITIVE_INFINITY;
  }
}
