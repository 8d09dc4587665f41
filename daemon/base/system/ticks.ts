// Periodic timers that fire at multiples of their interval, so that they share their wake-ups. Waking the process costs
// an idle daemon more CPU than the checks do. They do not keep the process alive.
import { setTimeout as sleep } from 'node:timers/promises';

export interface Ticker {
  stop(): void;
}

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

/** Returns the delay until the monotonic clock's next multiple of the interval. */
export function msUntilTick(intervalMs: number): number {
  return Math.ceil(intervalMs + EARLY_MS - ((performance.now() + EARLY_MS) % intervalMs));
}

export function every(intervalMs: number, work: () => void): Ticker {
  let timer: NodeJS.Timeout;
  const schedule = (): void => {
    timer = setTimeout(() => {
      schedule();
      work();
    }, msUntilTick(intervalMs)).unref();
  };
  schedule();
  return { stop: () => clearTimeout(timer) };
}

/** Resolves at the next tick, or when `signal` aborts. */
export function nextTick(intervalMs: number, signal: AbortSignal): Promise<void> {
  return sleep(msUntilTick(intervalMs), undefined, { signal, ref: false }).catch(() => {});
}
