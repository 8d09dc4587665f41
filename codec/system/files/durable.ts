// Makes files and names survive a power loss. Node's fsync is a full one on macOS already, and Windows has none for
// directories.

import { constants, fsyncSync, renameSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { openDescriptor } from '../base/descriptor.ts';
import { errnoOf } from '../base/errno.ts';
import { SYSTEM } from '../base/kind.ts';

/** The flags that open a file for fsync. Windows flushes only files that are open for writing. */
export const FSYNC_OPEN_FLAGS = SYSTEM === 'windows' ? constants.O_RDWR : constants.O_RDONLY;
/** Whether a directory can be flushed. NTFS keeps a journal of its names. */
export const HAS_DIRECTORY_SYNC = SYSTEM !== 'windows';
/** SQLite's pragma for durable syncs. On macOS, a plain fsync leaves data in the drive's cache. */
export const FULL_FSYNC_PRAGMA = SYSTEM === 'macos' ? 'fullfsync = ON' : 'fullfsync = OFF';

const FLUSH_CALLS = ['fsync', 'fdatasync', 'syncfs'];
/** The errors of a flush that was never attempted: the file system does not support it, or the file was closed. */
const NOT_ATTEMPTED = ['EINVAL', 'ENOTSUP', 'ENOSYS', 'EBADF', 'EPERM', 'EACCES', 'EISDIR'];

/**
 * Whether a flush has failed to write data. Linux reports that once and marks the pages as clean. So the next flush
 * succeeds, and a read may still return the bytes from the cache. Only writing them again makes them durable.
 */
export function isFailedFlush(error: unknown): boolean {
  return (
    FLUSH_CALLS.includes((error as NodeJS.ErrnoException | null)?.syscall ?? '') &&
    !NOT_ATTEMPTED.includes(errnoOf(error))
  );
}

/** Rethrows an error, unless the entry cannot be flushed at all, like a directory on some network file systems. */
export function unlessUnsupported(error: unknown): void {
  if (!NOT_ATTEMPTED.includes(errnoOf(error))) throw error;
}

/** Flushes the file at a path to disk with fsync, blocking the thread. */
export function syncFileSync(path: string): void {
  using file = openDescriptor(path, FSYNC_OPEN_FLAGS);
  fsyncSync(file.fd);
}

/** Flushes a directory, so that its new and changed names survive a power loss. */
export function syncDirectorySync(path: string): void {
  if (HAS_DIRECTORY_SYNC) syncFileSync(path);
}

/**
 * Replaces a small file atomically, so that a reader sees the old text or the new one.
 * @param options with `isDurable`, the new text also survives a power loss when this returns.
 */
export function replaceFileSync(path: string, text: string, { mode = 0o600, isDurable = false } = {}): void {
  const temporary = `${path}.new`;
  writeFileSync(temporary, text, { mode, flush: isDurable });
  renameSync(temporary, path);
  if (isDurable) syncDirectorySync(dirname(path));
}

/** As `syncDirectorySync`, without blocking this thread. */
export async function syncDirectory(path: string): Promise<void> {
  if (!HAS_DIRECTORY_SYNC) return;
  await using directory = await open(path, constants.O_RDONLY);
  await directory.sync();
}
