// Makes files and directories private to this user: by mode, or on Windows by ACL.
import { chmodSync, mkdirSync, statSync } from 'node:fs';
import { shellWord } from './shell-word.ts';
import { HAS_MODES } from './users.ts';
import { closeOnWindows, closingCommand, isOpenOnWindows } from './windows-rights.ts';

const OTHERS = 0o077;

/** Makes the directory if need be, and closes it to others. @throws what the operating system said. */
export function makePrivateDirectory(path: string): void {
  const made = mkdirSync(path, { recursive: true, mode: 0o700 });
  if (HAS_MODES) closeMode(path);
  else if (made !== undefined) closeOnWindows(path, true);
}

/** The same for a file that was just made. */
export function makePrivateFile(path: string): void {
  if (HAS_MODES) closeMode(path);
  else closeOnWindows(path, false);
}

/** Whether its mode lets other users in. On Windows there is none, and a file has the rights of its directory. */
export function isOpenToOthers(path: string): boolean {
  return HAS_MODES && (statSync(path).mode & OTHERS) !== 0;
}

/** Whether others may read a key, whatever it takes to find out. @throws NodeJS.ErrnoException: ENOENT … */
export function isKeyOpenToOthers(path: string): boolean {
  if (HAS_MODES) return isOpenToOthers(path);
  statSync(path);
  return isOpenOnWindows(path);
}

/** The command that closes a file or directory to others. */
export function howToClose(path: string): string {
  const isDirectory = statSync(path).isDirectory();
  return HAS_MODES ? `chmod ${isDirectory ? 700 : 600} ${shellWord(path)}` : closingCommand(path, isDirectory);
}

function closeMode(path: string): void {
  const { mode } = statSync(path);
  if ((mode & OTHERS) !== 0) chmodSync(path, mode & 0o700);
}
