// Adds an existing account to a group without an invitation. The membership records who added it, so that the person is
// notified, and a stranger's group does not appear on their computers without consent.

import { MtError, withCommand } from '../../../../codec/errors.ts';
import { type Additions, MEMBERS_AT_ONCE_MAX } from '../../../../codec/tracker/members-api.ts';
import { RULES_SINCE } from '../../../../codec/versions.ts';
import { requireFewChanges } from '../../access/departments.ts';
import { requireGroup, requireManager } from '../../access/guards.ts';
import { guestField, requireNonGuest } from '../../access/guest-rights.ts';
import { isSuspended } from '../../access/operator.ts';
import { hasAcceptedGroup, requirePeople, requirePerson } from '../../access/people.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import type { Payloads, Role } from '../../log/types.ts';
import { type Group, Member, type User } from '../../model/records.ts';
import type { State } from '../../model/state.ts';
import { requireGroupAsMember } from '../../queries/queries.ts';
import { olderComputersOf } from '../../tree/older-daemons.ts';
import { excludeFromInvitations, revokeRedeemedByReader } from '../accounts/invitations.ts';

export const additionRules = {
  add_member(tx, { group_id, user_id, role }) {
    const { user: author } = tx.session().daemon;
    const group = requireGroup(tx.state, group_id);
    requireManager(group, author);
    const user = requirePerson(tx.state, user_id);
    requireNonMember(group, user);
    requireMayAdd(tx.state, group_id, user);
    return addColleague(tx, { group, user, role });
  },

  add_members(tx, payload) {
    const group = requireGroup(tx.state, payload.group_id);
    requireManager(group, tx.session().daemon.user);
    return applyAdditions(tx, group, planAdditions(tx, payload));
  },

  /** Adds a member for the cluster admin. Idempotent for the same role. */
  grant_membership(tx, { group_id, user_id, role }) {
    const group = requireGroup(tx.state, group_id);
    const user = requirePerson(tx.state, user_id);
    if (group.members.get(user.id)?.role === role) return;
    requireNonMember(group, user);
    addMember(tx, { group, user, role }, { author: null, isTrusted: true });
  },
} satisfies Partial<Rules>;

interface AdditionPlan extends Omit<Additions, 'added'> {
  readonly roles: ReadonlyMap<User, Role>;
}

/**
 * Decides whom to add, and makes every check, since a command has no rollback. The group may not exist yet.
 * @throws MtError NO_SUCH_MEMBER, NO_SUCH_GROUP, NOT_MEMBER, FORBIDDEN, TOO_LARGE
 */
export function planAdditions(
  tx: Transaction,
  { group_id, user_ids, from, role }: Payloads['add_members'],
): AdditionPlan {
  const { state } = tx;
  const { user: author } = tx.session().daemon;
  const isMember = (user: User): boolean =>
    user === author || state.groups.get(group_id)?.members.has(user.id) === true;
  const named = requirePeople(state, user_ids);
  const roles = new Map(named.filter((user) => !isMember(user)).map((user) => [user, role]));

  const omitted_guests: string[] = [];
  const omitted_suspended: string[] = [];
  const omitted_lapsed: string[] = [];
  const omitted_excluded: string[] = [];
  const group = state.groups.get(group_id);
  const omitsInactive = state.version >= RULES_SINCE.inactiveOmitted;
  const source = from === null ? [] : requireGroupAsMember(state, tx.actor, from).members.items();
  for (const { user, isReader } of source) {
    if (isMember(user) || roles.has(user)) continue;
    if (user.isGuest) omitted_guests.push(user.id);
    else if (omitsInactive && isSuspended(state, user)) omitted_suspended.push(user.id);
    else if (omitsInactive && user.isLapsed) omitted_lapsed.push(user.id);
    else if (group && state.followings.isExcluded(group, user)) omitted_excluded.push(user.id);
    else roles.set(user, isReader ? 'reader' : role);
  }

  const omitted = [omitted_guests, omitted_suspended, omitted_lapsed, omitted_excluded].flat();
  if (roles.size + omitted.length > MEMBERS_AT_ONCE_MAX)
    throw new MtError(
      'TOO_LARGE',
      `One command adds at most ${MEMBERS_AT_ONCE_MAX} people`,
      'Add them by name, in parts.',
    );
  for (const [user, given] of roles) {
    requireMayAdd(state, group_id, user);
    if (given === 'admin') requireNonGuest(user, 'an admin');
  }
  if (group) requireFewChanges(state, group, [...roles.keys()]);
  return {
    roles,
    already_members: named.filter(isMember).map(({ id }) => id),
    omitted_guests,
    ...(omitted_suspended.length > 0 && { omitted_suspended }),
    ...(omitted_lapsed.length > 0 && { omitted_lapsed }),
    ...(omitted_excluded.length > 0 && { omitted_excluded }),
  };
}

export function applyAdditions(tx: Transaction, group: Group, { roles, ...notAdded }: AdditionPlan): Additions {
  const added = [...roles].map(([user, role]) => ({
    user_id: user.id,
    role,
    ...addColleague(tx, { group, user, role }),
  }));
  return { added, ...notAdded };
}

/** Checks that a group's manager may add this user. Where anybody can register, that takes the user's request. */
function requireMayAdd({ policy, groups }: State, groupId: string, user: User): void {
  if (policy.byInvitation || groups.get(groupId)?.requests.has(user.id)) return;
  throw new MtError(
    'FORBIDDEN',
    'Anybody can create an account on this server, so people join by invitation, and only its operator can add them',
    withCommand(
      `Send ${user.id} an invitation: `,
      `mt invite ${groupId}`,
      `. Or the operator runs: mt trackerd groups add_member ${groupId} ${user.id}`,
    ),
  );
}

/** Adds a member in the caller's name. */
function addColleague(tx: Transaction, { group, user, role }: { group: Group; user: User; role: Role }) {
  const { user: author } = tx.session().daemon;
  addMember(
    tx,
    { group, user, role },
    { author, isTrusted: group.requests.has(user.id) || editsWith(tx.state, author, user) },
  );
  return { ...olderComputersOf(tx.state, user), ...guestField(user) };
}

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
function editsWith(state: State, author: User, user: User): boolean {
  return [...user.groups].some(
    (group) => group.members.get(author.id)?.isReader === false && hasAcceptedGroup(state, group, user),
  );
}
