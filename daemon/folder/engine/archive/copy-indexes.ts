// The tree index of one copy of a bundle. A copy is read only from the inodes in its index, and the database has one
// index for each content. A folder may have several copies, such as a restored item and its archived version.

import { LRUCache } from 'lru-cache';
import { isBelow, join } from '../../../../codec/group-path.ts';
import { orNull } from '../../../../codec/or-null.ts';
import { readTreeIndex } from '../../../storage/disk/tree/tree-index.ts';
import type { Local } from '../../core/entries.ts';
import { PRIVATE_DIRECTORY } from '../../rules/ignore.ts';
import { extrasIn } from '../bundles/contents.ts';
import { treeIndexOf } from '../bundles/copies.ts';
import type { Workspace } from '../workspace/workspace.ts';

/** Room for several indexes of the largest bundles. */
const CACHE_BYTES_MAX = 64 * 2 ** 20;

export class CopyIndexes {
  readonly #workspace: Workspace;
  /** By a copy's path and stamp. */
  readonly #built = new LRUCache<string, Uint8Array>({
    maxSize: CACHE_BYTES_MAX,
    sizeCalculation: (tree) => tree.length,
  });

  constructor(workspace: Workspace) {
    this.#workspace = workspace;
  }

  /** Returns the index of an unchanged copy. A changed one gets the stored index, with which it is found changed. */
  of(diskPath: string, local: Local): Uint8Array | null {
    const stored = this.#workspace.contents.get(local.content)?.tree ?? null;
    if (!stored) return null;

    const key = `${local.mtime} ${diskPath}`;
    const built = this.#built.get(key) ?? orNull(() => this.#build(diskPath, local, stored));
    if (built) this.#built.set(key, built);
    return built ?? stored;
  }

  /** @returns null if the stored index applies. @throws NodeJS.ErrnoException */
  #build(diskPath: string, local: Local, stored: Uint8Array): Uint8Array | null {
    const workspace = this.#workspace;
    workspace.disk.release();
    // In the archive, any single file may have a new inode, because a file with other hard links is copied.
    if (!isBelow(diskPath, PRIVATE_DIRECTORY) && this.#hasFirstFileOf(diskPath, stored)) return null;

    // The stamp is compared last, so that the index covers no edit.
    const tree = treeIndexOf(workspace, diskPath, local);
    return tree && extrasIn(workspace, diskPath, local) ? tree : null;
  }

  #hasFirstFileOf(root: string, tree: Uint8Array): boolean {
    const [first] = readTreeIndex(tree).files;
    if (!first) return true;
    return this.#workspace.disk.stat(join(root, first.path))?.inode === String(BigInt.asUintN(64, first.inode));
  }
}
