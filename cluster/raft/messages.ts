/**
 * The types of Raft messages. Their wire format is in codec/cluster/raft-messages.ts, and their rules are in
 * election.ts, replication.ts, reads.ts, snapshot.ts and transfer.ts.
 *
 * Every message is a plain object with `from`, `to` and the sender's `term` (a pre-vote request and its grant carry the
 * term that would start). The transport may lose, repeat, delay and reorder messages.
 *
 * `boot` counts a node's starts. A log can shrink without the leader's knowledge only across a restart (a damaged
 * file), so an acknowledgement from an earlier boot proves nothing about the current log. A reverted disk repeats its
 * counter (witness.ts).
 */
import type { Entry, Index, NodeId, SnapshotMeta, Term } from './types.ts';

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
}

/** Candidate → voters. With `pre`, it is a pre-vote, which changes nobody's term or vote (thesis §9.6). */
export interface RequestVote extends Envelope {
  readonly type: 'request_vote';
  readonly pre: boolean;
  /** The current leader requested this election, so the voter's lease on that leader does not apply (thesis §4.2.3). */
  readonly transfer: boolean;
  /** The candidate's last log position, compared by term first, then by index. */
  readonly lastIndex: Index;
  readonly lastTerm: Term;
}

export interface RequestVoteReply extends Envelope {
  readonly type: 'request_vote_reply';
  readonly pre: boolean;
  readonly granted: boolean;
}

/** Leader → follower: entries that follow `prevIndex`, possibly none (a probe, or an update of the commit index). */
export interface Append extends Envelope {
  readonly type: 'append';
  readonly prevIndex: Index;
  readonly prevTerm: Term;
  readonly entries: readonly Entry[];
  /** The leader's commit index; a follower commits no further than the last index this message proves equal. */
  readonly commit: Index;
  /** The last index that is durable at the leader, for witness.ts. */
  readonly durable?: Index | undefined;
}

/** Follower → leader, only after everything it vouches for is durable. */
export interface AppendReply extends Envelope {
  readonly type: 'append_reply';
  readonly boot: number;
  readonly ok: boolean;
  /** ok: the last index known to equal the leader's log and to be durable. Otherwise: the refused `prevIndex`. */
  readonly index: Index;
  /** Refusal: the largest index at which the logs may still agree, and the refuser's term there (0, 0 when ok). */
  readonly hintIndex: Index;
  readonly hintTerm: Term;
}

/** Leader → all peers: asserts leadership, and carries the newest read round. It has no log position. */
export interface Heartbeat extends Envelope {
  readonly type: 'heartbeat';
  /** Unique within a term, rising; 0 before the first read. */
  readonly round: number;
}

export interface HeartbeatReply extends Envelope {
  readonly type: 'heartbeat_reply';
  readonly boot: number;
  readonly round: number;
  /** False: the follower's disk is full, or it has no state; do not hand it leadership. */
  readonly fit: boolean;
  /** The follower's commit index, so that a missed update can be sent again. */
  readonly commit: Index;
}

/** Leader → follower, sent by the driver's snapshot stream when its last chunk has arrived and been verified. */
export interface InstallSnapshot extends Envelope {
  readonly type: 'install_snapshot';
  readonly snapshot: SnapshotMeta;
}

/** Leader → the voter that shall lead next: campaign at once. */
export interface TimeoutNow extends Envelope {
  readonly type: 'timeout_now';
}

/** Follower → leader: requests a read index. (boot, id) is never reused, so an old reply cannot match a new read. */
export interface ReadRequest extends Envelope {
  readonly type: 'read_request';
  readonly boot: number;
  readonly id: number;
}

/** Leader → follower: the read may be served once `index` is applied. Null means refused: retry. */
export interface ReadReply extends Envelope {
  readonly type: 'read_reply';
  readonly boot: number;
  readonly id: number;
  readonly index: Index | null;
}

/** Any message between two Raft nodes. */
export type Message =
  | RequestVote
  | RequestVoteReply
  | Append
  | AppendReply
  | Heartbeat
  | HeartbeatReply
  | InstallSnapshot
  | TimeoutNow
  | ReadRequest
  | ReadReply;
