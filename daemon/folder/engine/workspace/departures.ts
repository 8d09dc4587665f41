// Entries that have left their paths while no base remembers them. The scanner may see the old name of a renamed entry gone before it finds
// the new one, and what kept a file private, or has a keeper give it back, must still follow the rename.

import { isSameFile, type Local, type Marks, type Row, type Unapplied, withheldStamp } from '../../core/entries.ts';
import { PathRecords } from '../store/path-records.ts';
import type { FolderContext } from './folder-context.ts';

interface Departure {
  readonly path: string;
  readonly local: Local;
  readonly unapplied?: Unapplied;
  readonly lost?: Marks['lost'];
  readonly stopped?: string;
}

export class Departures {
  /** By inode. */
  readonly records: PathRecords<Departure>;
  readonly #space: FolderContext;

  constructor(space: FolderContext) {
    this.#space = space;
    this.records = new PathRecords(space.db, 'departure');
  }

  /** Call it before the row's local entry is replaced by `next`. */
  note(row: Row, next: Local | null): void {
    const { path, base, local } = row;
    if (!local?.inode || local.inode === next?.inode) return;
    const { unapplied, unverified, lost } = row.marks;
    const stopped = local.kind === 'file' && withheldStamp(row);
    const isInBase = base !== null && !unverified && isSameFile(base.local, local);
    if (typeof unapplied === 'object') this.records.set(local.inode, { path, local, unapplied });
    else if (stopped) this.records.set(local.inode, { path, local, stopped });
    else if (lost && this.#space.record.mode === 'receive') this.records.set(local.inode, { path, local, lost });
    else if (local.kind === 'directory' && !isInBase) this.records.set(local.inode, { path, local });
  }

  of(found: Local): Departure | undefined {
    const departure = this.records.all.get(found.inode);
    return departure && isSameFile(departure.local, found) ? departure : undefined;
  }

  /** The mark `stopped` for a file that is new at its path. Its move may never be recognised, as after a crash or a restore. */
  stoppedOf(found: Local): string | undefined {
    if (found.kind !== 'file' && (found.kind !== 'unsettled' || found.inode === '')) return undefined;
    const isSource = (row: Row): boolean => {
      const known = withheldStamp(row) && (row.base?.local ?? row.local);
      return Boolean(known && isSameFile(known, found));
    };
    return (this.#space.trees.withInode(found.inode).find(isSource)?.marks ?? this.of(found))?.stopped;
  }

  /** Also for an entry that is still unsettled. The mark names its content, so it is void on a reused inode. */
  lostOf({ inode }: Local): Marks['lost'] {
    return this.records.all.get(inode)?.lost;
  }

  /** A full scan has found every entry, unless one may be below a name that it could not read. */
  onFullScan(): void {
    if (this.records.all.size === 0) return;
    if (!this.#space.trees.withProblem().some(({ local }) => local?.kind === 'problem'))
      this.records.deleteIf(() => true);
  }
}
