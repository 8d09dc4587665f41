// Checks that commands and reads share: the caller is logged in, the group exists, the caller may do this. Each has one
// error, and none changes anything.

import { withCause } from '../../../codec/causes/causes.ts';
import { type Advice, MtError, withCommand } from '../../../codec/errors.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import type { Actor } from '../log/types.ts';
import type { File } from '../model/entry.ts';
import { type Daemon, type Group, keyOfDaemon, type Member, type Session, type User } from '../model/records.ts';
import type { State } from '../model/state.ts';

const NAMES_LISTED_MAX = 10;

/** An actor that brings its own session. It never comes from the wire. */
export interface Delegate extends Actor {
  readonly delegate: Session;
}

/**
 * Returns the actor's session if it belongs to the calling daemon. A gateway's spool session is excluded, since it has
 * none of its user's rights.
 */
export function findSession(state: State, actor: Actor | Delegate): Session | undefined {
  if ('delegate' in actor) return actor.delegate;
  const session = actor.session === null ? undefined : state.sessions.get(actor.session);
  return session?.daemon.fingerprint === actor.fingerprint && session.gateway?.kind !== 'spool' ? session : undefined;
}

export function requireSession(state: State, actor: Actor): Session {
  const session = findSession(state, actor);
  if (session !== undefined) return session;
  throw new MtError('NOT_LOGGED_IN', 'You are not logged in', withCommand('Log in with: ', 'mt login <user_id>'));
}

export function requireGroup(state: State, groupId: string): Group {
  // Every read of a group's files begins here.
  if (!state.isApplying) state.directories.limitCache();
  const group = state.groups.get(groupId);
  if (group !== undefined) return group;
  throw new MtError(
    'NO_SUCH_GROUP',
    `There is no group named ${groupId}`,
    withCommand('List all groups with: ', 'mt list_groups'),
  );
}

/** Reports whether the computer was retired from the group during its current session. */
export function isRetiredFrom(group: Group, daemon: Daemon): boolean {
  return daemon.session !== null && group.retirements?.get(keyOfDaemon(daemon))?.session === daemon.session.id;
}

/**
 * Throws FORBIDDEN if the computer is retired from the group. NOT_MEMBER would make the daemon forget its shares, which
 * the next login must restore.
 */
export function requireNotRetired(group: Group, daemon: Daemon): void {
  if (!isRetiredFrom(group, daemon)) return;
  throw new MtError(
    'FORBIDDEN',
    withCause(`This computer was retired from ${group.id}`, 'retired', { group: group.id }),
    withCommand('To use the group here again, log in again: ', `mt login ${daemon.user.id}`),
  );
}

/** Returns the membership of the daemon's user. Throws if there is none, or the computer was retired. */
export function requireMember(group: Group, daemon: Daemon): Member {
  const { user } = daemon;
  const member = group.memberOrStore(user.id);
  if (member !== undefined) {
    requireNotRetired(group, daemon);
    return member;
  }
  throw group.requests.has(user.id)
    ? new MtError(
        'NOT_MEMBER',
        `You are not a member of ${group.id} yet`,
        `Wait until its owner, ${group.owner.id}, accepts your request.`,
      )
    : new MtError(
        'NOT_MEMBER',
        `You are not a member of ${group.id}`,
        withCommand('Ask to join with: ', `mt join_group ${group.id}`),
      );
}

/** Returns the member that a command targets, or throws. */
export function requireMemberNamed(group: Group, userId: string): Member {
  const member = group.members.get(userId);
  if (member !== undefined) return member;
  if (group.storeMember?.user.id === userId) throw notAPerson(userId);
  throw new MtError(
    'NO_SUCH_MEMBER',
    `${userId} is not a member of ${group.id}`,
    group.requests.has(userId)
      ? withCommand('There is a request. Accept it with: ', `mt accept_request ${group.id} ${userId}`)
      : howToListMembers(group),
  );
}

/**
 * Checks that a manager has named only members, so that one error lists all wrong names. A single one is left to
 * `requireMemberNamed`, which gives advice for it.
 */
export function requireMembersNamed(group: Group, manager: User, userIds: readonly string[]): void {
  requireManager(group, manager);
  const unknown = [...new Set(userIds)].filter((id) => !group.members.has(id));
  if (unknown.length < 2) return;
  throw new MtError(
    'NO_SUCH_MEMBER',
    `${listOfNames(unknown)} are not members of ${group.id}`,
    howToListMembers(group),
  );
}

export function howToListMembers({ id }: Group): Advice {
  return withCommand('List its members with: ', `mt list_members ${id}`);
}

/** Joins names for an error's message, whose length is limited. */
export function listOfNames(names: readonly string[]): string {
  const omitted = names.length - NAMES_LISTED_MAX;
  return names.slice(0, NAMES_LISTED_MAX).join(', ') + (omitted > 0 ? ` and ${omitted} more` : '');
}

/** Builds the error for naming the store's account where a person's is required. */
export function notAPerson(storeId: string): MtError {
  return new MtError(
    'FORBIDDEN',
    `${storeId} is the server's store, not a person`,
    withCommand("Name another account. A group's owner can keep the group off the server: ", 'mt store <group_id> off'),
  );
}

/** Reports whether the user is the group's owner or one of its admins. */
export function isGroupManager(group: Group, user: Pick<User, 'id'>): boolean {
  return group.owner.id === user.id || group.members.get(user.id)?.role === 'admin';
}

/** Throws NOT_OWNER unless the user is the owner or an admin. */
export function requireManager(group: Group, user: User): void {
  if (isGroupManager(group, user)) return;
  const hasAdmin = group.members.items().some(({ role }) => role === 'admin');
  throw new MtError(
    'NOT_OWNER',
    `Only the owner and the admins of ${group.id} can do this`,
    hasAdmin
      ? withCommand(`Ask its owner, ${group.owner.id}, or an admin: `, `mt list_members ${group.id}`)
      : `Ask its owner, ${group.owner.id}.`,
  );
}

/**
 * Returns the named member if `manager` may change or remove that member.
 * @throws MtError NOT_OWNER, also if an admin names the owner or another admin; NO_SUCH_MEMBER.
 */
export function requireManagedMember(group: Group, manager: User, userId: string): Member {
  requireManager(group, manager);
  const member = requireMemberNamed(group, userId);
  if (manager === group.owner || manager === member.user || !isGroupManager(group, member.user)) return member;
  throw new MtError(
    'NOT_OWNER',
    `An admin cannot do this to ${userId}, who is ${member.user === group.owner ? 'the owner' : 'another admin'} of ${group.id}`,
    `Ask its owner, ${group.owner.id}.`,
  );
}

/** Names whom a refused member can ask: this user or the group's owner, who may be the same person. */
export function userOrOwner(userId: string, { owner }: Group): string {
  return userId === owner.id ? userId : `${userId} or ${owner.id}`;
}

export function requireOwner(group: Group, user: User): void {
  if (group.owner === user) return;
  throw new MtError('NOT_OWNER', `Only the owner of ${group.id} can do this`, `Ask its owner, ${group.owner.id}.`);
}

export function requireFile(state: State, group: Group, name: string): File {
  const file = state.entries.file(group, name);
  if (file !== undefined) return file;
  throw noSuchPath(group, `The group ${group.id} has no file named "${name}"`);
}

export function noSuchDirectory(group: Group, path: string): MtError {
  return noSuchPath(group, `${group.id} has no directory "${path}"`);
}

export function noSuchPath({ id }: Group, message: string): MtError {
  return new MtError('NO_SUCH_FILE', message, withCommand('List its files with: ', `mt list_files ${id}`));
}

/** Throws PROTOCOL_VERSION for the feature `what` unless the log rules support synced trees. */
export function requireTreeRules(state: State, what: string): void {
  if (state.version < RULES_SINCE.trees) throw needsNewerTrackers(what);
}

/** Throws PROTOCOL_VERSION for the feature `what` unless the log rules support group admins. */
export function requirePeopleRules(state: State, what: string): void {
  if (state.version < RULES_SINCE.admins) throw needsNewerTrackers(what);
}

/** Builds the error for a feature that the cluster's log rules do not support yet. */
export function needsNewerTrackers(what: string): MtError {
  return new MtError(
    'PROTOCOL_VERSION',
    `${what} needs newer trackers: one of them still runs an older version, or has not answered yet`,
    withCommand('Update all trackers; see which answer with: ', 'mt tracker_status', '. Then it works by itself.'),
  );
}

export function noSuchComputer(groupId: string | null): MtError {
  const command = groupId === null ? 'mt computers' : `mt computers ${groupId}`;
  return new MtError('NO_SUCH_COMPUTER', 'There is no such computer', withCommand('List them with: ', command));
}

/** Returns the user's daemon with this fingerprint, or throws. @param groupId the group to name in the error's hint. */
export function requireComputer(user: User, fingerprint: string, groupId: string | null): Daemon {
  const daemon = user.daemons.get(fingerprint);
  if (daemon === undefined) throw noSuchComputer(groupId);
  return daemon;
}

export function mayCreateLink(state: State, group: Group, user: User): boolean {
  const makers = state.gateway.makersIn(group.id);
  if (group.members.get(user.id)?.isReader !== false) return false;
  return makers === 'members' || (makers === 'admins' && isGroupManager(group, user));
}
