// Rebuilds changed pieces from the basis. A peer sends a piece's chunk signatures, matching chunks are copied from near
// their old position, and only the remaining byte ranges are fetched.
import {
  type Chunk,
  DELTA_PIECE_SIZE_MAX,
  decodeSignatures,
  findChunk,
  isRepeatedByte,
  matchesChunk,
} from '../../../../codec/content/chunk-signatures.ts';
import { forEachConcurrently } from '../../../base/system/concurrently.ts';
import type { PieceRanges } from '../../../network/peer/connection/peer-messages.ts';
import type { BasisRun } from '../../../pieces/guesses.ts';
import type { PieceDisk } from '../../../storage/disk/piece-disk.ts';
import type { PieceFile } from '../../../storage/disk/piece-file.ts';
import type { SlotPool } from '../../../storage/disk/slots.ts';
import { checkPieces, writePiece } from '../part-file.ts';
import type { Basis } from './basis.ts';
import type { DeltaClient } from './delta-client.ts';
import { type OnPieceVerified, piecesFitSlot, takeSlot } from './piece-pipeline.ts';

/** Limits on the pieces in flight and their bytes. */
const PIECES_AT_ONCE_MAX = 16;
const BYTES_AT_ONCE = 16 * 1024 * 1024;
/** Bytes before and after a piece's old position in which its chunks are searched. */
const NEAR_BYTES = 128 * 1024;
/** Searches per piece, so that new chunks are not searched for one by one. */
const SEARCHES_MAX = 32;
/** Searches of the whole basis per round. */
const FAR_SEARCHES_MAX = 4;
/** In a directory, the files within one piece may have shifted by different amounts. */
const SHIFTS_MAX = 32;

export interface PatcherDeps {
  readonly deltaClient: DeltaClient;
  readonly old: Basis;
  readonly file: PieceFile;
  readonly disk: PieceDisk;
  readonly pool: SlotPool;
  readonly signal: AbortSignal;
}

/** Fills `into` with an unverified candidate for the piece. @returns false if it cannot be rebuilt locally. */
type Make = (piece: number, into: Buffer) => Promise<boolean>;

/** A range of the basis, in memory. */
interface Window {
  readonly from: number;
  readonly bytes: Buffer;
}

export class Patcher {
  readonly #deps: PatcherDeps;
  #farSearches = 0;
  /** Piece-sized buffers for received ranges. */
  readonly #spare: Buffer[] = [];

  constructor(deps: PatcherDeps) {
    this.#deps = deps;
  }

  /** Reports whether a peer supports delta transfer. */
  async isReady(): Promise<boolean> {
    const { deltaClient, file } = this.#deps;
    return file.content.manifest.pieceSize <= DELTA_PIECE_SIZE_MAX && (await deltaClient.isReady());
  }

  /**
   * Rebuilds pieces from the basis and deltas.
   * @param runs where content may be in the basis; otherwise its new position is tried.
   * @param onGained called for each rebuilt piece. The basis has almost nothing of the others.
   * @returns the rebuilt pieces.
   */
  async patch(pieces: readonly number[], runs: readonly BasisRun[], onGained: OnPieceVerified): Promise<number[]> {
    this.#farSearches = FAR_SEARCHES_MAX;
    return await this.#makeAll(pieces, (piece, into) => this.#patch(piece, runs, into), onGained);
  }

  /** Like `patch`, for a few pieces that are entirely new. */
  async fetch(pieces: readonly number[], onGained: OnPieceVerified): Promise<void> {
    await this.#makeAll(pieces, (piece, into) => this.#receive(piece, into, [[0, into.length]]), onGained);
  }

  async #makeAll(pieces: readonly number[], make: Make, onGained: OnPieceVerified): Promise<number[]> {
    const { file, signal } = this.#deps;
    const keep = piecesFitSlot(file) ? this.#keepSmall : this.#keepLarge;
    const made: number[] = [];
    const concurrency = Math.min(PIECES_AT_ONCE_MAX, Math.floor(BYTES_AT_ONCE / file.content.manifest.pieceSize));
    // Larger pieces are left to the ordinary transfer.
    if (concurrency === 0) return made;
    await forEachConcurrently(pieces, concurrency, async (piece) => {
      if (!signal.aborted && (await keep(piece, make, onGained))) made.push(piece);
    });
    return made;
  }

  /** Builds the piece in a slot, which the whole-file hash reads too. @returns whether it is right. */
  readonly #keepSmall = async (piece: number, make: Make, onGained: OnPieceVerified): Promise<boolean> => {
    const { file, disk, pool } = this.#deps;
    const { size } = file.locate(piece);
    const slot = await takeSlot(pool, size);
    let isRight = false;
    try {
      isRight = (await make(piece, slot.bytes.subarray(0, size))) && (await writePiece(file, disk, piece, slot));
    } finally {
      if (!isRight) pool.release(slot);
    }
    if (isRight) onGained(piece, slot, () => pool.release(slot));
    return isRight;
  };

  readonly #keepLarge = async (piece: number, make: Make, onGained: OnPieceVerified): Promise<boolean> => {
    const { file, disk } = this.#deps;
    const { position, size } = file.locate(piece);
    const into = Buffer.allocUnsafe(size);
    if (!(await make(piece, into))) return false;
    await file.writeAll(into, position);
    const isRight = (await checkPieces(file, disk, [piece])).length > 0;
    if (isRight) onGained(piece, null, () => {});
    return isRight;
  };

  async #patch(piece: number, runs: readonly BasisRun[], into: Buffer): Promise<boolean> {
    const { deltaClient, file } = this.#deps;
    const { position, size } = file.locate(piece);
    const signatures = await deltaClient.requestSignatures(piece);
    const chunks = signatures && decodeSignatures(signatures, size, file.content.manifest.pieceSize);
    if (!chunks) return false;
    const bytesOf = (ranges: PieceRanges) => ranges.reduce((sum, [, count]) => sum + count, 0);
    let missing = await this.#takeKnown(chunks, into, { position, shifts: shiftsIn(runs, position, size) });
    if (bytesOf(missing) === size) {
      const far = await this.#searchFar(chunks[chunks.length >> 1]!, position);
      if (far !== null) missing = await this.#takeKnown(chunks, into, { position, shifts: [far] });
    }
    if (missing.length === 0) return true;
    return bytesOf(missing) <= size / 2 && (await this.#receive(piece, into, missing));
  }

  /**
   * Fetches byte ranges of a piece through a private buffer, so that late data from a peer that timed out cannot
   * overwrite another piece.
   */
  async #receive(piece: number, into: Buffer, ranges: PieceRanges): Promise<boolean> {
    const { deltaClient, file } = this.#deps;
    const received = this.#spare.pop() ?? Buffer.allocUnsafe(file.content.manifest.pieceSize);
    if (!(await deltaClient.receive(piece, received.subarray(0, into.length), ranges))) return false;
    for (const [offset, size] of ranges) received.copy(into, offset, offset, offset + size);
    this.#spare.push(received);
    return true;
  }

  /** Searches the whole basis, and returns the shift. */
  async #searchFar(chunk: Chunk, position: number): Promise<number | null> {
    const { old, signal } = this.#deps;
    if (this.#farSearches-- <= 0 || isRepeatedByte(chunk.prefix)) return null;
    const at = position + chunk.offset;
    const found = await old.find(chunk.prefix, at, signal);
    const bytes = Buffer.allocUnsafe(chunk.size);
    return found !== null && (await old.read(bytes, found)) && matchesChunk(bytes, chunk) ? found - at : null;
  }

  /** Copies the chunks that the basis has. @returns the rest. */
  async #takeKnown(
    chunks: readonly Chunk[],
    into: Buffer,
    { position, shifts }: { position: number; shifts: readonly number[] },
  ): Promise<PieceRanges> {
    const { old } = this.#deps;
    // Usually all but a few chunks have this shift, so one read puts them in place.
    const likely = shifts[0]!;
    const window = await this.#read(position + likely, into);

    const found: (number | null)[] = [];
    let last = likely;
    for (const chunk of chunks) {
      const shift = await this.#findShift(chunk, position + chunk.offset, [last, ...shifts], window);
      found.push(shift);
      last = shift ?? last;
    }
    await this.#searchNear(chunks, found, { position, from: position + likely, size: into.length });

    // Neighbouring chunks with the same shift are read together.
    const missing: [number, number][] = [];
    for (let [i, next] = [0, 0]; i < chunks.length; i = next) {
      const { offset } = chunks[i]!;
      const shift = found[i]!;
      while (next < chunks.length && found[next] === shift) next++;
      const size = (chunks[next]?.offset ?? into.length) - offset;
      const isHere =
        shift === likely ||
        (shift !== null && (await old.read(into.subarray(offset, offset + size), position + offset + shift)));
      if (!isHere) missing.push([offset, size]);
    }
    return missing;
  }

  /** Searches for chunks with other shifts. A chunk between two with the same shift was edited, and is skipped. */
  async #searchNear(
    chunks: readonly Chunk[],
    found: (number | null)[],
    near: { readonly position: number; readonly from: number; readonly size: number },
  ): Promise<void> {
    const behind = found.slice();
    for (let i = behind.length - 2; i >= 0; i--) behind[i] ??= behind[i + 1]!;
    let window: Window | null = null;
    let before: number | null = null;
    let searches = 0;
    for (const [i, chunk] of chunks.entries()) {
      if (found[i] === null && (behind[i] === null || (before !== null && before !== behind[i]))) {
        window ??= await this.#read(near.from - NEAR_BYTES, Buffer.allocUnsafe(near.size + 2 * NEAR_BYTES));
        const at = near.position + chunk.offset;
        found[i] = before === null ? null : await this.#findShift(chunk, at, [before], window);
        if (found[i] === null && searches++ < SEARCHES_MAX) found[i] = search(chunk, at, window);
      }
      before = found[i] ?? before;
    }
  }

  async #findShift(chunk: Chunk, at: number, shifts: readonly number[], window: Window): Promise<number | null> {
    for (const shift of new Set(shifts)) {
      const bytes = await this.#bytesAt(at + shift, chunk.size, window);
      if (bytes && matchesChunk(bytes, chunk)) return shift;
    }
    return null;
  }

  /** Returns a range of the basis, from the window if possible; null if the basis is too short. */
  async #bytesAt(position: number, size: number, { from, bytes }: Window): Promise<Buffer | null> {
    if (position >= from && position + size <= from + bytes.length) {
      return bytes.subarray(position - from, position - from + size);
    }
    const other = Buffer.allocUnsafe(size);
    return (await this.#deps.old.read(other, position)) ? other : null;
  }

  /** Reads this range of the basis to its offset in `into`. */
  async #read(position: number, into: Buffer): Promise<Window> {
    const { old } = this.#deps;
    const from = Math.min(old.sizeBytes, Math.max(0, position));
    const end = Math.max(from, Math.min(old.sizeBytes, position + into.length));
    const bytes = into.subarray(from - position, end - position);
    return { from, bytes: (await old.read(bytes, from)) ? bytes : Buffer.alloc(0) };
  }
}

/** Returns the shift at which the window contains the chunk. */
function search(chunk: Chunk, at: number, { from, bytes }: Window): number | null {
  const found = findChunk(chunk, bytes);
  return found === null ? null : from + found - at;
}

/** Returns the candidate shifts for this range; at least one. */
function shiftsIn(runs: readonly BasisRun[], position: number, size: number): number[] {
  const shifts = new Set<number>();
  for (const run of runs) {
    if (run.at >= position + size || shifts.size >= SHIFTS_MAX) break;
    if (run.at + run.size > position) shifts.add(run.from - run.at);
  }
  return shifts.size > 0 ? [...shifts] : [0];
}
