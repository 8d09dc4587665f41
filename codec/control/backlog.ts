// Adds up what several folders have yet to transfer. It is apart from the schemas, which `mt` does not load.
import type { Backlog } from './folder-api.ts';

/** Returns the total of one direction; null without a backlog. The folders share a line, so their rates add. */
export function totalBacklog(backlogs: readonly (Backlog | null | undefined)[]): Backlog | null {
  let files = 0;
  let bytes = 0;
  let bytesPerS = 0;
  for (const backlog of backlogs) {
    if (!backlog) continue;
    files += backlog.files;
    bytes += backlog.bytes;
    if (backlog.seconds_left) bytesPerS += backlog.bytes / backlog.seconds_left;
  }
  return files === 0 ? null : { files, bytes, seconds_left: bytesPerS > 0 ? Math.round(bytes / bytesPerS) : null };
}
