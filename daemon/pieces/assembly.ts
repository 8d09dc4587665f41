/**
 * The state of one piece being received: which blocks have arrived, who is sending, and who contributed (to assign
 * blame for a bad hash). The bytes are in the shell's slots.
 */
import type { BlockRange } from './messages.ts';
import type { NeighbourId } from './types.ts';

/** A piece that is being received: which blocks have arrived, and from whom. */
export class Assembly {
  readonly piece: number;
  readonly blockCount: number;
  /** The sources whose offers were accepted. Empty for an orphan, which waits for a new offer. */
  readonly sources = new Set<NeighbourId>();
  /** Everyone whose blocks were kept. */
  readonly contributors = new Set<NeighbourId>();
  /** When the last wanted block came, or the first source was accepted. */
  progressAtMs: number;
  private readonly received: Uint8Array;
  private receivedCount = 0;

  constructor(piece: number, blockCount: number, nowMs: number) {
    this.piece = piece;
    this.blockCount = blockCount;
    this.progressAtMs = nowMs;
    this.received = new Uint8Array(blockCount);
  }

  get isFull(): boolean {
    return this.receivedCount === this.blockCount;
  }

  get isEmpty(): boolean {
    return this.receivedCount === 0;
  }

  lacks(block: number): boolean {
    return this.received[block] === 0;
  }

  add(block: number, from: NeighbourId, nowMs: number): void {
    this.received[block] = 1;
    this.receivedCount++;
    this.contributors.add(from);
    this.progressAtMs = nowMs;
  }

  /** Records that the whole piece came in one frame, which replaces the earlier blocks. */
  fill(from: NeighbourId): void {
    this.received.fill(1);
    this.receivedCount = this.blockCount;
    this.contributors.clear();
    this.contributors.add(from);
  }

  /** Returns the blocks still missing, ascending; empty means all of them, as in an accept message. */
  missingRanges(): BlockRange[] {
    if (this.isEmpty) return [];
    const ranges: { first: number; count: number }[] = [];
    for (let block = 0; block < this.blockCount; block++) {
      if (!this.lacks(block)) continue;
      const last = ranges.at(-1);
      if (last && last.first + last.count === block) last.count++;
      else ranges.push({ first: block, count: 1 });
    }
    return ranges;
  }
}
