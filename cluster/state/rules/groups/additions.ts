// Adds an existing account to a group without an invitation. The membership records who added it, so that the person is
// notified, and a stranger's group does not appear on their computers without consent.

import { MtError, withCommand } from '../../../../codec/errors.ts';
import { requireGroup, requireManager } from '../../access/guards.ts';
import { guestField, requireNonGuest } from '../../access/guest-rights.ts';
import { hasAcceptedGroup, requirePerson } from '../../access/people.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import type { Role } from '../../log/types.ts';
import { type Group, Member, type User } from '../../model/records.ts';
import { olderComputersOf } from '../../tree/older-daemons.ts';
import { excludeFromInvitations, revokeRedeemedByReader } from '../accounts/invitations.ts';

export const additionRules = {
  add_member(tx, { group_id, user_id, role }) {
    const { user: author } = tx.session().daemon;
    const group = requireGroup(tx.state, group_id);
    requireManager(group, author);
    const user = requirePerson(tx.state, user_id);
    requireNonMember(group, user);
    if (!tx.state.policy.byInvitation && !group.requests.has(user.id)) {
      throw new MtError(
        'FORBIDDEN',
        'Anybody can create an account on this server, so people join by invitation, and only its operator can add them',
        withCommand(
          `Send ${user.id} an invitation: `,
          `mt invite ${group.id}`,
          `. Or the operator runs: mt trackerd groups add_member ${group.id} ${user.id}`,
        ),
      );
    }
    addMember(tx, { group, user, role }, { author, isTrusted: group.requests.has(user.id) || editsWith(author, user) });
    return { ...olderComputersOf(tx.state, user), ...guestField(user) };
  },

  /** Adds a member for the cluster admin. Idempotent for the same role. */
  grant_membership(tx, { group_id, user_id, role }) {
    const group = requireGroup(tx.state, group_id);
    const user = requirePerson(tx.state, user_id);
    if (group.members.get(user.id)?.role === role) return {};
    requireNonMember(group, user);
    addMember(tx, { group, user, role }, { author: null, isTrusted: true });
    return {};
  },
} satisfies Partial<Rules>;

export function requireNonMember(group: Group, user: User): void {
  if (!group.members.has(user.id)) return;
  throw new MtError('ALREADY_MEMBER', `${user.id} is already a member of ${group.id}`);
}

/** Adds a member, and records who did. @param author null for the cluster admin. */
export function addMember(
  tx: Transaction,
  { group, user, role }: { group: Group; user: User; role: Role },
  { author, isTrusted }: { author: User | null; isTrusted: boolean },
): void {
  const { state } = tx;
  if (role === 'admin') requireNonGuest(user, 'an admin');
  const request = group.requests.get(user.id);
  if (request !== undefined) state.removeRequest(request);
  const member = new Member(group, user, tx.index, role);
  member.added = { by: author?.id ?? '', at: tx.now, isTrusted };
  state.addMember(member);
  if (member.isReader) excludeFromInvitations(state, group, user);
  tx.emit({ type: 'member_joined', group_id: group.id, user_id: user.id, role });
  revokeRedeemedByReader(tx, member);
}

/**
 * Reports whether the author can write to a group that the user has accepted. If other groups counted, a stranger would
 * be trusted from the second addition on.
 */
function editsWith(author: User, user: User): boolean {
  return [...user.groups].some(
    (group) => group.members.get(author.id)?.isReader === false && hasAcceptedGroup(group, user),
  );
}
