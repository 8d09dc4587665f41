// What a content takes of a disk. Computes only.

const BLOCK_BYTES = 4096;
/** An entry of a directory's list, with a short path. */
const TREE_ENTRY_BYTES = 32;
/** Below this part of its size, what a file wastes of its last block is not counted. */
const WASTE_COUNTED = 1 / 100;

export interface Sized {
  /** Of the whole content. */
  readonly sizeBytes: number;
  /** Of a directory: bytes of the list that it begins with; 0: it is a file. */
  readonly treeBytes: number;
}

/** On the disk for good: small files take whole blocks. */
export function costOf({ sizeBytes, treeBytes }: Sized): number {
  const blocks = Math.ceil(sizeBytes / BLOCK_BYTES) * BLOCK_BYTES;
  const waste = Math.floor(treeBytes / TREE_ENTRY_BYTES) * BLOCK_BYTES + blocks - sizeBytes;
  return waste > sizeBytes * WASTE_COUNTED ? sizeBytes + waste : sizeBytes;
}

/** While it is fetched: a directory is unpacked beside its content. */
export function peakOf(content: Sized): number {
  return costOf(content) + (content.treeBytes > 0 ? content.sizeBytes : 0);
}
