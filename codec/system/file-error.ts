// Converts the system errors of file operations to errors for users.

import { MtError } from '../errors.ts';
import { errnoOf, isOutOfSpace } from './errno.ts';

/** @param what failed, as the start of a sentence. */
export function fileError(cause: unknown, what: string): unknown {
  if (cause instanceof MtError) return cause;
  const code = errnoOf(cause) || 'unknown error';
  if (code === 'ENOENT') return new MtError('PATH_NOT_FOUND', `${what}: there is no such file or directory`);
  const ours = isOutOfSpace(cause) ? 'DISK_FULL' : 'PERMISSION';
  return new MtError(ours, `${what} (${code})`, undefined, { cause });
}
