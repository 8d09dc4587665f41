// An operator's listings of usage, of access and of changes (codec/tracker/operator-reports.ts). They read records,
// tallies and the types of events, and no file's row.

import { idMatcherOf } from '../../../codec/search.ts';
import type { Access, GroupChanges, GroupUsage } from '../../../codec/tracker/operator-reports.ts';
import { viaOf } from '../access/departments.ts';
import { requireGroup } from '../access/guards.ts';
import { guestField } from '../access/guest-rights.ts';
import { requireOperator } from '../access/operator.ts';
import { requirePerson } from '../access/people.ts';
import type { Actor } from '../log/types.ts';
import { isPastDate } from '../model/clock.ts';
import { BEFORE_ALL_EVENTS } from '../model/events.ts';
import { type Group, groupsOf, type User } from '../model/records.ts';
import { isHolder, type Sharer } from '../model/sharers.ts';
import type { State } from '../model/state.ts';
import { talliedSize } from '../model/tallies.ts';
import { usersFrom } from './admin-queries.ts';
import { groupsAfter, pageOf } from './console-queries.ts';
import { linksOf } from './offboarding.ts';
import type { PageParams, ParamsOf } from './queries.ts';
import { storeStatusOf } from './store-queries.ts';
import { fileTallies, sumTallies } from './totals.ts';

/** A group's count reads at most this many events, in about 10 ms. A page ends once it has read as many. */
const COUNTED_EVENTS_MAX = 30_000;

/** The count of GroupChanges to which each type of history event adds. Other types change no file. */
const COUNT_OF_TYPE: Readonly<Record<string, 'added' | 'changed' | 'removed'>> = {
  published: 'added',
  received: 'added',
  replaced: 'changed',
  restored: 'changed',
  removed: 'removed',
  lost: 'removed',
};

/** Returns a page of the groups' usage. It ends early at a group whose Trash is still being counted. */
export function listUsage(state: State, actor: Actor, params: PageParams, storeSizes: ReadonlyMap<string, number>) {
  requireOperator(state, actor);
  const { page, next } = pageOf(groupsAfter(state, params.after), params, ({ id }) => id);

  const groups = state.trashSizes
    .ofFirst(page)
    .map((trashSizes, index) => usageOf(state, page[index]!, trashSizes, storeSizes));
  return { groups, next: groups.length === page.length ? next : (groups.at(-1)?.group_id ?? params.after ?? '') };
}

/** Versions and deleted files count while the store has them, or in a group without it while any computer has. */
function usageOf(
  state: State,
  group: Group,
  trashSizes: ReadonlyMap<number, number>,
  storeSizes: ReadonlyMap<string, number>,
): GroupUsage {
  const isCounted = (sharer: Sharer): boolean =>
    isHolder(sharer) && (sharer.daemon.user.isStore || group.storeMember === null);
  const isHeld = (sharers: number): boolean => state.sharerSets.get(sharers).values().some(isCounted);

  const root = { id: group.number };
  const { size } = sumTallies(fileTallies(state, root));
  const retired = state.tallies.of(root).filter(({ kind, sharers }) => kind === 'version' && isHeld(sharers));
  const retiredSize = talliedSize(retired);
  let trashSize = 0;
  for (const [sharers, bytes] of trashSizes) if (isHeld(sharers)) trashSize = Math.min(retiredSize, trashSize + bytes);

  return {
    group_id: group.id,
    display_name: state.displayNames.get({ kind: 'group', id: group.id }),
    stored: storeStatusOf(state, group) ?? null,
    current_size: size,
    versions_size: retiredSize - trashSize,
    trash_size: trashSize,
    total_size: Math.min(size + retiredSize, Number.MAX_SAFE_INTEGER),
    store_size: storeSizes.get(group.id) ?? null,
  };
}

/** Returns a page of the memberships, by person and then by group. */
export function listAccess(
  state: State,
  actor: Actor,
  { user_id, group_id, part, ...params }: ParamsOf<'operator_access'>,
  nowMs: number,
) {
  requireOperator(state, actor);
  const [afterUser = '', afterGroup = ''] = params.after?.split('/') ?? [];
  const users = user_id === null ? usersFrom(state, afterUser) : [requirePerson(state, user_id)];
  const only = group_id === null ? null : requireGroup(state, group_id);
  const matches = idMatcherOf(part);
  const isNamed = (kind: 'user' | 'group', id: string): boolean => matches(id, state.displayNames.get({ kind, id }));

  function* memberships(): Generator<{ user: User; group: Group | null }> {
    for (const user of users.filter(({ isStore }) => !isStore)) {
      const isUserNamed = isNamed('user', user.id);
      for (const group of user.groups.size === 0 ? [null] : groupsOf(user)) {
        if (user.id === afterUser && (group?.id ?? '') <= afterGroup) continue;
        if (only !== null && group !== only) continue;
        if (isUserNamed || (group !== null && isNamed('group', group.id))) yield { user, group };
      }
    }
  }
  const { page, next } = pageOf(memberships(), params, ({ user, group }) => `${user.id}/${group?.id ?? ''}`);
  return { access: page.map(({ user, group }) => accessOf(state, user, group, nowMs)), next };
}

function accessOf(state: State, user: User, group: Group | null, nowMs: number): Access {
  const links = linksOf(state, user, group ? [group] : []);
  const apps = state.appPasswords.of(user.id).filter(({ terms }) => terms.group === group);
  return {
    user_id: user.id,
    display_name: state.displayNames.get({ kind: 'user', id: user.id }),
    operator: state.operators.has(user),
    ...guestField(user),
    suspended_at: state.suspensions.get(user)?.at ?? null,
    ...(user.isLapsed && { lapsed: true }),
    group_id: group?.id ?? null,
    group_name: group && state.displayNames.get({ kind: 'group', id: group.id }),
    role: group && (group.owner === user ? 'owner' : group.members.get(user.id)!.role),
    ...viaOf(state, group?.members.get(user.id)),
    links: links.filter(({ isExpired, terms }) => !isExpired && !isPastDate(terms, nowMs)).length,
    app_passwords: apps.filter(({ terms }) => !isPastDate(terms, nowMs)).length,
  };
}

/** Returns a page of the counts of changed files, for the groups whose history the operator may not read. */
export function countChanges(state: State, actor: Actor, { since, ...params }: ParamsOf<'operator_changes'>) {
  const { user: operator } = requireOperator(state, actor).daemon;
  const { page, next } = pageOf(groupsAfter(state, params.after), params, ({ id }) => id);

  const groups: GroupChanges[] = [];
  let readCount = 0;
  for (const group of page.filter(({ members }) => !members.has(operator.id))) {
    const start = state.events.keySince(group, BEFORE_ALL_EVENTS, since);
    const counts = state.events.countByType(group, start, COUNTED_EVENTS_MAX);
    const eventCount = counts.reduce((sum, { count }) => sum + count, 0);

    const changes = { added: 0, changed: 0, removed: 0, last_at: 0, is_cut: eventCount === COUNTED_EVENTS_MAX };
    for (const { type, count, lastAt } of counts) {
      const kind = COUNT_OF_TYPE[type];
      if (kind === undefined) continue;
      changes[kind] += count;
      changes.last_at = Math.max(changes.last_at, lastAt);
    }
    const display_name = state.displayNames.get({ kind: 'group', id: group.id });
    if (changes.last_at > 0) groups.push({ group_id: group.id, display_name, ...changes });

    readCount += eventCount;
    if (readCount >= COUNTED_EVENTS_MAX) return { groups, next: group.id };
  }
  return { groups, next };
}
