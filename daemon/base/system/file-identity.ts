// A file's identity: its inode, size and mtime at hashing time. Comparing it detects a replaced, truncated or edited
// file, or a symlink in its place, without reading the content.
import type { BigIntStats } from 'node:fs';
import { lstat } from 'node:fs/promises';

/** The stat fields that reveal whether a file was changed or replaced since it was hashed. */
export interface FileIdentity {
  readonly inode: bigint;
  readonly sizeBytes: number;
  readonly mtimeNs: bigint;
}

export function identityOf(stats: BigIntStats): FileIdentity {
  return { inode: stats.ino, sizeBytes: Number(stats.size), mtimeNs: stats.mtimeNs };
}

/** Reports whether inode, size and mtime all match. */
export function sameFile(a: FileIdentity, b: FileIdentity): boolean {
  return isSameNumber(a.inode, b.inode) && a.sizeBytes === b.sizeBytes && isSameNumber(a.mtimeNs, b.mtimeNs);
}

/** Compares modulo 2^64, as they are stored: times after 2262 and some inode numbers overflow a signed integer. */
function isSameNumber(a: bigint, b: bigint): boolean {
  return BigInt.asIntN(64, a) === BigInt.asIntN(64, b);
}

/** Compares the file at a path with its identity. Anything but a regular file counts as changed. */
export async function compareFile(path: string, expected: FileIdentity): Promise<'intact' | 'missing' | 'changed'> {
  try {
    const stats = await lstat(path, { bigint: true });
    return stats.isFile() && sameFile(identityOf(stats), expected) ? 'intact' : 'changed';
  } catch {
    return 'missing';
  }
}
