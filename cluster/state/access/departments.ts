// Read-only conclusions from the records of following: a person's departments, the role that they give, and the groups
// that a change to a department reaches.
//
// Invariants: every indirect member has a department, and is not the owner. Everybody with a department is a member or
// is excluded, and never both. A group that follows a group is not followed.

import { MtError } from '../../../codec/errors.ts';
import { type Followed, MEMBERSHIPS_AT_ONCE_MAX, PEOPLE_LISTED_MAX } from '../../../codec/tracker/following-api.ts';
import { requirementText } from '../../../codec/tracker/sign-on-api.ts';
import { departmentOf, type Following, type InheritedRole } from '../model/following.ts';
import type { Daemon, Group, Invitation, Member, User } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { isGroupManager, isRetiredFrom } from './guards.ts';
import { invitationsInto } from './open-invitations.ts';

/** Returns those of a group's followings whose department has this person. A guest has no department. */
export function departmentsOf({ followings }: State, group: Group, user: User): Following[] {
  if (user.isGuest) return [];
  return followings
    .of(group)
    .filter(({ source }) => (source ? source.members.has(user.id) : followings.statusOf(group, user) !== null));
}

/** Returns the highest role that a person's departments give. A department's reader only reads. */
export function inheritedRole(departments: readonly Following[], { id }: User): InheritedRole {
  const givesMember = ({ source, role }: Following): boolean => role === 'member' && !source?.members.get(id)?.isReader;
  return departments.some(givesMember) ? 'member' : 'reader';
}

/** Reports whether a member is a reader whatever role their departments give. */
export function isReaderByHand({ isReader, tie, hasOwnRole }: Member): boolean {
  return isReader && (tie !== 'indirect' || hasOwnRole);
}

/** Reports whether a member's departure from this department removes them from the group. */
export function leavesWith(state: State, member: Member | undefined, source: Group | null): boolean {
  if (member?.tie !== 'indirect') return false;
  return departmentsOf(state, member.group, member.user).every((following) => following.source === source);
}

/** Returns the field `via` of an indirect member. */
export function viaOf(state: State, member: Member | undefined): { via?: string[] } {
  return member?.tie === 'indirect' ? { via: departmentsOf(state, member.group, member.user).map(departmentOf) } : {};
}

/** Returns the field `follows` of a group that follows a department. */
export function followsOf({ followings }: State, group: Group): { follows?: Followed[] } {
  const follows = followings
    .of(group)
    .map(({ source, value, role }) =>
      source ? { group_id: source.id, role } : { value: requirementText(value!), role },
    );
  return follows.length > 0 ? { follows } : {};
}

/** Returns the fields about following in a listing of a group's members. */
export function followingFieldsOf(state: State, group: Group) {
  const excluded = state.followings.excludedFrom(group).slice(0, PEOPLE_LISTED_MAX);
  return {
    ...followsOf(state, group),
    ...followedByOf(state, [group]),
    ...(excluded.length > 0 && { excluded: excluded.map(({ id }) => id) }),
  };
}

/** Returns the field `followed_by`: the first groups that follow any of these. */
export function followedByOf({ followings }: State, groups: readonly Group[]): { followed_by?: string[] } {
  const ids = new Set(groups.flatMap((source) => followings.from(source).map(({ group }) => group.id)));
  return ids.size > 0 ? { followed_by: [...ids].slice(0, PEOPLE_LISTED_MAX) } : {};
}

/** Returns the field `manages`: the followed groups whose owner or admin this person is. */
export function managedDepartmentsOf({ followings }: State, group: Group, user: User): { manages?: string[] } {
  const manages = followings
    .of(group)
    .flatMap(({ source }) => (source && isGroupManager(source, user) ? source.id : []));
  return manages.length > 0 ? { manages } : {};
}

/**
 * Returns the invitations to a group's departments, which admit to the group too.
 * @param role the least that they give.
 */
export function invitationsThrough(state: State, group: Group, role: InheritedRole = 'reader'): Invitation[] {
  const followings = state.followings.of(group).filter((following) => role === 'reader' || following.role === role);
  return [...new Set(followings.flatMap(({ source }) => (source ? invitationsInto(state, source) : [])))];
}

/** Returns the invitations that admit to a group, by its name or through a department. */
export function invitationsReaching(state: State, group: Group): Invitation[] {
  return [...new Set([...invitationsInto(state, group), ...invitationsThrough(state, group)])];
}

/**
 * Returns the invitations that admit to a group, and that its manager may revoke: the group's own, and those to the
 * departments that the manager manages too. A guest's invitation to a department admits to no other group.
 */
export function revocableInvitations(state: State, group: Group, manager: Daemon): Invitation[] {
  const departments = state.followings
    .of(group)
    .flatMap(({ source }) => source ?? [])
    .filter((source) => isGroupManager(source, manager.user) && !isRetiredFrom(source, manager));
  const through = departments.flatMap((source) => invitationsInto(state, source));
  return [...new Set([...invitationsInto(state, group), ...through.filter(({ isForGuest }) => !isForGuest)])];
}

/**
 * Counts the open invitations that admit to a group through a department, and that this manager of the group may not
 * revoke.
 */
export function countDepartmentInvitations(
  state: State,
  group: Group,
  manager: Daemon,
  isOpen: (invitation: Invitation) => boolean,
): number {
  const revocable = new Set(revocableInvitations(state, group, manager));
  return invitationsThrough(state, group).filter(
    (invitation) => !invitation.isForGuest && !revocable.has(invitation) && isOpen(invitation),
  ).length;
}

/** Counts the groups that a newcomer to these groups joins, with those that follow them. */
export function countGroupsReached({ followings }: State, groups: readonly Group[]): number {
  const followers = groups.flatMap((source) => followings.from(source).map(({ group }) => group));
  return new Set([...groups, ...followers]).size;
}

/** Throws TOO_LARGE if these people's arrival in a group, or departure from it, changes too many memberships. */
export function requireFewChanges(state: State, group: Group, people: readonly User[]): void {
  if (people.length < 2) return;
  const changes = (follower: Group, user: User): boolean =>
    group.members.has(user.id)
      ? leavesWith(state, follower.members.get(user.id), group)
      : !user.isGuest && !follower.members.has(user.id) && !state.followings.isExcluded(follower, user);
  const followers = state.followings.from(group).map((following) => following.group);
  const further = followers.flatMap((follower) => people.filter((user) => changes(follower, user)));
  requireChangesAtMost(people.length + further.length, 'Name fewer people at once.');
}

/** Throws TOO_LARGE if one command would change this many memberships. */
export function requireChangesAtMost(count: number, advice: string): void {
  if (count <= MEMBERSHIPS_AT_ONCE_MAX) return;
  const message = `This would change ${count} memberships, and one command changes at most ${MEMBERSHIPS_AT_ONCE_MAX}`;
  throw new MtError('TOO_LARGE', message, advice);
}

/** Returns the indirect members who stay in a group only because the provider may have renamed its value. */
export function membersWithoutValue({ followings }: State, group: Group): User[] {
  const isKept = (user: User): boolean => group.members.get(user.id)?.tie === 'indirect';
  return followings
    .peopleWithValue(group)
    .filter((user) => followings.statusOf(group, user) === 'missing' && isKept(user));
}
