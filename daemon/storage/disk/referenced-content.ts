// Lets a download read unchanged pieces from the old local copy (its basis) instead of copying them. Updating a large
// directory thus writes, and needs space for, only what changed.
import type { PieceDisk, RunningHash } from './piece-disk.ts';

/** The size of one read and one hash job. */
const CHUNK_SIZE = 1024 * 1024;

/** The unchanged pieces of a download that are read from the old local copy instead of being copied. */
export interface ReferencedContent {
  has(piece: number): boolean;
  /**
   * Fills `into` from `position` on. The range must be within one referenced piece.
   * @throws BasisChanged
   */
  read(into: Uint8Array, position: number): Promise<void>;
  close(): Promise<void>;
}

/** A referenced file of the basis was changed or removed. Its pieces are fetched instead. */
export class BasisChanged extends Error {}

/** Hashes content in a thread while the next chunk is read. Not for concurrent use. */
export class ReadHasher {
  readonly #disk: PieceDisk;
  readonly #buffers = [0, 1].map(() => new Uint8Array(new SharedArrayBuffer(CHUNK_SIZE)));

  constructor(disk: PieceDisk) {
    this.#disk = disk;
  }

  /** Reads a range, and adds it to a running hash. @throws what `read` throws. */
  async add(
    follower: RunningHash,
    { position, size }: { position: number; size: number },
    read: (into: Uint8Array, position: number) => Promise<void>,
  ): Promise<void> {
    let before: Promise<void> = Promise.resolve();
    for (let [done, turn] = [0, 0]; done < size; turn = 1 - turn) {
      const bytes = this.#buffers[turn]!.subarray(0, Math.min(CHUNK_SIZE, size - done));
      await read(bytes, position + done);
      await before;
      before = this.#disk.add(follower, bytes);
      done += bytes.length;
    }
    await before;
  }
}
