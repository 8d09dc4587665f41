// The resources that all swarms of a daemon share: buffers, disk threads and rate limiters.
import type { PieceDisk } from '../../disk/piece-disk.ts';
import type { UserFiles } from '../../pieces/user-shares.ts';
import type { BackgroundLimiter } from '../../transfer/background-limiter.ts';
import type { BufferPool } from '../../transfer/buffer-pool.ts';
import type { Limiter } from '../../transfer/limiter.ts';
import type { RateMeter } from '../../transfer/rate-meter.ts';
import type { SlotPool } from '../../transfer/slots.ts';

export interface SwarmResources {
  readonly disk: PieceDisk;
  readonly pool: SlotPool;
  readonly buffers: BufferPool;
  /** For frames that hold a whole piece. */
  readonly pieceBuffers: BufferPool;
  readonly upLimiter: Limiter;
  readonly downLimiter: Limiter;
  /** For background downloads. */
  readonly keepLimiter: BackgroundLimiter;
  readonly upMeter: RateMeter;
  readonly downMeter: RateMeter;
  readonly userFiles: UserFiles;
}
