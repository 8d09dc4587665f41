// Only one drive at a time takes a daemon's saves. If a file had two writable paths, `cp` from one to the other would
// empty it, and `mv` would delete it.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { MtError } from '../../codec/errors.ts';
import { stateDir } from '../../codec/system/base/default-paths.ts';
import { makePrivateDirectory } from '../../codec/system/files/private.ts';
import { isLockHeld, tryLock } from '../../codec/system/files/process-lock.ts';
import { loginEntryName } from '../common/at-login.ts';

/** Makes this process the drive that takes saves. @returns null if it cannot be, after a warning that says why. */
export function takeSavesLock(socket: string, onWarning: (error: MtError) => void): Disposable | null {
  const directory = stateDir(process.env);
  let why = 'another mt mount --all takes the saves';
  try {
    makePrivateDirectory(directory);
    const lock = tryLock(lockPathOf(socket));
    if (lock) return lock;
  } catch {
    why = `${directory} cannot be written`;
  }
  onWarning(new MtError('PERMISSION', `This drive is read-only, because ${why}`));
  return null;
}

/** Reports whether a drive takes the daemon's saves now, in the background or in a terminal. */
export function hasSavingDrive(socket: string): boolean {
  return existsSync(lockPathOf(socket)) && isLockHeld(lockPathOf(socket));
}

function lockPathOf(socket: string): string {
  return join(stateDir(process.env), `${loginEntryName(socket)}-saves.lock.sqlite`);
}
