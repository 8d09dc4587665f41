// Keeps the page's background process small: it runs all day, and mostly waits.
import { setFlagsFromString } from 'node:v8';
import { returnMemoryWhenIdle } from '../../codec/system/process/idle-memory.ts';

/** Reduces memory use: disables V8's middle compiler tiers, and returns unused memory when idle. */
export function keepProcessSmall(): void {
  // The code of V8's two middle tiers would take over 1 MiB. Turbofan still compiles what a large transfer makes hot.
  setFlagsFromString('--no-sparkplug');
  setFlagsFromString('--no-maglev');
  returnMemoryWhenIdle();
}
