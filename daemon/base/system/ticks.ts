// Periodic timers that fire at multiples of their interval, so that they share their wake-ups. Waking the process costs
// an idle daemon more CPU than the checks do. They do not keep the process alive.
import { HEARTBEAT_MS } from '../../../codec/limits.ts';
import { getOrInsert } from '../../../codec/maps.ts';

export interface Ticker {
  stop(): void;
}

/** The interval of checks that have nothing to watch. They share the heartbeat's wake-up. */
export const IDLE_TICK_MS = HEARTBEAT_MS;

/** A timer may fire slightly early, and must not fire again for the same multiple. */
const EARLY_MS = 2;

let speed = 1;

/**
 * Makes debounces, periodic checks and heartbeats faster by this factor, for daemons that start later in this process.
 * Timeouts keep their length. Only tests call it: no option or variable leads here.
 */
export function speedUpSchedules(factor: number): void {
  speed = factor;
}

/** Reads the monotonic clock of debounces and periodic checks. Outside tests it equals `performance.now()`. */
export function scheduleNowMs(): number {
  return performance.now() * speed;
}

/** Converts a duration on that clock to a timer's delay. */
export function timerDelayMs(scheduleMs: number): number {
  return scheduleMs / speed;
}

/**
 * The timer of each pending tick and the work that waits for it, by its time on the monotonic clock. Timers of their
 * own would expire a millisecond apart, and wake the process twice.
 */
const pending = new Map<number, { readonly timer: NodeJS.Timeout; readonly waiting: Set<() => void> }>();

/** Runs `work` at the monotonic clock's next multiple of the interval. @returns a function that cancels it. */
function atNextTick(intervalMs: number, work: () => void): () => void {
  const nowMs = performance.now();
  const dueMs = Math.round((Math.floor((nowMs + EARLY_MS) / intervalMs) + 1) * intervalMs);
  const tick = getOrInsert(pending, dueMs, () => {
    const waiting = new Set<() => void>();
    const runAll = (): void => {
      pending.delete(dueMs);
      for (const run of waiting) run();
    };
    return { timer: setTimeout(runAll, Math.ceil(dueMs - nowMs)).unref(), waiting };
  });
  tick.waiting.add(work);

  return () => {
    tick.waiting.delete(work);
    if (tick.waiting.size > 0 || pending.get(dueMs) !== tick) return;
    clearTimeout(tick.timer);
    pending.delete(dueMs);
  };
}

export function every(intervalMs: number, work: () => void): Ticker {
  const run = (): void => {
    cancel = atNextTick(intervalMs, run);
    work();
  };
  let cancel = atNextTick(intervalMs, run);
  return { stop: () => cancel() };
}

/** For each check that has nothing to watch, the function that returns it to its own interval. */
const idleChecks = new Set<() => void>();

/** As `every`, but only every IDLE_TICK_MS while `isIdle`. Whatever ends that state must call `resumeChecks`. */
export function everyWhileBusy(intervalMs: number, work: () => void, isIdle: () => boolean): Ticker {
  const stop = (): void => {
    idleChecks.delete(resume);
    cancel();
  };
  const resume = (): void => {
    stop();
    cancel = atNextTick(intervalMs, run);
  };
  const run = (): void => {
    if (isIdle()) {
      idleChecks.add(resume);
      cancel = atNextTick(timerDelayMs(IDLE_TICK_MS), run);
    } else resume();
    work();
  };
  let cancel = atNextTick(intervalMs, run);
  return { stop };
}

/** Makes every idle check run at its next regular tick, because one of them may have something to watch now. */
export function resumeChecks(): void {
  for (const resume of idleChecks) resume();
}

/** Resolves at the next tick, or when `signal` aborts. */
export function nextTick(intervalMs: number, signal: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const end = (): void => {
    cancel();
    signal.removeEventListener('abort', end);
    resolve();
  };
  const cancel = atNextTick(intervalMs, end);
  signal.addEventListener('abort', end);
  if (signal.aborted) end();
  return promise;
}
