// Chooses whom a download dials, among the peers that the trackers list or prefer.
import { NEIGHBOURS_MAX } from '../../codec/limits.ts';

/** A connection costs about as much CPU as this many small pieces, so fewer pieces do not justify one. */
const PIECES_PER_NEIGHBOUR = 8;
/** The fewest connections of a fetch that may use any holder, so that a few slow ones do not decide its speed. */
const UNRESTRICTED_MIN = 8;
/** The most connections of a fetch that gets nothing from its usual number. */
const STARVED_MAX = 100;
/** A file of few pieces dials further fetchers only after this long. Nearby, handshakes cost more than bytes. */
const MESH_DELAY_MS = { near: 4_000, far: 500 };
/** The most concurrent dials. */
const DIALS_MAX = 24;

export interface DialCandidate {
  /** `due`: not connected, and past its backoff. */
  readonly state: 'backoff' | 'due' | 'dialling' | 'connected';
  /** `required`: the fetch's parent, or the target of a probe. `preferred`: another peer of its hint. */
  readonly preference: 'required' | 'preferred' | null;
  readonly isHolder: boolean;
  /** Lower comes first. It is random, so that the daemons of a crowd choose differently. */
  readonly order: number;
}

export interface DialTerms {
  /** Who may be dialled beside the preferred peers. */
  readonly others: 'none' | 'holders' | 'all';
  readonly neighbours: number;
  /** The time since the fetch got its hints. */
  readonly elapsedMs: number;
  readonly isParentNear: boolean;
  /** The fetch has waited for content for a while, and has got none. */
  readonly isStarved: boolean;
}

/** Returns the number of neighbours for a swarm download that lacks this many pieces. */
export function neighboursFor(missingPieces: number): number {
  return Math.min(NEIGHBOURS_MAX, Math.max(1, Math.round(missingPieces / PIECES_PER_NEIGHBOUR)));
}

/** Returns the peers to dial now. */
export function chooseDials<C extends DialCandidate>(candidates: readonly C[], terms: DialTerms): C[] {
  const isStarved = terms.isStarved && terms.others !== 'none';
  const isEligible = ({ preference, isHolder }: C): boolean =>
    preference !== null || isStarved || terms.others === 'all' || (terms.others === 'holders' && isHolder);
  const due = candidates.filter((peer) => peer.state === 'due' && isEligible(peer)).sort((a, b) => a.order - b.order);
  const required = due.filter(({ preference }) => preference === 'required');
  const isSmall = terms.neighbours < UNRESTRICTED_MIN;
  const isEarly = terms.elapsedMs < MESH_DELAY_MS[terms.isParentNear ? 'near' : 'far'];
  const delaysMesh = terms.others === 'none' && isSmall && isEarly;
  const optional = due.filter(({ preference, isHolder }) => preference !== 'required' && (isHolder || !delaysMesh));

  const active = candidates.filter(({ state }) => state === 'dialling' || state === 'connected');
  const preferredCount = candidates.filter(({ preference }) => preference !== null).length;
  const usual = terms.others === 'none' ? preferredCount : Math.max(UNRESTRICTED_MIN, terms.neighbours);
  const limit = isStarved ? STARVED_MAX : usual;
  const freeDials = DIALS_MAX - active.filter(({ state }) => state === 'dialling').length;

  // Holders have every missing piece, so they get half of the connections, and whatever the other fetchers leave.
  const holders = optional.filter(({ isHolder }) => isHolder);
  const holderShare = Math.max(0, Math.ceil(limit / 2) - active.filter(({ isHolder }) => isHolder).length);
  const ordered = [...holders.splice(0, holderShare), ...optional.filter(({ isHolder }) => !isHolder), ...holders];
  return [...required, ...ordered.slice(0, Math.max(0, Math.min(limit - active.length, freeDials) - required.length))];
}
