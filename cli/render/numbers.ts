// Numbers as people read them, for the terminal and for the page: sizes, rates, durations, percentages.
import { formatSize } from '../../codec/text/size-text.ts';

export { formatSize };

export function formatRate(bytesPerSecond: number): string {
  return `${formatSize(bytesPerSecond)}/s`;
}

/** `42 s`, `3 min 05 s`, `2 h 10 min`, `3 d 4 h`. */
export function formatDuration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes} min ${String(seconds % 60).padStart(2, '0')} s`;
  const hours = Math.floor(minutes / 60);
  if (hours < 48) return `${hours} h ${String(minutes % 60).padStart(2, '0')} min`;
  return `${Math.floor(hours / 24)} d ${hours % 24} h`;
}

/** Whole per cent, rounded down: 100 only when all of it is there. An empty file is whole. */
export function percentOf(done: number, size: number): number {
  return size === 0 ? 100 : Math.floor((done / size) * 100);
}

/** Time left at this rate, or null when nothing moves. */
export function timeLeftMs(done: number, size: number, bytesPerSecond: number): number | null {
  return bytesPerSecond > 0 ? ((size - done) / bytesPerSecond) * 1000 : null;
}

/** `1 update`, `3 updates`; `plural(n, 'update is', 'updates are')` where more than the noun changes. */
export function plural(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}
