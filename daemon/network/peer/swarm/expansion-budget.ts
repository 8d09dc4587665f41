// Bounds the content that a source can make a download decompress in vain. A hundred bytes can stand for a whole block,
// and a source that withdraws each piece before its last byte is never blamed for a hash. So each source must account
// for its plain bytes: by its bytes on the wire, or by the download's progress.
import { SLOTS_BYTES_MAX } from '../../../storage/disk/slots.ts';

/** Up to this compression ratio, the work is in proportion to the bytes on the wire. */
const RATIO_MAX = 16;
/** Each verified byte accounts for this many, since an honest source may repeat pieces that were reassigned. */
const COPIES_MAX = 2;
/** The unverified pieces of an honest source beyond the receive buffers. Large pieces wait on the disk. */
const PIECES_IN_TRANSIT = 8;

export class ExpansionBudget {
  readonly #inTransitBytes: number;
  /** By fingerprint, so that it outlasts a connection: the plain bytes that the wire does not account for. */
  readonly #excessBytes = new Map<string, number>();

  constructor(pieceSize: number) {
    this.#inTransitBytes = SLOTS_BYTES_MAX + PIECES_IN_TRANSIT * pieceSize;
  }

  onWire(fingerprint: string, wireBytes: number): void {
    this.#add(fingerprint, -RATIO_MAX * wireBytes);
  }

  /**
   * Counts a frame that was stored, and reports whether its source is still within the budget.
   * @param counts `verifiedBytes` is the total of the download.
   */
  admits(fingerprint: string, counts: { plainBytes: number; verifiedBytes: number }): boolean {
    return this.#add(fingerprint, counts.plainBytes) <= this.#inTransitBytes + COPIES_MAX * counts.verifiedBytes;
  }

  /** Forgets all counts, because this side has lost content through no fault of its sources. */
  reset(): void {
    this.#excessBytes.clear();
  }

  #add(fingerprint: string, bytes: number): number {
    const sum = (this.#excessBytes.get(fingerprint) ?? 0) + bytes;
    this.#excessBytes.set(fingerprint, sum);
    return sum;
  }
}
