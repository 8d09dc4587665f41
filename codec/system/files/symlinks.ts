// The targets of symbolic links. Windows stores them with backslashes, and a group has them with slashes.
import { SYSTEM } from '../base/kind.ts';

/** Converts a target from `readlink` to slashes on Windows. Elsewhere a backslash is part of a name, and stays. */
export function portableTarget(target: string, system = SYSTEM): string {
  return system === 'windows' ? target.replaceAll('\\', '/') : target;
}
