// Verifies a small file without its manifest, by computing the manifest from the bytes.
import { hash } from 'node:crypto';
import { encodeManifest } from '../../../codec/content/manifest.ts';

/** @returns the encoded manifest if it has the expected hash (in hex), else null. */
export function verifiedManifest(bytes: Buffer, pieceSize: number, expected: string): Uint8Array | null {
  const rows: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += pieceSize) {
    const piece = bytes.subarray(at, at + pieceSize);
    rows.push(hash('sha1', piece, 'buffer'), hash('sha256', piece, 'buffer'));
  }
  const pieceCount = rows.length / 2;
  const sha1 = pieceCount === 1 ? rows[0]! : hash('sha1', bytes, 'buffer');
  const manifest = encodeManifest({ size: bytes.length, pieceSize, pieceCount, sha1, rows: Buffer.concat(rows) });
  return hash('sha256', manifest) === expected ? manifest : null;
}
