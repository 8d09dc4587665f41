// A session's queries (codec/tracker/tracker-rpc.ts). Each is read-only and checks the caller's rights. Listings are
// paged by key: passing a page's `next` as `after` resumes after it, whatever was added or removed meanwhile.

import type { listedFile } from '../../../codec/tracker/file-reads.ts';
import type { GroupStanding } from '../../../codec/tracker/group-rows.ts';
import { type Addition, GROUP_ROWS_MAX, INVITATION_ROWS_MAX } from '../../../codec/tracker/people-api.ts';
import type { PeerInfo } from '../../../codec/tracker/reach.ts';
import type { TrackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import type { Columns, Row } from '../../../codec/wire/columns.ts';
import type { Params } from '../../../codec/wire/rpc-types.ts';
import { archivedField } from '../access/archived.ts';
import { countDepartmentInvitations, followingFieldsOf, revocableInvitations, viaOf } from '../access/departments.ts';
import {
  isGroupManager,
  isRetiredFrom,
  requireFile,
  requireGroup,
  requireManager,
  requireMember,
  requireNotRetired,
  requireSession,
} from '../access/guards.ts';
import { guestField } from '../access/guest-rights.ts';
import { invitationRowOf, isInvitationExhausted } from '../access/open-invitations.ts';
import { isSuspended } from '../access/operator.ts';
import { fromHex } from '../base/bytes.ts';
import type { Actor } from '../log/types.ts';
import type { File } from '../model/entry.ts';
import {
  addressOf,
  type Daemon,
  type Group,
  groupsOf,
  type Invitation,
  keyOfDaemon,
  type Member,
  type User,
} from '../model/records.ts';
import type { Sharer } from '../model/sharers.ts';
import type { State } from '../model/state.ts';
import { hasMissingCopies } from '../tree/folders.ts';
import { walkFlat } from '../tree/walk.ts';
import { countCopiesOn, shownHolders } from './counted-copies.ts';
import { FilePage } from './file-pages.ts';
import { storeProblemField } from './store-problem.ts';
import { hasLeftover, storedField } from './store-queries.ts';

/** A read's parameters, as its schema declares them. The session is in the `Actor`. */
export type ParamsOf<M extends keyof TrackerApi> = Omit<Params<TrackerApi, M>, 'session'>;
/** Selects a page: at most `limit` rows after the key `after`, or from the start if that is null. */
export interface PageParams {
  readonly after: string | null;
  readonly limit: number;
}
export interface GroupParams {
  readonly group_id: string;
}
export interface FileParams extends GroupParams {
  readonly file_name: string;
}

/**
 * Returns how many pieces of a complete share a session's daemon can still serve: null for all, fewer if its file is
 * damaged, 0 if it is gone or changed. This comes from heartbeats, not from the state.
 */
export type ServablePiecesOf = (session: string, groupId: string, fileName: string) => number | null;
/** The default `ServablePiecesOf`, which treats no copy as damaged. */
export const allPiecesServable: ServablePiecesOf = () => null;

/** A page of a file listing, in columnar form. */
export type FileColumns = Columns<Row<typeof listedFile>>;

/** Returns one page of the cluster's groups, with the caller's relation to each. A guest gets only its own. */
export function listGroups(state: State, actor: Actor, { after, limit: requested }: PageParams) {
  const limit = Math.min(requested, GROUP_ROWS_MAX);
  const { user } = requireSession(state, actor).daemon;
  const groups = user.isGuest
    ? groupsOf(user)
        .filter(({ id }) => id > (after ?? ''))
        .slice(0, limit)
    : state.groupsInOrder.page(after, limit);

  return {
    groups: groups.map((group) => ({
      group_id: group.id,
      owner: group.owner.id,
      members: group.members.size,
      standing: standingOf(group, user),
      ...(group.members.get(user.id)?.role === 'admin' && { admin: true }),
      ...state.displayNames.field('group', group.id),
      ...additionOf(state, group.members.get(user.id)),
      ...storedField(state, group),
      ...archivedField(group),
      ...(group.members.get(user.id) && storeProblemField(state, group)),
    })),
    next: nextPageKey(groups, limit, (group) => group.id),
  };
}

/** Returns the field `added`, which names who added the member, if anybody did. */
export function additionOf({ displayNames }: State, member: Member | undefined): { added?: Addition } {
  if (!member?.added) return {};
  const { by, at, through } = member.added;
  const display_name = displayNames.get({ kind: 'user', id: by });
  return { added: { user_id: by || null, display_name, at, ...(through && !member.user.isGuest && { through }) } };
}

/** Rows per page of a group that follows others. The page fits in a frame even if each member has every department. */
const ROWS_WITH_DEPARTMENTS_MAX = 100;

export function listMembers(
  state: State,
  actor: Actor,
  { group_id, after, limit: requested }: PageParams & GroupParams,
) {
  const group = requireGroupAsMember(state, actor, group_id);
  const limit = state.followings.of(group).length > 0 ? Math.min(requested, ROWS_WITH_DEPARTMENTS_MAX) : requested;
  const members = group.members.page(after, limit);
  const isColleague = !requireSession(state, actor).daemon.user.isGuest;
  return {
    members: members.map(({ user, role }) => ({
      user_id: user.id,
      owner: user === group.owner,
      ...(role === 'reader' && { reader: true }),
      ...(role === 'admin' && { admin: true }),
      ...guestField(user),
      ...(isColleague && isSuspended(state, user) && { suspended: true as const }),
      ...(isColleague && user.isLapsed && { lapsed: true as const }),
      online: user.onlineCount > 0,
      ...state.displayNames.field('user', user.id),
      ...(isColleague && viaOf(state, group.members.get(user.id))),
    })),
    created_at: group.createdAt,
    ...(isColleague && followingFieldsOf(state, group)),
    everyone_edits: group.everyoneEdits,
    ...storedField(state, group),
    ...archivedField(group),
    ...storeProblemField(state, group),
    ...(state.version >= RULES_SINCE.store && { is_team: group.tree?.team ?? false }),
    ...(hasLeftover(group) && { was_stored: true as const }),
    next: nextPageKey(members, limit, ({ user }) => user.id),
  };
}

/** Returns one page of a group's pending join requests, for its owner or an admin. */
export function listRequests(state: State, actor: Actor, { group_id, after, limit }: PageParams & GroupParams) {
  const group = requireGroupAsManager(state, actor, group_id);
  const requests = group.requests.page(after, limit);
  return {
    requests: requests.map(({ user, at }) => ({ user_id: user.id, at, ...state.displayNames.field('user', user.id) })),
    next: nextPageKey(requests, limit, (request) => request.user.id),
  };
}

/** Returns a page of the join requests to all groups that the user manages, by group, then by user. */
export function listOwnRequests(state: State, actor: Actor, { after, limit }: PageParams) {
  const { daemon } = requireSession(state, actor);
  const own = managedGroupsOf(daemon).sort((a, b) => (a.id < b.id ? -1 : 1));
  const [afterGroup = '', afterUser = ''] = after?.split('/') ?? [];
  const requests = [];
  for (const group of own) {
    if (group.id < afterGroup) continue;
    const rest = group.requests.page(group.id === afterGroup ? afterUser : null, limit - requests.length);
    for (const { user, at } of rest)
      requests.push({ group_id: group.id, user_id: user.id, at, ...state.displayNames.field('user', user.id) });
    if (requests.length === limit) break;
  }
  return { requests, next: nextPageKey(requests, limit, (row) => `${row.group_id}/${row.user_id}`) };
}

export type InvitationsParams = ParamsOf<'list_invitations'>;

/**
 * Returns a page of usable invitations: the user's own, or all to one group.
 * @param elapsedMs the cluster's current time, since `state.elapsed` advances only when the log is written.
 */
export function listInvitations(
  state: State,
  actor: Actor,
  { group_id, after, limit: requested }: InvitationsParams,
  elapsedMs: number,
  nowMs = 0,
) {
  const limit = Math.min(requested, INVITATION_ROWS_MAX);
  const { daemon } = requireSession(state, actor);
  const into = group_id === null ? null : requireGroupAsManager(state, actor, group_id);
  const all = into === null ? [...daemon.user.invitations.values()] : revocableInvitations(state, into, daemon);
  const isOpen = (invitation: Invitation): boolean => !isInvitationExhausted(invitation, elapsedMs, nowMs);
  const usable = all.filter((invitation) => isOpen(invitation) && (after === null || invitation.id > after));
  const department_invitations = into === null ? 0 : countDepartmentInvitations(state, into, daemon, isOpen);
  const rows = usable.sort((a, b) => (a.id < b.id ? -1 : 1)).slice(0, limit);
  return {
    invitations: rows.map((invitation) => invitationRowOf(state, invitation)),
    ...(department_invitations > 0 && { department_invitations }),
    ...(state.version >= RULES_SINCE.admins && { removals_hold: true }),
    next: nextPageKey(rows, limit, ({ id }) => id),
  };
}

export function listFiles(
  state: State,
  actor: Actor,
  { group_id, after, limit, manifest_hashes }: ParamsOf<'list_files'>,
  servablePiecesOf = allPiecesServable,
) {
  const page = new FilePage<File>(limit);
  for (const file of filesOf(state, requireGroupAsMember(state, actor, group_id), after ?? '')) {
    if (page.isFull) break;
    if (file.name !== after) page.add(file, file.name);
  }

  const files = page.rows;
  const hashes = manifest_hashes && fromHex(files.map(({ content }) => content.manifestHash).join(''));
  const columns: FileColumns = {
    ...fileColumns(files, servablePiecesOf),
    ...(hashes && { manifest_hash: hashes }),
  };
  return { columns, next: page.next((file) => file.name) };
}

/** Yields the listed files by name, starting at `from`. */
export function* filesOf(state: State, group: Group, from = ''): Generator<File> {
  for (const entry of walkFlat(state, group, from, (directory, name) => state.entries.children(directory, name)))
    if (entry.kind === 'file') yield entry as File;
}

/** Returns a file listing by column. There may be 100,000 files, and an object for each would double the time. */
export function fileColumns(files: readonly File[], servablePiecesOf: ServablePiecesOf): FileColumns {
  const treeSizes = files.map(({ treeSize }) => treeSize ?? undefined);
  return {
    file_name: files.map(({ name }) => name),
    ...(treeSizes.some((size) => size !== undefined) && { tree_size: treeSizes }),
    size: files.map(({ content }) => content.size),
    sha1: fromHex(files.map(({ content }) => content.sha1).join('')),
    piece_count: files.map(({ content }) => content.pieceCount),
    seeders: files.map((file) => seedersOnline(file, servablePiecesOf)),
    copies: files.map((file) => copiesOf(file, servablePiecesOf)),
    version: files.map(({ version }) => version),
    publisher: files.map(({ publisher }) => publisher.id),
    changed_at: files.map(({ publishedAt }) => publishedAt),
  };
}

/**
 * Returns a page of the daemons that can serve a file now. The callbacks supply data from heartbeats.
 * @param piecesOf the verified pieces of a daemon with a partial copy.
 * @param openOf whether others can dial the daemon.
 */
export function listSeeders(
  state: State,
  actor: Actor,
  { group_id, file_name, after, limit }: PageParams & FileParams,
  piecesOf: (fingerprint: string) => number,
  servablePiecesOf = allPiecesServable,
  openOf: (session: string) => boolean | null = () => null,
) {
  const file = requireFile(state, requireGroupAsMember(state, actor, group_id), file_name);
  const { user: caller } = requireSession(state, actor).daemon;
  // A guest does not learn what another guest has fetched.
  const isHidden = ({ daemon: { user } }: Sharer): boolean =>
    caller.isGuest && user.isGuest && user !== caller && user.id !== file.by;

  const rows: { share: Sharer; left: number | null }[] = [];
  for (const share of file.sharers.values(after === null ? undefined : sharerKey(after))) {
    if (rows.length === limit) break;
    if (!share.daemon.session?.online || keyOfDaemon(share.daemon) === after || isHidden(share)) continue;
    const left = remainingPiecesOf(file, share, servablePiecesOf);
    if (left !== 0) rows.push({ share, left });
  }
  return {
    seeders: rows.map(({ share: { complete, daemon }, left }) => ({
      user_id: daemon.user.id,
      ...(daemon.user.isStore && { store: true as const }),
      pieces: complete ? (left ?? file.content.pieceCount) : piecesOf(daemon.fingerprint),
      complete: complete && left === null,
      open: openOf(daemon.session!.id),
    })),
    next: nextPageKey(rows, limit, ({ share }) => keyOfDaemon(share.daemon)),
  };
}

/** Returns a page of the caller's sessions, by fingerprint. */
export function listSessions(state: State, actor: Actor, { after, limit }: PageParams) {
  const { user } = requireSession(state, actor).daemon;
  const sessions = [];
  for (const { session, fingerprint } of user.daemons.values(after ?? undefined)) {
    if (sessions.length === limit) break;
    if (session === null || fingerprint === after) continue;
    const { id, online, since } = session;
    sessions.push({ session: id, fingerprint, address: addressOf(session), online, since });
  }
  return { sessions, next: nextPageKey(sessions, limit, ({ fingerprint }) => fingerprint) };
}

/** Returns a sharer's contact details, or null while its daemon is offline or can serve none of the file. */
export function peerInfo(file: File, share: Sharer, servablePiecesOf = allPiecesServable): PeerInfo | null {
  const { session, user, fingerprint } = share.daemon;
  const left = remainingPiecesOf(file, share, servablePiecesOf);
  if (!session?.online || left === 0) return null;
  return { user_id: user.id, fingerprint, address: addressOf(session), complete: share.complete && left === null };
}

/**
 * Returns how many pieces of a damaged complete share remain. Returns null for an intact share or a download in
 * progress.
 */
export function remainingPiecesOf(
  file: File,
  { complete, away, daemon }: Sharer,
  servablePiecesOf: ServablePiecesOf,
): number | null {
  if (away) return 0;
  return complete && daemon.session ? servablePiecesOf(daemon.session.id, file.group.id, file.name) : null;
}

export function requireGroupAsMember(state: State, actor: Actor, groupId: string): Group {
  return requireMemberIn(state, actor, groupId).group;
}

/** Returns the calling daemon and a group that it may use. */
export function requireMemberIn(state: State, actor: Actor, groupId: string): { daemon: Daemon; group: Group } {
  const { daemon } = requireSession(state, actor);
  const group = requireGroup(state, groupId);
  requireMember(group, daemon);
  return { daemon, group };
}

export function requireGroupAsManager(state: State, actor: Actor, groupId: string): Group {
  const { daemon } = requireSession(state, actor);
  const group = requireGroup(state, groupId);
  requireManager(group, daemon.user);
  requireNotRetired(group, daemon);
  return group;
}

/** Returns the groups that the user manages and may use on this computer. */
export function managedGroupsOf(daemon: Daemon): Group[] {
  return [...daemon.user.groups].filter((group) => isGroupManager(group, daemon.user) && !isRetiredFrom(group, daemon));
}

function standingOf(group: Group, user: User): GroupStanding {
  if (group.owner === user) return 'owner';
  if (group.memberOrStore(user.id)) return 'member';
  return group.requests.has(user.id) ? 'requested' : 'none';
}

/** Counts the online daemons that have a complete, undamaged copy of a version. */
export function seedersOnline(file: File, servablePiecesOf: ServablePiecesOf): number {
  let count = 0;
  for (const share of file.sharers.values()) {
    const isServing = share.complete && share.daemon.session?.online && !hasMissingCopies(share.daemon, file.group);
    if (isServing && remainingPiecesOf(file, share, servablePiecesOf) === null) count++;
  }
  return count;
}

/** Counts the computers with a complete copy, online or not. */
export function copiesOf(file: File, servablePiecesOf: ServablePiecesOf): number {
  if (servablePiecesOf === allPiecesServable) return countCopiesOn(file.sharers, file.group);
  return shownHolders(holdersOf(file, servablePiecesOf), file.group).length;
}

/** Reports whether a version has a copy now, or will when a disk returns. The Trash lists such versions. */
export function mayBeRestored(file: File, servablePiecesOf: ServablePiecesOf): boolean {
  return holdersOf(file, servablePiecesOf).length > 0 || file.sharers.values().some(({ away }) => away);
}

/** Returns the daemons with a complete copy, online or not. */
export function holdersOf(file: File, servablePiecesOf: ServablePiecesOf): Daemon[] {
  const holders: Daemon[] = [];
  for (const share of file.sharers.values()) {
    if (share.complete && remainingPiecesOf(file, share, servablePiecesOf) === null) holders.push(share.daemon);
  }
  return holders;
}

/** Returns the cursor of the next page, or null if this page is not full and so is the last. */
export function nextPageKey<T>(rows: readonly T[], limit: number, keyOf: (row: T) => string): string | null {
  const last = rows[rows.length - 1];
  return last === undefined || rows.length < limit ? null : keyOf(last);
}

function sharerKey(text: string): { user: { id: string }; fingerprint: string } {
  const cut = text.indexOf('/');
  return { user: { id: text.slice(0, Math.max(cut, 0)) }, fingerprint: text.slice(cut + 1) };
}
