// Periodic timers that fire at multiples of their interval, so that they share their wake-ups. Waking the process costs
// an idle daemon more CPU than the checks do. They do not keep the process alive.
import { setTimeout as sleep } from 'node:timers/promises';

export interface Ticker {
  stop(): void;
}

/** A timer may fire slightly early, and must not fire again for the same multiple. */
const EARLY_MS = 2;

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
