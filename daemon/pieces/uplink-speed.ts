/**
 * Estimates this node's uplink speed from acknowledged pieces. Socket writes do not measure it, since TCP buffers hold
 * many seconds of a slow uplink.
 */
import type { TransferContext } from './core.ts';

/** An uplink on which a piece takes this long counts as slow. Choices are then made as late as possible. */
const SLOW_PIECE_MS = 250;
/** The averaging window. */
const SPAN_MS = 2_000;

/** Estimates this node's upload rate from the acknowledgements of its pieces. */
export class UplinkSpeed {
  /** Bytes per ms, measured while acknowledged pieces were in flight; 0 if unknown. */
  private arrivedPerMs = 0;
  private span = { bytes: 0, ms: 0, lastAtMs: 0 };
  private readonly core: TransferContext;

  constructor(core: TransferContext) {
    this.core = core;
  }

  /** Records the acknowledgement of a piece that was offered at `offeredAtMs`. */
  noteArrival(offeredAtMs: number): void {
    const { nowMs, geometry } = this.core;
    const bytes = this.span.bytes + geometry.pieceSizeBytes;
    const ms = this.span.ms + nowMs - Math.max(offeredAtMs, this.span.lastAtMs);
    const isEnough = ms >= SPAN_MS;
    if (isEnough) this.arrivedPerMs = bytes / ms;
    this.span = isEnough ? { bytes: 0, ms: 0, lastAtMs: nowMs } : { bytes, ms, lastAtMs: nowMs };
  }

  /** How long a piece takes; 0: not known. */
  get pieceMs(): number {
    return this.arrivedPerMs === 0 ? 0 : this.core.geometry.pieceSizeBytes / this.arrivedPerMs;
  }

  /** When a piece was last acknowledged; 0 if never. */
  get arrivedAtMs(): number {
    return this.span.lastAtMs;
  }

  get isSlow(): boolean {
    return this.pieceMs > SLOW_PIECE_MS;
  }
}
