// Finds a content by its hash among a folder's files and in its archive.

import { isSame, type Local } from '../core/entries.ts';
import { join } from '../core/paths.ts';
import { hasStamp } from '../ports/disk.ts';
import { bundleStamp } from './scan/bundle-stamp.ts';
import type { Workspace } from './workspace.ts';

export interface Holding {
  readonly diskPath: string;
  /** Its path in the trees; null if it is archived. */
  readonly path: string | null;
  readonly local: Local;
}

export class Holdings {
  readonly #space: Workspace;

  constructor(space: Workspace) {
    this.#space = space;
  }

  /** Whether the trackers should count this folder as a copy. */
  counts(hash: string): boolean {
    return !this.#space.db.progress.isWithdrawn && this.has(hash);
  }

  has(hash: string): boolean {
    return this.#space.trees.holding(hash).length > 0 || this.#space.archived.withContent(hash).length > 0;
  }

  /** The places that had the content when they were last scanned. Unpublished files are never among them. */
  *find(hash: string): Generator<Holding> {
    const space = this.#space;
    for (const { path, local, base } of space.trees.holding(hash)) {
      if (isSame(local, base!.local)) yield { diskPath: space.diskPath(path), path, local: local! };
    }
    for (const { name, local } of space.archived.withContent(hash)) {
      yield { diskPath: join(space.archiveDirectory, name), path: null, local };
    }
  }

  /** Whether the disk has this file or bundle with its stamp now. @throws NodeJS.ErrnoException */
  isUnchanged(diskPath: string, local: Local): boolean {
    const { disk } = this.#space;
    return local.kind === 'bundle' ? bundleStamp(disk, diskPath) === local.mtime : hasStamp(disk.stat(diskPath), local);
  }

  /** The bytes of a small file that had the content. The caller verifies them. */
  read(hash: string): Uint8Array | null {
    const { disk } = this.#space;
    for (const { diskPath, local } of this.find(hash)) {
      try {
        const stat = disk.stat(diskPath);
        if (stat?.kind === 'file' && stat.size === local.size && stat.mtime === local.mtime) return disk.read(diskPath);
      } catch {
        // Another place or a peer has it.
      }
    }
    return null;
  }
}
