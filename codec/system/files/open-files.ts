// Path resolution through open descriptors. Node has no openat(2), but on Linux /proc/self/fd/N/name does the same in
// every thread, whatever happens to the path meanwhile.
import { constants, existsSync, openSync } from 'node:fs';
import { readlink } from 'node:fs/promises';
import { SYSTEM } from '../base/kind.ts';

const OPEN_FILES = '/proc/self/fd';
/** Linux: opens a location without needing read permission. Node's constants omit it. */
export const O_PATH = 0o10000000;

/** Whether names can be reached through an open directory. If not, its path must be one that others cannot change. */
export const CAN_HOLD = SYSTEM === 'linux' && existsSync(OPEN_FILES);
/** Whether an open file can be unlinked. Windows may keep the name until the file is closed. */
export const CAN_UNLINK_OPEN = SYSTEM !== 'windows';
/** The flags that open a directory as a handle. */
export const AS_PLACE = constants.O_DIRECTORY | (CAN_HOLD ? O_PATH : constants.O_RDONLY);

/**
 * Returns the path prefix through which node:fs reaches an open directory; without handle support, its ordinary path.
 */
export function rootOf(fd: number, path: string): string {
  return CAN_HOLD ? `${OPEN_FILES}/${fd}` : path;
}

/** Returns the current symlink-free path of an open directory. Requires CAN_HOLD. */
export async function pathOf(fd: number): Promise<string> {
  return await readlink(rootOf(fd, ''));
}

/** Reopens a descriptor with its own flags. @throws NodeJS.ErrnoException where that is not possible. */
export function openAgain(fd: number, flags: number): number {
  if (!CAN_HOLD) throw Object.assign(new Error('this system cannot'), { code: 'ENOTSUP' });
  return openSync(`${OPEN_FILES}/${fd}`, flags);
}
