// The unit of reading, and how it is verified. A slice is a piece, or one MiB of a larger piece, so memory does not
// depend on the piece size.
//
// For a large piece, the states of its SHA-256 between the slices verify each slice later.
import { createHash, type Hash } from 'node:crypto';
import { type Manifest, pieceSha256 } from '../../../codec/content/manifest.ts';

export const SLICE_SIZE_MAX = 1024 * 1024;

/** The unit of reading without syncing: a piece, or one MiB of a larger piece. */
export interface Slice {
  /** The slice's index in the content. */
  readonly index: number;
  readonly position: number;
  readonly size: number;
  readonly piece: number;
  /** The slice's offset in its piece. */
  readonly offset: number;
}

/** Consecutive slices, by index, both inclusive. */
export interface SliceSpan {
  readonly first: number;
  readonly last: number;
}

/** Returns the size of every slice but the content's last. */
export function sliceSizeOf({ pieceSize }: Manifest): number {
  return Math.min(pieceSize, SLICE_SIZE_MAX);
}

export function sliceAt(manifest: Manifest, index: number): Slice {
  const position = index * sliceSizeOf(manifest);
  const size = Math.min(sliceSizeOf(manifest), manifest.size - position);
  const piece = Math.floor(position / manifest.pieceSize);
  return { index, position, size, piece, offset: position - piece * manifest.pieceSize };
}

/** Returns the slices that have the bytes from `start` up to `end`, which is exclusive. */
export function slicesOf(manifest: Manifest, { start, end }: { start: number; end: number }): SliceSpan {
  const size = sliceSizeOf(manifest);
  return { first: Math.floor(start / size), last: Math.ceil(Math.min(end, manifest.size) / size) - 1 };
}

export function slicesOfPiece(manifest: Manifest, piece: number): SliceSpan {
  return slicesOf(manifest, { start: piece * manifest.pieceSize, end: (piece + 1) * manifest.pieceSize });
}

/**
 * Verifies single slices of a piece. It holds the state of the piece's SHA-256 before each slice: a slice is right if
 * it leads from its own state to the next one's, or for the last slice to the manifest's hash. A piece of one slice
 * needs only the initial state.
 */
export class PieceProof {
  readonly #expected: Uint8Array;
  readonly #states: readonly Hash[];

  private constructor(expected: Uint8Array, states: readonly Hash[]) {
    this.#expected = expected;
    this.#states = states;
  }

  static ofOneSlice(manifest: Manifest, piece: number): PieceProof {
    return new PieceProof(pieceSha256(manifest, piece), [createHash('sha256')]);
  }

  /**
   * Hashes a piece, and records the state before each slice.
   * @param scan passes each slice of the piece to `add`, in order.
   * @returns null unless together they have the piece's hash.
   */
  static async of(
    manifest: Manifest,
    piece: number,
    scan: (add: (bytes: Uint8Array) => void) => Promise<void>,
  ): Promise<PieceProof | null> {
    const hash = createHash('sha256');
    const states: Hash[] = [];
    await scan((bytes) => {
      states.push(hash.copy());
      hash.update(bytes);
    });
    const expected = pieceSha256(manifest, piece);
    return hash.digest().equals(expected) ? new PieceProof(expected, states) : null;
  }

  matches({ offset }: Slice, bytes: Uint8Array): boolean {
    const number = offset / SLICE_SIZE_MAX;
    const expected = this.#states[number + 1]?.copy().digest() ?? this.#expected;
    return this.#states[number]!.copy().update(bytes).digest().equals(expected);
  }
}
