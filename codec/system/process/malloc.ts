// Makes glibc's malloc return free memory to the system. With another C library, these functions do nothing.
import { orNull } from '../../or-null.ts';
import { loadLibc } from './libc.ts';

/** Parameters of mallopt(3). */
const M_TRIM_THRESHOLD = -1;
const M_MMAP_THRESHOLD = -3;
const FREE_TOP_BYTES_MAX = 256 * 1024;
/**
 * The mmap threshold. Setting one threshold stops glibc from raising the other, and at the initial 128 KiB each piece's
 * buffer would be mapped anew.
 */
const MAPPED_BYTES_MIN = 4 * 2 ** 20;

/**
 * Bounds the free memory at the top of each thread's arena, which `trimHeap` does not reach. By default, each of V8's
 * four compiler threads keeps about 3 MiB there.
 */
export function limitFreeHeap(): void {
  const mallopt = orNull(() => loadLibc()?.func('mallopt', 'int', ['int', 'int']));
  mallopt?.(M_MMAP_THRESHOLD, MAPPED_BYTES_MIN);
  mallopt?.(M_TRIM_THRESHOLD, FREE_TOP_BYTES_MAX);
}

/** Releases the free pages between allocations to the system. */
export function trimHeap(): void {
  orNull(() => loadLibc()?.func('malloc_trim', 'int', ['long'])(0));
}
