// Identifies this user, and whether file modes are meaningful. On Windows they are not: Node does not read ACLs, and
// reports every file as owned by user 0 and open to all.
import { SYSTEM } from './kind.ts';

/** Whether a file's owner and mode determine who may use it. */
export const HAS_MODES = SYSTEM !== 'windows';

/** The uid that `stat` reports for this user's files. */
export function ownUid(): number {
  return process.getuid?.() ?? 0;
}

/** The id of this user's primary group. */
export function ownGid(): number {
  return process.getgid?.() ?? 0;
}
