// Runs the policy's upload jobs for one file. Each receiver has one loop: take tokens, read a frame, write it, repeat.
// The loop is synchronous unless it has to wait, and it keeps at most two frames in a socket, so that a read overlaps
// the previous write.

import { MtError } from '../../../../codec/errors.ts';
import { BLOCK_SIZE, RUN_PIECE_SIZE_MAX } from '../../../../codec/limits.ts';
import { BLOCK_FRAME_HEADER_SIZE, type BlockHeader } from '../../../../codec/peer/peer-messages.ts';
import type { NeighbourId, TransferEvent, UploadJob } from '../../../pieces/types.ts';
import type { ServedFile } from '../../../storage/disk/piece-file.ts';
import type { BufferPool } from '../../flow/buffer-pool.ts';
import type { Limiter } from '../../flow/limiter.ts';
import { type ContentCount, type PeerConnection, UNSENT_BLOCKS_MAX } from '../connection/peer-connection.ts';
import type { PieceRanges } from '../connection/peer-messages.ts';
import { DELTA_REQUESTS_MAX } from './delta-server.ts';
import type { SwarmResources } from './resources.ts';

/** A socket that accepts nothing for this long is full, and other receivers may go first. */
const BLOCKED_MS = 20;
/** A file up to this size passes bulk uploads. So do this many bytes of a delta or a read. */
const URGENT_BYTES_MAX = 8 * 1024 * 1024;

/** Remote storage learns of this much of a receiver's queue, so that a slow receiver holds little memory. */
const ANNOUNCED_BYTES_MAX = 4 * 1024 * 1024;

/** Bytes of one piece that are still to be read. */
interface Range {
  readonly piece: number;
  offset: number;
  end: number;
}

interface Job {
  /** null for byte ranges that bypass the policy. */
  readonly order: UploadJob | null;
  /** The pieces that the policy still expects to be sent. */
  readonly pieces: Set<number>;
  ranges: Range[];
}

/** The jobs for one receiver, which run in order. */
interface Lane {
  readonly neighbour: NeighbourId;
  readonly connection: PeerConnection;
  readonly jobs: Job[];
  /** The loop runs, or waits for tokens, a buffer or a read. */
  isBusy: boolean;
  /** Bytes that the limiter granted and that are not used yet. */
  granted: number;
  sentBytes: number;
  /** Since when its socket has been full while a job waits; null if it is not. */
  fullAtMs: number | null;
  blockedTimer: NodeJS.Timeout | null;
  isBlocked: boolean;
}

interface Frame extends BlockHeader {
  readonly buffer: Buffer;
  readonly pool: BufferPool;
}

export interface UploadRunnerOptions
  extends Pick<SwarmResources, 'upLimiter' | 'encoder' | 'buffers' | 'pieceBuffers'> {
  readonly file: ServedFile;
  readonly report: (event: TransferEvent) => void;
  readonly onContent: (connection: PeerConnection, count: ContentCount) => void;
}

export class UploadRunner {
  readonly #options: UploadRunnerOptions;
  readonly #lanes = new Map<NeighbourId, Lane>();

  constructor(options: UploadRunnerOptions) {
    this.#options = options;
  }

  onPeerConnected(neighbour: NeighbourId, connection: PeerConnection): void {
    const lane: Lane = {
      neighbour,
      connection,
      jobs: [],
      isBusy: false,
      granted: 0,
      sentBytes: 0,
      fullAtMs: null,
      blockedTimer: null,
      isBlocked: false,
    };
    this.#lanes.set(neighbour, lane);
    connection.onJoined = () => this.#pump(lane);
    if (this.#lanes.size > 1) for (const other of this.#lanes.values()) other.connection.useSingleStream();
  }

  onPeerDisconnected(neighbour: NeighbourId): void {
    const lane = this.#lanes.get(neighbour);
    if (!lane) return;
    this.#lanes.delete(neighbour);
    if (lane.blockedTimer) clearTimeout(lane.blockedTimer);
    lane.isBlocked = false;
    for (const job of lane.jobs.splice(0)) job.pieces.clear();
  }

  start(order: UploadJob): void {
    const lane = this.#lanes.get(order.neighbour);
    if (!lane) return;
    const pieces = Array.from({ length: order.count ?? 1 }, (_, i) => order.piece + i);
    const ranges = pieces.flatMap((piece) => rangesOf(order, piece, this.#options.file.locate(piece).size));
    this.#enqueue(lane, { order, pieces: new Set(pieces), ranges });
  }

  /** Sends byte ranges of a piece, bypassing the policy. */
  startParts(neighbour: NeighbourId, piece: number, parts: PieceRanges): void {
    const lane = this.#lanes.get(neighbour);
    if (!lane) return;
    if (lane.jobs.filter(({ order }) => !order).length >= DELTA_REQUESTS_MAX) {
      return lane.connection.fail(new MtError('PROTOCOL', 'parts: too many questions at once'));
    }
    const ranges = parts.map(([offset, size]) => ({ piece, offset, end: offset + size }));
    this.#enqueue(lane, { order: null, pieces: new Set(), ranges });
  }

  stop(neighbour: NeighbourId, piece: number): void {
    const lane = this.#lanes.get(neighbour);
    const job = lane?.jobs.find(({ pieces }) => pieces.has(piece));
    if (!lane || !job) return;
    job.pieces.delete(piece);
    // The receiver expects whole blocks, so one that was begun is completed.
    job.ranges = job.ranges.filter((range) => range.piece !== piece || range.offset % BLOCK_SIZE > 0);
    for (const range of job.ranges) if (range.piece === piece) range.end = endOfBlock(range);
    this.#pump(lane);
  }

  close(): void {
    for (const neighbour of [...this.#lanes.keys()]) this.onPeerDisconnected(neighbour);
  }

  #enqueue(lane: Lane, job: Job): void {
    const { file } = this.#options;
    if (file.expect) {
      let queuedBytes = lane.jobs
        .flatMap(({ ranges }) => ranges)
        .reduce((sum, { offset, end }) => sum + end - offset, 0);
      for (const { piece, offset, end } of job.ranges) {
        if (queuedBytes >= ANNOUNCED_BYTES_MAX) break;
        file.expect(file.locate(piece).position + offset, Math.min(end - offset, ANNOUNCED_BYTES_MAX - queuedBytes));
        queuedBytes += end - offset;
      }
    }
    lane.jobs.push(job);
    this.#pump(lane);
  }

  #pump(lane: Lane): void {
    if (lane.isBusy) return;
    lane.isBusy = true;
    for (let job = lane.jobs[0]; job; job = lane.jobs[0]) {
      if (job.ranges.length === 0) this.#finish(lane);
      else if (lane.connection.unsentBlocks >= UNSENT_BLOCKS_MAX) break;
      else if (!this.#sendNext(lane, job)) return;
    }
    lane.isBusy = false;
    this.#refund(lane);
    if (lane.jobs.length > 0) this.#noteFull(lane);
    else this.#unblock(lane);
  }

  #resume(lane: Lane): void {
    lane.isBusy = false;
    this.#pump(lane);
  }

  /** Reads and sends the job's next frame. @returns false if it has to wait. It then resumes the loop itself. */
  #sendNext(lane: Lane, job: Job): boolean {
    const frame = this.#cutFrame(lane, job);
    if (!frame) return false;
    const { file } = this.#options;
    const { buffer, piece, offset, size } = frame;
    const reading = file.readQuickly(buffer, BLOCK_FRAME_HEADER_SIZE, size, file.locate(piece).position + offset);
    if (!reading) this.#write(lane, job, frame);
    void reading
      ?.then(
        () => this.#write(lane, job, frame),
        () => this.#fail(lane, job, frame),
      )
      .then(() => this.#resume(lane));
    return !reading;
  }

  /** Takes the job's next bytes, with tokens and a buffer for them. @returns null if it has to wait, as `#sendNext`. */
  #cutFrame(lane: Lane, job: Job): Frame | null {
    const { buffers, pieceBuffers, encoder } = this.#options;
    const { userId } = lane.connection;
    const range = job.ranges[0]!;
    const { piece, offset } = range;
    // The limit may have changed since tokens were granted.
    const sizeMax = encoder.contentSizeFor(
      lane.connection,
      this.#limiterOf(lane, job),
      lane.granted || RUN_PIECE_SIZE_MAX,
    );
    const takesPiece = job.order ? job.order.count !== undefined : lane.connection.takesWholeRanges;
    const isPiece = takesPiece && offset === 0 && range.end > BLOCK_SIZE && range.end <= sizeMax;
    const blockSize = Math.min(sizeMax, endOfBlock(range) - offset);
    if (!this.#isGranted(lane, job, isPiece ? range.end : blockSize)) return null;
    const pieceBuffer = isPiece ? pieceBuffers.take(userId) : null;
    const buffer = pieceBuffer ?? buffers.take(userId);
    if (!buffer) {
      buffers.whenFree(userId, () => this.#resume(lane));
      return null;
    }
    const size = pieceBuffer ? range.end : blockSize;
    lane.granted -= size;
    this.#refund(lane);
    range.offset += size;
    if (range.offset === range.end) job.ranges.shift();
    return { piece, offset, size, buffer, pool: pieceBuffer ? pieceBuffers : buffers };
  }

  #isGranted(lane: Lane, job: Job, size: number): boolean {
    if (lane.granted > 0) return true;
    lane.granted = size;
    const { connection } = lane;
    const isUrgent = this.#isUrgent(lane, job);
    return this.#limiterOf(lane, job).take(size, connection.userId, () => this.#resume(lane), { isUrgent });
  }

  #limiterOf(lane: Lane, job: Job): Limiter {
    const { upLimiter } = this.#options;
    return this.#isUrgent(lane, job) ? upLimiter.forUrgent(lane.connection) : upLimiter.forBulk(lane.connection);
  }

  #isUrgent(lane: Lane, job: Job): boolean {
    const isSmallFile = this.#options.file.content.manifest.size <= URGENT_BYTES_MAX;
    return isSmallFile || (!job.order && lane.sentBytes < URGENT_BYTES_MAX);
  }

  #refund(lane: Lane): void {
    this.#options.upLimiter.forUrgent(lane.connection).refund(lane.granted);
    lane.granted = 0;
  }

  #write(lane: Lane, job: Job, frame: Frame): void {
    const { connection } = lane;
    const { buffer, pool, piece, offset, size } = frame;
    if (!connection.isOpen) return pool.release(buffer, connection.userId);

    const { encoder, upLimiter, onContent } = this.#options;
    const { frame: bytes, wireBytes } = encoder.encode(connection, buffer, frame);
    // The tokens were taken for the plain size.
    this.#limiterOf(lane, job).refund(size - wireBytes);
    upLimiter.noteSent(connection, wireBytes, { isUrgent: this.#isUrgent(lane, job) });
    lane.sentBytes += wireBytes;
    onContent(connection, { bytes: size, wireBytes });

    const onTaken = (): void => {
      pool.release(buffer, connection.userId);
      this.#unblock(lane);
      this.#pump(lane);
    };
    connection.sendContent(bytes, onTaken, job.pieces.has(piece) ? piece : null, offset % BLOCK_SIZE > 0);
  }

  #finish(lane: Lane): void {
    const { order, pieces } = lane.jobs.shift()!;
    if (!order || pieces.size === 0) return;
    this.#options.report({
      type: 'upload-sent',
      neighbour: lane.neighbour,
      piece: order.piece,
      count: order.count ?? 1,
    });
  }

  #fail({ connection, neighbour }: Lane, job: Job, { buffer, pool, piece }: Frame): void {
    pool.release(buffer, connection.userId);
    job.ranges = job.ranges.filter((range) => range.piece !== piece);
    if (job.pieces.delete(piece)) this.#options.report({ type: 'upload-failed', neighbour, piece });
  }

  #noteFull(lane: Lane): void {
    if (lane.isBlocked) return;
    lane.fullAtMs ??= performance.now();
    lane.blockedTimer ??= setTimeout(() => this.#checkBlocked(lane), BLOCKED_MS);
  }

  /**
   * Reports a socket that has been full for BLOCKED_MS. The timer is left running when the socket drains, which on a
   * fast path happens after every frame.
   */
  #checkBlocked(lane: Lane): void {
    lane.blockedTimer = null;
    if (lane.fullAtMs === null) return;
    const leftMs = Math.floor(lane.fullAtMs + BLOCKED_MS - performance.now());
    lane.isBlocked = leftMs <= 0;
    if (lane.isBlocked) this.#options.report({ type: 'upload-blocked', neighbour: lane.neighbour });
    else lane.blockedTimer = setTimeout(() => this.#checkBlocked(lane), leftMs);
  }

  #unblock(lane: Lane): void {
    lane.fullAtMs = null;
    if (!lane.isBlocked) return;
    lane.isBlocked = false;
    this.#options.report({ type: 'upload-writable', neighbour: lane.neighbour });
  }
}

/** Returns the bytes of one of the job's pieces, in the order of sending. */
function rangesOf({ ranges, reverse, count }: UploadJob, piece: number, pieceSize: number): Range[] {
  if (count !== undefined) return [{ piece, offset: 0, end: pieceSize }];
  const blocks = ranges.flatMap(({ first, count }) => Array.from({ length: count }, (_, i) => first + i));
  if (reverse) blocks.reverse();
  return blocks.map((block) => ({
    piece,
    offset: block * BLOCK_SIZE,
    end: Math.min(pieceSize, (block + 1) * BLOCK_SIZE),
  }));
}

/** Returns the offset at which the range's first block ends. */
function endOfBlock({ offset, end }: Range): number {
  return Math.min(end, (Math.floor(offset / BLOCK_SIZE) + 1) * BLOCK_SIZE);
}
