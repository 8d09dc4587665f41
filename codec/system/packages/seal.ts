// The Linux executable ends with the SHA-256 of what precedes it. Archive managers leave a damaged file behind, and it
// may still start. This detects accidents only: it is no signature.
import { hash } from 'node:crypto';

const HASH_BYTES = 32;

/** Returns the SHA-256 that is appended to the Linux executable to detect corruption. */
export function sealOf(executable: Buffer): Buffer {
  return hash('sha256', executable, 'buffer');
}

/** Reports whether a file ends with the SHA-256 of its preceding bytes. */
export function isSealed(file: Buffer): boolean {
  return sealOf(file.subarray(0, -HASH_BYTES)).equals(file.subarray(-HASH_BYTES));
}
