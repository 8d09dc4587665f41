// Recognises renames: on the disk by inode, in the group by entry id. A move is an optimisation that keeps history.
// When none is recognised, the same change is reconciled as a creation and a removal, with the same resulting tree.
// That also applies to a file that takes the name of a deleted file that can still be restored.

import { isBelow } from '../../../codec/group-path.ts';
import { ancestorsOf, hidesDescendants } from './ancestors.ts';
import {
  type Base,
  type FormerEntry,
  isSame,
  isSameFile,
  isWithdrawn,
  type Local,
  type Remote,
  type Row,
  type TreeView,
  UNCONFIRMED,
} from './entries.ts';
import { type Policy, rest, type Step } from './steps.ts';

/** Returns the step that treats a local entry without a base as renamed, or null if no rename applies. */
export function localMove(row: Row, local: Local, view: TreeView, policy: Policy): Step | null {
  const source = sourceOf(row, local, view);
  if (!source || isBelow(row.path, source.path)) return null;

  // It is a rename only if the entry is known to have left its old path. A hard link has the same inode too.
  const base = source.base!;
  const ancestors = ancestorsOf(source.path, view);
  if (isUnsettled(source) || ancestors.some(isUnsettled) || source.state === 'publishing') return rest('moving');
  if ((source.local !== null && !isReplaced(source)) || ancestors.some(hidesDescendants)) return null;

  if (isMovedInGroup(row, base)) return { op: 'rebase', from: source.path };
  if (row.remote) return null;

  const { remote } = source;
  // The group has dropped a file whose last holder stopped sharing it. Under its new name it stays unshared.
  if (isWithdrawn(source) && (!remote || base.remote.id !== 0)) return { op: 'rebase', from: source.path };
  if (isRemovalUnconfirmed(source, view)) return rest('moving');
  // Only the edited files of a removed bundle return. A purge of the bundle does not know the others by their own
  // hashes.
  const isEditedBundle = base.local.kind === 'bundle' && local.kind === 'directory';
  if ((!remote || isBundleSupplanted(source)) && isEditedBundle && !row.marks.unverified)
    return { op: 'rebase', from: source.path };

  return !row.marks.unmovable && mayPublishMove(source, policy) ? { op: 'move', from: source.path } : null;
}

/** Reports whether the group still has the base's entry at this path, and this folder may move it away. */
function mayPublishMove({ path, base, remote, marks }: Row, policy: Policy): boolean {
  if (policy.mode === 'receive' || policy.isReader || !remote) return false;
  // An entry of a hidden folder leaves its path in the group only if it was renamed through the drive.
  if (policy.isInDrive && !marks.removed) return false;

  // The base of a new entry has no id until the change feed has been reconciled with it.
  const agreed = base!.remote;
  const isSameEntry = agreed.id === 0 ? remote.began === agreed.began : remote.id === agreed.id;
  if (!isSameEntry) return false;

  const isAllowed = remote.kind === agreed.kind && (remote.kind === 'directory' || policy.mayEdit(remote));
  const isSynced = policy.ignoredBy(path, remote.kind === 'directory') === null;
  return isAllowed && isSynced;
}

/** Reports whether the group has or had the base's entry at this row's path. */
function isMovedInGroup({ remote, marks }: Row, base: Base): boolean {
  return [remote, ...(marks.incoming ?? [])].some((entry) => entry?.id === base.remote.id);
}

/**
 * Reports whether the entry has followed the group's move, as in a run that crashed, and gets its base once its old
 * path has been scanned.
 */
export function awaitsBase(row: Row, view: TreeView): boolean {
  const { local, state } = row;
  if (!local || state !== 'moving') return false;
  const source = sourceOf(row, local, view);
  return source !== undefined && isMovedInGroup(row, source.base!);
}

/**
 * Returns the earlier version with which a file has followed the group's move to this path, in a run that crashed
 * before a restore.
 */
export function formerlyMoved({ base, local, marks }: Row, view: TreeView): FormerEntry | undefined {
  if (base || local?.kind !== 'file') return undefined;
  const sources = marks.formerIncoming?.flatMap(({ remote }) => view.withBaseId(remote.id));
  const source = sources?.find(
    (other) => !other.marks.stopped && isSame(other.base!.local, local) && isSameFile(other.base!.local, local),
  );
  return source && { remote: source.base!.remote };
}

function sourceOf({ path }: Row, local: Local, view: TreeView): Row | undefined {
  return view.withInode(local.inode).find((other) => other.path !== path && wasEntry(other, local));
}

/**
 * Reports whether the entry is being debounced or hashed. A file that has kept changing for long has a note, and is a
 * problem instead.
 */
export function isUnsettled({ local }: Row): boolean {
  return local?.kind === 'unsettled' && local.note === '';
}

/**
 * Reports whether another entry has taken the name of the base's directory, as after `mv current 2026; mkdir current`.
 * Without birth times, a disk that has renumbered its inodes would look the same.
 */
export function isReplaced({ base, local, marks }: Pick<Row, 'base' | 'local' | 'marks'>): boolean {
  if (base?.local.kind !== 'directory' || base.remote.began === UNCONFIRMED || !local) return false;
  if (local.kind === 'directory')
    return local.inode !== base.local.inode && (local.ctime !== base.local.ctime || marks.bornTogether === true);
  return local.kind === 'file' || local.kind === 'link';
}

/** Reports whether the base's directory is no longer known to be at this path. */
export function hasLeftDisk(row: Row): boolean {
  return row.base?.local.kind === 'directory' && (row.local?.kind !== 'directory' || isReplaced(row));
}

/** Reports whether the group no longer has the base's entry at this path. */
export function hasLeftGroup({ base, remote }: Row): boolean {
  return base !== null && base.remote.id !== remote?.id;
}

/** Reports whether the group has certainly removed the base's bundle, and another entry has its name. */
export function isBundleSupplanted({ base, remote, marks }: Row): boolean {
  if (base?.local.kind !== 'bundle' || base.remote.began === UNCONFIRMED || marks.lost || marks.stopped) return false;
  return remote !== null && base.remote.id !== 0 && base.remote.id !== remote.id;
}

/**
 * Reports whether the user has moved this file here from a path where the group still has it. It is not an old copy
 * then, whatever this path once had.
 */
export function isCurrentElsewhere({ path, local }: Row, view: TreeView): boolean {
  const isSource = (other: Row): boolean =>
    other.path !== path &&
    other.base !== null &&
    other.local?.inode !== local!.inode &&
    isSameFile(other.base.local, local!) &&
    isSame(other.remote, local);
  return local?.kind === 'file' && view.withInode(local.inode).some(isSource);
}

/**
 * Reports whether `local` is the entry that the row's base describes. A file or bundle may have been edited too. The
 * move then gives it its base, against which the edit is published as the next version.
 */
function wasEntry({ base, remote, marks }: Row, local: Local): boolean {
  return (
    base !== null &&
    (base.remote.began !== UNCONFIRMED || (marks.stopped !== undefined && !remote)) &&
    (base.local.kind === local.kind || (base.local.kind === 'bundle' && local.kind === 'directory')) &&
    isSameFile(base.local, local)
  );
}

/** Returns the other rows whose local entry has the inode of this row's base. */
export function successorsOf({ path, base }: Row, view: TreeView): Row[] {
  const inode = base?.local.inode;
  return inode ? view.withInode(inode).filter((other) => other.path !== path && other.local?.inode === inode) : [];
}

/** Reports whether a missing bundle is a directory under another name now, so that it was also edited. */
export function isEditedElsewhere(row: Row, view: TreeView): boolean {
  return row.base!.local.kind === 'bundle' && successorsOf(row, view).some(({ local }) => local!.kind === 'directory');
}

/**
 * Reports whether a renamed and edited bundle has left its path in the group, so that only the trackers can distinguish
 * a removal from a loss.
 */
export function isRemovalUnconfirmed(row: Row, view: TreeView): boolean {
  return !row.local && row.marks.unverified === true && hasLeftGroup(row) && isEditedElsewhere(row, view);
}

/** Reports whether a missing entry has another name on the disk now. */
export function isRenamed(row: Row, view: TreeView): boolean {
  return successorsOf(row, view).some(({ local, state }) => state !== 'ignored' && isSameFile(row.base!.local, local!));
}

/** Reports whether a missing directory has been renamed, and its move is about to be published. */
export function awaitsMove(row: Row, view: TreeView): boolean {
  return successorsOf(row, view).some(({ local, state }) => state === 'moving' && isSameFile(row.base!.local, local!));
}

/**
 * Reports whether a missing entry may have been renamed, and its new name is not published. Its removal depends on
 * that.
 * @param mayRemove false for a watch, which publishes no removal and only stops serving the entry.
 */
export function awaitsDestination(row: Row, view: TreeView, { mayRemove = true } = {}): boolean {
  return successorsOf(row, view).some(({ base, local, remote, state }) => {
    if (local!.kind === 'unsettled' && local!.note === '') return true;
    // Another file may have reused the inode.
    if (state === 'moving') return isSameFile(row.base!.local, local!);
    // A directory must be removed before a file can take its name, and this entry may be in it.
    if ((mayRemove && remote?.kind === 'directory') || state === 'ignored') return false;
    return !isSame(local, base?.local) && isSameFile(row.base!.local, local!);
  });
}

/**
 * Returns the step that renames a local file instead of fetching a remote entry that has no base or local entry, or
 * null if no rename applies.
 */
export function remoteMove(row: Row, remote: Remote, view: TreeView, policy: Policy): Step | null {
  const source = row.marks.unmovable ? undefined : view.withBaseId(remote.id).find(({ path }) => path !== row.path);
  // The base must prove that this disk had the entry at a path where the group no longer has it.
  if (!source?.base || source.base.remote.began === UNCONFIRMED || source.remote?.id === remote.id) return null;

  const { local, base } = source;
  const concurrent = remote.kind === 'directory' && policy.mode === 'two-way' && concurrentMove(source, view);
  if (concurrent) return concurrent;
  // A chmod unsettles a file too. If it were fetched again meanwhile, it would get the access of a new file.
  if (remote.kind === 'file' && isUnsettled(source)) return rest('waiting');

  // A bundle that was edited here is a directory on the disk.
  const isEditedBundle = remote.kind === 'bundle' && local?.kind === 'directory' && isSameFile(base.local, local);
  if (!local || (local.kind !== remote.kind && !isEditedBundle)) return null;
  if (base.local.kind !== remote.kind || source.state === 'publishing') return null;
  // An ignored entry stays where it is, and so does one whose state on the disk is unknown.
  if (policy.ignoredBy(source.path, local.kind === 'directory') !== null) return null;
  if (isBelow(row.path, source.path) || ancestorsOf(source.path, view).some(hidesDescendants)) return null;

  // A symlink's target may mean another place after a move. A keeper renames no local edit.
  if (remote.kind === 'link') return null;
  if (policy.mode === 'receive' && !isSame(local, base.local)) return null;
  return { op: 'rename', from: source.path };
}

/**
 * Returns the step for a directory that the group has moved and the user may have renamed too. The group's name wins:
 * the bases go to where the directory is, and from there it is renamed like any other.
 */
function concurrentMove(source: Row, view: TreeView): Step | null {
  if (source.base!.local.kind !== 'directory') return null;
  const ancestors = ancestorsOf(source.path, view);
  if ([source, ...ancestors].some(isUnsettled)) return rest('waiting');
  if ((source.local !== null && !isReplaced(source)) || ancestors.some(hidesDescendants)) return null;
  const renamed = successorsOf(source, view).find(({ local }) => isSameFile(source.base!.local, local!));
  if (!renamed || renamed.base || renamed.remote || isBelow(renamed.path, source.path)) return null;
  return ancestorsOf(renamed.path, view).some(hidesDescendants)
    ? null
    : { op: 'rebase', from: source.path, to: renamed.path };
}
