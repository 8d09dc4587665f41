// The lifecycle of a link. The log has only hashes of its secret and password.
//
//   active ──revoked, expired, its maker lost the right, or its content was purged──▶ ended
//    │  ▲                                                                               ▲
//    │  └──resumed──┐                                                                   │
//    └──────────▶ suspended ────────────────────the same causes─────────────────────────┘
//
// Since rules 12, an expired link ends only for its visitors at first, and can be extended for EXPIRED_LINK_DAYS.
//
// A link that shows later content or takes uploads is suspended when its computer is retired, when its maker's password
// is reset, and in a recovery. Every link is suspended when its maker is suspended or removed, or its computer is
// reported as stolen. link-targets.ts handles a deleted, moved or replaced entry.

import { MtError, withCommand } from '../../../../codec/errors.ts';
import { fileNameOfPath, isBelow } from '../../../../codec/group-path.ts';
import { printable } from '../../../../codec/ids.ts';
import { EXPIRED_LINK_DAYS, LINKS_PER_GROUP_MAX, LINKS_PER_USER_MAX } from '../../../../codec/limits.ts';
import { DAY_MS } from '../../../../codec/time.ts';
import { LINK_ID_LENGTH, type LinkMode, type SuspendedLinks } from '../../../../codec/tracker/link-api.ts';
import { RULES_SINCE } from '../../../../codec/versions.ts';
import { countFailure, requireNotThrottled } from '../../access/attempts.ts';
import { isGroupManager, mayCreateLink, requireManager, userOrOwner } from '../../access/guards.ts';
import { isSuspended } from '../../access/operator.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import { toHex } from '../../base/bytes.ts';
import { EXPIRED_PER_COMMAND_MAX } from '../../base/limits.ts';
import type { LinkEnd } from '../../log/types.ts';
import { isPastDate } from '../../model/clock.ts';
import { Link } from '../../model/gateway-records.ts';
import { type Daemon, type Group, groupsOf, type User } from '../../model/records.ts';
import type { Span } from '../../model/spans.ts';
import type { State } from '../../model/state.ts';
import { changeTree } from '../../model/tree-records.ts';
import { requireLinkIn } from '../../queries/link-queries.ts';
import { countUnexpired, linksOf } from '../../queries/offboarding.ts';
import { findEntry } from '../../queries/path-queries.ts';
import { linksEndedBy, linksShowing } from '../../tree/link-losses.ts';
import { narrowScope, onlyAt, wholeTree } from '../../tree/path-history.ts';
import { storedPassword } from '../accounts/accounts.ts';
import { endSession } from '../accounts/end-session.ts';
import { revokeLoginCodes } from '../accounts/login-codes.ts';
import { revokeAppPasswords } from '../accounts/revoke-app-passwords.ts';
import { requireCallerInGroup } from '../files/files.ts';
import { forgetGatewayKey, recordGatewayKey, requireGatewayUrl } from './gateway-keys.ts';

/**
 * The entry ids that a restore skips. Lost commits have used some, and a folder would take a new directory for one of
 * those.
 */
const LOST_IDS = 2 ** 24;

export const linkRules = {
  create_link(tx, { group_id, path, mode, life_ms, password, live, hidden = false, title = '', note = '', ...link }) {
    const { state } = tx;
    const isRecorded = state.version >= RULES_SINCE.liveLinks;
    if (live && mode === 'fixed') throw new MtError('INVALID_ARGUMENT', 'A link to one version cannot be live');
    const { group, daemon } = requireCallerInGroup(tx, group_id);
    const maker = daemon.user;
    requireRightToLink(state, group, maker);
    const isDirectory = requireLinkable(tx, group, path, mode);

    const url = requireGatewayUrl(state, 'A link');

    const secretHash = toHex(link.secret_hash);
    const id = secretHash.slice(0, LINK_ID_LENGTH);
    if (state.gateway.links.has(id)) throw new MtError('PROTOCOL', 'This link id is in use');
    const terms = {
      id,
      group,
      maker,
      secretHash,
      fingerprint: link.fingerprint,
      path,
      isDirectory,
      mode,
      revision: group.tree?.revision ?? 0,
      endsAt: tx.elapsed + life_ms,
      expiresAt: tx.now + life_ms,
      filesMax: link.files_max,
      bytesMax: link.bytes_max,
      password: password && storedPassword(password, 0),
      isLive: live === true,
      computer: isRecorded ? daemon.fingerprint : '',
      title,
      note,
      showsHidden: hidden,
    };

    dropExpiredIfFull(state, group);
    state.gateway.addLink(new Link(terms));
    tx.emit({ type: 'link_made', link_id: id, group_id, user_id: maker.id, file_name: fileNameOfPath(path) });
    return { link_id: id, expires_at: terms.expiresAt, gateway_url: url };
  },

  /** Counts a wrong link password, and always throws, like `login_failed`. */
  unlock_failed(tx, { link_id, remote, visitor }) {
    const attempt = { userId: `/${link_id}`, fingerprint: tx.actor.fingerprint!, remote, visitor };
    requireNotThrottled(tx.state, attempt);
    countFailure(tx.state, attempt);
    throw new MtError('BAD_CREDENTIALS', 'The password is wrong');
  },

  revoke_link(tx, { group_id, link_id }) {
    endLink(tx, requireManagedLink(tx, group_id, link_id, 'revoke'), 'revoked');
  },

  /** Postpones a link's expiry, also one that has passed. A suspended link stays suspended. */
  extend_link(tx, { group_id, link_id, life_ms }) {
    const link = requireManagedLink(tx, group_id, link_id, 'extend');
    const { endsAt, expiresAt, group, maker, path } = link.terms;
    // An expired link keeps its record until the leader logs `expire`.
    if (tx.state.version < RULES_SINCE.expiredLinks && (endsAt <= tx.elapsed || isPastDate(link.terms, tx.now)))
      throw new MtError('NO_SUCH_LINK', `The link ${link_id} has expired`, 'Make a new link.');
    if (link.isExpired) requireRightToLink(tx.state, group, maker);
    const expires_at = tx.now + life_ms;
    if (expires_at < expiresAt && !link.isExpired) {
      const advice = 'The days count from now, so give more of them.';
      throw new MtError('INVALID_ARGUMENT', `The link ${link_id} already lasts longer than that`, advice);
    }
    tx.state.gateway.setExpiry(link, { endsAt: tx.elapsed + life_ms, expiresAt: expires_at, isExpired: false });
    const file_name = fileNameOfPath(path);
    tx.emit({ type: 'link_extended', link_id, group_id, user_id: maker.id, file_name, expires_at });
    return { expires_at };
  },

  set_link_hidden(tx, { group_id, link_id, hidden }) {
    const { state } = tx;
    const link = requireManagedLink(tx, group_id, link_id, 'change');
    const { group, mode, path, showsHidden } = link.terms;
    if (mode === 'upload') throw new MtError('INVALID_ARGUMENT', `The link ${link_id} takes files, and shows none`);
    if (showsHidden === hidden) return;
    state.gateway.changeTerms(link, { showsHidden: hidden });
    // Its archives change, as with a purge. A new revision gives them new URLs, so that no download joins two of them.
    if (group.tree) {
      changeTree(state, group.tree, { revision: tx.index });
      state.gateway.setLosses(link, { purged: tx.index });
    }
    tx.emit({ type: 'link_made', link_id, group_id, user_id: tx.by!, file_name: fileNameOfPath(path) });
  },

  /** Resumes a suspended link, and binds it to the entry at its last path. A fixed link keeps its version. */
  resume_link(tx, { group_id, link_id, entry }) {
    const { state } = tx;
    const link = requireManagedLink(tx, group_id, link_id, 'resume');
    if (link.suspension === null) return;
    const { group, path, mode, maker } = link.terms;
    const { user, fingerprint } = tx.session().daemon;
    // Its visitors read as its maker, and nothing may act as a suspended account.
    const isTakenOver = isSuspended(state, maker);
    if (isTakenOver) requireRightToLink(state, group, user, 0);
    else if (maker.isLapsed)
      throw new MtError('FORBIDDEN', `${maker.id} made this link, and must sign on first`, 'Or make a new link.');
    if (mode !== 'fixed') state.gateway.bind(link, { path, isDirectory: requireSeen(tx, link, entry) });
    if (isTakenOver) state.gateway.setMaker(link, user, fingerprint);
    // The link now depends on this computer too, or on this one alone if the original was retired.
    else if (user === maker && ![fingerprint, ''].includes(link.terms.computer))
      state.gateway.changeTerms(link, { computer: link.doubt === 'retired' ? fingerprint : '' });
    state.records.change(link, { loss: null, doubt: null });
    tx.emit({ type: 'link_made', link_id, group_id, user_id: tx.by!, file_name: fileNameOfPath(path) });
  },

  /**
   * Suspends links and revokes app passwords and login codes after a restore. Any of them may have been revoked since
   * the backup, or had its entry replaced. Folders may have changes to republish, so none counts as up to date, and `mt
   * wait` waits for them before a link is resumed.
   */
  suspend_links(tx) {
    for (const folder of tx.state.folders.values()) tx.state.records.change(folder, { applied: 0 });
    // The time makes two restores of one backup give out different ids.
    const skipped = LOST_IDS + (tx.now % LOST_IDS);
    for (const { tree } of tx.state.groups.values())
      if (tree) changeTree(tx.state, tree, { lastId: tree.lastId + skipped });
    revokeAppPasswords(tx, tx.state.appPasswords.all());
    revokeLoginCodes(tx.state, tx.state.factors.allCodes());
    // A link that a thief may have made must not look as if only the restore had suspended it.
    const keepsDoubt = tx.state.version >= RULES_SINCE.suspensionCauses;
    for (const link of tx.state.gateway.linksByExpiry.values())
      if (link.terms.mode !== 'fixed') suspendLink(tx, link, { doubt: (keepsDoubt && link.doubt) || 'recovered' });
  },

  allow_links(tx, { group_id, allow }) {
    const { group, daemon } = requireCallerInGroup(tx, group_id);
    requireManager(group, daemon.user);
    tx.state.gateway.setMakers(group_id, allow);
    tx.emit({ type: 'links_allowed', group_id, allow });
  },

  set_gateway_url(tx, { url, key }) {
    if (url === null) forgetGatewayKey(tx.state, null);
    else if (key !== undefined) recordGatewayKey(tx.state, key);
    tx.state.gateway.setUrl(url);
    tx.emit({ type: 'gateway_changed', url });
  },
} satisfies Partial<Rules>;

/**
 * Permanently revokes the links whose makers have lost the right to create links. Runs after each command, so that the
 * membership rules need not handle links.
 */
export function revokeUnauthorizedLinks(tx: Transaction): void {
  const { state } = tx;
  for (const event of [...tx.events]) {
    if (event.type === 'group_ended') state.gateway.setMakers(event.group_id, 'members');
    if (event.type === 'group_ended' && state.gateway.url !== null) state.gateway.setLastPurge(tx.index);
    if (!CHANGES_OF_RIGHTS.has(event.type) || !('group_id' in event)) continue;
    for (const link of state.gateway.linksIn(event.group_id!)) {
      if (!mayCreateLink(state, link.terms.group, link.terms.maker)) endLink(tx, link, 'forfeited');
    }
  }
}

/** Suspends the links that this computer has made, or may have made. @param group null: in all of its user's groups. */
export function suspendLinksOf(
  tx: Transaction,
  daemon: Daemon,
  group: Group | null,
): { suspended_links?: SuspendedLinks } {
  if (tx.state.version < RULES_SINCE.liveLinks) return {};
  const { user, fingerprint } = daemon;
  const links = openLinksOf(tx.state, user, group).filter(({ terms }) => [fingerprint, ''].includes(terms.computer));
  for (const link of links) suspendLink(tx, link, { doubt: 'retired' });
  const suspended_links = links
    .filter(({ isExpired }) => !isExpired)
    .map(({ terms }) => ({ group_id: terms.group.id, link_id: terms.id }));
  return suspended_links.length === 0 ? {} : { suspended_links };
}

/**
 * Suspends a user's non-fixed links after a password reset, since an attacker may have created them. Returns their
 * number.
 */
export function suspendLinksOfUser(tx: Transaction, user: User): number {
  const links = openLinksOf(tx.state, user, null);
  for (const link of links) suspendLink(tx, link, { doubt: 'retired' });
  return countUnexpired(links);
}

/** Returns the user's links that show later content or take uploads. @param group null for all of the user's groups. */
function openLinksOf(state: State, user: User, group: Group | null): Link[] {
  return linksOf(state, user, group ? [group] : groupsOf(user)).filter(({ terms }) => terms.mode !== 'fixed');
}

/**
 * Revokes the links at or below a purged path, which must not show whatever takes that name later. A fixed link is also
 * revoked if its entry was purged under a later name.
 * @param purged null if the path stays, and only earlier versions are purged.
 * @param spans the spans whose contents are purged.
 */
export function revokePurgedLinks(tx: Transaction, group: Group, purged: string | null, spans: readonly Span[]): void {
  const { state } = tx;
  const { gateway } = state;
  gateway.setLastPurge(tx.index);
  const isPurged = (path: string): boolean => purged !== null && (path === purged || isBelow(path, purged));
  const ended = linksEndedBy(state, group, spans);
  const touched = new Set(linksShowing(state, group, spans).map(({ link }) => link));
  for (const link of gateway.linksIn(group.id)) {
    const paths = [link.terms.path, ...(touched.has(link) ? presentPathsOf(state, link) : [])];
    if (ended.has(link) || paths.some(isPurged)) endLink(tx, link, 'purged');
    else if (touched.has(link)) gateway.setLosses(link, { purged: tx.index });
  }
}

/** Returns the present paths of the directory that a fixed link shows. */
function presentPathsOf(state: State, { terms: { group, mode, path, revision } }: Link): string[] {
  if (mode !== 'fixed') return [];
  const { stays } = narrowScope(state, wholeTree(state, group), path, onlyAt(revision));
  return stays.map(({ dir }) => dir.prefix.slice(0, -1));
}

const CHANGES_OF_RIGHTS: ReadonlySet<string> = new Set([
  'member_left',
  'role_changed',
  'owner_changed',
  'links_allowed',
]);

/** Reports whether any link or gateway session has passed its expiry. */
export function isExpiryDue({ gateway }: State, elapsedMs: number): boolean {
  const [link] = gateway.linksByExpiry.values();
  const [session] = gateway.sessionsByExpiry.values();
  return Math.min(link?.terms.endsAt ?? Infinity, session?.gateway?.endsAt ?? Infinity) <= elapsedMs;
}

/** Removes expired links and browser sessions. */
export function expireLinksAndBrowsers(tx: Transaction): void {
  const { state } = tx;
  for (let count = 0; count < EXPIRED_PER_COMMAND_MAX && isExpiryDue(state, tx.elapsed); count++) {
    const [link] = state.gateway.linksByExpiry.values();
    const [session] = state.gateway.sessionsByExpiry.values();
    if (link && link.terms.endsAt <= tx.elapsed) expireLink(tx, link);
    else endSession(tx, session!, 'revoked');
  }
}

function expireLink(tx: Transaction, link: Link): void {
  if (link.isExpired || tx.state.version < RULES_SINCE.expiredLinks) return endLink(tx, link, 'expired');
  const { endsAt, expiresAt } = link.terms;
  tx.state.gateway.setExpiry(link, { endsAt: endsAt + EXPIRED_LINK_DAYS * DAY_MS, expiresAt, isExpired: true });
  emitLinkEnded(tx, link, 'expired');
}

/** Deletes the group's longest expired link if the group has no room for another record. */
function dropExpiredIfFull({ gateway }: State, group: Group): void {
  const links = gateway.linksIn(group.id);
  if (links.length < LINKS_PER_GROUP_MAX) return;
  const [oldest] = links.filter(({ isExpired }) => isExpired).sort((a, b) => a.terms.endsAt - b.terms.endsAt);
  gateway.removeLink(oldest!);
}

/** Deletes a public link, and emits an event with the reason. */
export function endLink(tx: Transaction, link: Link, reason: LinkEnd): void {
  tx.state.gateway.removeLink(link);
  if (!link.isExpired || reason === 'revoked') emitLinkEnded(tx, link, reason);
}

export function suspendLink(tx: Transaction, link: Link, cause: Partial<Pick<Link, 'loss' | 'doubt'>>): void {
  if (link.isOpen) emitLinkEnded(tx, link, 'suspended');
  tx.state.records.change(link, cause);
}

/**
 * Suspends a removed user's link and transfers it to the group's owner, who decides on it, since outsiders may rely on
 * it. If the group was deleted, the link is forfeited after the command.
 */
export function passToOwner(tx: Transaction, link: Link): void {
  const { group } = link.terms;
  if (group.members.size === 0) return;
  suspendLink(tx, link, { doubt: 'retired' });
  tx.state.gateway.setMaker(link, group.owner, '');
}

function emitLinkEnded(tx: Transaction, { terms }: Link, reason: LinkEnd): void {
  const { id, group, maker, fingerprint, path } = terms;
  const about = { link_id: id, group_id: group.id, file_name: fileNameOfPath(path) };
  tx.emit({ type: 'link_ended', ...about, maker: maker.id, fingerprint, reason });
}

/** Returns the link if the caller created it or manages its group. @throws MtError NO_SUCH_LINK, FORBIDDEN */
function requireManagedLink(
  tx: Transaction,
  groupId: string,
  linkId: string,
  verb: 'revoke' | 'resume' | 'extend' | 'change',
): Link {
  const { group, daemon } = requireCallerInGroup(tx, groupId);
  const link = requireLinkIn(tx.state, group, linkId);
  const { maker } = link.terms;
  if (maker === daemon.user || isGroupManager(group, daemon.user)) return link;
  const message = `Only ${maker.id}, who made this link, and the owner or an admin of ${groupId} can ${verb} it`;
  throw new MtError('FORBIDDEN', message, `Ask ${userOrOwner(maker.id, group)}.`);
}

/**
 * Checks that the link's path has the entry that the caller saw, and returns whether it is a directory.
 * @throws MtError VERSION_CONFLICT
 */
function requireSeen(tx: Transaction, { terms: { group, path, mode } }: Link, entry: number): boolean {
  const isDirectory = requireLinkable(tx, group, path, mode);
  if (path === '' || tx.state.entries.at(group, path)!.id === entry) return isDirectory;
  throw new MtError('VERSION_CONFLICT', `Something else is at "${path}" now`, 'Look at it, and resume the link again.');
}

/**
 * Throws FORBIDDEN unless the user may have another link in the group.
 * @param addedCount how many links the group gains.
 */
function requireRightToLink(state: State, group: Group, user: User, addedCount = 1): void {
  const { gateway } = state;
  if (!mayCreateLink(state, group, user)) {
    const who = gateway.makersIn(group.id) === 'nobody' ? 'Nobody may' : 'Only the owner and admins may';
    const advice = withCommand(
      `Its owner, ${group.owner.id}, can change that: `,
      `mt link ${group.id} --allow members`,
    );
    throw new MtError('FORBIDDEN', `${who} make links in ${group.id}`, advice);
  }
  const hasUserRoom =
    gateway.linkCountOf(user) < LINKS_PER_USER_MAX || countUnexpired(linksOf(state, user)) < LINKS_PER_USER_MAX;
  if (hasUserRoom && countUnexpired(gateway.linksIn(group.id)) + addedCount <= LINKS_PER_GROUP_MAX) return;
  throw new MtError(
    'FORBIDDEN',
    `A group may have ${LINKS_PER_GROUP_MAX} links, and a user ${LINKS_PER_USER_MAX}`,
    withCommand('Revoke one: ', `mt link ${group.id} --revoke <link_id>`),
  );
}

/**
 * Checks that a link of this mode can point to the path, and returns whether visitors see a directory.
 * @throws MtError NO_SUCH_FILE, INVALID_ARGUMENT
 */
function requireLinkable(tx: Transaction, group: Group, path: string, mode: LinkMode): boolean {
  if (path === '') return true;
  const { entry } = findEntry(tx.state, tx.actor, { group_id: group.id, path, revision: null });
  if (entry === null || (entry.kind === 'file' && entry.path !== path)) {
    const message = `${group.id} has no file or directory "${printable(path)}"`;
    throw new MtError('NO_SUCH_FILE', message, withCommand('If it is new, let it sync first: ', `mt wait ${group.id}`));
  }
  if (entry.kind === 'link') {
    throw new MtError('INVALID_ARGUMENT', `"${entry.path}" is a symbolic link`, 'Name the path that it leads to.');
  }
  // A ticket grants a whole content.
  if (entry.kind === 'bundle' && (entry.path !== path || mode === 'upload')) {
    const message = `"${entry.path}" was shared as one item, so a link can only show all of it`;
    throw new MtError('INVALID_ARGUMENT', message, withCommand('Link to that directory, without ', '--upload', '.'));
  }
  if (entry.kind === 'file' && mode === 'upload') {
    throw new MtError('INVALID_ARGUMENT', `"${path}" is a file, and uploads need a directory`, 'Name a directory.');
  }
  return entry.kind !== 'file';
}
