// Tunes garbage collection to keep the heap small, even with 100,000 files. Node exposes this only through V8 flags.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** A delay that merges bursts of work, as at start-up. */
const PAUSE_MS = 15_000;

/** Work on this many rows leaves enough garbage to be worth a collection. */
const MANY = 10_000;

/**
 * Limits heap growth. By default V8 doubles its young generation up to 100 MB, and lets the heap reach twice the live
 * size. Transfers are as fast with less.
 */
export function keepHeapSmall(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
  setFlagsFromString('--heap-growing-percent=25');
}

type Collect = (options: { type: 'major'; flavor: 'last-resort' }) => void;
let collect: Collect | null = null;
let timer: NodeJS.Timeout | null = null;

/**
 * Schedules a full collection after work on `count` files. V8 collects only under allocation pressure, so an idle
 * daemon would keep 50 % more memory for days. With 100,000 files the pause is a few tenths of a second, so it waits
 * until no transfer runs, and requests are merged.
 */
export function collectAfter(count: number, rates: () => { readonly upload: number; readonly download: number }): void {
  if (count < MANY) return;
  collectWhen(() => {
    const { upload, download } = rates();
    return upload + download === 0;
  });
}

function collectWhen(isIdle: () => boolean): void {
  if (timer) return;
  timer = setTimeout(() => {
    timer = null;
    if (!isIdle()) return collectWhen(isIdle);
    collect ??= exposed();
    collect({ type: 'major', flavor: 'last-resort' });
  }, PAUSE_MS);
  timer.unref();
}

function exposed(): Collect {
  setFlagsFromString('--expose-gc');
  return runInNewContext('gc') as Collect;
}
