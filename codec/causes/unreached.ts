// The reasons for a file whose holders are online and cannot be reached.
import type { Reason } from '../errors.ts';
import { withCause } from './causes.ts';

/** The diagnosis of a path MTU black hole. The caller's message names the other end. */
export const MTU_DIAGNOSIS = 'large packets get lost on the way, as in some VPNs';
export const MTU_ADVICE = 'Give the VPN a smaller MTU, at either end: 1280 passes everywhere.';

/**
 * Returns the reason for a file whose holders are unreachable.
 * @param userIds one per daemon, so there may be duplicates. Not empty.
 */
export function unreachableHoldersReason(userIds: readonly string[]): Reason {
  const [user, ...others] = [...new Set(userIds)] as [string, ...string[]];
  if (others.length === 0)
    return withCause(`${user} has this file, but their computer cannot be reached right now`, 'unreached', { user });
  const rest = others.length === 1 ? others[0] : `${others.length} others`;
  return withCause(
    `${user} and ${rest} have this file, but their computers cannot be reached right now`,
    'all_unreached',
  );
}
