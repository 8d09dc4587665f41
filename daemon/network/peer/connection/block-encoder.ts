// Turns content into frames for every kind of upload, and compresses it where the line is the bottleneck. It works
// synchronously: a frame takes a few milliseconds at most, and the thread pool is kept for the disk.
import { type ContentKind, compressContent, writeZblockFrame } from '../../../../codec/peer/compressed-block.ts';
import {
  BLOCK_FRAME_HEADER_SIZE,
  type BlockHeader,
  writeBlockFrameHeader,
} from '../../../../codec/peer/peer-messages.ts';
import type { Limiter } from '../../flow/limiter.ts';
import { RateMeter } from '../../flow/rate-meter.ts';
import type { PeerConnection } from './peer-connection.ts';

/**
 * From this rate on the wire, compression would take most of a core, and soon limit the rate itself. Local transfers do
 * not count, since a copy to the next desk says nothing about the internet line.
 */
export const COMPRESSED_BYTES_PER_S_MAX = 15_000_000;
/** A frame under a rate limit grows by at most this factor, since its content may turn out to be incompressible. */
const GROWTH_MAX = 4;

type Receiver = Pick<PeerConnection, 'takesZstd' | 'isLocal'>;

export interface EncodedBlock {
  readonly frame: Buffer;
  /** The size of its content on the wire. */
  readonly wireBytes: number;
}

export class BlockEncoder {
  /** The content on the wire to all receivers that are not local. */
  readonly #sent = new RateMeter();
  /** The compression ratio of each receiver's last frame. */
  readonly #ratios = new WeakMap<Receiver, number>();

  /**
   * Returns how much content the next frame may take under a limiter. Compressible content gets more than the limiter
   * releases at once, because it is shorter on the wire, and a small frame compresses less well.
   */
  contentSizeFor(receiver: Receiver, limiter: Limiter, sizeMax: number): number {
    const growth = Math.min(GROWTH_MAX, this.#ratios.get(receiver) ?? 1);
    return Math.min(sizeMax, Math.floor(growth * limiter.releaseSize(sizeMax)));
  }

  /** Encodes a frame in place. @param buffer has the content from BLOCK_FRAME_HEADER_SIZE on. */
  encode(receiver: Receiver, buffer: Buffer, block: BlockHeader, kind: ContentKind = 'piece'): EncodedBlock {
    const end = BLOCK_FRAME_HEADER_SIZE + block.size;
    const compressed = this.#compressesFor(receiver)
      ? compressContent(buffer.subarray(BLOCK_FRAME_HEADER_SIZE, end), kind)
      : null;
    const wireBytes = compressed?.length ?? block.size;
    if (!receiver.isLocal) {
      this.#sent.add(wireBytes);
      this.#ratios.set(receiver, block.size / wireBytes);
    }

    if (compressed) return { frame: writeZblockFrame(buffer, block, compressed), wireBytes };
    writeBlockFrameHeader(buffer, block);
    return { frame: buffer.subarray(0, end), wireBytes };
  }

  #compressesFor({ takesZstd, isLocal }: Receiver): boolean {
    return takesZstd && !isLocal && this.#sent.rate() < COMPRESSED_BYTES_PER_S_MAX;
  }
}
