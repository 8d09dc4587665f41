// What the owner's and the operator's `add_member` and `remove_member` share for following a department.

import * as Flags from '@oclif/core/flags';
import { MtError } from '../../codec/errors.ts';
import { requireId } from '../../codec/ids.ts';
import type { FollowPlan, UnfollowPlan } from '../../codec/tracker/following-rpc.ts';
import { alsoLines, followLines, unfollowLines } from '../../codec/tracker/following-text.ts';
import { withGuestMark } from '../../codec/tracker/guest-text.ts';
import type { ControlParams, ControlResult } from '../client/control-client.ts';
import { previewLines } from './only-copies.ts';

export const FOLLOW_FLAGS = {
  follow: Flags.boolean({
    description: 'With --from: keep adding and removing people as they join and leave that group',
  }),
  except: Flags.string({
    description: 'With --follow: leave this person out',
    helpValue: 'USER',
    multiple: true,
    multipleNonGreedy: true,
  }),
  stay: Flags.boolean({ description: 'Keep this person here after they leave a group that this one follows' }),
  yes: Flags.boolean({ description: 'With --follow: do not ask' }),
};

export const UNFOLLOW_FLAGS = {
  from: Flags.string({
    description: 'Stop following this group, and remove those who came only through it',
    helpValue: 'GROUP',
  }),
  stay: Flags.boolean({ description: 'With --from: its people stay, as direct members' }),
};

interface TypedFlags {
  readonly from?: string | undefined;
  readonly role?: string | undefined;
  readonly follow?: boolean | undefined;
  readonly except?: string[] | undefined;
  readonly stay?: boolean | undefined;
}
type FollowRequest = Pick<ControlParams<'follow_group'>, 'group_id' | 'from' | 'role' | 'except'>;
type UnfollowRequest = Pick<ControlParams<'unfollow_group'>, 'group_id' | 'from' | 'stay'>;

/** Returns the request of `add_member --follow`, or null without that flag. @throws MtError USAGE */
export function readFollow(group_id: string, userIds: readonly string[], flags: TypedFlags): FollowRequest | null {
  const { from, role = 'member', except = [] } = flags;
  if (flags.stay && (userIds.length !== 1 || from !== undefined)) throw usage('--stay takes one name, and no --from');
  if (!flags.follow && except.length > 0) throw usage('--except needs --follow');
  if (!flags.follow) return null;

  if (from === undefined || userIds.length > 0) throw usage('--follow needs --from GROUP, and takes no user names');
  if (role !== 'member' && role !== 'reader') throw usage('With --follow, the role is member or reader');
  return { group_id, from: requireId('group', from), role, except: except.map((typed) => requireId('user', typed)) };
}

/** Returns the request of `remove_member --from`, or null without that flag. @throws MtError USAGE */
export function readUnfollow(
  group_id: string,
  hasNames: boolean,
  { from, stay = false }: TypedFlags,
): UnfollowRequest | null {
  if (hasNames === (from !== undefined))
    throw usage('Name somebody to remove, or a group with --from', 'remove_member');
  if (from === undefined && stay) throw usage('--stay needs --from', 'remove_member');
  return from === undefined ? null : { group_id, from: requireId('group', from), stay };
}

export function followedLines(request: FollowRequest, plan: FollowPlan): string[] {
  return [
    `${request.group_id} follows ${request.from}, whose people are ${request.role}s.`,
    ...followLines(plan, request),
  ];
}

/** Returns what the end of a following loses, with the people who leave. It is empty if nothing is lost. */
export function unfollowLosses(plan: UnfollowPlan): string[] {
  const losses = previewLines(plan);
  return losses.length > 0 ? [...losses, ...unfollowLines(plan)] : [];
}

export function unfollowedText({ group_id, from }: UnfollowRequest, plan: UnfollowPlan): string {
  return [`${group_id} no longer follows ${from}.`, ...unfollowLines(plan), ...previewLines(plan)].join('\n');
}

export function keptText(
  { group_id, user_id }: { group_id: string; user_id: string },
  kept: ControlResult<'keep_member'>,
): string {
  const name = withGuestMark(user_id, kept.guest);
  const sentence = `${name} is a direct ${kept.role} of ${group_id}, and stays when leaving a group that it follows.`;
  return [sentence, ...alsoLines(kept)].join('\n');
}

function usage(message: string, command = 'add_member'): MtError {
  return new MtError('USAGE', message, `See: mt help ${command}`);
}
