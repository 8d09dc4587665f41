// The manifest of a content that is in memory.

import { hash as digest } from 'node:crypto';
import { encodeManifest, ROW_SIZE, SHA1_SIZE } from '../../../codec/content/manifest.ts';
import { pieceSizeFor } from '../../pieces/geometry.ts';

export interface HashedManifest {
  /** The manifest's SHA-256, in hex. */
  readonly hash: string;
  readonly manifest: Uint8Array;
}

/** Computes a content's encoded manifest and its hash. @param allocate may return a view of Node's buffer pool. */
export function hashBytes(
  bytes: Uint8Array,
  pieceSize = pieceSizeFor(bytes.length),
  allocate = Buffer.alloc,
): HashedManifest {
  const size = bytes.length;
  const pieceCount = Math.ceil(size / pieceSize);
  // A digest as a buffer is allocated outside the heap, which costs as much as hashing a small file.
  const sha1 = digest('sha1', bytes, 'hex');
  const rows = Buffer.allocUnsafe(pieceCount * ROW_SIZE);
  for (let index = 0; index < pieceCount; index++) {
    const piece = bytes.subarray(index * pieceSize, (index + 1) * pieceSize);
    rows.write(pieceCount === 1 ? sha1 : digest('sha1', piece, 'hex'), index * ROW_SIZE, 'hex');
    rows.write(digest('sha256', piece, 'hex'), index * ROW_SIZE + SHA1_SIZE, 'hex');
  }
  const manifest = { size, pieceSize, pieceCount, sha1: Buffer.from(sha1, 'hex'), rows };
  return withManifestHash(encodeManifest(manifest, allocate));
}

export function withManifestHash(manifest: Uint8Array): HashedManifest {
  return { hash: digest('sha256', manifest, 'hex'), manifest };
}
