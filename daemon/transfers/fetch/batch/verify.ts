// Verifies a small file without its manifest, by computing the manifest from the bytes.
import { hashBytes } from '../../../storage/disk/hash-bytes.ts';

/** Returns the encoded manifest of these bytes if it has the expected hash (in hex), otherwise null. */
export function verifiedManifest(bytes: Buffer, pieceSize: number, expected: string): Uint8Array | null {
  const { hash, manifest } = hashBytes(bytes, pieceSize);
  return hash === expected ? manifest : null;
}
