// The directories above each entry that a rule ignores by its path. A directory may be moved into an ignored one or out of the folder, and
// return under another name. No row remembers it for that long, and the rule must still follow it.

import { parentOf } from '../../../../codec/group-path.ts';
import { isErrno } from '../../../system/disk-error.ts';
import { isSameFile, type Local, NO_BIRTH } from '../../core/entries.ts';
import { directoryEntry, type Stat } from '../../ports/disk.ts';
import { PathRecords } from '../store/path-records.ts';
import type { FolderContext } from './folder-context.ts';

export class IgnoredAncestors {
  /** By inode, where each was last seen. */
  readonly records: PathRecords<{ readonly path: string; readonly local: Local }>;
  readonly #space: FolderContext;
  /** By inode, the other paths at which the scanner has found some. */
  readonly #arrivals = new Map<string, string>();

  constructor(space: FolderContext) {
    this.#space = space;
    this.records = new PathRecords(space.db, 'ignored-ancestor');
  }

  /** Notes a directory and its ancestors. Without a birth time, a later directory that reuses the inode would inherit the rule. */
  note(directory: string): void {
    for (let path = directory; path !== ''; path = parentOf(path)) {
      const stat = this.#stat(path);
      const local = stat?.kind === 'directory' && stat.birth !== NO_BIRTH && directoryEntry(stat, '');
      if (local && this.#pathOf(local) !== path) this.records.set(local.inode, { path, local });
    }
  }

  /** The scanner has found a directory. @returns the path at which it was noted, or else its present one. */
  onFound(path: string, found: Local): string {
    const former = this.#pathOf(found) ?? path;
    if (former !== path) this.#arrivals.set(found.inode, path);
    return former;
  }

  /** Forgets each moved directory that has been read without being noted again. One that cannot be read may move once more. */
  onScanned(isRead: (path: string) => boolean): void {
    for (const [inode, path] of this.#arrivals) {
      if (!isRead(path)) continue;
      this.#arrivals.delete(inode);
      const isThere = this.#space.trees.get(path).local?.inode === inode;
      if (isThere && this.records.all.get(inode)?.path !== path) this.records.delete(inode);
    }
  }

  /** A rule may name a directory inside an unreadable one, or one whose name the disk refuses. */
  #stat(path: string): Stat | null {
    try {
      return this.#space.disk.stat(this.#space.diskPath(path));
    } catch (error) {
      if (isErrno(error)) return null;
      throw error;
    }
  }

  #pathOf(found: Local): string | null {
    const record = this.records.all.get(found.inode);
    return record && isSameFile(record.local, found) ? record.path : null;
  }
}
