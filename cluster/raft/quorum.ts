/**
 * Majority arithmetic over one set of voters. Pure functions, checked against brute force in
 * test/cluster/raft/quorum.test.ts.
 */
import type { NodeId } from './types.ts';

/** Returns the fewest voters that form a majority of `count`. */
export function majority(count: number): number {
  return Math.floor(count / 2) + 1;
}

/**
 * Returns the largest number that a majority of voters has reached, or 0 without voters. This derives the commit index
 * from match indexes, and the confirmed read round from acknowledged rounds.
 */
export function reachedByMajority(voters: readonly NodeId[], reached: (voter: NodeId) => number): number {
  if (voters.length === 0) return 0;
  const descending = voters.map(reached).sort((a, b) => b - a);
  return descending[majority(voters.length) - 1]!;
}

export type VoteResult = 'won' | 'lost' | 'pending';

/** Tallies the votes, ignoring those of non-voters. A missing vote may still arrive. */
export function voteResult(voters: readonly NodeId[], votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  let granted = 0;
  let refused = 0;
  for (const voter of voters) {
    const vote = votes.get(voter);
    if (vote === true) granted++;
    if (vote === false) refused++;
  }
  const needed = majority(voters.length);
  if (granted >= needed) return 'won';
  return voters.length - refused < needed ? 'lost' : 'pending';
}
