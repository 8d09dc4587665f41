/**
 * Elections: when to campaign, whom to vote for, and when a campaign is won. Except in a leadership transfer, a
 * campaign begins with a pre-vote, so a node that was partitioned disturbs nobody when it returns (scenario 4). Time is
 * counted in the driver's ticks.
 *
 * Votes and vote requests are sent only once the term, the vote and the log are durable. A candidate that forgot its
 * own request could otherwise repeat it in the same term with a shorter log, and collect the rest of a majority.
 */
import type { RequestVote, RequestVoteReply } from './messages.ts';
import { voteResult } from './quorum.ts';
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from './roles.ts';
import type { RaftState } from './state.ts';
import type { HardState, NodeId } from './types.ts';

/**
 * The followers of a lost leader campaign within this many heartbeats, at a random time so that they rarely collide.
 */
const SUSPECT_HEARTBEATS = 2;

/** Advances a non-leader's election timer by one tick, and campaigns when it expires. */
export function tickElection(s: RaftState): void {
  s.silentTicks++;
  if (s.silentTicks < s.timeoutTicks) return;
  if (isElectable(s)) campaign(s, false);
  else if (s.role !== 'follower' || s.leader !== null) becomeFollower(s, s.term, null, 'unable to campaign');
}

/** Campaigns as if the election timeout had passed, unless this node may not lead. */
export function campaignNow(s: RaftState): void {
  if (s.role !== 'leader' && isElectable(s)) campaign(s, false);
}

/**
 * Campaigns at once for a leadership transfer, skipping the pre-vote and overriding the voters' leases (thesis §3.10).
 */
export function onTimeoutNow(s: RaftState): void {
  if (s.role !== 'leader' && isElectable(s)) campaign(s, true);
}

/**
 * Shortens the election timeout if the connection to the leader broke. The pre-vote fails while the others still
 * receive that leader's heartbeats, so one bad connection changes nothing (scenario 5).
 */
export function suspectLeader(s: RaftState, node: NodeId): void {
  if (s.role !== 'follower' || s.leader !== node || s.leaderSuspected) return;
  s.leaderSuspected = true;
  const soon = s.silentTicks + 1 + s.random.below(SUSPECT_HEARTBEATS * s.config.heartbeatTicks);
  s.timeoutTicks = Math.min(s.timeoutTicks, soon);
}

/**
 * Handles a busy signal: a follower keeps waiting for its leader, and a leader keeps counting the follower toward its
 * quorum.
 */
export function onBusy(s: RaftState, node: NodeId): void {
  if (s.role === 'follower' && s.leader === node && !s.leaderSuspected) s.silentTicks = 0;
  const peer = s.peers.get(node);
  if (peer !== undefined) peer.contactTick = s.now;
}

function isElectable(s: RaftState): boolean {
  return s.mayCampaign && s.isFit && s.heldSnapshot === null;
}

function campaign(s: RaftState, transfer: boolean): void {
  if (transfer) becomeCandidate(s);
  else becomePreCandidate(s);
  requestVotes(s, transfer);
  countVotes(s);
}

function requestVotes(s: RaftState, transfer: boolean): void {
  const pre = s.role === 'pre_candidate';
  for (const to of s.membership.voters) {
    if (to === s.id) continue;
    (pre ? s.out.sendNow : s.out.sendAfterDurable).push({
      type: 'request_vote',
      from: s.id,
      to,
      term: pre ? s.term + 1 : s.term,
      pre,
      transfer,
      lastIndex: s.log.last,
      lastTerm: s.log.lastTerm,
    });
  }
}

/**
 * Handles a vote request. It runs before terms are compared, so a request alone never makes a node leave an active
 * leader.
 */
export function onRequestVote(s: RaftState, m: RequestVote): void {
  if (m.pre) {
    onPreVote(s, m);
    return;
  }
  if (m.term > s.term) {
    if (hasLease(s) && !m.transfer) return;
    becomeFollower(s, m.term, null, `${m.from} campaigns in term ${m.term}`);
  }
  const free = s.vote === m.from || (s.vote === null && s.leader === null);
  const granted = m.term === s.term && free && !s.diskFull && isUpToDate(s, m);
  if (granted) {
    s.vote = m.from;
    s.silentTicks = 0;
  }
  s.out.sendAfterDurable.push(voteReply(s, m, granted));
}

function onPreVote(s: RaftState, m: RequestVote): void {
  let granted = m.term > s.term && !s.diskFull && !hasLease(s) && isUpToDate(s, m);
  if (granted && s.role === 'pre_candidate') {
    // Two simultaneous pre-candidates would split the vote, so with equal logs the greater id goes first.
    const isEqual = m.lastTerm === s.log.lastTerm && m.lastIndex === s.log.last;
    if (isEqual && s.id > m.from && s.silentTicks < s.config.heartbeatTicks + s.roundTripTicks) granted = false;
    else becomeFollower(s, s.term, null, '');
  }
  s.out.sendNow.push(voteReply(s, m, granted));
}

function voteReply(s: RaftState, m: RequestVote, granted: boolean): RequestVoteReply {
  const term = m.pre && granted ? m.term : s.term;
  return { type: 'request_vote_reply', from: s.id, to: m.from, term, pre: m.pre, granted };
}

/** Reports whether a leader was active within the shortest election timeout, so that no election is needed. */
function hasLease(s: RaftState): boolean {
  if (s.role === 'leader') return true;
  return s.leader !== null && s.silentTicks < s.electionTicks && !s.leaderSuspected;
}

/** Reports whether the candidate's log is at least as new: by last term, then by length (Raft §5.4.1, scenario 3). */
function isUpToDate(s: RaftState, m: RequestVote): boolean {
  if (m.lastTerm !== s.log.lastTerm) return m.lastTerm > s.log.lastTerm;
  return m.lastIndex >= s.log.last;
}

/** Counts a vote. Terms are already compared, so the reply belongs to this term or to a pre-vote. */
export function onRequestVoteReply(s: RaftState, m: RequestVoteReply): void {
  const isExpected = m.pre ? s.role === 'pre_candidate' : s.role === 'candidate';
  if (!isExpected || s.votes.has(m.from)) return;
  if (m.pre && m.granted && m.term !== s.term + 1) return;
  s.votes.set(m.from, m.granted);
  countVotes(s);
}

/** Counts the candidate's own vote once it is durable, like any other (scenario 19). */
export function countOwnVote(s: RaftState, durable: HardState): void {
  if (s.role !== 'candidate' || durable.term !== s.term || durable.vote !== s.id) return;
  s.votes.set(s.id, true);
  countVotes(s);
}

function countVotes(s: RaftState): void {
  const result = voteResult(s.membership.voters, s.votes);
  if (result === 'lost') becomeFollower(s, s.term, null, 'campaign lost');
  if (result !== 'won') return;
  if (s.role === 'candidate') {
    becomeLeader(s);
    return;
  }
  becomeCandidate(s);
  requestVotes(s, false);
}
