// Looks up the account that a command or a read targets, and the groups that it has accepted.

import { MtError } from '../../../codec/errors.ts';
import type { NameSubject } from '../../../codec/tracker/people-api.ts';
import type { JobKey } from '../model/jobs.ts';
import type { Group, User } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { departmentsOf } from './departments.ts';
import { listOfNames, notAPerson, requireGroup } from './guards.ts';

/**
 * Returns a person's account.
 * @throws MtError NO_SUCH_MEMBER, also for an account that is being removed; FORBIDDEN for the store.
 */
export function requirePerson(state: State, userId: string, unknown: (id: string) => MtError = noSuchAccount): User {
  const user = state.users.get(userId);
  if (user?.isStore) throw notAPerson(userId);
  if (user !== undefined && !isAccountClosing(state, user)) return user;
  throw unknown(userId);
}

/** Returns several people's accounts, each once. @throws MtError as `requirePerson`, with every unknown name */
export function requirePeople(state: State, userIds: readonly string[]): User[] {
  const ids = [...new Set(userIds)];
  const unknown = ids.filter((id) => !state.users.has(id) || isAccountClosing(state, { id }));
  if (unknown.length > 0) throw noSuchAccount(...unknown);
  return ids.map((id) => requirePerson(state, id));
}

/** Reports whether the job that cleans up after an account's removal is still running. */
export function isAccountClosing(state: State, user: Pick<User, 'id'>): boolean {
  return state.jobs.byKey.has(closingOf(user));
}

export function closingOf({ id }: Pick<User, 'id'>): JobKey {
  return { kind: 'bequeath', tree: 0, subject: id };
}

export function noSuchAccount(...userIds: string[]): MtError {
  const names = listOfNames(userIds.map((id) => `"${id}"`));
  return new MtError(
    'NO_SUCH_MEMBER',
    userIds.length > 1 ? `There are no accounts ${names}` : `There is no account ${names}`,
    'Use the name with which the person logs in. Somebody without an account needs an invitation.',
  );
}

/** Checks that the named user or group exists. @throws MtError NO_SUCH_MEMBER, NO_SUCH_GROUP */
export function requireSubjectExists(state: State, of: NameSubject): void {
  if (of.kind === 'user') requirePerson(state, of.id);
  if (of.kind === 'group') requireGroup(state, of.id);
}

/**
 * Reports whether the user joined the group, was added by somebody trusted, has since created a folder for it, or has
 * accepted a department that it follows.
 */
export function hasAcceptedGroup(state: State, group: Group, user: User): boolean {
  if (group.members.get(user.id)?.added?.isTrusted !== false) return true;
  if (hasAcceptedDepartment(state, group, user)) return true;
  return user.daemons.items().some(({ folders }) => folders.some((folder) => folder.group === group));
}

/** Reports whether the user has accepted one of the group's departments. The provider's value needs no consent. */
export function hasAcceptedDepartment(state: State, group: Group, user: User): boolean {
  return departmentsOf(state, group, user).some(({ source }) => !source || hasAcceptedGroup(state, source, user));
}
