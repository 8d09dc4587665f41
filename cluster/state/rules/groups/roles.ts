// The commands that set a member's role. access.ts enforces the reader's, and guards.ts the admin's.
// Invariants: the owner's role is `member`; a reader holds no lock; every invitation into a group was made by its
// owner, an admin or an operator.
import { MtError, withCommand } from '../../../../codec/errors.ts';
import { requireGroup, requireManagedMember, requirePeopleRules, requireTreeRules } from '../../access/guards.ts';
import { requireNonGuest } from '../../access/guest-rights.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import type { Payloads, Role, Through } from '../../log/types.ts';
import type { Member } from '../../model/records.ts';
import { raiseRevision } from '../../tree/tree.ts';
import { excludeFromInvitations, revokeInvitationsInto, revokeRedeemedByReader } from '../accounts/invitations.ts';
import { releaseLocksOf } from '../files/locks.ts';

export const roleRules = {
  change_role(tx, payload) {
    requireTreeRules(tx.state, 'A role');
    assignRole(tx, payload, payload.role);
  },

  make_admin(tx, payload) {
    requirePeopleRules(tx.state, 'An admin');
    assignRole(tx, payload, 'admin');
  },
} satisfies Partial<Rules>;

function assignRole(tx: Transaction, { group_id, user_id }: Payloads['make_admin'], role: Role): void {
  const { user } = tx.session().daemon;
  const group = requireGroup(tx.state, group_id);
  const member = requireManagedMember(group, user, user_id);
  if (member.user === group.owner) {
    throw new MtError(
      'INVALID_ARGUMENT',
      `You own ${group.id}, so you cannot change your own role`,
      withCommand('Hand the group over first: ', `mt transfer_ownership ${group.id} <user_id>`),
    );
  }
  giveRole(tx, member, role);
}

/**
 * Sets the role of a member other than the owner, and bars that user from the existing invitations, which could undo
 * it. A role that no department has caused stays, whatever the member's departments give later.
 */
export function giveRole(tx: Transaction, member: Member, role: Role, cause: Through = {}): void {
  const { group } = member;
  if (role === 'admin') requireNonGuest(member.user, 'an admin');
  if (role !== 'admin') revokeInvitationsInto(tx, group, member.user);
  excludeFromInvitations(tx.state, group, member.user);
  if (member.tie === 'indirect' && !cause.via) tx.state.records.change(member, { hasOwnRole: true });
  setRole(tx, member, role, cause);
  revokeRedeemedByReader(tx, member);
}

export function setRole(tx: Transaction, member: Member, role: Role, cause: Through = {}): void {
  if (member.role === role) return;
  const { group, user } = member;
  tx.state.records.change(member, { role });
  if (member.isReader) releaseLocksOf(tx, group, user);
  raiseRevision(tx.state, group);
  tx.emit({ type: 'role_changed', group_id: group.id, user_id: user.id, role, ...cause });
}
