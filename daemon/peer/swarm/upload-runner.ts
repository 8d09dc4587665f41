// Runs the policy's upload jobs for one file. It reads ahead, obeys the upload limit, and keeps at most two blocks in a
// socket.
import { MtError } from '../../../codec/errors.ts';
import { BLOCK_SIZE } from '../../../codec/limits.ts';
import { BLOCK_FRAME_HEADER_SIZE, writeBlockFrameHeader } from '../../../codec/peer-messages.ts';
import type { PieceFile } from '../../disk/piece-file.ts';
import type { NeighbourId, TransferEvent, UploadJob } from '../../pieces/types.ts';
import type { BufferPool } from '../../transfer/buffer-pool.ts';
import type { Limiter } from '../../transfer/limiter.ts';
import type { Parts } from '../link-messages.ts';
import { type PeerLink, UNSENT_BLOCKS_MAX } from '../peer-link.ts';
import { WAITING_MAX } from './delta-server.ts';

/** The most reads of one job that are in progress or waiting to be sent. */
const READ_AHEAD = 4;
/** A socket that accepts nothing for this long is full, and other receivers may go first. */
const BLOCKED_MS = 20;

interface Part {
  /** The offset in the piece. */
  readonly offset: number;
  readonly size: number;
  readonly buffer: Buffer;
  isRead: boolean;
  /** Cancelled. Its buffer is released when the read ends. */
  isDropped: boolean;
}

interface Job {
  readonly neighbour: NeighbourId;
  readonly piece: number;
  readonly lane: Lane;
  /** Still to be read, in order. */
  readonly rest: { offset: number; size: number }[];
  /** Being read or waiting to be sent, in order. */
  readonly ahead: Part[];
  /** Bytes that the limiter granted and that are not sent yet. */
  granted: number;
  isAsking: boolean;
  /** The policy has dropped the job, so no further events are reported. */
  isStopped: boolean;
}

/** The jobs for one receiver, which run in order. */
interface Lane {
  readonly neighbour: NeighbourId;
  readonly link: PeerLink;
  readonly jobs: Job[];
  awaitsBuffer: boolean;
  blockedTimer: NodeJS.Timeout | null;
  isBlocked: boolean;
}

export interface UploadRunnerOptions {
  readonly file: PieceFile;
  readonly limiter: Limiter;
  readonly buffers: BufferPool;
  readonly report: (event: TransferEvent) => void;
  readonly onContent: (bytes: number) => void;
}

export class UploadRunner {
  readonly #options: UploadRunnerOptions;
  readonly #lanes = new Map<NeighbourId, Lane>();

  constructor(options: UploadRunnerOptions) {
    this.#options = options;
  }

  linkUp(neighbour: NeighbourId, link: PeerLink): void {
    const lane: Lane = { neighbour, link, jobs: [], awaitsBuffer: false, blockedTimer: null, isBlocked: false };
    this.#lanes.set(neighbour, lane);
    link.onJoined = () => this.#pump(lane);
    if (this.#lanes.size > 1) for (const other of this.#lanes.values()) other.link.narrow();
  }

  linkDown(neighbour: NeighbourId): void {
    const lane = this.#lanes.get(neighbour);
    if (!lane) return;
    this.#lanes.delete(neighbour);
    if (lane.blockedTimer) clearTimeout(lane.blockedTimer);
    for (const job of lane.jobs.splice(0)) this.#drop(job);
  }

  start({ neighbour, piece, ranges, reverse }: UploadJob): void {
    const lane = this.#lanes.get(neighbour);
    if (!lane) return;
    const pieceSize = this.#options.file.place(piece).size;
    const blocks = ranges.flatMap(({ first, count }) => Array.from({ length: count }, (_, i) => first + i));
    if (reverse) blocks.reverse();
    const rest = blocks.map((block) => {
      const offset = block * BLOCK_SIZE;
      return { offset, size: Math.min(pieceSize - offset, BLOCK_SIZE) };
    });
    this.#begin({ neighbour, piece, lane, rest, ahead: [], granted: 0, isAsking: false, isStopped: false });
  }

  /** Sends byte ranges of a piece for a delta transfer, bypassing the policy. */
  startParts(neighbour: NeighbourId, piece: number, parts: Parts): void {
    const lane = this.#lanes.get(neighbour);
    if (!lane) return;
    if (lane.jobs.filter(({ isStopped }) => isStopped).length >= WAITING_MAX) {
      return lane.link.fail(new MtError('PROTOCOL', 'parts: too many questions at once'));
    }
    const rest = parts.flatMap(([begin, size]) => {
      const within: { offset: number; size: number }[] = [];
      for (let offset = begin; offset < begin + size; ) {
        const end = Math.min(begin + size, (Math.floor(offset / BLOCK_SIZE) + 1) * BLOCK_SIZE);
        within.push({ offset, size: end - offset });
        offset = end;
      }
      return within;
    });
    this.#begin({ neighbour, piece, lane, rest, ahead: [], granted: 0, isAsking: false, isStopped: true });
  }

  #begin(job: Job): void {
    const { lane } = job;
    lane.jobs.push(job);
    if (lane.jobs[0] === job) this.#pump(lane);
  }

  stop(neighbour: NeighbourId, piece: number): void {
    const lane = this.#lanes.get(neighbour);
    const index = lane?.jobs.findIndex((job) => job.piece === piece) ?? -1;
    if (!lane || index < 0) return;
    // The receiver expects whole blocks, so the current one is completed.
    const job = lane.jobs[index]!;
    job.isStopped = true;
    this.#cutAfterBlock(job);
    if (job.rest.length + job.ahead.length > 0) return;
    this.#refund(job, 0);
    lane.jobs.splice(index, 1);
    this.#pump(lane);
  }

  close(): void {
    for (const neighbour of [...this.#lanes.keys()]) this.linkDown(neighbour);
  }

  #pump(lane: Lane): void {
    const job = lane.jobs[0];
    if (!job) return this.#unblock(lane);
    this.#readAhead(job);
    while (lane.jobs[0] === job && job.ahead[0]?.isRead) {
      if (lane.link.unsentBlocks >= UNSENT_BLOCKS_MAX) return this.#noteFull(lane);
      if (job.ahead[0].size > this.#releaseSize) return this.#readAgain(job);
      if (!this.#isGranted(job)) return;
      this.#sendNext(job);
    }
  }

  #readAhead(job: Job): void {
    const { file, buffers } = this.#options;
    const { userId } = job.lane.link;
    while (job.ahead.length < READ_AHEAD && job.rest.length > 0) {
      const buffer = buffers.take(userId);
      if (!buffer) return this.#awaitBuffer(job.lane);
      const { offset, size } = this.#cutNext(job.rest);
      const part: Part = { offset, size, buffer, isRead: false, isDropped: false };
      job.ahead.push(part);
      const position = file.place(job.piece).position + offset;
      const onRead = (error: Error | null): void => {
        if (part.isDropped) return buffers.give(buffer, userId);
        part.isRead = true;
        if (error) return this.#failed(job);
        if (job.lane.jobs[0] === job) this.#pump(job.lane);
      };
      file.read({ into: buffer, at: BLOCK_FRAME_HEADER_SIZE, size, position }, onRead, file.io);
    }
  }

  get #releaseSize(): number {
    return this.#options.limiter.releaseSize(BLOCK_SIZE);
  }

  /** Takes as much of the first remaining block as the limiter releases at a time. */
  #cutNext(rest: { offset: number; size: number }[]): { offset: number; size: number } {
    const { offset, size: left } = rest.shift()!;
    const size = Math.min(left, this.#releaseSize);
    if (size < left) rest.unshift({ offset: offset + size, size: left - size });
    return { offset, size };
  }

  /** After the limit was lowered, the parts read ahead exceed one release, so they are cut and read again. */
  #readAgain(job: Job): void {
    const parts = job.ahead.splice(0);
    job.rest.unshift(...parts.map(({ offset, size }) => ({ offset, size })));
    this.#dropParts(job, parts);
    this.#readAhead(job);
  }

  #awaitBuffer(lane: Lane): void {
    if (lane.awaitsBuffer) return;
    lane.awaitsBuffer = true;
    this.#options.buffers.whenFree(lane.link.userId, () => {
      lane.awaitsBuffer = false;
      this.#pump(lane);
    });
  }

  #isGranted(job: Job): boolean {
    if (job.granted > 0) return true;
    if (job.isAsking) return false;
    const { lane, ahead } = job;
    const { size } = ahead[0]!;
    const isNow = this.#options.limiter.take(size, lane.link.userId, () => {
      job.isAsking = false;
      job.granted = size;
      if (!lane.jobs.includes(job)) this.#refund(job, 0);
      else if (lane.jobs[0] === job) this.#pump(lane);
    });
    job.granted = isNow ? size : 0;
    job.isAsking = !isNow;
    return isNow;
  }

  #refund(job: Job, used: number): void {
    if (job.granted > used) this.#options.limiter.refund(job.granted - used);
    job.granted = 0;
  }

  #sendNext(job: Job): void {
    const { lane, piece } = job;
    const { offset, size, buffer } = job.ahead.shift()!;
    this.#refund(job, size);
    writeBlockFrameHeader(buffer, { piece, offset, size });
    this.#options.onContent(size);
    const onTaken = (): void => {
      this.#options.buffers.give(buffer, lane.link.userId);
      if (this.#lanes.get(lane.neighbour) !== lane) return;
      this.#unblock(lane);
      this.#pump(lane);
    };
    const frame = buffer.subarray(0, BLOCK_FRAME_HEADER_SIZE + size);
    lane.link.sendContent(frame, onTaken, job.isStopped ? null : piece, offset % BLOCK_SIZE > 0);
    if (job.rest.length + job.ahead.length > 0) return this.#readAhead(job);
    lane.jobs.shift();
    if (!job.isStopped) this.#options.report({ type: 'upload-sent', neighbour: job.neighbour, piece });
    this.#pump(lane);
  }

  #failed(job: Job): void {
    const { lane, neighbour, piece } = job;
    const index = lane.jobs.indexOf(job);
    if (index >= 0) lane.jobs.splice(index, 1);
    this.#drop(job);
    if (!job.isStopped) this.#options.report({ type: 'upload-failed', neighbour, piece });
    this.#pump(lane);
  }

  #cutAfterBlock(job: Job): void {
    const begun = job.ahead[0] ?? job.rest[0];
    const isWithin = begun !== undefined && begun.offset % BLOCK_SIZE !== 0;
    const end = isWithin ? (Math.floor(begun.offset / BLOCK_SIZE) + 1) * BLOCK_SIZE : 0;
    const isNeeded = (part: { offset: number }) => isWithin && part.offset >= begun.offset && part.offset < end;
    this.#dropParts(
      job,
      job.ahead.filter((part) => !isNeeded(part)),
    );
    job.ahead.splice(0, job.ahead.length, ...job.ahead.filter(isNeeded));
    job.rest.splice(0, job.rest.length, ...job.rest.filter(isNeeded));
  }

  #drop(job: Job): void {
    this.#refund(job, 0);
    this.#dropParts(job, job.ahead.splice(0));
    job.rest.length = 0;
  }

  #dropParts({ lane }: Job, parts: readonly Part[]): void {
    for (const part of parts) {
      part.isDropped = true;
      if (part.isRead) this.#options.buffers.give(part.buffer, lane.link.userId);
    }
  }

  #noteFull(lane: Lane): void {
    if (lane.isBlocked || lane.blockedTimer) return;
    lane.blockedTimer = setTimeout(() => {
      lane.blockedTimer = null;
      lane.isBlocked = true;
      this.#options.report({ type: 'upload-blocked', neighbour: lane.neighbour });
    }, BLOCKED_MS);
  }

  #unblock(lane: Lane): void {
    if (lane.blockedTimer) clearTimeout(lane.blockedTimer);
    lane.blockedTimer = null;
    if (!lane.isBlocked) return;
    lane.isBlocked = false;
    this.#options.report({ type: 'upload-writable', neighbour: lane.neighbour });
  }
}
