// A visitor's queries through a link (codec/tracker/gateway-rpc.ts). They run as the link's maker, confined to the
// paths, revisions and contents that the link shows. The gateway confines visitors too, but anyone with a secret can
// call the trackers directly.

import { MtError } from '../../../codec/errors.ts';
import { isBelow, leafName, pathOfFileName, pathProblem } from '../../../codec/group-path.ts';
import type { LinkView } from '../../../codec/tracker/gateway-rpc.ts';
import { isHiddenBelow, LINK_ID_LENGTH, unknownLinkError } from '../../../codec/tracker/link-api.ts';
import type { PathRow } from '../../../codec/tracker/path-rpc.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { fromHex, toHex } from '../base/bytes.ts';
import { isPastDate } from '../model/clock.ts';
import type { Entry } from '../model/entry.ts';
import type { Link, LinkTerms } from '../model/gateway-records.ts';
import type { Group } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { lossesOf } from '../tree/link-losses.ts';
import {
  flatPrefixAt,
  narrowScope,
  onlyAt,
  type PathState,
  pathsOf,
  recordsOfPath,
  since,
  spanAt,
  stateAt,
  stateOfPath,
  wholeTree,
} from '../tree/path-history.ts';
import { GuestView } from './guest-view.ts';
import type { ContentParams } from './locating.ts';
import { detailsOf, directoryIn, entryIn } from './path-queries.ts';
import { isUsed } from './purge-plan.ts';
import { allPiecesServable, type ParamsOf } from './queries.ts';
import { isBundle, sourceOf } from './timeline-queries.ts';

/** The scope that confines a read: a link, or an app password presented as a link (app-queries.ts). */
export interface LinkScope {
  readonly terms: Pick<
    LinkTerms,
    'id' | 'group' | 'maker' | 'fingerprint' | 'mode' | 'path' | 'isDirectory' | 'revision' | 'showsHidden'
  >;
  /** Its listings are complete, or fail. */
  readonly isSnapshot?: boolean;
}

/** Returns the group's link with this id. @throws MtError NO_SUCH_LINK */
export function requireLinkIn(state: State, group: Group, linkId: string): Link {
  const link = state.gateway.links.get(linkId);
  if (link?.terms.group === group) return link;
  throw unknownLinkError(group.id, linkId);
}

/**
 * Authenticates a link by its secret.
 * @param secretHash in hex.
 * @throws MtError NO_SUCH_LINK, whether it is wrong, expired, revoked or suspended.
 */
export function requireLink(state: State, secretHash: string, elapsedMs: number, nowMs = 0): Link {
  const link = findLink(state, secretHash, elapsedMs);
  if (link && !isPastDate(link.terms, nowMs)) return link;
  throw noSuchLink();
}

/** Returns the public link with this secret hash, or null if it is unknown, expired or suspended. */
export function findLink(state: State, secretHash: string, elapsedMs: number): Link | null {
  const link = state.gateway.links.get(secretHash.slice(0, LINK_ID_LENGTH));
  const isOpen = link?.terms.secretHash === secretHash && link.terms.endsAt > elapsedMs && link.isOpen;
  return isOpen && !link.terms.maker.isLapsed ? link : null;
}

export function noSuchLink(): MtError {
  return new MtError('NO_SUCH_LINK', 'This link does not exist or has ended', 'Ask its sender for a new one.');
}

/** Describes a link for its visitor. @throws MtError NO_SUCH_LINK while its path has no entry of the expected kind. */
export function linkViewOf(state: State, link: Link): LinkView {
  const { id, maker, group, path, mode, revision, expiresAt, filesMax, bytesMax, title, note } = link.terms;
  requireTarget(state, link, revisionFor(link, null));

  const { tree } = group;
  const { isPartial, purged } = lossesOf(state, link);
  const rules = tree?.rules.map(({ pattern }) => pattern) ?? [];
  const room = { files: filesMax - link.files, bytes: bytesMax - link.bytes, team: tree?.team ?? false, rules };
  return {
    link_id: id,
    user_id: maker.id,
    group_id: group.id,
    path,
    mode,
    expires_at: expiresAt,
    revision: mode === 'fixed' ? revision : null,
    is_partial: isPartial,
    ...(mode === 'upload' && group.isArchived && { is_closed: true }),
    ...(mode === 'upload' && showsUploads(state, link) && { is_shown: true }),
    ...(mode === 'upload' && state.version >= RULES_SINCE.visitorDirectories && { takes_directories: true }),
    ...(mode === 'upload' && state.version >= RULES_SINCE.visitorNames && { takes_names: true }),
    ...(purged > 0 && { purged }),
    ...(title && { title }),
    ...(note && { note }),
    ...(state.gateway.logo && { logo_id: state.gateway.logo.id }),
    names: {
      maker: state.displayNames.get({ kind: 'user', id: maker.id }),
      server: state.displayNames.get({ kind: 'server' }),
      group: path === '' && mode !== 'upload' ? state.displayNames.get({ kind: 'group', id: group.id }) : null,
    },
    room: mode === 'upload' ? room : null,
  };
}

/** Reports whether another link shows what arrives through this one, or will once it is resumed. */
function showsUploads({ gateway }: State, { terms: { group, path } }: Link): boolean {
  return gateway.linksIn(group.id).some((other) => {
    const { mode, path: root } = other.terms;
    return mode === 'newest' && !other.isExpired && (path === root || isBelow(path, root)) && !isHidden(other, path);
  });
}

type PathParams = Omit<ParamsOf<'find_entry'>, 'group_id'>;

/** Looks up a path for a link's visitor, within the paths and revisions that the link exposes. */
export function findLinkEntry(
  state: State,
  link: LinkScope,
  { path, revision: wanted, detailed }: PathParams,
  servablePiecesOf = allPiecesServable,
) {
  const revision = requireShown(state, link, path, wanted);
  const entry = entryIn(state, link.terms.group, path, revision, detailsOf({ detailed }, servablePiecesOf));
  const isShown = entry !== null && !isHidden(link, path) && !isDeletedAt(state, link, entry.path, path);
  return { revision, entry: isShown ? forVisitors(state, link, entry) : null };
}

/** Returns one page of a directory for a link's visitor, within what the link exposes. */
export function listLinkDirectory(
  state: State,
  link: LinkScope,
  params: PathParams & { readonly from: string | null },
  servablePiecesOf = allPiecesServable,
) {
  const revision = requireShown(state, link, params.path, params.revision);
  if (isHidden(link, params.path)) throw outside();
  const { group, maker } = link.terms;
  // No page begins at a hidden name, and the counts of such pages would spell those names. `0` follows the dot.
  const from = !link.terms.showsHidden && leafName(params.from ?? '').startsWith('.') ? '0' : params.from;
  const left_out = { hidden: 0, deleted: 0 };
  // A guest makes no links, but has app passwords.
  const guest = maker.isGuest ? new GuestView(state, group.members.get(maker.id)!) : null;
  const { entries, next } = directoryIn(
    state,
    group,
    { ...params, from, revision, guest },
    detailsOf(params, servablePiecesOf),
    (records) => {
      const held = stateAt(records, revision);
      const reason = held && (isHidden(link, held.path) ? 'hidden' : isDeleted(state, link, held) && 'deleted');
      if (reason) left_out[reason]++;
      return Boolean(reason);
    },
  );
  if (link.isSnapshot) requireNothingBelowFiles(state, group, { path: params.path, revision }, entries);
  const isComplete = left_out.hidden + left_out.deleted === 0;
  const rows = entries.map((row) => forVisitors(state, link, row));
  return { revision, entries: rows, next, ...(!isComplete && { left_out }) };
}

/** Reports whether the link leaves out this path for a name that begins with a dot. */
export function isHidden({ terms }: LinkScope, path: string): boolean {
  return !terms.showsHidden && isHiddenBelow(path, terms.path);
}

/**
 * Reports whether a fixed link withholds an entry, because the group has nothing with its id and nothing at its path. A
 * directory stays, since its files may have moved out of it, and so does a bundle that has become one. It also
 * withholds a purged version of a file that stays, which would fail the download of its whole directory.
 */
export function isDeleted(state: State, link: LinkScope, { kind, id, path, content }: PathState): boolean {
  const { group, mode } = link.terms;
  if (mode !== 'fixed' || link.isSnapshot || kind === 'directory') return false;
  if (kind === 'file' && state.purges.hasContent(group, content) && !isUsed(state, group, content)) return true;
  if (state.entries.withId(group, id) || state.entries.at(group, path)) return false;
  return !(kind === 'file' && isBundle(state, group, content) && isUnpacked(state, link, path));
}

/** As `isDeleted`, for `path`, which is the entry at `entryPath` or is inside that bundle. */
function isDeletedAt(state: State, link: LinkScope, entryPath: string, path: string): boolean {
  const { group, mode, revision } = link.terms;
  if (mode !== 'fixed') return false;
  if (isDeleted(state, link, stateOfPath(state, group, entryPath, revision)!)) return true;
  const home = path !== entryPath && unpackedHomeOf(state, link, entryPath);
  if (!home) return false;

  // A bundle's files got their ids when it was unpacked.
  const { now, spans } = recordsOfPath(state, group, home.path + path.slice(entryPath.length), since(home.revision));
  return !now && !spans.some(({ kind, id }) => kind !== 'removed' && state.entries.withId(group, id));
}

/** Reports whether a directory has succeeded the bundle that a fixed link shows at this path, under any later name. */
function isUnpacked(state: State, link: LinkScope, path: string): boolean {
  return unpackedHomeOf(state, link, path) !== null;
}

/** Returns the path that such a directory has had, and from which revision on; null if there is none. */
function unpackedHomeOf(
  state: State,
  { terms: { group, mode, revision }, isSnapshot }: LinkScope,
  path: string,
): { path: string; revision: number } | null {
  if (mode !== 'fixed' || isSnapshot) return null;
  const remains = (held: PathState | null) => held?.kind === 'directory' && state.entries.withId(group, held.id);

  // The bundle may have moved first. An unpacking removes it and creates the directory in one commit.
  const id = stateOfPath(state, group, path, revision)?.id;
  const last = id && !state.entries.withId(group, id) && state.spans.ofEntry(group, id, Number.MAX_SAFE_INTEGER);
  if (last) {
    const home = {
      path: pathOfFileName(flatPrefixAt(state, state.directories.get(last.dir), last.ended) + last.name),
      revision: last.ended,
    };
    if (home.path !== path && remains(stateOfPath(state, group, home.path, home.revision))) return home;
  }

  const { now, spans } = recordsOfPath(state, group, path, since(revision));
  const isSucceeded = now && now.kind !== 'removed' ? now.kind === 'directory' : spans.some(remains);
  return isSucceeded ? { path, revision } : null;
}

/**
 * Returns the bundle that has replaced the one that a fixed link shows at this path. The gateway reads its index, and
 * no visitor may, so there is none until the cluster records its gateways.
 */
function successorOf(state: State, { terms, isSnapshot }: LinkScope, path: string): Entry | undefined {
  const { group, mode, revision } = terms;
  if (mode !== 'fixed' || isSnapshot || state.gateway.keys === null) return undefined;
  const shown = stateOfPath(state, group, path, revision);
  if (shown?.kind !== 'file') return undefined;
  const now = state.entries.withId(group, shown.id) ?? state.entries.at(group, path);
  return now?.kind === 'file' && now.treeSize !== null && now.content.manifestHash !== shown.content ? now : undefined;
}

/** Reports whether only a gateway can keep a part of this file from visitors, since a ticket grants a whole bundle. */
export function needsScreening(state: State, link: LinkScope, fileName: string, hash: Uint8Array): boolean {
  if (!isBundle(state, link.terms.group, toHex(hash))) return false;
  const path = pathOfFileName(fileName);
  return !link.terms.showsHidden || isUnpacked(state, link, path) || successorOf(state, link, path) !== undefined;
}

/**
 * Throws FORBIDDEN if one of a directory's files has entries below its path, which a walk would miss. Single shares can
 * create both `a` and `a/b`.
 */
function requireNothingBelowFiles(
  state: State,
  group: Group,
  { path, revision }: { readonly path: string; readonly revision: number },
  rows: readonly PathRow[],
): void {
  const window = onlyAt(revision);
  const directory = narrowScope(state, wholeTree(state, group), path, window);
  for (const file of rows.filter(({ kind }) => kind !== 'directory')) {
    const below = narrowScope(state, directory, file.path, window);
    if (below.stays.length === 0) continue;
    for (const records of pathsOf(state, below, window, '')) {
      if (stateAt(records, revision) === null) continue;
      const message = `The snapshot has both a file and a directory named "${file.path}"`;
      throw new MtError('FORBIDDEN', message, 'Remove one of them, and take a new snapshot.');
    }
  }
}

/**
 * Returns the parameters for locating a link's content as its maker. Mode `newest` allows any content that the path has
 * had since the link was created, so that a download survives a new version.
 * @throws MtError NO_SUCH_FILE, NO_SEEDERS
 */
export function linkContent(state: State, link: LinkScope, fileName: string, hash: Uint8Array): ContentParams {
  const { group, mode, revision } = link.terms;
  const path = pathOfFileName(fileName);
  requireShown(state, link, path, null);
  const successor = isHidden(link, path) ? undefined : successorOf(state, link, path);
  if (successor?.content.manifestHash === toHex(hash))
    return { group_id: group.id, file_name: successor.name, manifest_hash: hash };

  const records = recordsOfPath(state, group, path, since(revision));
  const shown = mode === 'fixed' ? [stateAt(records, revision)] : [records.now, ...records.spans];
  const held = shown.find((candidate) => candidate?.kind === 'file' && candidate.content === toHex(hash));
  if (!held || isHidden(link, path) || isDeleted(state, link, held)) throw outside();
  // After thinning, the span holds an older version than the one that was shared.
  const isThinned = mode === 'fixed' && (spanAt(records, revision)?.exactUntil ?? Infinity) <= revision;
  const source = isThinned ? undefined : sourceOf(state, group, held);
  if (source === undefined) throw new MtError('NO_SEEDERS', 'No computer has this version any more');
  return { group_id: group.id, file_name: source.name, manifest_hash: hash };
}

/** Returns the revision to read, if the path is within the link. @throws MtError NO_SUCH_FILE, NO_SUCH_LINK */
function requireShown(state: State, link: LinkScope, path: string, wanted: number | null): number {
  const { mode, path: root, isDirectory } = link.terms;
  const isInside = path === root || (isDirectory && isBelow(path, root) && pathProblem(path) === null);
  if (mode === 'upload' || !isInside) throw outside();
  const revision = revisionFor(link, wanted);
  requireTarget(state, link, revision);
  return revision;
}

function revisionFor({ terms }: LinkScope, wanted: number | null): number {
  const current = terms.group.tree?.revision ?? 0;
  if (terms.mode === 'fixed') return terms.revision;
  return Math.max(terms.revision, terms.group.tree?.start ?? 0, Math.min(wanted ?? current, current));
}

/**
 * Throws unless the link's path has an entry of the expected kind. A link to a file must not show a directory that has
 * taken its name, nor follow a symlink.
 */
export function requireTarget(state: State, link: LinkScope, revision: number): void {
  if (hasTarget(state, link, revision)) return;
  // A fixed link loses its target only with the history.
  if (link.terms.mode === 'fixed') throw new MtError('PATH_NOT_FOUND', 'No computer has this version any more');
  throw noSuchLink();
}

/** Reports whether a link's path holds an entry of the right kind at this revision. */
export function hasTarget(state: State, { terms }: LinkScope, revision: number): boolean {
  const { group, path, isDirectory, mode } = terms;
  if (!state.isApplying) state.directories.limitCache();
  if (path === '') return true;
  const entry = entryIn(state, group, path, revision);
  const kinds = !isDirectory ? ['file'] : mode === 'upload' ? ['directory'] : ['directory', 'bundle'];
  return entry?.path === path && kinds.includes(entry.kind);
}

function forVisitors(state: State, link: LinkScope, full: PathRow): PathRow {
  const { source: _source, copies: _copies, totals: _totals, ...row } = full;
  if (row.kind === 'bundle' && !link.terms.showsHidden) row.omits_hidden = true;
  if (row.kind === 'bundle' && isUnpacked(state, link, row.path)) row.is_unpacked = true;
  const successor = row.kind === 'bundle' && successorOf(state, link, row.path);
  if (successor) row.successor = fromHex(successor.content.manifestHash);
  return row;
}

function outside(): MtError {
  return new MtError('NO_SUCH_FILE', 'This link has no such file');
}
