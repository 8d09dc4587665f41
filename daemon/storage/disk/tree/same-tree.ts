// Recognises a shared directory after it was restored from a backup, copied, or mounted with new inode numbers.
// Different sizes rule it out quickly; otherwise the content decides.
import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { type FileIdentity, identityOf, sameFile } from '../../../base/system/file-identity.ts';
import { encodeTreeIndex, type IndexedFile, type TreeIndex } from './tree-index.ts';

const CHECKS_AT_ONCE = 64;

/** A directory whose names and sizes match a shared bundle's, with the files that must be rehashed. */
export interface TreeMatch {
  /** The directory's current index (tree-index.ts), encoded. */
  readonly tree: Uint8Array;
  /** Files whose identity differs from the one that was hashed. */
  readonly others: readonly IndexedFile[];
}

/** Compares names and sizes. Additional files are ignored. @returns null if a file is missing or its size differs. */
export async function matchTreeBySizes(root: string, { document, files }: TreeIndex): Promise<TreeMatch | null> {
  const found: (FileIdentity & { path: string })[] = [];
  // Check the first file alone, since most candidates fail there.
  for (let from = 0, count = 1; from < files.length; from += count, count = CHECKS_AT_ONCE) {
    const some = files.slice(from, from + count);
    const identities = await Promise.all(some.map((file) => statFile(root, file)));
    for (const [i, identity] of identities.entries()) {
      if (identity?.sizeBytes !== some[i]!.sizeBytes) return null;
      found.push({ path: some[i]!.path, ...identity });
    }
  }
  const others = files.filter((file, i) => !sameFile(file, found[i]!));
  return { tree: encodeTreeIndex(document, found), others };
}

/** Returns the pieces that hold any of these files, in order. */
export function piecesOf(files: readonly IndexedFile[], pieceSize: number): number[] {
  const pieces = new Set<number>();
  for (const { position, sizeBytes } of files) {
    const end = Math.ceil((position + sizeBytes) / pieceSize);
    for (let piece = Math.floor(position / pieceSize); sizeBytes > 0 && piece < end; piece++) pieces.add(piece);
  }
  return [...pieces].sort((a, b) => a - b);
}

async function statFile(root: string, { path }: IndexedFile): Promise<FileIdentity | null> {
  const stats = await lstat(join(root, path), { bigint: true }).catch(() => null);
  return stats?.isFile() ? identityOf(stats) : null;
}
