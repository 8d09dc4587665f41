// Makes files and names survive a power loss. Node's fsync is a full one on macOS already, and Windows has none for
// directories.

import { execFile } from 'node:child_process';
import { constants, fstatSync, fsyncSync, renameSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { constants as osConstants } from 'node:os';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { orNull } from '../../or-null.ts';
import { openDescriptor } from '../base/descriptor.ts';
import { errnoOf } from '../base/errno.ts';
import { SYSTEM } from '../base/kind.ts';
import { systemProgram } from '../base/tools.ts';
import { loadLibc } from '../process/libc.ts';

/** The flags that open a file for fsync. Windows flushes only files that are open for writing. */
export const FSYNC_OPEN_FLAGS = SYSTEM === 'windows' ? constants.O_RDWR : constants.O_RDONLY;
/** Whether a directory can be flushed. NTFS keeps a journal of its names. */
export const HAS_DIRECTORY_SYNC = SYSTEM !== 'windows';
/** SQLite's pragma for durable syncs. On macOS, a plain fsync leaves data in the drive's cache. */
export const FULL_FSYNC_PRAGMA = SYSTEM === 'macos' ? 'fullfsync = ON' : 'fullfsync = OFF';

const FLUSH_CALLS = ['fsync', 'fdatasync', 'syncfs'];
/** The errors of a flush that was never attempted: the file system does not support it, or the file was closed. */
const NOT_ATTEMPTED = ['EINVAL', 'ENOTSUP', 'ENOSYS', 'EBADF', 'EPERM', 'EACCES', 'EISDIR'];
/** What `sync` prints for the errors of syncfs(2), with glibc or musl. */
const SYNCFS_ERRORS = {
  EIO: /(Input\/output|I\/O) error$/m,
  ENOSPC: /No space left on device$/m,
  EDQUOT: /quota exceeded$/im,
};

/** The last syncfs(2) of each device. Calls queue up, or many folders on a slow disk would fill the thread pool. */
const lastSyncfs = new Map<number, Promise<unknown>>();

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

/**
 * Flushes the whole file system of `path` with syncfs(2).
 * @returns false if this system cannot, and each file needs its own fsync.
 * @throws NodeJS.ErrnoException if data could not be written.
 */
export async function syncWholeDisk(path: string): Promise<boolean> {
  if (SYSTEM !== 'linux') return false;
  const libc = loadLibc();
  if (!libc) return await runSyncProgram(path);

  using file = orNull(() => openDescriptor(path, constants.O_RDONLY | constants.O_NONBLOCK));
  if (!file) return false;
  const { dev } = fstatSync(file.fd);
  const flush = () => libc.syncfs(file.fd);
  const flushing = lastSyncfs.get(dev)?.then(flush, flush) ?? flush();
  lastSyncfs.set(dev, flushing);
  const errno = await flushing;
  if (errno === null) return true;

  const [code = 'EIO'] = Object.entries(osConstants.errno).find(([, number]) => number === errno) ?? [];
  if (NOT_ATTEMPTED.includes(code)) return false;
  throw Object.assign(new Error(`${code}: syncfs '${path}'`), { code, syscall: 'syncfs' });
}

/** As `syncWholeDisk`, through coreutils. It is the fallback, because a fork makes this process's pages fault again. */
export async function runSyncProgram(path: string): Promise<boolean> {
  const env = { ...process.env, LC_ALL: 'C' };
  return await promisify(execFile)(systemProgram('sync'), ['-f', '--', path], { env }).then(
    () => true,
    ({ stderr = '' }: { stderr?: string }) => {
      const [code] = Object.entries(SYNCFS_ERRORS).find(([, text]) => text.test(stderr)) ?? [];
      if (code) throw Object.assign(new Error(stderr.trim()), { code, syscall: 'syncfs' });
      return false;
    },
  );
}
