// The queries of codec/tracker/computer-rpc.ts. Each is read-only and checks the caller's rights.

import type { OnlyCopy, TrackedComputer } from '../../../codec/tracker/computer-rpc.ts';
import type { StoreCopies } from '../../../codec/tracker/store-api.ts';
import type { FolderState } from '../../../codec/tracker/tree-rpc.ts';
import {
  isGroupManager,
  isRetiredFrom,
  noSuchComputer,
  requireComputer,
  requireManagedMember,
  requireMembersNamed,
  requirePeopleRules,
  requireSession,
} from '../access/guards.ts';
import { isLastFullMember } from '../access/guest-rights.ts';
import { seesPaths } from '../access/operator.ts';
import { isSecondFactorRequired } from '../access/second-factor.ts';
import { compareText } from '../base/sorted-list.ts';
import type { Actor } from '../log/types.ts';
import { isPastDate } from '../model/clock.ts';
import { nameAfter } from '../model/entries.ts';
import type { File } from '../model/entry.ts';
import { type Daemon, type Group, keyOfDaemon, type User } from '../model/records.ts';
import { filesWith, type State } from '../model/state.ts';
import { receiversOf } from '../tree/confirmers.ts';
import { contentsBeingReleased } from '../tree/holding-jobs.ts';
import { appRowOf } from './app-queries.ts';
import { type DamagedIn, firstFiles } from './copy-queries.ts';
import { type Affected, affectedByLeaving, alsoOf } from './department-departures.ts';
import { FilePage } from './file-pages.ts';
import { type Departure, type LossViewer, lostFiles, otherLosses } from './losses.ts';
import { allPiecesServable, nextPageKey, type ParamsOf, requireGroupAsMember, requireMemberIn } from './queries.ts';

/** Rows per page if they contain paths. The page fits in a frame even with the longest paths. */
const ROWS_WITH_PATHS_MAX = 100;

/** Returns a page of the caller's or a group's computers. @param nowMs reported as `last_seen` for online computers. */
export function listComputers(state: State, actor: Actor, params: ParamsOf<'list_computers'>, nowMs = state.now) {
  const { group_id, after, limit } = params;
  const { user } = requireSession(state, actor).daemon;
  const group = group_id === null ? null : requireGroupAsMember(state, actor, group_id);
  const sorted = computerRowsOf(state, user, group, nowMs).filter(({ key }) => key > (after ?? ''));
  const size = sorted.some(({ key }) => key.endsWith('/app')) ? Math.min(limit, ROWS_WITH_PATHS_MAX) : limit;
  const page = sorted.slice(0, size);
  return { computers: page.map(({ row }) => row()), next: nextPageKey(page, size, ({ key }) => key) };
}

/** Returns the user's computers and app passwords, or those that the user may see in a group, sorted by page key. */
export function computerRowsOf(state: State, user: User, group: Group | null, nowMs: number) {
  const all = group
    ? computersIn(state, group, isGroupManager(group, user))
    : user.daemons
        .items()
        .filter((daemon) => hasAccess(daemon) || isProof(state, daemon) || takesPartAnywhere(state, daemon));
  const apps = group
    ? state.appPasswords.in(group.id).filter(({ terms }) => terms.user === user || isGroupManager(group, user))
    : state.appPasswords.of(user.id);
  return [
    ...all.map((daemon) => ({ key: keyOfDaemon(daemon), row: () => rowOf(state, daemon, group, nowMs) })),
    ...apps
      .filter(({ terms }) => !isPastDate(terms, nowMs))
      .map((app) => ({ key: `${keyOfDaemon(app.terms)}/app`, row: () => appRowOf(state, app) })),
  ].sort((a, b) => compareText(a.key, b.key));
}

/** Reports whether the computer is logged in, or will be again once its account's lapse ends. */
function hasAccess({ session, device }: Daemon): boolean {
  return session !== null || device?.mayReturn === true;
}

/**
 * Reports whether the computer counts as a second factor. It then logs in with the password alone, so its user must be
 * able to find and retire it.
 */
function isProof(state: State, { device, user }: Daemon): boolean {
  return device !== null && isSecondFactorRequired(state, user);
}

function takesPartAnywhere(state: State, daemon: Daemon): boolean {
  return (
    daemon.shareCount > 0 ||
    daemon.folders.some(({ mode }) => mode !== 'off') ||
    state.keepers.groupsOf(daemon).size > 0
  );
}

/**
 * Returns the computers that hold or sync a group's files.
 * @param withLoggedIn also those that merely could read the group.
 */
function computersIn(state: State, group: Group, withLoggedIn: boolean): Daemon[] {
  const sharers = state.tallies.sharersIn(group.number).flatMap((id) => state.sharerSets.get(id).values());
  const holders = new Set(sharers.map(({ daemon }) => daemon));
  const isListed = (daemon: Daemon): boolean =>
    holders.has(daemon) ||
    state.keepers.get(group, daemon) !== undefined ||
    daemon.folders.some((folder) => folder.group === group && folder.mode !== 'off') ||
    (withLoggedIn && hasAccess(daemon) && !isRetiredFrom(group, daemon));
  return group.daemons().filter(isListed);
}

function rowOf(state: State, daemon: Daemon, group: Group | null, nowMs: number): TrackedComputer {
  const { user, fingerprint, session } = daemon;
  const [newest] = [...daemon.folders].sort((a, b) => b.seenAt - a.seenAt || compareText(a.id, b.id));
  const online = session?.online ?? false;
  return {
    user_id: user.id,
    fingerprint,
    name: session?.gateway?.name || daemon.name || (newest?.name ?? ''),
    logged_in: session !== null,
    online,
    last_seen: online ? nowMs : Math.max(daemon.seenAt, newest?.seenAt ?? 0, session?.since ?? 0) || user.seenAt,
    state: group && state.keepers.get(group, daemon) ? stateOf(daemon, group) : null,
    ...(user.isStore && { store: true as const }),
    kind: user.isStore ? 'store' : (session?.gateway?.kind ?? 'computer'),
    ...(daemon.version !== '' && { version: daemon.version }),
  };
}

/** Returns the state of the daemon's folder that receives the group's files. An old record may lack it. */
function stateOf(daemon: Daemon, group: Group): FolderState | null {
  const [folder] = receiversOf(daemon, group).sort((a, b) => b.seenAt - a.seenAt || compareText(a.id, b.id));
  if (folder === undefined) return null;
  if (folder.state !== null && folder.state !== 'up_to_date') return folder.state;
  return folder.applied >= (group.tree?.revision ?? 0) ? 'up_to_date' : 'syncing';
}

/**
 * Returns a page of the files that only one computer has, by group and name. The caller must be allowed to retire it.
 */
export function listOnlyCopies(
  state: State,
  actor: Actor,
  { group_id, user_id, fingerprint, after, limit }: ParamsOf<'list_only_copies'>,
  servablePiecesOf = allPiecesServable,
  damagedIn: DamagedIn = () => [],
  viewer: LossViewer = {},
) {
  requirePeopleRules(state, 'Retiring a computer');
  const { daemon: caller } = requireSession(state, actor);
  const group = group_id === null ? null : requireGroupAsMember(state, actor, group_id);
  if (group === null && user_id !== caller.user.id) throw noSuchComputer(null);
  const user =
    group && user_id !== caller.user.id ? requireManagedMember(group, caller.user, user_id).user : caller.user;

  const [afterGroup = '', afterName = ''] = after?.split('/') ?? [];
  const page = new FilePage<File>(limit);
  const isApp = state.appPasswords.withKey(user.id, fingerprint).length > 0;
  // An app password is listed among the computers, but holds no files.
  if (isApp && user.daemons.get(fingerprint) === undefined) return { files: [], next: null };

  const computer = requireComputer(user, fingerprint, group_id);
  const departures = (group ? [group] : [...user.groups].filter((other) => !isRetiredFrom(other, caller)))
    .sort((a, b) => compareText(a.id, b.id))
    .map((left) => ({ group: left, own: [computer] }));
  for (const departure of departures) {
    if (departure.group.id < afterGroup || page.isFull) continue;
    const alone = lostFiles(state, departure, { servablePiecesOf, damagedIn: withReleased(state, damagedIn) });
    page.fill(alone.files(alone.groupId === afterGroup ? nameAfter(afterName) : ''));
  }
  return {
    files: page.rows.map(onlyCopyOf),
    next: page.next((file) => `${file.group.id}/${file.name}`),
    ...(after === null && otherLosses(state, departures, viewer)),
  };
}

/**
 * Returns a page of the files that only the leaving members have, by name. The caller must be the only one, or be
 * allowed to remove them.
 */
export function listLastCopies(
  state: State,
  actor: Actor,
  { group_id, user_id, fingerprint, other_user_ids = [], after, limit }: ParamsOf<'list_last_copies'>,
  servablePiecesOf = allPiecesServable,
  damagedIn: DamagedIn = () => [],
  viewer: LossViewer = {},
) {
  const { daemon, group } = requireMemberIn(state, actor, group_id);
  const caller = daemon.user;
  if (other_user_ids.length > 0) requireMembersNamed(group, caller, [user_id, ...other_user_ids]);
  const user = user_id === caller.id ? caller : requireManagedMember(group, caller, user_id).user;
  const others = other_user_ids.map((id) => requireManagedMember(group, caller, id).user);
  const departure = withOtherLeavers(departureOf(group, user, fingerprint), others);
  // A guest has no department, and does not learn which groups follow which.
  const affected = fingerprint === null && !caller.isGuest ? affectedByLeaving(state, group, [user, ...others]) : [];
  const departures = [departure, ...departuresFrom(affected)];
  const isVisible = (left: Group): boolean => left === group || seesPaths(requireSession(state, actor), left);

  // The cursor of a following group's file begins with that group's id. No name has a slash.
  const [afterGroup = '', afterName = ''] = after?.includes('/') ? after.split('/') : ['', after ?? ''];
  const keyOf = (left: Group): string => (left === group ? '' : left.id);
  const page = new FilePage<File>(limit);
  const lostCounts = new Map<Group, number>();
  for (const each of departures) {
    if (keyOf(each.group) < afterGroup || (page.isFull && after !== null)) continue;
    const alone = lostFiles(state, each, { servablePiecesOf, damagedIn: withReleased(state, damagedIn) });
    if (after === null && each !== departure) lostCounts.set(each.group, alone.count);
    if (page.isFull || !isVisible(each.group)) continue;
    page.fill(alone.files(after && keyOf(each.group) === afterGroup ? nameAfter(afterName) : ''));
  }

  const unnamed = [...lostCounts].reduce((sum, [left, count]) => (isVisible(left) ? sum : sum + count), 0);
  return {
    files: page.rows.map(onlyCopyOf),
    next: page.next((file) => (file.group === group ? file.name : `${file.group.id}/${file.name}`)),
    ...(unnamed > 0 && { unnamed }),
    ...(after === null && otherLosses(state, departures, { ...viewer, seesPaths: isVisible })),
    ...(after === null && alsoOf(affected, lostCounts)),
  };
}

/** Returns a departure for each group that somebody leaves. */
export function departuresFrom(affected: readonly Pick<Affected, 'group' | 'leavers'>[]): Departure[] {
  return affected.flatMap(({ group, leavers: [first, ...others] }) =>
    first ? withOtherLeavers(departureOf(group, first), others) : [],
  );
}

/** Returns the departure of one of a user's computers or, with a null `fingerprint`, of the member. */
export function departureOf(group: Group, user: User, fingerprint: string | null = null): Departure {
  const endsGroup = isLastFullMember(group, user);
  // A spool passes to the group's owner, and so stays while the group does.
  const stays = ({ session }: Daemon): boolean => session?.gateway?.kind === 'spool' && !endsGroup;
  // The store leaves the group with the last member.
  const isLast = fingerprint === null && endsGroup;
  const own = [user, ...(isLast && group.storeMember ? [group.storeMember.user] : [])]
    .flatMap(({ daemons }) => daemons.items())
    .filter((daemon) => (fingerprint === null ? !stays(daemon) : daemon.fingerprint === fingerprint));
  return { group, own, leaver: fingerprint === null ? user : undefined };
}

/** Adds members who leave at the same time. A file that only two leavers have is in neither one's own departure. */
export function withOtherLeavers(departure: Departure, otherLeavers: readonly User[]): Departure {
  const own = [...departure.own, ...otherLeavers.flatMap((user) => departureOf(departure.group, user).own)];
  return { ...departure, own, otherLeavers };
}

/** Previews what these groups lose without the store. */
export function storeCopiesIn(
  state: State,
  groups: Iterable<Group>,
  viewer: LossViewer = {},
  requester?: Departure['requester'],
): StoreCopies {
  const departures = [...groups]
    .sort((a, b) => compareText(a.id, b.id))
    .flatMap((group) => (group.storeMember ? { ...departureOf(group, group.storeMember.user), requester } : []));
  const only_copies: OnlyCopy[] = [];
  let count = 0;
  for (const departure of departures) {
    const alone = lostFiles(state, departure, viewer);
    count += alone.count;
    only_copies.push(...firstFiles(alone, ROWS_WITH_PATHS_MAX - only_copies.length).map(onlyCopyOf));
  }
  return {
    ...(count > 0 && { only_copies }),
    ...(count > only_copies.length && { unnamed: count - only_copies.length }),
    ...otherLosses(state, departures, viewer),
  };
}

/**
 * Extends `damagedIn` with the files whose content a listed holder is still releasing. Their number is unbounded, so no
 * command may call this.
 */
function withReleased(state: State, damagedIn: DamagedIn): DamagedIn {
  return (groupId) => {
    const group = state.groups.get(groupId)!;
    const files = contentsBeingReleased(state, group).flatMap((hash) => [...filesWith(state, group, hash)]);
    return [...damagedIn(groupId), ...files.map(({ name }) => name)];
  };
}

/** Converts a version to its row in a list of versions that have no other copy. */
export function onlyCopyOf({ group, path, version }: File): OnlyCopy {
  return { group_id: group.id, path, version };
}
