// Flushes a whole file system, which Node cannot: through the C library, or else through another process.
import { execFile } from 'node:child_process';
import { constants, fstatSync } from 'node:fs';
import { open, readdir } from 'node:fs/promises';
import { constants as osConstants } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { orNull } from '../../or-null.ts';
import { openDescriptor } from '../base/descriptor.ts';
import { errnoOf } from '../base/errno.ts';
import { SYSTEM } from '../base/kind.ts';
import { systemProgram } from '../base/tools.ts';
import { mayBeRemote } from '../files/disks.ts';
import { FSYNC_OPEN_FLAGS, isFailedFlush, syncDirectory, unlessUnsupported } from '../files/durable.ts';
import { loadLibc } from './libc.ts';

/** What `sync` prints for the errors of syncfs(2), with glibc or musl. */
const SYNCFS_ERRORS = {
  EIO: /(Input\/output|I\/O) error$/m,
  ENOSPC: /No space left on device$/m,
  EDQUOT: /quota exceeded$/im,
};

/** The last syncfs(2) of each device. Calls queue up, or many folders on a slow disk would fill the thread pool. */
const lastSyncfs = new Map<number, Promise<unknown>>();

/**
 * Flushes the whole file system of `path` with syncfs(2).
 * @returns false if this system or file system cannot, and each file needs its own fsync.
 * @throws NodeJS.ErrnoException if data could not be written.
 */
export async function syncWholeDisk(path: string): Promise<boolean> {
  // FUSE and some network file systems report success without asking their server to flush.
  if (SYSTEM !== 'linux' || mayBeRemote(path)) return false;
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
  const error = Object.assign(new Error(`${code}: syncfs '${path}'`), { code, syscall: 'syncfs' });
  if (isFailedFlush(error)) throw error;
  return false;
}

/** Makes a directory and all that is below it durable. @throws NodeJS.ErrnoException if data could not be written. */
export async function syncRecursively(directory: string): Promise<void> {
  if (!(await syncWholeDisk(directory))) await syncEachBelow(directory);
}

async function syncEachBelow(directory: string): Promise<void> {
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) await syncEachBelow(path).catch(unlessUnreachable);
    else if (entry.isFile()) await syncFile(path).catch(unlessUnreachable);
  }
  await syncDirectory(directory).catch(unlessUnsupported);
}

/** Also ignores an entry that has gone, or whose name is not UTF-8. */
function unlessUnreachable(error: unknown): void {
  if (errnoOf(error) !== 'ENOENT') unlessUnsupported(error);
}

async function syncFile(path: string): Promise<void> {
  await using file = await open(path, FSYNC_OPEN_FLAGS);
  await file.sync();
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
