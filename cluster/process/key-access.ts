// Who may read the cluster key's file: its owner, with two allowances for Kubernetes. A Secret's files belong to root,
// so a tracker can read one only through its group. And `fsGroup` adds group access to every file of a volume.
import { statSync } from 'node:fs';
import { MtError } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';
import { shellWord } from '../../codec/system/base/shell-word.ts';
import { HAS_MODES, ownGid, ownUid } from '../../codec/system/base/users.ts';
import { isKeyOpenToOthers, makePrivateCommand, makePrivateFile } from '../../codec/system/files/private.ts';

const GROUP = 0o070;
const GROUP_READ = 0o040;
const WORLD = 0o007;

/** Checks the key file's permissions. @throws MtError PERMISSION if it is too open; the system's error. */
export function requireProtectedKey(path: string): void {
  if (!isKeyOpenToOthers(path) || allowedGroupOf(path) !== null) return;

  const word = shellWord(path);
  const advice = isProvidedByRoot(path)
    ? `Run as root: chgrp ${ownGid()} ${word} && chmod 440 ${word}. For a Kubernetes Secret, set fsGroup and defaultMode: 0440.`
    : `Run: ${makePrivateCommand(path)}`;
  throw new MtError('PERMISSION', `Other users of this computer can read the cluster key ${path}`, advice);
}

/** Returns the id of the group that root lets read the key, or null if the file is not shared in just that way. */
export function allowedGroupOf(path: string): number | null {
  const { mode, gid } = statSync(path);
  return isProvidedByRoot(path) && (mode & (GROUP | WORLD)) === GROUP_READ ? gid : null;
}

/**
 * Makes this user's key private again if only its group has gained access. A key that everybody could read is left to
 * be refused, since a person must judge whether it has leaked.
 * @returns whether the mode was changed.
 */
export function tightenOwnKey(path: string): boolean {
  const stats = HAS_MODES ? orNull(() => statSync(path)) : null;
  if (stats === null || stats.uid !== ownUid()) return false;

  const isOpenToGroupOnly = (stats.mode & GROUP) !== 0 && (stats.mode & WORLD) === 0;
  if (!isOpenToGroupOnly) return false;

  // On a read-only mount this fails, and the key is then refused.
  orNull(() => makePrivateFile(path));
  return !isKeyOpenToOthers(path);
}

function isProvidedByRoot(path: string): boolean {
  return ownUid() !== 0 && statSync(path).uid === 0;
}
