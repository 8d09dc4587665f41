// The command `change_role`. access.ts enforces the roles. Invariant: an owner is no reader, and a reader holds no lock.
import { MtError } from '../../codec/errors.ts';
import { requireGroup, requireMemberNamed, requireOwner, requireTreeRules } from './guards.ts';
import { endLocksOf } from './locks.ts';
import type { Member } from './records.ts';
import type { Rules, Transaction } from './transaction.ts';
import { raiseRevision } from './tree.ts';

export const roleRules = {
  change_role(tx, { group_id, user_id, role }) {
    requireTreeRules(tx.state, 'A role');
    const { user } = tx.session().daemon;
    const group = requireGroup(tx.state, group_id);
    requireOwner(group, user);
    const member = requireMemberNamed(group, user_id);
    if (member.user === user) {
      throw new MtError(
        'INVALID_ARGUMENT',
        `You own ${group.id}, so you cannot change your own role`,
        `Hand the group over first: mt transfer_ownership ${group.id} <user_id>`,
      );
    }
    setReader(tx, member, role === 'reader');
    return {};
  },
} satisfies Partial<Rules>;

export function setReader(tx: Transaction, member: Member, isReader: boolean): void {
  if (member.isReader === isReader) return;
  const { group, user } = member;
  tx.state.records.update(member);
  member.isReader = isReader;
  endLocksOf(tx, group, user);
  raiseRevision(tx.state, group);
  tx.emit({ type: 'role_changed', group_id: group.id, user_id: user.id, role: isReader ? 'reader' : 'member' });
}
