/**
 * What lies between a simulated daemon and its line: the jobs of one connection, and how much of them may be under way.
 */
import { blockLength, type Geometry, type PieceIndex } from '../../../daemon/pieces/geometry.ts';
import type { UploadJob } from '../../../daemon/pieces/types.ts';

export const PACKET_SIZE = 1448;
/** Bytes under way or unread on one connection. */
export const SOCKET_SIZE = 4 * 1024 * 1024;
/** TCP begins with ten packets a round trip (RFC 6928), and doubles them. */
const FIRST_WINDOW_SIZE = 10 * PACKET_SIZE;
/** What a socket takes from its daemon before it says that it is full. */
const TAKEN_SIZE = 768 * 1024;

export interface Job {
  readonly job: UploadJob;
  /** Blocks still to send, in order. */
  readonly blocks: number[];
  sentOfBlock: number;
  /** All of it lies in the socket: the policy thinks that it was sent. */
  isTaken: boolean;
}

export interface Socket {
  readonly jobs: Job[];
  unackedBytes: number;
  /** How much may be unacknowledged now. */
  windowBytes: number;
  isBlocked: boolean;
}

export function openSocket(isSlowAtFirst: boolean): Socket {
  const windowBytes = isSlowAtFirst ? FIRST_WINDOW_SIZE : SOCKET_SIZE;
  return { jobs: [], unackedBytes: 0, windowBytes, isBlocked: false };
}

/** Gives the socket as many whole jobs as it takes. Answers those that it took now, and whether some are left. */
export function fillSocket({ jobs }: Socket, geometry: Geometry): { taken: Job[]; isFull: boolean } {
  let bytes = 0;
  const taken: Job[] = [];
  for (const job of jobs) {
    for (const block of job.blocks) bytes += blockLength(geometry, job.job.piece as PieceIndex, block);
    if (bytes > TAKEN_SIZE) return { taken, isFull: true };
    if (!job.isTaken) taken.push(job);
    job.isTaken = true;
  }
  return { taken, isFull: false };
}
