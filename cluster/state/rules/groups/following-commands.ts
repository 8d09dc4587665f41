// The commands that start and end a following, and that exempt a member from it. console.ts offers them to operators.

import { MtError } from '../../../../codec/errors.ts';
import { requireGroup, requireManagedMember, requireManager } from '../../access/guards.ts';
import { guestField } from '../../access/guest-rights.ts';
import { requirePerson } from '../../access/people.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import type { Payloads, ResultOf } from '../../log/types.ts';
import type { Member } from '../../model/records.ts';
import { departuresFrom } from '../../queries/computer-queries.ts';
import { followResultOf, selectFollowers, selectUnfollowers, unfollowResultOf } from '../../queries/following-plans.ts';
import { excludeFromInvitations, revokeInvitation } from '../accounts/invitations.ts';
import { additionRules } from './additions.ts';
import { correctMembership, endFollowing, excludePerson, makeIndirect } from './following.ts';
import { requireLossesKnown } from './groups.ts';

export const followingRules = {
  follow_group: (tx, payload) => followGroup(tx, payload, { isOperator: false }),

  unfollow_group: (tx, payload) => unfollowGroup(tx, payload, { isOperator: false }),

  keep_member(tx, payload) {
    const { user: manager } = tx.session().daemon;
    const group = requireGroup(tx.state, payload.group_id);
    requireManager(group, manager);
    const user = requirePerson(tx.state, payload.user_id);
    // Otherwise an admin could escape their own removal from the department.
    if (user === manager && user !== group.owner)
      throw new MtError(
        'NOT_OWNER',
        'An admin cannot make their own membership direct',
        `Ask the owner, ${group.owner.id}.`,
      );

    const added = group.members.has(user.id) ? {} : additionRules.add_member(tx, payload);
    const member = group.members.get(user.id)!;
    if (member.joined !== tx.index) requireManagedMember(group, manager, user.id);
    return { ...added, ...keepMember(tx, member) };
  },
} satisfies Partial<Rules>;

/** Starts a following, or changes its role. */
export function followGroup(
  tx: Transaction,
  payload: Payloads['follow_group'],
  { isOperator }: { isOperator: boolean },
): ResultOf<'follow_group'> {
  const { state, actor } = tx;
  tx.session();
  const group = requireGroup(state, payload.group_id);
  const selection = selectFollowers(state, { actor, isOperator }, group, payload);
  const { following, excepted, revoked, joining, madeIndirect, changedRoles } = selection;

  state.followings.set(following);
  tx.emit({ type: 'following_changed', group_id: group.id, via: payload.from, role: payload.role });
  for (const invitation of revoked) revokeInvitation(tx, invitation);
  for (const user of excepted) {
    excludePerson(tx, group, user);
    // Joining by one of the group's earlier invitations would end the exclusion.
    excludeFromInvitations(state, group, user);
  }
  for (const member of madeIndirect) makeIndirect(state, member);
  for (const user of [...joining, ...changedRoles.map((member) => member.user)])
    correctMembership(tx, group, user, payload.from);
  return followResultOf(selection);
}

export function unfollowGroup(
  tx: Transaction,
  payload: Payloads['unfollow_group'],
  { isOperator }: { isOperator: boolean },
): ResultOf<'unfollow_group'> {
  const { state, actor } = tx;
  tx.session();
  const selection = selectUnfollowers(state, { actor, isOperator }, payload);
  const { following, leaving } = selection;
  const left = { group: following.group, leavers: leaving.map(({ user }) => user) };
  requireLossesKnown(state, departuresFrom([left]), payload.last_copies);

  endFollowing(tx, following, payload);
  return unfollowResultOf(selection);
}

/** Makes a member direct for good. Idempotent. */
export function keepMember(tx: Transaction, member: Member): ResultOf<'keep_member'> {
  const { group, user, tie, role } = member;
  if (tie !== 'kept') {
    tx.state.records.change(member, { tie: 'kept', hasOwnRole: false });
    tx.emit({ type: 'member_kept', group_id: group.id, user_id: user.id });
  }
  return { role, ...guestField(user) };
}
