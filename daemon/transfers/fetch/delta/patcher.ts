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
import type { SourceTally } from '../../../network/flow/source-tally.ts';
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
/** The search between the shifts of a piece's neighbours: its longest range, its step, and the chunks tried. */
const BETWEEN_BYTES_MAX = 8 * 1024 * 1024;
const BETWEEN_STEP_BYTES = 512 * 1024;
const BETWEEN_CHUNKS = 4;
/** Searches of the whole basis per round. */
const FAR_SEARCHES_MAX = 4;
/**
 * Probes that turn out mostly new are completed up to the larger of these limits, and the rest is left to the swarm.
 * A daemon that fetches from this one probes the same pieces, and would otherwise wait for the whole download.
 */
const NEW_BYTES_MAX = 2 * 1024 * 1024;
const NEW_PIECES_MAX = 12;
/** In a directory, the files within one piece may have shifted by different amounts. */
const SHIFTS_MAX = 32;

export interface PatcherDeps {
  readonly deltaClient: DeltaClient;
  readonly old: Basis;
  readonly file: PieceFile;
  readonly disk: PieceDisk;
  readonly pool: SlotPool;
  readonly signal: AbortSignal;
  readonly tally: SourceTally;
}

/** Where a piece's first and last matching chunks are in the basis, relative to their new positions. */
interface Shifts {
  readonly first: number;
  readonly last: number;
}

/** A range of the basis, in memory. */
interface Window {
  readonly from: number;
  readonly bytes: Buffer;
}

export class Patcher {
  readonly #deps: PatcherDeps;
  #farSearches = 0;
  #newBytesLeft: number;
  /** By piece, for those that had a matching chunk. */
  readonly #shifts: (Shifts | undefined)[] = [];
  /** Pieces are built here. Holding receive slots while a source is awaited would block other downloads. */
  readonly #buffers: Buffer[] = [];

  constructor(deps: PatcherDeps) {
    this.#deps = deps;
    this.#newBytesLeft = Math.max(NEW_BYTES_MAX, NEW_PIECES_MAX * deps.file.content.manifest.pieceSize);
  }

  /** false if the pieces are too large for deltas, or no peer has delivered one that was requested. */
  get isUsable(): boolean {
    const { deltaClient, file } = this.#deps;
    return file.content.manifest.pieceSize <= DELTA_PIECE_SIZE_MAX && !deltaClient.isClosed;
  }

  /**
   * Rebuilds pieces from the basis and deltas.
   * @param runs where content may be in the basis; otherwise the shifts of the nearest pieces are tried.
   * @param onGained called for each rebuilt piece.
   * @returns the rebuilt pieces of which the basis has at least half.
   */
  async patch(pieces: readonly number[], runs: readonly BasisRun[], onGained: OnPieceVerified): Promise<number[]> {
    const { deltaClient, tally } = this.#deps;
    this.#farSearches = FAR_SEARCHES_MAX;
    const similar: number[] = [];
    await this.#forEach(pieces, async (piece, into) => {
      const missing = await this.#match(piece, runs, into);
      if (!missing) return;

      const isSimilar = bytesOf(missing) <= into.length / 2;
      if (!isSimilar) this.#newBytesLeft -= bytesOf(missing);
      if (!isSimilar && this.#newBytesLeft < 0) return;

      const sender = missing.length > 0 ? await deltaClient.receive(piece, into, missing) : null;
      if (missing.length > 0 && !sender) return;
      if (sender) tally.noteReceived(sender.userId, bytesOf(missing));
      const isRight = await this.#keep(piece, into, onGained);
      if (sender && isRight) tally.noteVerified(sender.userId, bytesOf(missing));
      // A wrong result has no single culprit: the signatures, the ranges or the basis may be wrong.
      const isKept = isRight || (await this.#fetchWhole(piece, into, onGained));
      if (isKept && isSimilar) similar.push(piece);
    });
    return similar;
  }

  /** Like `patch`, for a few pieces that are entirely new. */
  async fetch(pieces: readonly number[], onGained: OnPieceVerified): Promise<void> {
    await this.#forEach(pieces, (piece, into) => this.#fetchWhole(piece, into, onGained));
  }

  /** Runs `build` for several pieces at a time, each with a buffer of its size. */
  async #forEach(pieces: readonly number[], build: (piece: number, into: Buffer) => Promise<unknown>): Promise<void> {
    const { file, signal } = this.#deps;
    const { pieceSize } = file.content.manifest;
    const concurrency = Math.min(PIECES_AT_ONCE_MAX, Math.floor(BYTES_AT_ONCE / pieceSize));
    // Larger pieces are left to the ordinary transfer.
    if (concurrency === 0) return;
    await forEachConcurrently(pieces, concurrency, async (piece, worker) => {
      this.#buffers[worker] ??= Buffer.allocUnsafe(pieceSize);
      if (!signal.aborted) await build(piece, this.#buffers[worker].subarray(0, file.locate(piece).size));
    });
  }

  /** Fetches a whole piece, and bans each source that sends a wrong one. @returns false if no source is left. */
  async #fetchWhole(piece: number, into: Buffer, onGained: OnPieceVerified): Promise<boolean> {
    const { deltaClient, tally } = this.#deps;
    for (;;) {
      const sender = await deltaClient.receive(piece, into, [[0, into.length]]);
      if (!sender) return false;
      tally.noteReceived(sender.userId, into.length);
      if (await this.#keep(piece, into, onGained)) {
        tally.noteVerified(sender.userId, into.length);
        return true;
      }
      tally.noteRejected(sender.userId);
      deltaClient.ban(sender);
    }
  }

  /** Verifies and writes a piece from a slot, which the whole-file hash reads too. @returns whether it is right. */
  async #keep(piece: number, bytes: Buffer, onGained: OnPieceVerified): Promise<boolean> {
    const { file, disk, pool } = this.#deps;
    if (!piecesFitSlot(file)) return await this.#keepLarge(piece, bytes, onGained);
    const slot = await takeSlot(pool, bytes.length);
    bytes.copy(slot.bytes);
    let isRight = false;
    try {
      isRight = await writePiece(file, disk, piece, slot);
    } finally {
      if (!isRight) pool.release(slot);
    }
    if (isRight) onGained(piece, slot, () => pool.release(slot));
    return isRight;
  }

  async #keepLarge(piece: number, bytes: Buffer, onGained: OnPieceVerified): Promise<boolean> {
    const { file, disk } = this.#deps;
    await file.writeAll(bytes, file.locate(piece).position);
    const isRight = (await checkPieces(file, disk, [piece])).length > 0;
    if (isRight) onGained(piece, null, () => {});
    return isRight;
  }

  /** Fills `into` with the piece's chunks that the basis has. @returns the rest; null without signatures. */
  async #match(piece: number, runs: readonly BasisRun[], into: Buffer): Promise<PieceRanges | null> {
    const { deltaClient, file } = this.#deps;
    const { position, size } = file.locate(piece);
    const signatures = await deltaClient.requestSignatures(piece, size);
    const chunks = signatures && decodeSignatures(signatures, size, file.content.manifest.pieceSize);
    if (!chunks) return null;

    const listed = shiftsIn(runs, position, size);
    const shifts = listed.length > 0 ? listed : [...this.#shiftsAround(piece), 0];
    const missing = await this.#takeKnown(chunks, into, { piece, shifts });
    if (bytesOf(missing) < size) return missing;
    const far =
      (await this.#searchBetween(piece, chunks)) ?? (await this.#searchFar(chunks[chunks.length >> 1]!, position));
    return far === null ? missing : await this.#takeKnown(chunks, into, { piece, shifts: [far] });
  }

  /** Returns the shifts of the nearest matches before and after a piece, or else those of the file's ends. */
  #shiftsAround(piece: number): number[] {
    const { old, file } = this.#deps;
    const before = this.#shifts.slice(0, piece).findLast(Boolean);
    const after = this.#shifts.slice(piece + 1).find(Boolean);
    return [before?.last ?? 0, after?.first ?? old.sizeBytes - file.content.manifest.size];
  }

  /** Searches for a piece's shift between those of its neighbours, since insertions add up along a file. */
  async #searchBetween(piece: number, chunks: readonly Chunk[]): Promise<number | null> {
    const { position, size } = this.#deps.file.locate(piece);
    const shifts = this.#shiftsAround(piece);
    const start = position + Math.min(...shifts);
    const end = position + Math.max(...shifts) + size;
    if (end - start > BETWEEN_BYTES_MAX) return null;

    const tried = chunks.filter((_, index) => index % Math.ceil(chunks.length / BETWEEN_CHUNKS) === 0);
    const memory = Buffer.allocUnsafe(BETWEEN_STEP_BYTES + chunks[0]!.size);
    for (let from = start; from < end; from += BETWEEN_STEP_BYTES) {
      const window = await this.#read(from, memory);
      for (const chunk of tried) {
        const shift = search(chunk, position + chunk.offset, window);
        if (shift !== null) return shift;
      }
    }
    return null;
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
    { piece, shifts }: { piece: number; shifts: readonly number[] },
  ): Promise<PieceRanges> {
    const { old, file } = this.#deps;
    const { position } = file.locate(piece);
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
    const matches = found.filter((shift) => shift !== null);
    if (matches.length > 0) this.#shifts[piece] = { first: matches[0]!, last: matches.at(-1)! };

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

function bytesOf(ranges: PieceRanges): number {
  return ranges.reduce((sum, [, size]) => sum + size, 0);
}

/** Returns the shifts of the runs that overlap this range. */
function shiftsIn(runs: readonly BasisRun[], position: number, size: number): number[] {
  const shifts = new Set<number>();
  for (const run of runs) {
    if (run.at >= position + size || shifts.size >= SHIFTS_MAX) break;
    if (run.at + run.size > position) shifts.add(run.from - run.at);
  }
  return [...shifts];
}
