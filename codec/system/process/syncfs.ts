// Flushes a whole file system, which Node cannot: through the C library, or else through another process.
import { execFile } from 'node:child_process';
import { constants, fstatSync } from 'node:fs';
import { constants as osConstants } from 'node:os';
import { promisify } from 'node:util';
import { orNull } from '../../or-null.ts';
import { openDescriptor } from '../base/descriptor.ts';
import { SYSTEM } from '../base/kind.ts';
import { systemProgram } from '../base/tools.ts';
import { isFailedFlush } from '../files/durable.ts';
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
  const error = Object.assign(new Error(`${code}: syncfs '${path}'`), { code, syscall: 'syncfs' });
  if (isFailedFlush(error)) throw error;
  return false;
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
