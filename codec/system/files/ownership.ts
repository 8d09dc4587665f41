// The advice for a data directory that belongs to another user, as a container's new volume does.
import { statSync } from 'node:fs';
import { dirname, resolve, sep } from 'node:path';
import { orNull } from '../../or-null.ts';
import { stateDir } from '../base/default-paths.ts';
import { errnoOf } from '../base/errno.ts';
import { shellWord } from '../base/shell-word.ts';
import { HAS_MODES, ownGid, ownUid } from '../base/users.ts';

/**
 * Returns the `chown` that repairs a refused file operation, if another owner explains it. It names only the state
 * directory or `ownDirectory`, never a directory above them, such as /var/lib.
 * @param ownDirectory a further directory that was given to this program.
 */
export function ownershipAdvice(cause: unknown, ownDirectory?: string): string | undefined {
  const isRefusal = HAS_MODES && ['EACCES', 'EPERM'].includes(errnoOf(cause));
  const path = isRefusal && (cause as NodeJS.ErrnoException).path;
  const refusing = path && nearestVisible(resolve(path));
  if (!refusing || refusing.uid === ownUid()) return undefined;

  // In the container image, XDG_STATE_HOME is the volume.
  const candidates = [orNull(() => stateDir(process.env)), ownDirectory, process.env.XDG_STATE_HOME];
  const root = candidates.find(
    (directory) => directory && `${refusing.path}${sep}`.startsWith(`${resolve(directory)}${sep}`),
  );
  if (!root) return undefined;

  const command = `chown -R ${ownUid()}:${ownGid()} ${shellWord(root)}`;
  return `This program runs as user ${ownUid()}, but ${refusing.path} belongs to user ${refusing.uid}. If it is meant for this program alone, run as root (for a container, on its volume): ${command}`;
}

/** Returns the path, or its nearest ancestor, that exists and can be examined. */
function nearestVisible(path: string): { path: string; uid: number } | null {
  const stats = orNull(() => statSync(path));
  if (stats) return { path, uid: stats.uid };
  return path === dirname(path) ? null : nearestVisible(dirname(path));
}
