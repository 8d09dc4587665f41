// Serves reads while no tracker can lead, as when most disks are full: an election needs disk space for a vote, and a
// read does not.
//
// A committed entry is durable on a majority of the voters. So if no log of some majority has a change after the entry
// that this tracker has applied, no later change is committed, and its state is current. That also holds during a
// membership change, because the first change after the applied one adds or removes one voter, and the two majorities
// overlap.
import { majority } from '../../raft/quorum.ts';
import type { Index, NodeId } from '../../raft/types.ts';
import { TICK_MS } from '../base/settings.ts';
import type { ReadBarriers } from './read-barriers.ts';

/** The timeout for querying a voter's last change. A running tracker responds in a few ms. */
export const LOG_END_MS = 500;
/** The pause after a failed round. Most rounds fail during an ordinary election. */
const PAUSE_MS = 5 * TICK_MS;

/** The log positions that a leaderless read compares: the local applied index, and each voter's last change. */
export interface LogEnds {
  /** Returns the applied index and the voters at that index. */
  applied(): { readonly index: Index; readonly voters: readonly NodeId[] };
  /** Returns a voter's `lastChangeIndex`, or null if it does not respond. */
  of(voter: NodeId): Promise<Index | null>;
}

export class LeaderlessReads {
  readonly #reads: ReadBarriers;
  readonly #ends: LogEnds;
  #nextAtMs = 0;

  constructor(reads: ReadBarriers, ends: LogEnds) {
    this.#reads = reads;
    this.#ends = ends;
  }

  /** Starts a round for the reads that wait now, unless one is under way. */
  async poll(): Promise<void> {
    if (performance.now() < this.#nextAtMs) return;
    const pass = this.#reads.waitingNow();
    if (pass === null) return;
    this.#nextAtMs = Number.POSITIVE_INFINITY;
    const isCurrent = await this.#isCurrent();
    this.#nextAtMs = isCurrent ? 0 : performance.now() + PAUSE_MS;
    if (isCurrent) pass();
  }

  /** Resolves with true as soon as a majority of the voters reports no change after the applied index. */
  #isCurrent(): Promise<boolean> {
    const { index, voters } = this.#ends.applied();
    let missing = majority(voters.length);
    return new Promise((resolve, reject) => {
      const queries = voters.map(async (voter) => {
        const end = await this.#ends.of(voter);
        if (end !== null && end <= index && --missing === 0) resolve(true);
      });
      Promise.all(queries).then(() => resolve(false), reject);
    });
  }
}
