// A file's versions: their order and their sharers. The group lists the newest. Earlier versions, including a removed
// file's, stay at the same place while somebody has one of them. expiry.ts deletes them.

import { withCause } from '../../../codec/causes/causes.ts';
import { type Advice, MtError } from '../../../codec/errors.ts';
import { pathOfFileName } from '../../../codec/group-path.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { isGroupManager, userOrOwner } from '../access/guards.ts';
import type { Transaction } from '../access/transaction.ts';
import { fromHex } from '../base/bytes.ts';
import { hasOldRules } from '../base/limits.ts';
import { fileRefusal } from '../base/quoting.ts';
import type { EntryChange, Place } from '../model/entries.ts';
import { Entry, type File, NO_STAMP } from '../model/entry.ts';
import type { Attributes, Content, Daemon, Group, User } from '../model/records.ts';
import { isHolder, stateOf } from '../model/sharers.ts';
import type { State } from '../model/state.ts';
import type { Tally } from '../model/tallies.ts';
import { hasMissingCopies } from './folders.ts';
import { isNeededBySnapshot } from './timeline.ts';
import { inheritEntry, makeFileEntry } from './tree.ts';

/** The longest gap between truncating and filling a file that counts as one save. */
const SAVE_MS_MAX = 60_000;

/** The retired versions of one name in a group. */
export interface Versions {
  /** Earlier versions of the listed file, oldest first. */
  readonly earlier: readonly File[];
  /** What was removed from under this name, of all files that had it, oldest first. */
  readonly removed: readonly File[];
}

/** Returns the retired versions under a flat file name, as `versionsAt` does. */
export function versionsOf(state: State, group: Group, name: string): Versions {
  return versionsAt(state, state.entries.place(group, pathOfFileName(name)));
}

/** Returns a place's retired versions, split into those since the file's last removal and those before. */
export function versionsAt(state: State, place: Place | undefined): Versions {
  const all = state.entries.versions(place);
  const removedCount = all.findLastIndex(({ removed }) => removed) + 1;
  return { earlier: all.slice(removedCount), removed: all.slice(0, removedCount) };
}

/** Returns a listed file's earlier versions, without those of a deleted file whose name it took. */
export function ownEarlierVersions(state: State, file: File): File[] {
  return versionsAt(state, file).earlier.filter(({ version }) => version >= file.origin);
}

/** Returns the newest version of a listed file that has this content. */
export function findContent(state: State, group: Group, name: string, manifestHash: string): File | undefined {
  const listed = state.entries.file(group, name);
  if (listed === undefined || listed.content.manifestHash === manifestHash) return listed;
  return newestWith(versionsOf(state, group, name).earlier, manifestHash);
}

/** Like `findContent`, but also searches the versions of a removed file. */
export function findAnyContent(state: State, group: Group, name: string, manifestHash: string): File | undefined {
  const found = findContent(state, group, name, manifestHash);
  if (found) return found;
  const includesDisplaced = state.version >= RULES_SINCE.copyReports;
  const removed = includesDisplaced ? removedVersions(state, group, name) : versionsOf(state, group, name).removed;
  return newestWith(removed, manifestHash);
}

/** Returns what was removed from under a name, oldest first, even if its directory was displaced since. */
export function removedVersions(state: State, group: Group, name: string): readonly File[] {
  const { removed } = versionsOf(state, group, name);
  return removed.length > 0 || state.entries.file(group, name) ? removed : displacedVersions(state, group, name);
}

/** Reports whether the version belongs to a removed file. */
export function isRemoved(state: State, file: File): boolean {
  return file.retired > 0 && versionsAt(state, file).removed.some(({ retired }) => retired === file.retired);
}

/**
 * Reports whether a member's daemon may fetch the version. A removed file that is in no snapshot is only for keepers
 * and for users who may restore it.
 */
export function mayFetchVersion(state: State, file: File, daemon: Daemon): boolean {
  if (!isRemoved(state, file) || state.spans.isPinned(file.group, file.content.manifestHash)) return true;
  return mayEdit(file, daemon.user) || state.keepers.get(file.group, daemon) !== undefined;
}

/** Returns all versions under this name that have this content. A holder may be recorded with any of them. */
export function versionsWithContent(state: State, group: Group, name: string, manifestHash: string): File[] {
  const withContent = (place: Place): File[] =>
    state.entries
      .allAt(place)
      .filter((file): file is File => file.kind !== 'removed' && file.content.manifestHash === manifestHash);
  const path = pathOfFileName(name);
  const place = state.entries.place(group, path);
  const found = place ? withContent(place) : [];
  return found.length > 0 ? found : displacedPlaces(state, group, path).flatMap(withContent);
}

/** Returns the path's places in displaced directories, which hold only history. */
function displacedPlaces(state: State, group: Group, path: string): Place[] {
  if (hasOldRules(state)) return [];
  const names = path.split('/');
  const leaf = names.pop()!;
  let directories = [state.directories.rootOf(group)];
  for (const name of names) directories = directories.flatMap((parent) => state.directories.allNamed(parent, name));
  return directories.filter(({ isDisplaced }) => isDisplaced).map((dir) => ({ dir, leaf }));
}

/** Returns the versions of a removed file whose directory was displaced. */
function displacedVersions(state: State, group: Group, name: string): readonly File[] {
  const found = displacedPlaces(state, group, pathOfFileName(name)).map((place) => state.entries.versions(place));
  return found.filter(({ length }) => length > 0).at(-1) ?? [];
}

/** Moves a name's displaced versions into the present directory, unless the name has versions there. */
export function adoptDisplaced(state: State, group: Group, name: string): void {
  const { entries } = state;
  const path = pathOfFileName(name);
  if (entries.versions(entries.place(group, path)).length > 0) return;
  for (const file of displacedVersions(state, group, name)) entries.update(file, entries.ensurePlace(group, path));
}

function newestWith(files: readonly File[], manifestHash: string): File | undefined {
  return files.filter(({ content }) => content.manifestHash === manifestHash).at(-1);
}

/** Reports whether any of these versions has a complete copy of the file's content, on a disk that is present. */
export function hasCopies(state: State, files: readonly File[], { content, group }: File): boolean {
  const isPresent = (daemon: Daemon): boolean =>
    state.version < RULES_SINCE.copyReports || !hasMissingCopies(daemon, group);
  return files.some((file) => file.content.manifestHash === content.manifestHash && file.sharers.hasCopyOn(isPresent));
}

/** Returns the refusal to restore a version that has no copy now. */
export function noCopyError(state: State, { group, version, content }: File, name: string): MtError {
  const files =
    state.version < RULES_SINCE.copyReports ? [] : versionsWithContent(state, group, name, content.manifestHash);
  if (files.some(({ hasHolder }) => hasHolder)) {
    return new MtError(
      'NO_SEEDERS',
      `Nobody can read version ${version} of "${pathOfFileName(name)}" now: its copies were changed or deleted, or their disks are missing`,
      'If a member can bring such a copy back, try again then.',
    );
  }
  const message = `Nobody has version ${version} of "${name}" any more`;
  return fileRefusal('NO_SEEDERS', withCause(message, 'version_lost', { group: group.id, file: name }));
}

/**
 * Returns the version that `restore_file` names. A null `version` means the version before the last save, or for a
 * removed file, the newest that this user may restore.
 */
export function versionToRestore(
  state: State,
  { group, name, version }: { group: Group; name: string; version: number | null },
  user: User,
): File | undefined {
  const { earlier, removed } = versionsOf(state, group, name);
  const listed = state.entries.file(group, name);
  const all = listed ? [...earlier, listed] : removed;
  if (version !== null) return all.find((file) => file.version === version);
  if (!listed) return all.filter((file) => mayEdit(file, user)).at(-1);
  const last = earlier.at(-1);
  return last && isStartOfSave(last, listed) ? earlier.at(-2) : last;
}

/**
 * Reports whether an empty version is the first half of a save. Over WebDAV, Finder and Windows truncate a file and
 * then send its content.
 */
function isStartOfSave(file: File, next: File): boolean {
  return file.writer === next.writer && mayBeHalfSaved(file, next.publishedAt);
}

/** Reports whether an app has emptied the file so shortly before `atMs` that its content may still follow. */
export function mayBeHalfSaved({ content, writer, publishedAt }: File, atMs: number): boolean {
  return content.size === 0 && writer > 0 && atMs - publishedAt <= SAVE_MS_MAX;
}

/**
 * Publishes a version after `before`, which may be the listed one or that with which the file was removed.
 * @param publisher of the file from now on
 */
export function publishNextVersion(
  tx: Transaction,
  before: File,
  content: Content,
  by: { readonly id: string },
  publisher: User,
  attributes: Attributes,
): File {
  const { state } = tx;
  const next = newVersion(tx, before, content, publisher);
  next.version = before.version + 1;
  next.by = by.id;

  if (before.retired > 0) {
    state.entries.update(before, { removed: false });
    addVersion(state, next, attributes);
  } else {
    if (state.version >= RULES_SINCE.trees)
      Object.assign(next, inheritEntry(state, before), storedAttributes(attributes));
    retireFile(state, before, { removed: false });
    state.entries.add(next);
  }

  // The earlier versions are read only if some other version has this content.
  if (state.entries.withContent(next.group, content.manifestHash).some((twin) => twin !== next))
    gatherCopies(state, versionsAt(state, next).earlier, next);
  return next;
}

/** Creates version 1 of a file, without listing it. */
export function newVersion(tx: Transaction, { dir, leaf }: Place, content: Content, publisher: User): File {
  const file = new Entry(dir, leaf, 'file', publisher);
  file.content = content;
  file.version = 1;
  file.by = publisher.id;
  file.publishedAt = tx.now;
  if (dir.group.tree?.purged) tx.state.purges.withdraw(dir.group, content.manifestHash, file.path);
  return file as File;
}

/** Lists a version under a name that has no file, and under rules 3 updates the tree. */
export function addVersion(state: State, file: File, attributes: Attributes): void {
  if (state.version >= RULES_SINCE.trees) {
    Object.assign(file, storedAttributes(attributes));
    Object.assign(file, makeFileEntry(state, file));
  }
  state.entries.add(file);
}

function storedAttributes({ mtime, executable, hidden }: Attributes): EntryChange {
  return { mtime, executable, wasHidden: hidden };
}

/** Turns the current version into an earlier one, which keeps its sharers. @param removed the file is being removed. */
function retireFile(state: State, file: File, { removed }: { removed: boolean }): void {
  // One commit may retire several versions of a name.
  const retired = Math.max(state.index, state.entries.summary(file).lastRetired + 1);
  const noEntry = { revision: 0, stamp: NO_STAMP, id: 0, origin: 0, past: '' };
  state.entries.update(file, { retired, retiredAt: state.now, removed, ...noEntry });
}

/** Returns the fields by which events name a file. */
export function eventFileFields({ group, name, hidden }: Pick<File, 'group' | 'name' | 'hidden'>): {
  group_id: string;
  file_name: string;
  hidden?: true;
} {
  return hidden ? { group_id: group.id, file_name: name, hidden } : { group_id: group.id, file_name: name };
}

/** Emits the event of a version that has just become a file's current one. */
export function emitVersionEvent(tx: Transaction, type: VersionEvent, file: File, user: Pick<User, 'id'>): void {
  const { size, manifestHash } = file.content;
  const content = { version: file.version, size, manifest_hash: fromHex(manifestHash) };
  tx.emit({ type, ...eventFileFields(file), user_id: user.id, ...content });
}
type VersionEvent = 'file_replaced' | 'file_restored';

export function emitShareStopped(tx: Transaction, file: File, { user, fingerprint }: Daemon): void {
  tx.emit({ type: 'share_stopped', ...eventFileFields(file), user_id: user.id, fingerprint });
}

/** Moves the sharers of earlier versions with the same content to `next`. */
function gatherCopies(state: State, earlier: readonly File[], next: File): void {
  for (const file of earlier) {
    if (file === next || file.content.manifestHash !== next.content.manifestHash) continue;
    for (const share of file.sharers.values()) {
      const { daemon } = share;
      // In this order the daemon is never idle, and so never forgotten.
      if (share.complete || !isHolder(next.sharers.get(daemon))) state.entries.setShare(next, daemon, stateOf(share));
      state.entries.setShare(file, daemon, null);
    }
  }
}

/**
 * Guesses for a daemon that has not reported its copies, as in all logs before rules 11: removes its share of its
 * latest earlier version. If it keeps that copy elsewhere, it reports it again. Shares of older versions stay.
 */
export function endLatestEarlierShare(state: State, file: File, daemon: Daemon): void {
  if (daemon.reportsCopies) return;
  for (const earlier of ownEarlierVersions(state, file).reverse()) {
    const share = earlier.sharers.get(daemon);
    if (share !== undefined) state.entries.setShare(earlier, daemon, null);
    if (share?.complete) return;
  }
}

/** Removes the daemon's shares of all earlier versions of this file. */
export function endEarlierShares(state: State, file: File, daemon: Daemon): void {
  for (const earlier of ownEarlierVersions(state, file))
    if (earlier.sharers.has(daemon)) state.entries.setShare(earlier, daemon, null);
}

/** Removes a file from the listing. Its versions stay restorable while somebody has one. */
export function retire(state: State, file: File): void {
  for (const share of file.sharers.values()) if (!isHolder(share)) state.entries.setShare(file, share.daemon, null);
  const { earlier, removed } = versionsAt(state, file);
  retireFile(state, file, { removed: true });
  const last = removed.at(-1);
  if (last !== undefined) {
    // Keep the earlier removed versions, so that nobody can destroy them by sharing and removing another file of that
    // name.
    state.entries.update(last, { removed: false });
    const own = [...earlier, file];
    for (const later of own) state.entries.update(later, { version: last.version + later.version });
    for (const later of own.reverse()) gatherCopies(state, removed, later);
  }
  forgetLost(state, file);
}

/** Deletes a removed file's versions once none has a holder or is pinned. */
export function forgetLost(state: State, file: File): void {
  if (file.hasHolder && file.removed) return;
  const { removed } = versionsAt(state, file);
  if (removed.some(({ hasHolder }) => hasHolder)) return;
  if (removed.some(({ content }) => state.spans.isPinned(file.group, content.manifestHash))) return;
  for (const version of removed) state.entries.delete(version);
}

/** Deletes a retired version, unless a snapshot needs it. */
export function forgetVersion(state: State, file: File): void {
  if (file.isDeleted || isNeededBySnapshot(state, file)) return;
  deleteVersion(state, file);
  // The versions of a listed file are no concern of `forgetLost`, which would read them all.
  if (hasOldRules(state) || state.entries.live(file)?.kind !== 'file') forgetLost(state, file);
}

/** Deletes one retired version, and no other. */
export function deleteVersion(state: State, file: File): void {
  // Pass the `removed` flag on, or the remaining versions would count as those of the next file of that name.
  const before = file.removed ? versionsAt(state, file).removed.at(-2) : undefined;
  if (before) state.entries.update(before, { removed: true });
  state.entries.delete(file);
}

function isPublisherOrManager({ group, publisher }: Pick<File, 'group' | 'publisher'>, user: User): boolean {
  return publisher === user || isGroupManager(group, user);
}

/** Reports whether the group's edit policy lets a user change a file. It checks neither locks nor the reader role. */
export function mayEdit(file: Pick<File, 'group' | 'publisher'>, user: User): boolean {
  return file.group.everyoneEdits || user.isStore || isPublisherOrManager(file, user);
}

/** Returns the tally of the first files or symlinks that the edit policy keeps a user from changing, if any. */
export function findForeign(state: State, group: Group, tallies: readonly Tally[], user: User): Tally | undefined {
  const isForeign = ({ owner }: Tally): boolean => !mayEdit({ group, publisher: state.users.get(owner)! }, user);
  return tallies.find((tally) => (tally.kind === 'file' || tally.kind === 'link') && isForeign(tally));
}

/**
 * Throws FORBIDDEN unless the user may change the file, as its publisher, as a manager, or because everyone may edit.
 * @param otherwise what the user can do instead.
 */
export function requireEditor(file: File, daemon: Daemon, todo: string, otherwise?: Otherwise): void {
  if (!mayEdit(file, daemon.user)) requirePublisher(file, daemon, todo, otherwise);
}

/** Suggests the command that stops the user's own share of the file. */
export const STOP_SHARING = Symbol('stop sharing');
/** What a refused user can do instead. */
type Otherwise = string | Advice | typeof STOP_SHARING;

/** Throws FORBIDDEN unless the user is the file's publisher or manages the group. */
export function requirePublisher(file: File, { user }: Daemon, todo: string, otherwise?: Otherwise): void {
  if (isPublisherOrManager(file, user)) return;
  const { group, name, publisher } = file;
  const message = `Only the publisher of "${name}" and the owner and admins of ${group.id} can ${todo}`;
  if (otherwise === STOP_SHARING)
    throw fileRefusal('FORBIDDEN', withCause(message, 'not_publisher', { group: group.id, file: name }));
  throw new MtError('FORBIDDEN', message, otherwise ?? `Ask ${userOrOwner(publisher.id, group)} to ${todo}.`);
}
