// Streams pieces from the basis through receive slots, so that one read serves both the piece hash and the whole-file
// hash.

import { forEachConcurrently } from '../../../base/system/concurrently.ts';
import type { Guess } from '../../../pieces/guesses.ts';
import type { PieceFile } from '../../../storage/disk/piece-file.ts';
import { SLOT_SIZE_MAX, type Slot, type SlotPool } from '../../../storage/disk/slots.ts';
import { SLOTS_HELD_MAX } from '../../../storage/disk/whole-hash.ts';

/** Pieces in flight, to keep both the disk and the hashing thread busy. */
export const PIECES_AT_ONCE = 3;
/** The whole-file hash may lag by this many pieces. Then it is waited for, since it would otherwise read them twice. */
const BEHIND_MAX = SLOTS_HELD_MAX - PIECES_AT_ONCE;

/** Called for each newly verified piece. Its slot, if any, stays valid until `done` is called. */
export type OnPieceVerified = (piece: number, slot: Slot | null, done: () => void) => void;

/** The steps that read, verify and report a download's candidate pieces from its basis. */
export interface PiecePipeline {
  readonly pool: SlotPool;
  readonly file: PieceFile;
  /** Fills the slot with a candidate for the piece. @returns false: it cannot be read. */
  readonly read: (guess: Guess, into: Uint8Array) => Promise<boolean>;
  /** Verifies the candidate, and keeps it if it matches. */
  readonly check: (guess: Guess, slot: Slot) => Promise<boolean>;
  readonly onGained: OnPieceVerified;
  readonly signal: AbortSignal;
}

/** Reports whether the pieces fit into a slot. */
export function piecesFitSlot({ content }: PieceFile): boolean {
  return content.manifest.pieceSize <= SLOT_SIZE_MAX;
}

/** Reads and verifies candidate pieces concurrently, and reports those that match in their order. */
export async function runPiecePipeline(guesses: readonly Guess[], pipeline: PiecePipeline): Promise<void> {
  const { pool, file, read, check, onGained, signal } = pipeline;
  const held = new Set<Promise<void>>();
  let last: Promise<void> = Promise.resolve();
  const report = (piece: number, slot: Slot) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    held.add(promise);
    onGained(piece, slot, () => {
      pool.release(slot);
      held.delete(promise);
      resolve();
    });
  };

  await forEachConcurrently(guesses, PIECES_AT_ONCE, async (guess) => {
    if (signal.aborted) return;
    const before = last;
    const ended = Promise.withResolvers<void>();
    last = ended.promise;

    const { size } = file.locate(guess.piece);
    const slot = await takeSlot(pool, size);
    try {
      const isRight = (await read(guess, slot.bytes.subarray(0, size))) && (await check(guess, slot));
      // Report in file order, which the whole-file hash needs.
      await before;
      if (isRight) report(guess.piece, slot);
      else pool.release(slot);
    } catch (error) {
      pool.release(slot);
      throw error;
    } finally {
      ended.resolve();
    }

    while (held.size >= BEHIND_MAX) await Promise.race(held);
  });
}

/** Allocates a receive buffer, waiting until one is free. */
export async function takeSlot(pool: SlotPool, size: number): Promise<Slot> {
  for (;;) {
    const slot = pool.take(size);
    if (slot) return slot;
    await new Promise<void>((resolve) => pool.whenFree(resolve));
  }
}
