// Makes files and directories private to this user: by mode, or on Windows by ACL.
import { chmodSync, mkdirSync, statSync } from 'node:fs';
import { shellWord } from '../base/shell-word.ts';
import { HAS_MODES } from '../base/users.ts';
import { hasPublicAcl, restrictAcl, restrictAclCommand } from './windows-acl.ts';

const OTHERS = 0o077;

/** Creates the directory if needed, and makes it private. @throws the system's error. */
export function makePrivateDirectory(path: string): void {
  const made = mkdirSync(path, { recursive: true, mode: 0o700 });
  if (HAS_MODES) restrictMode(path);
  else if (made !== undefined) restrictAcl(path, true);
}

/** Makes a newly created file private. */
export function makePrivateFile(path: string): void {
  if (HAS_MODES) restrictMode(path);
  else restrictAcl(path, false);
}

/** Whether its mode gives other users access. On Windows there is no mode, and a file inherits its directory's ACL. */
export function isOpenToOthers(path: string): boolean {
  return HAS_MODES && (statSync(path).mode & OTHERS) !== 0;
}

/** Whether other users can read a key, by its mode or, on Windows, its ACL. @throws NodeJS.ErrnoException: ENOENT … */
export function isKeyOpenToOthers(path: string): boolean {
  if (HAS_MODES) return isOpenToOthers(path);
  statSync(path);
  return hasPublicAcl(path);
}

/** Returns the shell command that makes a file or directory private. */
export function makePrivateCommand(path: string): string {
  const isDirectory = statSync(path).isDirectory();
  return HAS_MODES ? `chmod ${isDirectory ? 700 : 600} ${shellWord(path)}` : restrictAclCommand(path, isDirectory);
}

function restrictMode(path: string): void {
  const { mode } = statSync(path);
  if ((mode & OTHERS) !== 0) chmodSync(path, mode & 0o700);
}
