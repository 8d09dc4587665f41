// Finds a file inside the bundles on this computer (directories that were shared as one item). A bundle has no hash for
// each of its files, so those of the right size are read. Only this user gets them: the trackers do not count them as
// copies.

import { hash } from 'node:crypto';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { LRUCache } from 'lru-cache';
import { encodeManifest, type Manifest, pieceSha256 } from '../../../codec/content/manifest.ts';
import { pathOfFileName } from '../../../codec/group-path.ts';
import type { FileRef } from '../../../codec/ids.ts';
import { TREE_ENTRIES_MAX } from '../../../codec/limits.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import { sameBytes } from '../../base/system/same-bytes.ts';
import { type IndexedFile, readTreeIndex } from '../disk/tree/tree-index.ts';
import type { HashedFile, Holder, LocalCopy } from './holder.ts';
import { readRange } from './read-range.ts';

/** The maximum number of files read for one content. Those whose path fits its name come first. */
const CANDIDATES_MAX = 64;
/** Every download searches, so the indexes stay in memory while downloads follow each other. */
const INDEXES = { maxSize: 4 * TREE_ENTRIES_MAX, ttl: 30_000, ttlAutopurge: true, updateAgeOnGet: true };

interface Member extends HashedFile {
  /** In the bundle's index. */
  readonly file: IndexedFile;
}

export class BundleSearch {
  readonly #holders: readonly Holder[];
  /** Cached indexes, by the bundle's path. */
  readonly #indexes = new LRUCache<string, { tree: Uint8Array; bySize: Map<number, IndexedFile[]> }>(INDEXES);
  /**
   * The SHA-256 of the pieces that were read, by position and size, so that files of one size are read once for all
   * contents.
   */
  readonly #hashes = new WeakMap<IndexedFile, Map<string, Buffer>>();

  constructor(holders: readonly Holder[]) {
    this.#holders = holders;
  }

  /** Returns the files that may have the content of a group's file, the likeliest first. */
  async candidates({ groupId, fileName }: FileRef, sizeBytes: number): Promise<Member[]> {
    const wanted = `/${pathOfFileName(fileName)}`;
    const [named, others]: [Member[], Member[]] = [[], []];
    for (const holder of this.#holders) {
      for (const { path: root, tree } of holder.bundles?.(groupId) ?? []) {
        for (const file of (tree && (await this.#index(root, tree)).get(sizeBytes)) ?? []) {
          const members = wanted.endsWith(`/${file.path}`) ? named : others;
          if (members.length < CANDIDATES_MAX) members.push({ ...file, path: join(root, file.path), file });
        }
      }
    }
    return [...named, ...others].slice(0, CANDIDATES_MAX);
  }

  /**
   * Yields the candidates whose first and last piece match. Hashing a whole large file would take too long for a read
   * of one range.
   */
  async *find(wanted: FileRef, manifest: Manifest): AsyncGenerator<LocalCopy> {
    const { size, pieceSize, pieceCount, treeSize } = manifest;
    if (treeSize !== undefined || size === 0) return;
    const hasPiece = async ({ path, file }: Member, piece: number): Promise<boolean> => {
      const hashes = getOrInsert(this.#hashes, file, () => new Map());
      const position = piece * pieceSize;
      const length = Math.min(pieceSize, size - piece * pieceSize);
      const key = `${position} ${length}`;
      const bytes = hashes.has(key) ? null : await readRange(path, position, length);
      if (bytes) hashes.set(key, hash('sha256', bytes, 'buffer'));
      return hashes.get(key)?.equals(pieceSha256(manifest, piece)) ?? false;
    };
    for (const member of await this.candidates(wanted, size)) {
      if ((await hasPiece(member, 0)) && (await hasPiece(member, pieceCount - 1)))
        yield { ...member, within: null, manifest: () => encodeManifest(manifest), report: () => {} };
    }
  }

  async #index(root: string, tree: Uint8Array): Promise<Map<number, IndexedFile[]>> {
    const known = this.#indexes.get(root);
    if (known && sameBytes(known.tree, tree)) return known.bySize;
    const { files } = readTreeIndex(tree);
    const bySize = Map.groupBy(files, ({ sizeBytes }) => sizeBytes);
    this.#indexes.set(root, { tree, bySize }, { size: files.length + 1 });
    await nextTurn();
    return bySize;
  }
}
