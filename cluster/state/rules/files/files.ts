// The commands on a group's files and their sharers. A file is listed while at least one daemon, online or not, has a
// complete copy; a folder's file may stay listed without one. A downloading daemon is a partial sharer. Trackers see
// only manifests, never content. Version handling is in versions.ts.

import { withCause } from '../../../../codec/causes/causes.ts';
import { isMtError, MtError, withCommand } from '../../../../codec/errors.ts';
import { pathOfFileName } from '../../../../codec/group-path.ts';
import { isValidFileName } from '../../../../codec/ids.ts';
import { RULES_SINCE } from '../../../../codec/versions.ts';
import { isProtectedFrom } from '../../access/access.ts';
import { requireFile, requireMemberNamed } from '../../access/guards.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import { fromHex, toHex } from '../../base/bytes.ts';
import { fileRefusal } from '../../base/quoting.ts';
import type { Payloads } from '../../log/types.ts';
import type { Entry, File } from '../../model/entry.ts';
import type { Attributes, Content, Daemon, Group, User } from '../../model/records.ts';
import { isHolder } from '../../model/sharers.ts';
import type { State } from '../../model/state.ts';
import { enforceMetadataQuota } from '../../old-rules/version-counts.ts';
import { guestViewFor } from '../../queries/guest-view.ts';
import { requireMemberIn } from '../../queries/queries.ts';
import { addCompleteShare, fallBack, fallBackFromWithdrawn, inheritHolders, shareLimitOf } from '../../tree/holding.ts';
import { markLost } from '../../tree/lost-contents.ts';
import { hasMetadataQuota, requireMetadataQuota } from '../../tree/metadata-quota.ts';
import { wholeEntryFields } from '../../tree/moves.ts';
import { requireNoFileAbove, requirePlace } from '../../tree/places.ts';
import { deletedEntryOf, withFormerIds } from '../../tree/restored-ids.ts';
import { makeFileEntry, pruneParents, removeEntry, touchEntry, vacate } from '../../tree/tree.ts';
import { enforceVersionLimit } from '../../tree/version-limit.ts';
import {
  addVersion,
  adoptDisplaced,
  emitShareStopped,
  emitVersionEvent,
  endEarlierShares,
  endLatestEarlierShare,
  eventFileFields,
  findAnyContent,
  forgetLost,
  hasCopies,
  isRemoved,
  mayFetchVersion,
  newVersion,
  noCopyError,
  ownEarlierVersions,
  publishNextVersion,
  removedVersions,
  requireEditor,
  requirePublisher,
  retire,
  STOP_SHARING,
  versionsAt,
  versionsOf,
  versionsWithContent,
  versionToRestore,
} from '../../tree/versions.ts';
import { emitFetches } from './holding-job.ts';

type ContentFields = Omit<Payloads['share_file'], 'group_id' | 'file_name'>;

/** The attributes of a version whose command carries none. */
const NO_ATTRIBUTES = { mtime: null, executable: false } as const;

/** The handlers of the commands that name a single file, such as sharing or replacing it. */
export const fileRules = {
  share_file(tx, payload) {
    const { daemon, group } = requireCallerInGroup(tx, payload.group_id);
    const manifestHash = toHex(payload.manifest_hash);
    const listed = tx.state.entries.file(group, payload.file_name);
    if (listed === undefined) {
      publishFirst(tx, group, daemon, payload);
      return { new_file: true };
    }

    if (listed.content.manifestHash !== manifestHash) {
      throw fileRefusal(
        'FILE_EXISTS',
        withCause(
          `The group ${group.id} already has a different file named "${listed.name}", published by ${listed.publisher.id}`,
          'file_exists',
          { group: group.id, file: listed.name },
        ),
      );
    }
    if (listed.sharers.get(daemon)?.complete) {
      throw new MtError(
        'ALREADY_SHARED',
        `You already share "${listed.name}" in ${group.id} from here`,
        withCommand('List your shares with: ', 'mt show_shares'),
      );
    }

    haveWhole(tx, listed, daemon);
    return { new_file: false };
  },

  /** Publishes a new version, unless the current version differs from the one that this daemon saw. */
  replace_file(tx, payload) {
    const { daemon, group } = requireCallerInGroup(tx, payload.group_id);
    const listed = tx.state.entries.file(group, payload.file_name);
    if (listed === undefined) {
      return { new_file: true, version: publishFirst(tx, group, daemon, payload).version };
    }

    const content = contentIn(payload);
    if (listed.content.manifestHash === content.manifestHash) {
      if (!listed.sharers.get(daemon)?.complete) haveWhole(tx, listed, daemon);
      return { new_file: false, version: listed.version };
    }

    requireEditor(listed, daemon, 'publish a new version of it', 'Share yours under another name.');
    if (payload.replaces !== null && toHex(payload.replaces) !== listed.content.manifestHash) throw conflict(listed);
    if (!listed.sharers.has(daemon)) requireShareQuota(tx, daemon);
    requireMetadataQuota(tx.state, listed.publisher, content, listed);

    const file = publishNextVersion(tx, listed, content, daemon.user, listed.publisher, {
      ...NO_ATTRIBUTES,
      executable: tx.state.version >= RULES_SINCE.freshProof && listed.executable,
      hidden: listed.hidden,
    });
    emitVersionEvent(tx, 'file_replaced', file, daemon.user);
    if (!file.sharers.get(daemon)?.complete) becomeSharer(tx, file, daemon, { complete: true });
    endLatestEarlierShare(tx.state, file, daemon);
    inheritHolders(tx, file);

    enforceVersionLimit(tx.state, file);
    enforceMetadataQuota(tx.state, file.publisher);
    return { new_file: false, version: file.version };
  },

  /** Makes an earlier version current again, or restores a removed file. */
  restore_file(tx, { group_id, file_name, version }) {
    const { daemon, group } = requireCallerInGroup(tx, group_id);
    const listed = tx.state.entries.file(group, file_name);
    // The file's spans stay in a displaced directory when its versions leave it.
    const [lastPlace] = listed
      ? []
      : removedVersions(tx.state, group, file_name).map(({ dir, leaf }) => ({ dir, leaf }));
    if (!listed) adoptDisplaced(tx.state, group, file_name);
    const { earlier, removed } = versionsOf(tx.state, group, file_name);
    if (listed && version === null && removed.length > 0) throw nameTaken(listed);
    const all = listed ? [...earlier, listed] : removed;
    const newest = all.at(-1);
    const guest = guestViewFor(tx.state, daemon.user, group);
    if (newest === undefined || all.every((file) => guest?.hidesRow(file))) {
      throw new MtError(
        'NO_SUCH_FILE',
        `"${group.id}" has no file "${file_name}", and no removed one that can be brought back`,
        withCommand('See which can be: ', `mt list_files ${group.id} --removed`),
      );
    }

    const target = versionToRestore(tx.state, { group, name: file_name, version }, daemon.user);
    requireEditor(listed ?? target ?? newest, daemon, 'bring a version back');
    if (target === undefined || guest?.hidesRow(target)) throw noSuchVersion(newest, version);
    if (listed && target.content.manifestHash === listed.content.manifestHash) return { version: listed.version };
    if (!hasCopies(tx.state, all, target)) throw noCopyError(tx.state, target, file_name);

    const { publisher } = listed ?? target;
    requireMetadataQuota(tx.state, publisher, target.content, listed);
    if (!listed) requireNoFileAbove(tx.state, group, file_name);
    if (!listed) requirePlace(tx.state, group, file_name, daemon.user);

    const deleted = lastPlace ? deletedEntryOf(tx.state, lastPlace, target) : null;
    const file = withFormerIds(tx.state, group, deleted, () => {
      // The version with which the file was removed returns under its own number. Any other becomes a new version.
      if (target.removed) return bringBack(tx.state, target);
      const attributes = { mtime: target.mtime, executable: target.executable, hidden: newest.hidden };
      return publishNextVersion(tx, newest, target.content, daemon.user, publisher, attributes);
    });
    // It is the removed file itself, so all versions of the name are its own.
    if (!listed && tx.state.version >= RULES_SINCE.trees) touchEntry(tx.state, file, { origin: 1 });

    enforceMetadataQuota(tx.state, publisher);
    emitVersionEvent(tx, 'file_restored', file, daemon.user);
    inheritHolders(tx, file);
    return { version: file.version };
  },

  /** Records that this daemon no longer has the content, or has abandoned its download. */
  drop_copy(tx, payload) {
    const { daemon, group } = requireCallerInGroup(tx, payload.group_id);
    const files = versionsWithContent(tx.state, group, payload.file_name, toHex(payload.manifest_hash));
    dropShares(tx, daemon, files);
  },

  /** Makes the daemon a partial sharer. Does nothing if it is already a sharer, as when it downloads a second copy. */
  begin_download(tx, payload) {
    const { daemon, file } = contentOf(tx, payload);
    if (!file.sharers.has(daemon)) becomeSharer(tx, file, daemon, { complete: false });
  },

  /** Makes the daemon a complete sharer. Idempotent, so that a daemon may repeat it after a crash. */
  record_share(tx, payload) {
    const { daemon, file } = contentOf(tx, payload);
    if (!file.sharers.get(daemon)?.complete) haveWhole(tx, file, daemon);
  },

  record_shares(tx, { group_id, files }) {
    const { daemon, group } = requireCallerInGroup(tx, group_id);
    const refused: number[] = [];
    const fetched: File[] = [];
    for (const [index, content] of files.entries()) {
      try {
        const { file } = contentOf(tx, { group_id, ...content });
        if (file.sharers.get(daemon)?.complete) continue;
        haveWhole(tx, file, daemon);
        if (file.retired === 0) fetched.push(file);
      } catch (error) {
        // Both refusals come before any change for that file.
        if (!isMtError(error, 'NO_SUCH_FILE', 'FORBIDDEN')) throw error;
        refused.push(index);
      }
    }
    emitFetches(tx, group, daemon.user, fetched);
    return { refused };
  },

  stop_share(tx, { group_id, file_name }) {
    const { daemon, group } = requireCallerInGroup(tx, group_id);
    const file = requireFile(tx.state, group, file_name);
    // A daemon that has only an earlier version shares that.
    const isSharer = file.sharers.has(daemon);
    if (!isSharer && !ownEarlierVersions(tx.state, file).some(({ sharers }) => sharers.has(daemon))) {
      throw new MtError(
        'NO_SUCH_SHARE',
        `You do not share "${file.name}" in ${group.id} from here`,
        withCommand('List your shares with: ', 'mt show_shares'),
      );
    }
    emitShareStopped(tx, file, daemon);
    endEarlierShares(tx.state, file, daemon);
    if (isSharer) endShare(tx, file, daemon, 'stopped');
  },

  remove_file(tx, { group_id, file_name }) {
    const { daemon, group } = requireCallerInGroup(tx, group_id);
    remove(tx, requireFile(tx.state, group, file_name), daemon);
  },

  remove_version(tx, { group_id, file_name, manifest_hash }) {
    const { daemon, group } = requireCallerInGroup(tx, group_id);
    const file = requireFile(tx.state, group, file_name);
    if (file.content.manifestHash !== toHex(manifest_hash)) throw conflict(file);
    remove(tx, file, daemon);
  },

  /** Reassigns a file and its versions to another member. Idempotent. */
  change_publisher(tx, { group_id, file_name, user_id }) {
    const { daemon, group } = requireCallerInGroup(tx, group_id);
    const file = requireFile(tx.state, group, file_name);
    requirePublisher(file, daemon, 'hand it over');
    const { user } = requireMemberNamed(group, user_id);
    const { publisher: previous } = file;
    if (user === previous) return;
    if (!hasMetadataQuota(tx.state, user, file.content)) {
      throw new MtError(
        'FORBIDDEN',
        withCause(`The trackers have no room for more files of ${user.id}`, 'server_limit'),
        `Choose another member, or ask ${user.id} to remove files that nobody needs.`,
      );
    }
    for (const version of [...versionsAt(tx.state, file).earlier, file]) setPublisher(tx.state, version, user);
    enforceMetadataQuota(tx.state, user);
    tx.emit({ type: 'publisher_changed', ...eventFileFields(file), user_id, previous: previous.id });
  },
} satisfies Partial<Rules>;

/** Removes the daemon's shares of these versions, which all have the content that it dropped. */
export function dropShares(tx: Transaction, daemon: Daemon, files: readonly File[]): void {
  for (const file of files.filter(({ sharers }) => sharers.has(daemon))) {
    emitShareStopped(tx, file, daemon);
    endShare(tx, file, daemon, 'dropped');
  }
}

/**
 * Removes one share. The file is removed with its last holder, unless an earlier version can stand in, or a
 * committed file's copy was only `dropped`. Emits events for the file only (see `share_stopped` in types.ts).
 */
export function endShare(tx: Transaction, file: File, daemon: Daemon, how: 'stopped' | 'dropped' | 'left'): void {
  const share = file.sharers.get(daemon);
  // Gone already with an earlier share of the same leaving member.
  if (share === undefined) return;
  tx.state.entries.setShare(file, daemon, null);
  if (file.retired > 0) return forgetLost(tx.state, file);
  if (file.hasHolder || (!isHolder(share) && tx.state.version >= RULES_SINCE.trees)) return;
  if (how === 'dropped' && file.mtime !== null) return;
  if (how !== 'left' && !isProtectedFrom(file, daemon.user) && fallBackFromWithdrawn(tx, file, daemon)) return;
  loseFile(tx, file, daemon.user, { hasLeft: how === 'left' });
}

/**
 * Falls back to an earlier version or removes the file, after the user took away the last copy of its current version.
 */
export function loseFile(tx: Transaction, file: File, user: Pick<User, 'id'>, { hasLeft }: { hasLeft: boolean }): void {
  if (isProtectedFrom(file, user)) return;
  const { state } = tx;
  const { dir, leaf, content, version } = file;
  const isLost = hasLeft && state.version >= RULES_SINCE.confirmers;
  if (isLost) tx.emit({ type: 'file_lost', ...eventFileFields(file), user_id: user.id, version });
  // Nobody deleted what leaves with a member, so that member's folder may publish it again.
  if (hasLeft && fallBack(tx, file, user)) return;
  dropAndPrune(tx, file, 'last_share', hasLeft);
  if (isLost) markLost(state, { dir, leaf }, content.manifestHash);
}

/** Sets an entry's publisher. A current entry gets a new revision, since the change feed names its publisher. */
export function setPublisher(state: State, entry: Entry, publisher: User, { keepsAuthor = false } = {}): void {
  state.entries.update(entry, entry.version === 1 && !keepsAuthor ? { publisher, by: publisher.id } : { publisher });
  if (entry.retired === 0 && entry.group.tree !== null) touchEntry(state, entry);
}

/** Lists a removed file again under its old version number. */
function bringBack(state: State, file: File): File {
  const listed = state.version < RULES_SINCE.trees ? {} : makeFileEntry(state, file);
  state.entries.update(file, { retired: 0, retiredAt: 0, removed: false, ...listed });
  return file;
}

/** Deletes a file, a symlink or an empty directory. A symlink gets an event too, so that Undo restores it. */
export function dropEntry(tx: Transaction, entry: Entry, user: User): void {
  if (entry.kind === 'file') return dropFile(tx, entry as File, 'removed');
  removeEntry(tx.state, entry);
  if (entry.kind === 'link' && tx.state.version >= RULES_SINCE.contentlessEvents)
    tx.emit({ type: 'directory_removed', ...wholeEntryFields(entry.group, entry.name, { user, entryCount: 1 }) });
}

function remove(tx: Transaction, file: File, daemon: Daemon): void {
  requireEditor(file, daemon, 'remove it', file.sharers.has(daemon) ? STOP_SHARING : undefined);
  dropAndPrune(tx, file, 'removed');
}

/** Removes a file and its emptied implicit parents. Only a commit removes directories with explicit steps. */
function dropAndPrune(tx: Transaction, file: File, reason: 'removed' | 'last_share', isLost = false): void {
  dropFile(tx, file, reason, isLost);
  if (file.group.tree !== null) pruneParents(tx.state, file.dir);
}

/**
 * Removes a file from the group's listing.
 * @param isLost if true, its content is not added to the path's past contents.
 */
export function dropFile(tx: Transaction, file: File, reason: 'removed' | 'last_share', isLost = false): void {
  const { state } = tx;
  const { version } = file;
  const unlist = (): void => {
    retire(state, file);
    enforceVersionLimit(state, file);
  };

  if (state.version < RULES_SINCE.fileVersions) state.entries.delete(file);
  else if (state.version < RULES_SINCE.trees) unlist();
  else vacate(state, file, isLost ? '' : file.content.manifestHash, unlist);

  const manifest_hash = fromHex(file.content.manifestHash);
  tx.emit({ type: 'file_removed', ...eventFileFields(file), reason, manifest_hash, version });
}

/** Extracts a content's size, hashes and piece layout from a command's payload. */
export function contentIn(payload: ContentFields): Content {
  const { size, piece_size: pieceSize, piece_count: pieceCount } = payload;
  return { size, sha1: toHex(payload.sha1), pieceSize, pieceCount, manifestHash: toHex(payload.manifest_hash) };
}

/** The inverse of `contentIn`. */
export function contentFieldsOf({ size, sha1, pieceSize, pieceCount, manifestHash }: Content): ContentFields {
  return {
    manifest_hash: fromHex(manifestHash),
    sha1: fromHex(sha1),
    size,
    piece_size: pieceSize,
    piece_count: pieceCount,
  };
}

/** Checks the quotas, and publishes a file under a name that is not listed. */
function publishFirst(tx: Transaction, group: Group, daemon: Daemon, payload: Payloads['share_file']): File {
  const { file_name: name } = payload;
  requireShareQuota(tx, daemon);
  const content = contentIn(payload);
  requireMetadataQuota(tx.state, daemon.user, content);
  requirePlace(tx.state, group, name, daemon.user);
  const file = publish(tx, group, name, content, daemon.user, { ...NO_ATTRIBUTES, hidden: !isValidFileName(name) });
  addCompleteShare(tx, file, daemon);
  inheritHolders(tx, file);
  enforceMetadataQuota(tx.state, daemon.user);
  return file;
}

/**
 * Lists a file under a free name. Since rules 3 it continues the versions of a removed file of that name, which stays
 * restorable.
 */
export function publish(
  tx: Transaction,
  group: Group,
  name: string,
  content: Content,
  user: User,
  attributes: Attributes,
  publisher = user,
): File {
  const { state } = tx;
  const place = state.entries.ensurePlace(group, pathOfFileName(name));
  const removed = state.version < RULES_SINCE.trees ? undefined : versionsAt(state, place).removed.at(-1);
  const file = removed
    ? publishNextVersion(tx, removed, content, user, publisher, attributes)
    : newVersion(tx, place, content, publisher);
  file.by = user.id;
  if (removed) enforceVersionLimit(state, file);
  else addVersion(state, file, attributes);

  const about = {
    ...eventFileFields(file),
    user_id: user.id,
    size: content.size,
    manifest_hash: fromHex(content.manifestHash),
  };
  tx.emit({ type: 'file_added', ...about, ...(removed && { version: file.version }) });
  return file;
}

/** Emits the last event of a change to a tree. @param reported as in `StateEvent`. */
export function emitCommitted(
  tx: Transaction,
  group: Group,
  daemon: Daemon,
  { steps = 1, reported = false } = {},
): void {
  const author = { user_id: daemon.user.id, fingerprint: daemon.fingerprint };
  tx.emit({ type: 'committed', group_id: group.id, ...author, steps, reported });
}

function conflict({ group, name, version, by }: File): MtError {
  return fileRefusal(
    'VERSION_CONFLICT',
    withCause(
      `"${name}" in "${group.id}" was replaced meanwhile: ${by} published version ${version}, which this daemon has not had`,
      'replaced_meanwhile',
      { group: group.id, file: name, user: by },
    ),
  );
}

function nameTaken({ group, name, by }: File): MtError {
  return fileRefusal(
    'FILE_EXISTS',
    withCause(`"${group.id}" now has a different file "${name}", published by ${by}`, 'name_reused', {
      group: group.id,
      file: name,
    }),
  );
}

function noSuchVersion({ group, name, version }: File, requested: number | null): MtError {
  return fileRefusal(
    'NO_SUCH_FILE',
    withCause(
      requested === null
        ? `"${name}" in "${group.id}" has no earlier version that could be restored`
        : `"${name}" in "${group.id}" has no version ${requested}; the newest is ${version}`,
      'no_such_version',
      { group: group.id, file: name },
    ),
  );
}

function haveWhole(tx: Transaction, file: File, daemon: Daemon): void {
  becomeSharer(tx, file, daemon, { complete: true });
  if (file.retired === 0) endLatestEarlierShare(tx.state, file, daemon);
}

function becomeSharer(tx: Transaction, file: File, daemon: Daemon, { complete }: { complete: boolean }): void {
  if (file.sharers.has(daemon)) return addCompleteShare(tx, file, daemon);
  requireShareQuota(tx, daemon);
  tx.state.entries.setShare(file, daemon, complete);
  const { user, fingerprint } = daemon;
  tx.emit({ type: 'share_started', ...eventFileFields(file), user_id: user.id, fingerprint, complete });
}

export function requireCallerInGroup(tx: Transaction, groupId: string): { daemon: Daemon; group: Group } {
  tx.session(); // sets `tx.by`
  return requireMemberIn(tx.state, tx.actor, groupId);
}

/**
 * Returns the version that a download refers to by name and content, or throws if the name no longer has that content.
 */
function contentOf(
  tx: Transaction,
  payload: { readonly group_id: string; readonly file_name: string; readonly manifest_hash: Uint8Array },
): { daemon: Daemon; file: File } {
  const { daemon, group } = requireCallerInGroup(tx, payload.group_id);
  const meant = findAnyContent(tx.state, group, payload.file_name, toHex(payload.manifest_hash));
  // A daemon that reports a complete copy of a removed file must learn of the removal.
  const isKnown = meant?.sharers.get(daemon)?.complete && isRemoved(tx.state, meant);
  if (meant !== undefined && !isKnown && mayFetchVersion(tx.state, meant, daemon)) return { daemon, file: meant };
  const file = requireFile(tx.state, group, payload.file_name);
  throw fileRefusal(
    'NO_SUCH_FILE',
    withCause(
      `"${file.name}" in ${group.id} is a different file now, published by ${file.publisher.id}`,
      'different_file',
      { group: group.id, file: file.name },
    ),
  );
}

function requireShareQuota(tx: Transaction, daemon: Daemon): void {
  const filesPerUser = shareLimitOf(tx.state, daemon.user);
  if (daemon.user.shareCount < filesPerUser) return;
  throw new MtError(
    'FORBIDDEN',
    withCause(`You already share ${daemon.user.shareCount} files, and at most ${filesPerUser} are allowed`, 'raisable'),
    withCommand('Stop sharing some of them: ', 'mt stop_share <group_id> <file_name>'),
  );
}
