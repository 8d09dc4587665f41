// Tunes V8's garbage collection and its optimising compilers. Node exposes these settings only as flags.
import { setFlagsFromString } from 'node:v8';

/**
 * Keeps the heap small, even with 100,000 files. By default V8 doubles its young generation up to 100 MB, and lets the
 * heap reach twice the live size. Transfers are as fast with less.
 */
export function keepHeapSmall(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
  setFlagsFromString('--heap-growing-percent=25');
}

/**
 * Raises V8's optimisation thresholds. Its best compiler, TurboFan, took an eighth of a swarm's CPU time and finished
 * only when the download did. The cheaper Maglev repays its work within a few thousand files.
 */
export function delayJitOptimisation(): void {
  setFlagsFromString('--invocation-count-for-maglev=2000');
  // V8 multiplies this by a function's size, up to 61,440 bytes, and the product must fit 31 bits.
  setFlagsFromString('--invocation-count-for-turbofan=34000');
}
