// The resources that all swarms of a daemon share: buffers, disk threads and rate limiters.

import type { UserFileCounts } from '../../../pieces/user-shares.ts';
import { PieceDisk } from '../../../storage/disk/piece-disk.ts';
import { SlotPool } from '../../../storage/disk/slots.ts';
import { BackgroundLimiter } from '../../flow/background-limiter.ts';
import { BufferPool, PIECE_BUFFERS } from '../../flow/buffer-pool.ts';
import { IncomingContents } from '../../flow/incoming.ts';
import { Limiter } from '../../flow/limiter.ts';
import { RateMeter } from '../../flow/rate-meter.ts';
import { UploadLimiter } from '../../flow/upload-limiter.ts';
import { BlockEncoder } from '../connection/block-encoder.ts';

/** The buffers, disk threads, rate limiters and meters that all of a daemon's transfers share. No limit is set. */
export class SwarmResources {
  readonly pool = new SlotPool();
  // A disk thread dies only through a bug, and the process must then exit.
  readonly disk = new PieceDisk(this.pool, (error) => {
    throw error;
  });
  readonly buffers = new BufferPool();
  /** For frames that hold a whole piece. */
  readonly pieceBuffers = new BufferPool(PIECE_BUFFERS);
  readonly encoder = new BlockEncoder();
  readonly upLimiter = new UploadLimiter();
  readonly downLimiter = new Limiter();
  /** For background downloads. */
  readonly backgroundLimiter = new BackgroundLimiter(this.downLimiter);
  /** All content, as it is on the wire. */
  readonly upMeter = new RateMeter();
  readonly downMeter = new RateMeter();
  readonly userFiles: UserFileCounts = new Map();
  readonly incoming = new IncomingContents();
}

export async function closeResources(resources: SwarmResources): Promise<void> {
  resources.upLimiter.close();
  resources.downLimiter.close();
  resources.backgroundLimiter.close();
  await resources.disk.close();
}
