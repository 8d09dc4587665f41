// Answers reads while no tracker can lead, as when most disks are full: an election needs room for a vote, and a read needs none.
//
// A committed entry is durable on a majority of the voters. So if no log of some majority has a change after the entry that this tracker has
// applied, no later change is committed, and its state is current. That also holds during a change of the membership, because the first
// change after the applied one adds or removes one voter, and the majorities of the two overlap.
import { majority } from '../../raft/quorum.ts';
import type { Index, NodeId } from '../../raft/types.ts';
import { TICK_MS } from '../base/settings.ts';
import type { ReadBarriers } from './read-barriers.ts';

/** A running tracker answers in a few ms. */
export const LOG_END_MS = 500;
/** After a round that failed. Most do, during an ordinary election. */
const PAUSE_MS = 5 * TICK_MS;

export interface LogEnds {
  /** The applied index, and the voters in force there. */
  applied(): { readonly index: Index; readonly voters: readonly NodeId[] };
  /** A voter's `Store.lastChangeIndex`; null if it does not tell. */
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

  /** Does not wait for a voter once the others are enough. */
  #isCurrent(): Promise<boolean> {
    const { index, voters } = this.#ends.applied();
    let missing = majority(voters.length);
    return new Promise((resolve, reject) => {
      const asked = voters.map(async (voter) => {
        const end = await this.#ends.of(voter);
        if (end !== null && end <= index && --missing === 0) resolve(true);
      });
      Promise.all(asked).then(() => resolve(false), reject);
    });
  }
}
