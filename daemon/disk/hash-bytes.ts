// The manifest of a content that is in memory.

import { hash as digest } from 'node:crypto';
import { encodeManifest, ROW_SIZE, SHA1_SIZE } from '../../codec/content/manifest.ts';
import { pieceSizeFor } from '../pieces/geometry.ts';

export interface Hashed {
  /** Hex. */
  readonly hash: string;
  readonly manifest: Uint8Array;
}

export function hashBytes(bytes: Uint8Array): Hashed {
  const size = bytes.length;
  const pieceSize = pieceSizeFor(size);
  const pieceCount = Math.ceil(size / pieceSize);
  const sha1 = digest('sha1', bytes, 'buffer');
  const rows = Buffer.allocUnsafe(pieceCount * ROW_SIZE);
  for (let index = 0; index < pieceCount; index++) {
    const piece = bytes.subarray(index * pieceSize, (index + 1) * pieceSize);
    rows.set(pieceCount === 1 ? sha1 : digest('sha1', piece, 'buffer'), index * ROW_SIZE);
    rows.set(digest('sha256', piece, 'buffer'), index * ROW_SIZE + SHA1_SIZE);
  }
  return hashedFrom(encodeManifest({ size, pieceSize, pieceCount, sha1, rows }));
}

export function hashedFrom(manifest: Uint8Array): Hashed {
  return { hash: digest('sha256', manifest, 'hex'), manifest };
}
