// A peer in a swarm, with at most one connection in each direction.
import type { NeighbourId } from '../../../pieces/types.ts';
import type { PeerConnection } from '../connection/peer-connection.ts';

export interface SwarmNeighbour {
  readonly id: NeighbourId;
  readonly fingerprint: string;
  readonly userId: string;
  download: PeerConnection | null;
  upload: PeerConnection | null;
  aliveReportedAtMs: number;
  /** When it last sent content. */
  contentAtMs: number;
  /** The content received since `aliveReportedAtMs`. */
  unreportedBytes: number;
}
/** The initial fields of a swarm neighbour that has no connection. */
export const DISCONNECTED = {
  download: null,
  upload: null,
  aliveReportedAtMs: 0,
  contentAtMs: -Infinity,
  unreportedBytes: 0,
};
