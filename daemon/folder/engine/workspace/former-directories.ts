// Keeps what a user wrote in one directory of the group out of the public links of another. When the group replaces a
// directory, the one on this disk continues as the new one, with all that is still unpublished in it. The directory
// gets the mark `wasIn`, which covers everything below it, scanned or not. Each scan of a marked directory passes the
// mark to its entries, and clears it once the directory has been read whole. A directory that this disk had before
// it saw the group's gets the mark too, unless the two share a file. The root has no row, so `rootOrigin` stands for
// its mark.

import { ancestorsOf } from '../../core/ancestors.ts';
import { isSame, isSameFile, type Local, type Marks, type Row } from '../../core/entries.ts';
import type { PublishStep } from '../../core/steps.ts';
import type { Trees } from '../database/trees.ts';
import type { Workspace } from './workspace.ts';

/** Stands in a mark for a local directory that never was the group's, and has no file in common with it. */
const UNRELATED = -1;

type WorkspacePart = Pick<Workspace, 'isActive' | 'policy' | 'trees'>;

/** Reports whether the disk still has a directory that the group has replaced by another one. */
function isSucceeded({ base, local, remote, marks }: Row): boolean {
  if (local?.kind !== 'directory' || remote?.kind !== 'directory' || base?.remote.kind !== 'directory') return false;
  // These bases have no id, but their directories had one. The group's directory is this folder's own if it began with
  // that folder's commit.
  if (base.remote.id === 0) return Boolean(marks.outdated || marks.revived) && base.remote.began !== remote.began;
  return base.remote.id !== remote.id;
}

/**
 * Reports whether a new directory has the path of a group's directory that this disk has under another name, as when a
 * rename was refused.
 */
function isInPlaceOfOther(trees: Trees, { base, local, remote }: Row): boolean {
  if (base || local?.kind !== 'directory' || remote?.kind !== 'directory' || !remote.id) return false;
  return trees.withBaseId(remote.id).some((other) => !isSameFile(other.base!.local, local));
}

/** Reports whether the disk and the group have made a directory of this name independently. */
function isUnrelated(trees: Trees, row: Row): boolean {
  return !row.base && row.local?.kind === 'directory' && row.remote?.kind === 'directory' && !sharesFile(trees, row);
}

/** Reports whether the disk and the group have the same file at or below the row. An empty one proves nothing. */
function sharesFile(trees: Trees, { path, local, remote }: Row): boolean {
  if (local?.kind !== 'directory') return local?.kind !== 'link' && isSame(local, remote) && (remote?.size ?? 0) > 0;
  return remote?.kind === 'directory' && trees.children(path).some((child) => sharesFile(trees, child));
}

/**
 * Reports whether the local directory is marked, or needs the mark once the group's directory at its path becomes its
 * base.
 */
export function isFormerDirectory({ trees }: WorkspacePart, row: Row): boolean {
  const isMarked = row.marks.wasIn !== undefined && row.local?.kind === 'directory';
  return isMarked || isSucceeded(row) || isInPlaceOfOther(trees, row) || isUnrelated(trees, row);
}

/**
 * Returns the mark for an entry whose content was not meant for the group's directory at its path. Only the directories
 * above it are still its own.
 */
export function markOfFormer(trees: Trees, row: Row, { mayBeUnrelated = true } = {}): readonly number[] {
  const ancestors = ancestorsOf(row.path, trees);
  const inherited = nearestMark([...ancestors, row]);
  if (inherited) return inherited;
  const own = ancestors.flatMap(({ remote }) => remote?.id || []);
  return mayBeUnrelated && !isInPlaceOfOther(trees, row) && isUnrelated(trees, row) ? [...own, UNRELATED] : own;
}

/** Sets `wasIn` on a directory that the group has replaced, to keep its files out of the new one's links. */
export function markAsFormer({ trees }: WorkspacePart, path: string): void {
  const row = trees.get(path);
  trees.update(path, { marks: { ...row.marks, wasIn: markOfFormer(trees, row, { mayBeUnrelated: false }) } });
}

/**
 * Passes a directory's `wasIn` mark to its unpublished entries. Call it when a scan has read a directory's entries, and
 * before it reads the subdirectories.
 */
export function passMarkDown({ trees, policy, isActive }: WorkspacePart, path: string): void {
  const row = trees.get(path);
  const { wasIn } = row.marks;
  // An inactive folder and an ignored directory have rows only for some entries.
  if (!wasIn || !isActive || policy.ignoredBy(path, true) !== null) return;
  for (const { path: inner, local, remote, marks } of trees.children(path)) {
    const isCovered = local && (local.kind === 'directory' || !isSame(local, remote));
    if (isCovered && !marks.wasIn) trees.update(inner, { marks: { ...marks, wasIn } });
  }
  // A new directory is itself unpublished.
  if (row.base || row.remote?.kind === 'directory') trees.update(path, { marks: { ...row.marks, wasIn: undefined } });
}

/**
 * Copies an ancestor's `wasIn` mark to an entry. Call it before the daemon moves an entry. The mark of a directory
 * above would no longer cover it.
 */
export function markIfLeaving(trees: Trees, path: string): void {
  const { base, local, marks } = trees.get(path);
  const wasIn = marks.wasIn ? undefined : nearestMark(ancestorsOf(path, trees));
  if (wasIn && (local?.kind === 'directory' || !isSame(local, base?.local)))
    trees.update(path, { marks: { ...marks, wasIn } });
}

/**
 * Returns the mark for an entry that the scanner finds at the path to which the group has moved it. A run that crashed
 * has renamed it.
 */
export function markOfMoved(trees: Trees, { base, local, remote }: Row, found: Local): Marks | undefined {
  if (base || local || !remote?.id) return undefined;
  const source = trees.withBaseId(remote.id).find((other) => other.base!.local.inode === found.inode);
  const wasIn = source && nearestMark([...ancestorsOf(source.path, trees), source]);
  return wasIn && { wasIn };
}

/**
 * Passes an entry's `wasIn` mark to its ignored ancestor, if it has one. Call it before the row loses its local entry.
 */
export function keepMarkIfIgnored({ trees, policy }: WorkspacePart, { path, marks: { wasIn } }: Row): void {
  const ignored = wasIn && ancestorsOf(path, trees).find((above) => policy.ignoredBy(above.path, true) !== null);
  if (ignored?.local && !ignored.marks.wasIn) trees.update(ignored.path, { marks: { ...ignored.marks, wasIn } });
}

/**
 * Returns the directories that an entry would enter, although it was changed or lost in others. Their links must not
 * show it.
 */
export function otherDirectoriesAbove({ trees }: WorkspacePart, row: Row, { op }: PublishStep): number[] {
  if (op === 'remove' || op === 'touch') return [];
  const all = ancestorsOf(row.path, trees);
  const ancestors = all.filter((above) => above.remote?.id);
  const own = nearestMark([...all, row]) ?? (row.remote || op === 'move' ? undefined : row.marks.lost?.above);
  // A directory's move comes before the step that marks the directory above it.
  const first = own
    ? ancestors.findLastIndex((above) => own.includes(above.remote!.id)) + 1
    : ancestors.findIndex(isSucceeded);
  return first < 0 ? [] : ancestors.slice(first).map((above) => above.remote!.id);
}

/** Reports whether the row's `otherDirectoriesAbove` are merged with an unrelated directory, and not replaced. */
export function isFromUnrelated({ trees }: WorkspacePart, row: Row): boolean {
  return nearestMark([...ancestorsOf(row.path, trees), row])?.includes(UNRELATED) ?? false;
}

/** Updates `rootOrigin` for an entry that the scanner has found. */
export function noteRootOrigin({ db: { progress }, trees }: Pick<Workspace, 'db' | 'trees'>, row: Row): void {
  if (!progress.rootOrigin || !row.marks.preexisting || row.base) return;
  if (row.local?.kind === 'file' && sharesFile(trees, row)) delete progress.rootOrigin;
  else if (progress.rootOrigin === 'empty') progress.rootOrigin = 'own';
}

/**
 * Reports whether a step adds a file that the root had before it saw the group, with which it shares none. The first
 * such step decides `rootOrigin`: the folder that fills an empty group makes its root.
 */
export function entersUnrelatedRoot({ db: { progress }, trees }: Pick<Workspace, 'db' | 'trees'>, row: Row): boolean {
  if (!row.marks.preexisting || row.base) return false;
  if (progress.rootOrigin === 'own')
    progress.rootOrigin = trees.children('').some(({ remote }) => remote) ? 'unrelated' : undefined;
  return progress.rootOrigin === 'unrelated' && row.local?.kind !== 'directory';
}

/** Returns the innermost `wasIn` mark. @param levels outermost first. */
function nearestMark(levels: readonly Row[]): readonly number[] | undefined {
  return levels.findLast(({ marks }) => marks.wasIn)?.marks.wasIn;
}
