// Time and limits of every simulated tracker: small ones, so that each is met often.
import type { RaftConfig } from '../../../cluster/raft/types.ts';

export const TICK_MS = 10;

/** What a seed or a start decides is left out. */
export const SETTINGS = {
  electionTicks: 15,
  heartbeatTicks: 3,
  roundTripTicks: 2,
  entryBytesMax: 4_096,
  inflightBytesMax: 8_192,
  uncommittedBytesMax: 16_384,
  cacheBytesMax: 4_096,
  pendingReadsMax: 64,
} satisfies Partial<RaftConfig>;

/** What differs from seed to seed. */
export interface Pace {
  /** How much a leader sends at once: small messages show other bugs than large ones. */
  readonly sending: { readonly appendBytesMax: number; readonly inflightMessagesMax: number };
  /** How long inputs are collected for one step of the core; 0: each has a step of its own. */
  readonly turnMs: number;
}

/** Entries kept behind a snapshot for followers that are a little late. */
export const KEEP_ENTRIES = 20;
