// Compares the file that a download is about to replace with its manifest. Size and mtime do not prove that it is
// unedited: `touch -r` restores the mtime, and a write through mmap may set no time at all.

import { createHash } from 'node:crypto';
import { lstat } from 'node:fs/promises';
import { closing } from '../../../codec/closing.ts';
import { decodeManifest, pieceSha256 } from '../../../codec/content/manifest.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { Basis, type BasisFile } from '../fetch/delta/basis.ts';

const READ_SIZE = 1024 * 1024;
/** One piece is read while another is hashed. */
const PIECES_AT_ONCE = 3;
/** The resolution of times on FAT. exFAT's is 10 ms at best, by which such disks are recognised. */
const COARSE_TIME_MS = 2_000;

/**
 * Reports whether the file or directory still has the content of the share. False also if it cannot be read, or on
 * cancellation.
 */
export async function hasRecordedContent(share: BasisFile, isCancelled = () => false): Promise<boolean> {
  await using old = closing(await Basis.open(share));
  if (!old) return false;

  const manifest = decodeManifest(share.manifest);
  const { size, pieceSize, pieceCount } = manifest;
  let isSame = true;
  const buffers: Buffer[] = [];
  await forEachConcurrently(Array(pieceCount).keys(), PIECES_AT_ONCE, async (piece, worker) => {
    if (!isSame) return;
    buffers[worker] ??= Buffer.allocUnsafe(Math.min(READ_SIZE, size));
    const end = Math.min(size, (piece + 1) * pieceSize);
    const sha256 = createHash('sha256');
    for (let position = piece * pieceSize; position < end && isSame; position += READ_SIZE) {
      const part = buffers[worker].subarray(0, Math.min(READ_SIZE, end - position));
      if (!isCancelled() && (await old.read(part, position))) sha256.update(part);
      else isSame = false;
    }
    if (!sha256.digest().equals(pieceSha256(manifest, piece))) isSame = false;
  });
  return isSame;
}

/** Returns a path's ctime in ns, or null if nothing is there. */
export async function ctimeOf(path: string): Promise<bigint | null> {
  return (await lstat(path, { bigint: true }).catch(() => null))?.ctimeNs ?? null;
}

/** Reports whether a file with this ctime was last written before a time, in Unix ms. */
export function isWrittenBefore(ctimeNs: bigint, timeMs: number): boolean {
  const marginMs = ctimeNs % 10_000_000n === 0n ? COARSE_TIME_MS : 0;
  return Number(ctimeNs / 1_000_000n) + marginMs < timeMs;
}
