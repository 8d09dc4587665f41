// The directories above each entry that a rule ignores by its path. A directory may be moved into an ignored one or out of the folder, and
// return under another name. No row remembers it for that long, and the rule must still follow it.

import { parentOf } from '../../../../codec/group-path.ts';
import { isSameFile, type Local } from '../../core/entries.ts';
import { directoryEntry } from '../../ports/disk.ts';
import { PathRecords } from '../store/path-records.ts';
import type { FolderContext } from './folder-context.ts';

export class IgnoredAncestors {
  /** By inode, where each was last seen. */
  readonly records: PathRecords<{ readonly path: string; readonly local: Local }>;
  readonly #space: FolderContext;

  constructor(space: FolderContext) {
    this.#space = space;
    this.records = new PathRecords(space.db, 'ignored-ancestor');
  }

  noteAbove(ignoredPath: string): void {
    for (let path = parentOf(ignoredPath); path !== ''; path = parentOf(path)) {
      const stat = this.#space.disk.stat(this.#space.diskPath(path));
      const local = stat?.kind === 'directory' && directoryEntry(stat, '');
      if (local && this.#pathOf(local) !== path) this.records.set(local.inode, { path, local });
    }
  }

  /** Forgets a directory that is found at another path. The scan below it notes it again. @returns its former path. */
  takeIfMoved(path: string, found: Local): string | null {
    const former = this.#pathOf(found);
    if (former === null || former === path) return null;
    this.records.delete(found.inode);
    return former;
  }

  #pathOf(found: Local): string | null {
    const record = this.records.all.get(found.inode);
    return record && isSameFile(record.local, found) ? record.path : null;
  }
}
