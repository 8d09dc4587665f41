/** Estimates how long each source takes for a piece, so that timeouts scale with the path's speed. */
import { BLOCK_SIZE } from '../../codec/limits.ts';
import type { Assembly } from './assembly.ts';
import type { Geometry } from './geometry.ts';
import type { Source } from './source.ts';
import type { NeighbourId } from './types.ts';

/** After this long without a block of a piece, a second source may join. */
const ENDGAME_STALL_MS = 250;
/** A path on which a piece takes this long counts as slow. */
const SLOW_PIECE_MS = 1000;
/** The estimate before any content has arrived, since the path may be slow. */
const FIRST_PIECE_MS = 5000;

/** Estimates how long each source needs for a piece, in order to detect slow and stalled ones. */
export class SourceTimings {
  /** Whether a block has arrived from any source. */
  hasContent = false;
  private readonly geometry: Geometry;
  private readonly sources: ReadonlyMap<NeighbourId, Source>;

  constructor(geometry: Geometry, sources: ReadonlyMap<NeighbourId, Source>) {
    this.geometry = geometry;
    this.sources = sources;
  }

  /**
   * Estimates the time for this many bytes (by default a piece), from this source's speed or else that of the slowest
   * other source.
   */
  expectedMs(source: Source, bytes = this.geometry.pieceSizeBytes): number {
    const ownMs = source.sendingMs(bytes);
    if (ownMs > 0 || !this.hasContent) return ownMs || FIRST_PIECE_MS;
    let slowestMs = 0;
    for (const other of this.sources.values()) slowestMs = Math.max(slowestMs, other.sendingMs(bytes));
    return slowestMs;
  }

  /**
   * Reports whether a source has outstanding pieces that may each take seconds. False if it vanished before anything
   * arrived.
   */
  isSlow(source: Source): boolean {
    const hasOutstanding = source.accepted.size > 0 && (this.hasContent || source.hasResponded);
    return hasOutstanding && this.expectedMs(source) >= SLOW_PIECE_MS;
  }

  /**
   * Reports whether a second source would speed a piece up. Two sources split its blocks. A single block would arrive
   * twice, which pays only for a much faster source.
   */
  isWorthSecond(second: Source, { blockCount, sources }: Assembly): boolean {
    if (blockCount > 1) return true;
    const bytes = this.geometry.pieceSizeBytes;
    return [...sources].every((id) => this.sources.get(id)!.sendingMs(bytes) >= 2 * second.sendingMs(bytes));
  }

  /** Returns how long the fastest of these sources may take for the next block before the piece counts as stalled. */
  stallTimeoutMs(sources: Iterable<NeighbourId>): number {
    const bytes = Math.min(BLOCK_SIZE, this.geometry.pieceSizeBytes);
    let blockMs = Number.POSITIVE_INFINITY;
    for (const id of sources) blockMs = Math.min(blockMs, this.expectedMs(this.sources.get(id)!, bytes));
    return Math.max(ENDGAME_STALL_MS, 2 * blockMs);
  }
}
