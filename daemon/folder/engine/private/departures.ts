// Entries that have left their paths while no base remembers them. The scanner may see the old name of a renamed entry
// gone before it finds the new one, and what kept a file private, or makes a keeper republish it, must still follow the
// rename.

import { ancestorsOf } from '../../core/ancestors.ts';
import {
  isSameFile,
  type Local,
  type Marks,
  type Row,
  type UnappliedGitignore,
  withheldStamp,
} from '../../core/entries.ts';
import type { FolderContext } from '../base/folder-context.ts';
import { PathRecords } from '../database/path-records.ts';

interface Departure {
  readonly path: string;
  readonly local: Local;
  readonly unapplied?: UnappliedGitignore;
  readonly lost?: Marks['lost'];
  readonly stopped?: string;
}

export class Departures {
  /** The departures, by inode. */
  readonly records: PathRecords<Departure>;
  readonly #workspace: FolderContext;

  constructor(workspace: FolderContext) {
    this.#workspace = workspace;
    this.records = new PathRecords(workspace.db, 'departure');
  }

  /** Records an entry that is leaving its path. Call it before the row's local entry is replaced by `next`. */
  note(row: Row, next: Local | null): void {
    const { path, base, local } = row;
    if (!local?.inode || local.inode === next?.inode) return;
    const { unapplied, unverified, lost } = row.marks;
    const stopped = row.marks.withheld ?? (local.kind === 'file' && withheldStamp(row));
    const isInBase = base !== null && !unverified && isSameFile(base.local, local);
    if (typeof unapplied === 'object') this.records.set(local.inode, { path, local, unapplied });
    else if (stopped) this.records.set(local.inode, { path, local, stopped });
    else if (lost && this.#workspace.record.mode === 'receive') this.records.set(local.inode, { path, local, lost });
    else if (local.kind === 'directory' && !isInBase) this.records.set(local.inode, { path, local });
    else if (local.kind === 'file' && this.of(local)?.stopped) this.records.delete(local.inode);
  }

  /** Records a directory inside a bundle. It has no row, so only this record reveals its rename. */
  noteInBundle(path: string, local: Local): void {
    if (this.of(local)?.path !== path) this.records.set(local.inode, { path, local });
  }

  of(found: Local): Departure | undefined {
    const departure = this.records.all.get(found.inode);
    return departure && isSameFile(departure.local, found) ? departure : undefined;
  }

  /**
   * Returns the mark `withheld` for what the scanner has found at a row's path. Its move may never be recognised, as
   * after a crash or a restore.
   */
  withheldOf({ path, base, local, marks }: Row, found: Local): string | undefined {
    const isFile = found.kind === 'file' || (found.kind === 'unsettled' && found.inode !== '');
    if (!isFile || (base && isSameFile(base.local, found))) return undefined;
    // The file has been seen here before, and may have been shared again since.
    if (local?.inode === found.inode && found.birth !== '' && local.birth === found.birth) return marks.withheld;
    for (const other of this.#workspace.trees.withInode(found.inode)) {
      if (other.path === path) continue;
      if (other.marks.withheld && other.local && isSameFile(other.local, found)) return other.marks.withheld;
      const known = withheldStamp(other) && (other.base?.local ?? other.local);
      if (known && isSameFile(known, found)) return other.marks.stopped;
    }
    const isShared = ({ base, marks }: Row) => base !== null && !marks.stopped && isSameFile(base.local, found);
    return this.#workspace.trees.withInode(found.inode).some(isShared) ? undefined : this.of(found)?.stopped;
  }

  /**
   * Returns the `lost` mark of a departed entry, even one that is still unsettled. The mark names its content, so it is
   * void on a reused inode.
   */
  lostOf({ inode }: Local): Marks['lost'] {
    return this.records.all.get(inode)?.lost;
  }

  /**
   * Drops the departures after a full scan. A full scan has found every entry, unless one may be below a name that it
   * could not read.
   */
  onFullScan(): void {
    if (this.records.all.size === 0) return;
    if (!this.#workspace.trees.withProblem().some(({ local }) => local?.kind === 'problem'))
      this.records.deleteIf(
        ({ path }) => !ancestorsOf(path, this.#workspace.trees).some(({ local }) => local?.kind === 'bundle'),
      );
  }
}
