// The names of system errors.
import { constants } from 'node:os';

/** An error's code, such as `ENOENT`; '' if it has none. libuv has no name for an exceeded quota, which Node calls "Unknown system error". */
export function errnoOf(error: unknown): string {
  const { code = '', errno, suppressed } = (error ?? {}) as NodeJS.ErrnoException & { suppressed?: unknown };
  // `using` wraps the first error in a SuppressedError if closing fails too, as it does under a quota on NFS.
  if (suppressed !== undefined) return errnoOf(suppressed);
  return errno === -constants.errno.EDQUOT ? 'EDQUOT' : code;
}

/** Whether a write failed because the disk is full or the user's quota is used up. */
export function isOutOfSpace(error: unknown): boolean {
  return ['ENOSPC', 'EDQUOT', 'SQLITE_FULL'].includes(errnoOf(error));
}
