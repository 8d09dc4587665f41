// The per-user metadata quota, which mostly counts piece hashes. Listed files beyond it are refused.

import { withCause } from '../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { metadataSizeOf } from '../base/limits.ts';
import type { File } from '../model/entry.ts';
import type { Content, User } from '../model/records.ts';
import type { State } from '../model/state.ts';

/** Reports whether a content fits in the user's metadata quota. @param instead the listed file that it replaces. */
export function hasMetadataQuota({ policy, version }: State, user: User, content: Content, instead?: File): boolean {
  const more = metadataSizeOf(content) - (instead ? metadataSizeOf(instead.content) : 0);
  return (
    version < RULES_SINCE.quotas || more <= 0 || user.metadataBytes - user.retiredBytes + more <= policy.metadataPerUser
  );
}

/** Throws FORBIDDEN unless the content fits in the user's metadata quota. */
export function requireMetadataQuota(state: State, user: User, content: Content, instead?: File): void {
  if (hasMetadataQuota(state, user, content, instead)) return;
  const { metadataPerUser } = state.policy;
  const kib = (bytes: number) => `${Math.ceil(bytes / 1024)} KiB`;
  throw new MtError(
    'FORBIDDEN',
    withCause(
      `What the trackers keep about your files takes ${kib(user.metadataBytes - user.retiredBytes)}; with this one it would be more than the ${kib(metadataPerUser)} allowed`,
      'server_limit',
    ),
    withCommand(
      'Remove files that nobody needs (',
      'mt remove_file <group_id> <file_name>',
      '), or ask the people who run the trackers for more: mt trackerd limits --metadata-per-user SIZE',
    ),
  );
}
