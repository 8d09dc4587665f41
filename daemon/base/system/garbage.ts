// Tunes garbage collection to keep the heap small, even with 100,000 files. Node exposes this only through V8 flags.
import { setFlagsFromString } from 'node:v8';

/**
 * Limits heap growth. By default V8 doubles its young generation up to 100 MB, and lets the heap reach twice the live
 * size. Transfers are as fast with less.
 */
export function keepHeapSmall(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
  setFlagsFromString('--heap-growing-percent=25');
}
