// Path resolution through open descriptors. Node has no openat(2), but on Linux /proc/self/fd/N/name does the same in
// every thread, whatever happens to the path meanwhile.
import { constants, existsSync, openSync } from 'node:fs';
import { readlink } from 'node:fs/promises';
import { SYSTEM } from '../base/kind.ts';

const OPEN_FILES = '/proc/self/fd';
/** Linux: opens a location without needing read permission. Node's constants omit it. */
export const O_PATH = 0o10000000;

/** Whether names can be reached through an open directory. If not, its path must be one that others cannot change. */
export const HAS_PROC_FD = SYSTEM === 'linux' && existsSync(OPEN_FILES);
/** Whether an open file can be unlinked. Windows may keep the name until the file is closed. */
export const CAN_UNLINK_OPEN = SYSTEM !== 'windows';
/** The flags that open a directory as a handle. */
export const DIRECTORY_HANDLE_FLAGS = constants.O_DIRECTORY | (HAS_PROC_FD ? O_PATH : constants.O_RDONLY);

/**
 * Returns the path prefix through which node:fs reaches an open directory; without handle support, its ordinary path.
 */
export function pathThroughFd(fd: number, path: string): string {
  return HAS_PROC_FD ? `${OPEN_FILES}/${fd}` : path;
}

/** Returns the current symlink-free path of an open directory. Requires HAS_PROC_FD. */
export async function currentPathOfFd(fd: number): Promise<string> {
  return await readlink(pathThroughFd(fd, ''));
}

/** Reopens a descriptor with its own flags. @throws NodeJS.ErrnoException where that is not possible. */
export function reopenFd(fd: number, flags: number): number {
  if (!HAS_PROC_FD) throw Object.assign(new Error('this system cannot'), { code: 'ENOTSUP' });
  return openSync(`${OPEN_FILES}/${fd}`, flags);
}
