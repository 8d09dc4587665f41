// The listings of an operator's session, across the whole server (codec/tracker/operator-rpc.ts). Each checks the role,
// and shows no path outside the operator's own groups.

import { idMatcherOf } from '../../../codec/search.ts';
import type { TrackedComputer } from '../../../codec/tracker/computer-rpc.ts';
import type { OperatorGroup, OperatorLink, Person } from '../../../codec/tracker/operator-rpc.ts';
import { archivedField } from '../access/archived.ts';
import { followsOf } from '../access/departments.ts';
import { requireSession } from '../access/guards.ts';
import { guestField } from '../access/guest-rights.ts';
import { hasOperatorAuthenticator, requireOperator, seesPaths } from '../access/operator.ts';
import { requirePerson } from '../access/people.ts';
import { signOnField } from '../access/sign-on.ts';
import type { Actor } from '../log/types.ts';
import { isPastDate } from '../model/clock.ts';
import type { Link } from '../model/gateway-records.ts';
import { type Daemon, type Group, groupsOf, type Session, type User } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { isFolderMissing } from '../tree/folders.ts';
import { lastSeenOf, usersFrom } from './admin-queries.ts';
import { computerRowsOf } from './computer-queries.ts';
import { downloadsOf } from './link-listing.ts';
import { isOnServer } from './offboarding.ts';
import type { PageParams } from './queries.ts';
import type { IsServer } from './receivers.ts';
import { storeProblemField } from './store-problem.ts';
import { storeStatusOf } from './store-queries.ts';
import { fileTallies, sumTallies } from './totals.ts';

/**
 * Rows per page, which fits in a frame even with the longest names and paths. Each of a person's groups counts as 1/50
 * row.
 */
const ROWS_MAX = 100;
const GROUPS_PER_ROW = 50;
/** Stands for the directory of an app password outside the operator's groups. */
const HIDDEN_PATH = '…';

type OfPart = PageParams & { readonly part?: string | undefined };
type UserParams = PageParams & { readonly user_id: string | null };

/** Returns whether the caller is an operator, and whether their authenticator app is trusted for that role. */
export function roleOf(
  state: State,
  actor: Actor,
): { operator: boolean; app: boolean; can_set_up?: true; guest?: true } {
  const { daemon, proof } = requireSession(state, actor);
  const operator = state.operators.has(daemon.user);
  const app = hasOperatorAuthenticator(state, daemon.user);
  return {
    operator,
    app,
    ...(operator && !app && proof.isByClusterKey && { can_set_up: true }),
    ...guestField(daemon.user),
  };
}

function hasUntrustedAuthenticator(state: State, user: User): boolean {
  const isOperator = state.operators.has(user);
  return isOperator && state.factors.authenticatorOf(user) !== undefined && !hasOperatorAuthenticator(state, user);
}

/** Returns one page of the server's accounts, filtered by id or name. Only an operator may call it. */
export function listPeople(state: State, actor: Actor, { part, ...params }: OfPart, nowMs: number) {
  const matches = idMatcherOf(part);
  requireOperator(state, actor);

  const nameOf = ({ id }: User) => state.displayNames.get({ kind: 'user', id });
  const users = usersFrom(state, params.after ?? '').filter(
    (user) => !user.isStore && user.id !== params.after && matches(user.id, nameOf(user)),
  );
  const { page, next } = pageOf(
    users,
    params,
    ({ id }) => id,
    ({ groups }) => 1 + groups.size / GROUPS_PER_ROW,
  );

  const people = page.map(
    (user): Person => ({
      user_id: user.id,
      display_name: nameOf(user),
      operator: state.operators.has(user),
      app: state.factors.authenticatorOf(user) !== undefined,
      ...(hasUntrustedAuthenticator(state, user) && { app_counts: false }),
      ...guestField(user),
      suspended_at: state.suspensions.get(user)?.at ?? null,
      groups: groupsOf(user).map(({ id }) => id),
      last_seen: lastSeenOf(state, user, nowMs),
      ...signOnField(state, user),
    }),
  );
  return { people, next };
}

/** Returns a page of all groups to an operator. @param isServer null without `mt server`. */
export function listAllGroups(state: State, actor: Actor, { part, ...params }: OfPart, isServer: IsServer | null) {
  const matches = idMatcherOf(part);
  requireOperator(state, actor);
  const nameOf = ({ id }: Group) => state.displayNames.get({ kind: 'group', id });
  const matching = groupsAfter(state, params.after).filter((group) => matches(group.id, nameOf(group)));
  const { page, next } = pageOf(matching, params, ({ id }) => id);

  const groups = page.map((group): OperatorGroup => {
    const tallies = fileTallies(state, { id: group.number });
    const stored = storeStatusOf(state, group) ?? null;
    const isServerCopy = (daemon: Daemon): boolean =>
      !daemon.user.isGuest && !isFolderMissing(daemon, group) && isOnServer(state, daemon, isServer ?? (() => false));
    const there = tallies.filter(({ sharers }) => state.sharerSets.get(sharers).hasCopyOn(isServerCopy)).length;
    // The server has all of an empty group if it would receive the first file.
    const isAll = there === tallies.length && (there > 0 || stored === 'on');

    return {
      group_id: group.id,
      display_name: nameOf(group),
      owner: group.owner.id,
      members: group.members.size,
      ...sumTallies(tallies),
      stored,
      ...storeProblemField(state, group),
      ...archivedField(group),
      ...followsOf(state, group),
      on_server: isServer === null && state.store === null ? null : isAll ? 'all' : there > 0 ? 'part' : 'none',
    };
  });
  return { groups, next };
}

export function listAllComputers(state: State, actor: Actor, { user_id, ...params }: UserParams, nowMs: number) {
  const session = requireOperator(state, actor);
  const [afterUser = ''] = params.after?.split('/') ?? [];
  const users = user_id === null ? usersFrom(state, afterUser) : [requirePerson(state, user_id)];
  function* rows() {
    for (const user of users) {
      yield* computerRowsOf(state, user, null, nowMs).filter(({ key }) => user.id !== afterUser || key > params.after!);
    }
  }
  const { page, next } = pageOf(rows(), params, ({ key }) => key);
  return { computers: page.map(({ row }) => withoutForeignPath(state, session, row())), next };
}

export function listAllLinks(state: State, actor: Actor, { user_id, ...params }: UserParams, nowMs: number) {
  const session = requireOperator(state, actor);
  const [afterGroup = '', afterId = ''] = params.after?.split('/') ?? [];
  const maker = user_id === null ? null : requirePerson(state, user_id);
  function* links(): Generator<Link> {
    for (const { id } of maker ? groupsOf(maker) : state.groupsInOrder.values(afterGroup)) {
      if (id < afterGroup || !state.gateway.hasLinksIn(id)) continue;
      for (const link of state.gateway.linksIn(id)) {
        const isMeant = (maker ?? link.terms.maker) === link.terms.maker && !isPastDate(link.terms, nowMs);
        if (isMeant && !link.isExpired && (id > afterGroup || link.terms.id > afterId)) yield link;
      }
    }
  }
  const { page, next } = pageOf(links(), params, ({ terms }) => `${terms.group.id}/${terms.id}`);
  return { links: page.map((link) => ({ ...linkRowOf(session, link), ...downloadsOf(state, link) })), next };
}

function linkRowOf(session: Session, { terms, suspension }: Link): OperatorLink {
  const { id, group, maker, mode, isLive, path, expiresAt } = terms;
  return {
    link_id: id,
    group_id: group.id,
    user_id: maker.id,
    kind: mode === 'newest' && isLive ? 'live' : mode,
    path: seesPaths(session, group) ? path : null,
    expires_at: expiresAt,
    suspended: suspension !== null,
    ...(maker.isLapsed && { paused: true }),
  };
}

function withoutForeignPath(state: State, session: Session, row: TrackedComputer): TrackedComputer {
  const app = row.app_password;
  if (app === undefined || app.path === '' || seesPaths(session, state.groups.get(app.group_id)!)) return row;
  return { ...row, app_password: { ...app, path: HIDDEN_PATH } };
}

/** Yields the groups by id that follow `after`. */
export function groupsAfter(state: State, after: string | null): IteratorObject<Group> {
  return state.groupsInOrder.values(after ?? undefined).filter(({ id }) => id !== after);
}

/** Takes one page from `items`. `next` is null unless a further item exists. */
export function pageOf<T>(items: Iterable<T>, { limit }: PageParams, keyOf: (item: T) => string, rowsOf = (_: T) => 1) {
  const page: T[] = [];
  let rowCount = 0;
  for (const item of items) {
    if (rowCount >= Math.min(limit, ROWS_MAX)) return { page, next: keyOf(page.at(-1)!) };
    page.push(item);
    rowCount += rowsOf(item);
  }
  return { page, next: null };
}
