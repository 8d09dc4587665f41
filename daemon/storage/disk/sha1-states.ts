// Saved SHA-1 states: the state of a file's SHA-1 after each piece but the last. With them, a receiver checks the whole
// SHA-1 in any order and several pieces at once.
//
//   initial state ──piece 0──▶ state 0 ──piece 1──▶ state 1 ── … ──last piece, padding──▶ the manifest's SHA-1
//
// If every piece leads from its state to the next, that is the same computation as one pass over the file. So the
// states need no trust: neither end of the chain comes from them, and wrong or missing ones only cost that pass.
//
// A state is five big-endian 32-bit words. On the wire and on disk, the states are concatenated in piece order.
import { type Manifest, SHA1_SIZE } from '../../../codec/content/manifest.ts';
import { MULTI_BUFFER_FILE_SIZE_MIN, type Segment } from './multi-buffer.ts';
import { SLOT_SIZE_MAX } from './slots.ts';

/** One piece's part of the whole-file SHA-1, with the result that it must have. */
export interface Sha1Step extends Omit<Segment, 'bytes'> {
  readonly expected: Uint8Array;
}

/** Reports whether a content is large enough for multi-buffer hashing, and has pieces that are held in memory whole. */
export function suitsMultiBuffer({ size, pieceSize }: Pick<Manifest, 'size' | 'pieceSize'>): boolean {
  return size >= MULTI_BUFFER_FILE_SIZE_MIN && pieceSize <= SLOT_SIZE_MAX;
}

/** Reports whether the states have the size that the content needs. */
export function fitsManifest(states: Uint8Array, manifest: Manifest): boolean {
  return suitsMultiBuffer(manifest) && states.length === (manifest.pieceCount - 1) * SHA1_SIZE;
}

export function sha1StepOf({ pieceCount, size, sha1 }: Manifest, states: Uint8Array, piece: number): Sha1Step {
  const stateAfter = (index: number): Uint8Array => states.subarray(index * SHA1_SIZE, (index + 1) * SHA1_SIZE);
  const isLast = piece === pieceCount - 1;
  return {
    stateBefore: piece === 0 ? null : stateAfter(piece - 1),
    messageSize: isLast ? size : null,
    expected: isLast ? sha1 : stateAfter(piece),
  };
}
