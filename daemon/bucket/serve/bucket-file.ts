// A content in the bucket, opened for a swarm. A swarm reads one frame at a time, so it announces the ranges that wait,
// and consecutive ranges widen a window of requests ahead of them. A single small read loads only its own blocks.
import { LRUCache } from 'lru-cache';
import type { FileAttributes } from '../../base/system/attributes.ts';
import type { PieceFileContent } from '../../storage/disk/piece-file.ts';
import type { RemoteFile } from '../../storage/local-content/holder.ts';
import { isLoss } from '../objects/storage.ts';
import type { Block, BlockSource, ReadCache } from './read-cache.ts';

/** The unit of reading ahead, and the size of a request in format 1. */
export const READ_SIZE = 2 ** 20;
const AHEAD_UNITS_MAX = 16;
/** No more is read ahead than was used in this time, so that a slow receiver holds little memory. */
const AHEAD_MS = 1_000;

/** A block, with its position in the content. */
export interface PlacedBlock extends BlockSource {
  readonly start: number;
}

export interface BucketFileParts {
  readonly content: PieceFileContent;
  readonly cache: ReadCache;
  /** Yields the blocks that a range touches, in order. @param end exclusive. */
  blocksIn(start: number, end: number): Iterable<PlacedBlock>;
  receivedBytes(): number;
  attributes(): FileAttributes | null;
}

export class BucketFile implements RemoteFile {
  readonly content: PieceFileContent;
  readonly #parts: BucketFileParts;
  /** For each recently used unit: how many consecutive units led to it, and when it was first used. */
  readonly #recent = new LRUCache<number, { streak: number; atMs: number }>({ max: 4 * AHEAD_UNITS_MAX });
  #failure: 'loss' | 'outage' | null = null;
  #hasReadSinceCheck = false;
  /** The reads that wait for the bucket. */
  #waitingCount = 0;
  readonly #receivedBeforeBytes: number;

  constructor(parts: BucketFileParts) {
    this.content = parts.content;
    this.#parts = parts;
    this.#receivedBeforeBytes = parts.receivedBytes();
  }

  get comingBytes(): number | null {
    return this.#waitingCount > 0 ? this.#parts.receivedBytes() - this.#receivedBeforeBytes : null;
  }

  locate(piece: number): { position: number; size: number } {
    const { pieceSize, size } = this.content.manifest;
    return { position: piece * pieceSize, size: Math.min(pieceSize, size - piece * pieceSize) };
  }

  readQuickly(into: Uint8Array, at: number, size: number, position: number): Promise<void> | null {
    this.#hasReadSinceCheck = true;
    const { cache, blocksIn } = this.#parts;
    const copies: Promise<void>[] = [];
    for (const source of blocksIn(position, position + size)) {
      const offset = source.start - position;
      const copy = ({ bytes }: Block): void =>
        void bytes.copy(into, at + Math.max(0, offset), Math.max(0, -offset), Math.min(bytes.length, size - offset));
      const block = cache.get(source);
      if (block instanceof Promise) copies.push(block.then(copy));
      else copy(block);
    }
    this.#noteUse(position, position + size);
    return copies.length === 0 ? null : this.#finish(copies);
  }

  expect(position: number, size: number): void {
    const { cache, blocksIn } = this.#parts;
    for (const block of blocksIn(position, position + size)) if (!cache.readAhead(block)) return;
    this.#noteUse(position, position + size);
  }

  async tryRead(into: Uint8Array, position: number): Promise<boolean> {
    return (await this.readQuickly(into, 0, into.length, position)?.catch(() => false)) !== false;
  }

  async attributes(): Promise<FileAttributes | null> {
    return this.#parts.attributes();
  }

  /** After a loss, the readable pieces are served first. */
  needsReopening(): boolean {
    const isIdle = !this.#hasReadSinceCheck;
    this.#hasReadSinceCheck = false;
    return this.#failure === 'outage' || (this.#failure === 'loss' && isIdle);
  }

  async close(): Promise<void> {
    this.#recent.clear();
  }

  /** Waits for every copy, because after a failure the buffer goes to another receiver. */
  async #finish(copies: readonly Promise<void>[]): Promise<void> {
    this.#waitingCount++;
    const failed = (await Promise.allSettled(copies)).find((copy) => copy.status === 'rejected');
    this.#waitingCount--;
    if (!failed) return;
    this.#failure = isLoss(failed.reason) ? (this.#failure ?? 'loss') : 'outage';
    throw failed.reason;
  }

  #noteUse(start: number, end: number): void {
    for (let unit = Math.floor(start / READ_SIZE); unit * READ_SIZE < end; unit++) this.#readAhead(unit, end);
  }

  /** If a unit continues a streak, requests its rest from a position on, and the units that the streak justifies. */
  #readAhead(index: number, position: number): void {
    if (this.#recent.has(index)) return;
    const { cache, blocksIn } = this.#parts;
    const atMs = performance.now();
    const streak = (this.#recent.peek(index - 1)?.streak ?? -1) + 1;
    this.#recent.set(index, { streak, atMs });
    if (streak === 0) return;

    const usedCount = [...this.#recent.values()].filter((used) => atMs - used.atMs < AHEAD_MS).length;
    const count = Math.min(AHEAD_UNITS_MAX, 2 * streak, 2 * usedCount);
    for (let next = index; next <= index + count; next++) {
      if (next > index && this.#recent.has(next)) continue;
      for (const block of blocksIn(Math.max(position, next * READ_SIZE), (next + 1) * READ_SIZE))
        if (!cache.readAhead(block)) return;
    }
  }
}
