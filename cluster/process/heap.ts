// Keeps a tracker's memory close to the size of its state. Node exposes the settings only as V8 flags.
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

const MIB = 1024 * 1024;
/** Both halves together. A larger young generation makes no command faster. */
const YOUNG_BYTES_MAX = 32 * MIB;
/**
 * V8 lets the heap reach up to four times the live size between two collections. A small heap may double, because that
 * saves CPU.
 */
const LARGE_HEAP_BYTES = 200 * MIB;
const SMALL_HEAP_GROWTH_PERCENT = 100;
const LARGE_HEAP_GROWTH_PERCENT = 10;

/**
 * Adapts the settings to the current size of the heap. Call it after each collection: under load the young generation
 * can double twice in a second.
 */
export function limitHeapGrowth(): void {
  const spaces = getHeapSpaceStatistics();
  const sizeOf = (name: string): number => spaces.find((space) => space.space_name === name)?.space_size ?? 0;
  setFlagsFromString(`--semi-space-growth-factor=${sizeOf('new_space') < YOUNG_BYTES_MAX ? 2 : 1}`);
  setFlagsFromString(
    `--heap-growing-percent=${sizeOf('old_space') < LARGE_HEAP_BYTES ? SMALL_HEAP_GROWTH_PERCENT : LARGE_HEAP_GROWTH_PERCENT}`,
  );
}
