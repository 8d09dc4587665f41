// V8's settings while a service starts, and the signal on which the launcher (codec/bin/run-cached.cjs) saves its code
// cache. V8 rejects a cache that was saved under other flags, so a service sets its lasting flags after `endStartUp`.
import { setFlagsFromString } from 'node:v8';

const DEFAULT_GROWTH_FACTOR = 2;

/** Fixes the young generation's size. Nearly all objects of a load survive, so a large one would add 130 MiB. */
export function holdYoungGeneration(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
}

/** Restores V8's default flags, and lets the launcher save the functions that were compiled so far. */
export function endStartUp(): void {
  setFlagsFromString(`--semi-space-growth-factor=${DEFAULT_GROWTH_FACTOR}`);
  (process as NodeJS.EventEmitter).emit('mt-started');
}
