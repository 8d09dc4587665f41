// Finds a file inside the bundles on this computer (directories that were shared as one item). A bundle has no hash for each of its files,
// so those of the right size are read. Only this user gets them: the trackers do not count them as copies.

import { hash } from 'node:crypto';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { decodeManifest, pieceSha256 } from '../../codec/content/manifest.ts';
import { pathOfFileName } from '../../codec/group-path.ts';
import { type IndexedFile, readTreeIndex } from '../disk/tree/tree-index.ts';
import type { LocalCopy, Place } from './holder.ts';
import { readRange } from './read-range.ts';

/** Files that are read for one content. Those whose path fits its name come first. */
const CANDIDATES_MAX = 64;

interface Member {
  readonly root: string;
  readonly file: IndexedFile;
}

export class BundleSearch {
  readonly #bundles: Iterable<Place>;
  #bySize: Promise<Map<number, Member[]>> | null = null;

  constructor(bundles: Iterable<Place>) {
    this.#bundles = bundles;
  }

  /** The files that may have the content of a group's file, the likeliest first. */
  async candidates(fileName: string, sizeBytes: number): Promise<Place[]> {
    this.#bySize ??= this.#index();
    const members = (await this.#bySize).get(sizeBytes) ?? [];
    const wanted = `/${pathOfFileName(fileName)}`;
    const named = members.filter(({ file }) => wanted.endsWith(`/${file.path}`));
    return [...new Set([...named, ...members.slice(0, CANDIDATES_MAX)])]
      .slice(0, CANDIDATES_MAX)
      .map(({ root, file }) => ({ ...file, path: join(root, file.path) }));
  }

  /** The first candidate whose first and last piece match. A whole large file would take too long for a read of one range. */
  async find(fileName: string, encoded: Uint8Array): Promise<LocalCopy | null> {
    const manifest = decodeManifest(encoded);
    const { size, pieceSize, pieceCount, treeSize } = manifest;
    if (treeSize !== undefined || size === 0) return null;
    const hasPiece = async ({ path }: Place, piece: number): Promise<boolean> => {
      const bytes = await readRange(path, piece * pieceSize, Math.min(pieceSize, size - piece * pieceSize));
      return bytes !== null && hash('sha256', bytes, 'buffer').equals(pieceSha256(manifest, piece));
    };
    for (const place of await this.candidates(fileName, size)) {
      if ((await hasPiece(place, 0)) && (await hasPiece(place, pieceCount - 1)))
        return { ...place, within: null, manifest: () => encoded, report: () => {} };
    }
    return null;
  }

  async #index(): Promise<Map<number, Member[]>> {
    const bySize = new Map<number, Member[]>();
    for (const { path: root, tree } of this.#bundles) {
      for (const file of tree ? readTreeIndex(tree).files : []) {
        const members = bySize.get(file.sizeBytes) ?? [];
        members.push({ root, file });
        bySize.set(file.sizeBytes, members);
      }
      await nextTurn();
    }
    return bySize;
  }
}
