// Recognises a renamed directory before the scanner reads it. Its new path is unsettled while its old one is debounced, and the rename then
// becomes the deferred move (deferred-move.ts). Nothing here is stored: the full scan of a restart reads both paths.

import { isBelow } from '../../../../codec/group-path.ts';
import { isErrno } from '../../../system/disk-error.ts';
import { ancestorsOf } from '../../core/ancestors.ts';
import { isSameFile, type Local, type Row, UNCONFIRMED } from '../../core/entries.ts';
import { isSelectedWhole } from '../../core/selection.ts';
import type { Workspace } from '../workspace/workspace.ts';

export interface Rename {
  readonly to: string;
  /** What the scanner found at `to`. */
  readonly found: Local;
  /** The old path has been missing for a whole debounce. */
  isQuiet: boolean;
}

export class Renames {
  /** By their old paths, the directories that are unread at their new ones. */
  readonly unread = new Map<string, Rename>();
  readonly #space: Workspace;

  constructor(space: Workspace) {
    this.#space = space;
  }

  /** The old path of a directory that the scanner has found at this row, if it may move in one step. */
  sourceOf(row: Row, found: Local): string | undefined {
    const { trees, db, exclusions, fullScan, record } = this.#space;
    if (row.base || row.remote || row.local?.kind === 'directory' || fullScan.isRunning) return undefined;
    // Only trackers that give a cursor tell of a move as a whole.
    const isPossible = record.isActive && record.mode === 'two-way' && db.progress.cursor && !db.progress.firstScan;
    // What the user moves to a deselected place stays there, which is a mark in each row.
    if (!isPossible || !isSelectedWhole(row.path, record.selection)) return undefined;
    const source = trees.withInode(found.inode).find((other) => this.#hasLeft(other, found));
    if (!source || isBelow(row.path, source.path) || trees.hasBelow(row.path)) return undefined;
    return exclusions.wouldUncover(source.path, row.path) ? undefined : source.path;
  }

  /** Whether the rename can be published before every other step. The scanner's last sight of it is checked again by the publisher. */
  isReady(from: string, { to, found }: Rename): boolean {
    const { trees } = this.#space;
    const target = trees.get(to);
    const isInPlace = ({ state, local, remote }: Row): boolean =>
      state === 'synced' && local?.kind === 'directory' && remote?.kind === 'directory';
    return (
      target.local?.inode === found.inode &&
      [from, to].every((path) => ancestorsOf(path, trees).every(isInPlace)) &&
      this.sourceOf(target, found) === from
    );
  }

  #hasLeft({ path, base, local, remote }: Row, found: Local): boolean {
    if (base?.local.kind !== 'directory' || !local || !isSameFile(base.local, found)) return false;
    if (base.remote.began === UNCONFIRMED || remote?.id !== base.remote.id) return false;
    try {
      return this.#space.disk.stat(this.#space.diskPath(path)) === null;
    } catch (error) {
      if (isErrno(error)) return false;
      throw error;
    }
  }
}
