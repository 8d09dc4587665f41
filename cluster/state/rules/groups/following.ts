// Keeps each group's members in step with its departments. After a command's rule, `followDepartments` corrects the
// memberships that its events concern, so that no other rule has to know which groups follow which. That is part of the
// same log entry. access/departments.ts has the invariants.

import { type Also, PROVIDER } from '../../../../codec/tracker/following-api.ts';
import { departmentsOf, inheritedRole, isReaderByHand, leavesWith } from '../../access/departments.ts';
import { hasAcceptedDepartment } from '../../access/people.ts';
import type { Transaction } from '../../access/transaction.ts';
import type { Command, Reply, StateEvent } from '../../log/types.ts';
import { departmentOf, type Following } from '../../model/following.ts';
import { type Group, groupsOf, Member, type User } from '../../model/records.ts';
import type { State } from '../../model/state.ts';
import { linksOf } from '../../queries/offboarding.ts';
import { passToOwner } from '../gateway/links.ts';
import { removeMember } from './groups.ts';
import { giveRole } from './roles.ts';

/** What a removal takes of its command's budget for jobs. After many removals, later entries deal with the files. */
const ROWS_PER_REMOVAL = 10;

/** The commands whose replies name the following groups that people have joined. */
const ADDITIONS: readonly Command['type'][] = [
  'add_member',
  'add_members',
  'keep_member',
  'operator_add_member',
  'operator_add_members',
  'operator_keep_member',
];

/** Corrects the memberships that a command's events concern. The corrections' own events are processed too. */
export function followDepartments(tx: Transaction): void {
  const { state, events } = tx;
  for (const event of events) {
    if (!concernsMembership(event)) continue;
    const user = state.users.get(event.user_id);
    if (user === undefined || user.isStore) continue;

    const group = state.groups.get(event.group_id);
    if (group === undefined) {
      // The department has ended with its last member, and its followings with it.
      for (const own of groupsOf(user)) correctMembership(tx, own, user, event.group_id);
      continue;
    }
    const member = group.members.get(user.id);
    if (member && event.type === 'member_joined' && event.via === undefined) admitByName(state, member);
    if (member?.tie === 'indirect' && group.owner === user) makeDirect(state, member);
    for (const following of state.followings.from(group)) correctMembership(tx, following.group, user, group.id);
  }
}

/**
 * Adds a person to a group, removes them or changes their role, as their departments require. Idempotent.
 * @param via the department whose change is the cause.
 */
export function correctMembership(tx: Transaction, group: Group, user: User, via: string): void {
  const { state } = tx;
  const departments = departmentsOf(state, group, user);
  const member = group.members.get(user.id);
  if (member === undefined) {
    if (departments.length > 0 && !state.followings.isExcluded(group, user)) join(tx, user, departments);
    return;
  }
  if (member.tie !== 'indirect' || group.owner === user) return;

  if (departments.length === 0) {
    // Outsiders may rely on a link, and nobody in this group has decided to end it.
    for (const link of linksOf(state, user, [group])) passToOwner(tx, link);
    removeMember(tx, member, { via });
    // The role ends with the membership, so a return through a department would let this reader write.
    if (isReaderByHand(member) && state.followings.of(group).length > 0) excludePerson(tx, group, user);
    state.budget -= ROWS_PER_REMOVAL;
    return;
  }
  const role = inheritedRole(departments, user);
  if (!member.hasOwnRole && member.role !== role) giveRole(tx, member, role, { via });
}

/** Keeps the group's departments from adding somebody who is no member, and records that. Idempotent. */
export function excludePerson(tx: Transaction, group: Group, user: User): void {
  if (tx.state.followings.isExcluded(group, user)) return;
  tx.state.followings.setExcluded(group, user, true);
  tx.emit({ type: 'member_excluded', group_id: group.id, user_id: user.id });
}

/** Corrects all memberships of an account that has become a guest, or a full account. */
export function correctAccount(tx: Transaction, user: User): void {
  const { followings } = tx.state;
  for (const source of [null, ...groupsOf(user)])
    for (const { group } of followings.from(source)) correctMembership(tx, group, user, departmentOf({ source }));
}

/** Makes a direct member indirect. Their role stays, and only a plain member's changes with the department later. */
export function makeIndirect(state: State, member: Member): void {
  const { group, user, tie, role } = member;
  const departments = departmentsOf(state, group, user);
  if (tie !== 'direct' || group.owner === user || departments.length === 0) return;
  const hasOwnRole = role !== 'member' || inheritedRole(departments, user) !== 'member';
  state.records.change(member, { tie: 'indirect', hasOwnRole });
}

/** Ends a following. With `stay`, the members who have no other department become direct instead of being removed. */
export function endFollowing(tx: Transaction, following: Following, { stay }: { stay: boolean }): void {
  const { state } = tx;
  const { group, source } = following;
  const via = departmentOf(following);
  const indirect = group.members.items().filter(({ tie }) => tie === 'indirect');
  if (stay) for (const member of indirect) if (leavesWith(state, member, source)) makeDirect(state, member);
  state.followings.delete(following);
  tx.emit({ type: 'following_changed', group_id: group.id, via, role: null });
  for (const { user } of indirect) correctMembership(tx, group, user, via);
}

/** Adds the field `also` to the reply of a command that has added people to a followed group. */
export function withFollowers({ events }: Transaction, { type }: Command, reply: Reply): Reply {
  if (!reply.ok || !ADDITIONS.includes(type)) return reply;
  const counts = new Map<string, number>();
  for (const event of events) {
    if (event.type === 'member_joined' && event.via) counts.set(event.group_id, (counts.get(event.group_id) ?? 0) + 1);
  }
  const also: Also = [...counts].map(([group_id, joined]) => ({ group_id, joined, left: 0, stayed: 0, lost_files: 0 }));
  return also.length === 0 ? reply : { ok: true, result: { ...reply.result, also } };
}

function concernsMembership(
  event: StateEvent,
): event is StateEvent & { readonly type: 'member_joined' | 'member_left' | 'role_changed' | 'owner_changed' } {
  const { type } = event;
  return type === 'member_joined' || type === 'member_left' || type === 'role_changed' || type === 'owner_changed';
}

/** Ends the exclusion of somebody who was added, accepted or invited. With a department, they are indirect. */
function admitByName(state: State, member: Member): void {
  state.followings.setExcluded(member.group, member.user, false);
  makeIndirect(state, member);
}

function makeDirect(state: State, member: Member): void {
  state.records.change(member, { tie: 'direct', hasOwnRole: false });
}

function join(tx: Transaction, user: User, departments: readonly Following[]): void {
  const { state } = tx;
  const { group } = departments[0]!;
  const via = departmentOf(departments[0]!);
  const request = group.requests.get(user.id);
  if (request !== undefined) state.removeRequest(request);

  const member = new Member(group, user, tx.index, inheritedRole(departments, user));
  const isTrusted = request !== undefined || hasAcceptedDepartment(state, group, user);
  member.added = { by: via === PROVIDER ? '' : group.owner.id, at: tx.now, isTrusted, through: via };
  member.tie = 'indirect';
  state.addMember(member);
  tx.emit({ type: 'member_joined', group_id: group.id, user_id: user.id, role: member.role, via });
}
