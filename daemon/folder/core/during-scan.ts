// Decides which rows may be reconciled while a scan of the whole folder is unfinished: those whose step cannot depend
// on what the rest of the disk has. Any missing entry may turn out to be renamed, and any change that no event reported
// may be part of a mass change, which the guard must evaluate as a whole.

import { ancestorsOf } from './ancestors.ts';
import { isIdentical, isSame, type Row, type TreeView } from './entries.ts';

interface Scan {
  /** The folder had no base before this scan, so the entries that the scan finds are not changes. */
  readonly isOfNewFolder: boolean;
  /** Reports whether the watcher has reported a change of the path. */
  isReported(path: string): boolean;
}

/**
 * Reports whether the row may be reconciled before the full scan finishes. The directories above the row and above its
 * `formerRows` must have been read.
 */
export function mayPrecedeScan(row: Row, view: TreeView, scan: Scan): boolean {
  if (row.local?.kind === 'ignored' && !row.base && !row.remote) return true;
  return [...ancestorsOf(row.path, view), row].every((level) => isIndependent(level, view, scan));
}

/** Returns the rows from which the group has moved an entry that is new at this path. */
export function formerRows({ path, base, remote }: Row, view: TreeView): Row[] {
  return remote && !base ? view.withBaseId(remote.id).filter((other) => other.path !== path) : [];
}

function isIndependent(row: Row, view: TreeView, scan: Scan): boolean {
  const { path, base, local, remote } = row;
  if (!base && !local) {
    const mayFollow = (source: Row): boolean => source.local?.kind === 'file' && mayPrecedeScan(source, view, scan);
    return formerRows(row, view).every(mayFollow);
  }
  if (!base) {
    const isNew = local!.inode !== '' && !view.withInode(local!.inode).some((other) => other.base !== null);
    return isNew && !remote && (scan.isOfNewFolder || scan.isReported(path));
  }
  if (!isIdentical(local, base.local))
    return local?.kind === 'file' && base.local.kind === 'file' && isSame(remote, base.remote) && scan.isReported(path);
  if (local!.kind === 'file' || local!.kind === 'link') return true;
  // The group has left the directory in its place. The base of a new entry has no id yet.
  return isSame(remote, base.remote) && (base.remote.id === 0 || base.remote.id === remote!.id);
}
