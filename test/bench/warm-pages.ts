// Keeps the pages that a transfer writes to warm. Some virtual machines return free pages to their host after 2 s, and
// the next write to such a page costs three to five times more. So the pages are held in a reserve, and freed only as
// fast as the machine takes new ones.
import { closeSync, ftruncateSync, openSync, readFileSync, readSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const MIB = 1 << 20;
const RELEASE_EVERY_MS = 20;
/** Freed at once, for what is taken before the first release. */
const AHEAD_BYTES = 192 * MIB;
/** More is freed than was taken, because the host also collects the pages that were freed ahead. */
const SURPLUS = 1.5;

/** Reserves warm pages for `bytes` of new files, and begins to free them. @returns a function that frees the rest. */
export function keepPagesWarm(dir: string, bytes: number): () => void {
  // Reading a hole fills the page cache with clean pages, which cause no disk I/O.
  const path = join(dir, 'reserve');
  const file = openSync(path, 'w+');
  rmSync(path);
  const reserved = Math.ceil(SURPLUS * bytes) + 2 * AHEAD_BYTES;
  ftruncateSync(file, reserved);
  const chunk = Buffer.alloc(MIB);
  while (readSync(file, chunk) > 0);
  const freeBefore = freeBytes();
  let released = 0;
  const release = (): void => {
    const taken = freeBefore + released - freeBytes();
    const due = Math.min(reserved, Math.ceil((AHEAD_BYTES + SURPLUS * taken) / MIB) * MIB);
    if (due <= released) return;
    released = due;
    ftruncateSync(file, reserved - released);
  };
  release();
  const timer = setInterval(release, RELEASE_EVERY_MS);
  return () => {
    clearInterval(timer);
    closeSync(file);
  };
}

function freeBytes(): number {
  return Number(/MemFree:\s+(\d+)/.exec(readFileSync('/proc/meminfo', 'utf8'))![1]) * 1024;
}
