/**
 * Collects `have`, `getting` and `want`, and tells them to all neighbours in batches: with many neighbours every piece would
 * otherwise cost hundreds of tiny messages. With few, or far away, the batches are so short that nobody waits.
 */
import type { PieceMessage } from './messages.ts';
import type { Neighbour, NeighbourTable } from './neighbour-table.ts';
import type { LinkRole, NeighbourId } from './types.ts';

/** Who only gives must know soon what I am getting elsewhere, or offers it too. A neighbour more lengthens the batch by this. */
const BATCH_MS_PER_NEIGHBOUR = 2;
const BATCH_MS_MAX = 20;
/** Among those who take from each other, a declined offer costs less than the messages that would have prevented it, … */
const BATCH_MS_PER_RECEIVER = 15;
const BATCH_MS_MAX_NEAR = 60;
/** While pieces rest (resting.ts), other leechers need to hear only before the rest is over. */
const BATCH_MS_RESTING = 180;

const NEWS_TYPES = ['have', 'getting', 'want'] as const;
type NewsType = (typeof NEWS_TYPES)[number];

/** What the news need of core.ts. */
interface Teller {
  readonly nowMs: number;
  readonly table: NeighbourTable;
  readonly resting: { readonly isAny: boolean };
  send(neighbour: NeighbourId, role: LinkRole, message: PieceMessage): void;
}

/** What some of the neighbours have not heard yet. */
class Batch {
  toldAtMs = Number.NEGATIVE_INFINITY;
  isEmpty = true;
  private haves: number[] = [];
  /** Pieces whose last word is `getting` (true) or `want` (false). */
  private readonly intents = new Map<number, boolean>();

  add(type: NewsType, piece: number): void {
    this.isEmpty = false;
    if (type !== 'have') return void this.intents.set(piece, type === 'getting');
    this.haves.push(piece);
    this.intents.delete(piece);
  }

  take(nowMs: number): { type: NewsType; pieces: number[] }[] {
    const pieces: Record<NewsType, number[]> = { have: this.haves, getting: [], want: [] };
    for (const [piece, isGetting] of this.intents) pieces[isGetting ? 'getting' : 'want'].push(piece);
    this.toldAtMs = nowMs;
    this.isEmpty = true;
    this.haves = [];
    this.intents.clear();
    return NEWS_TYPES.filter((type) => pieces[type].length > 0).map((type) => ({ type, pieces: pieces[type] }));
  }
}

export class News {
  private readonly teller: Teller;
  /** Also for those who have not said yet what they have. Should they be leechers, they hear some of it twice. */
  private readonly forSeeders = new Batch();
  /** Never told before the other one. */
  private readonly forLeechers = new Batch();
  private dueMs = Number.NEGATIVE_INFINITY;

  constructor(teller: Teller) {
    this.teller = teller;
  }

  tell(type: NewsType, piece: number): void {
    this.forSeeders.add(type, piece);
    this.forLeechers.add(type, piece);
  }

  /** When `flushIfDue` has something to do; Infinity: nothing to tell. */
  dueAtMs(): number {
    return this.forLeechers.isEmpty ? Number.POSITIVE_INFINITY : this.dueMs;
  }

  flushIfDue(): void {
    const { nowMs, table, resting } = this.teller;
    if (nowMs < this.dueAtMs()) return;
    this.dueMs = nowMs + this.batchMs();
    const mayWait = table.neighbours.size > 0 && resting.isAny && nowMs - this.forLeechers.toldAtMs < BATCH_MS_RESTING;
    const toSeeders = this.forSeeders.take(nowMs);
    const toLeechers = mayWait ? [] : this.forLeechers.take(nowMs);
    for (const neighbour of table.neighbours.values()) {
      for (const message of neighbour.cameComplete === false ? toLeechers : toSeeders) {
        // A lone neighbour is the very one whose offer was accepted.
        if (message.type === 'getting' && table.neighbours.size === 1) continue;
        this.teller.send(neighbour.id, newsRole(neighbour), message);
      }
    }
  }

  /** … but far from everyone it costs a round trip of an idle line. The nearest says how far: of a busy one, the round trip looks long. */
  private batchMs(): number {
    const { neighbours, receiverCount } = this.teller.table;
    let nearestMs = BATCH_MS_MAX_NEAR;
    for (const { rttMs } of neighbours.values()) nearestMs = Math.min(nearestMs, rttMs);
    const base = Math.min(BATCH_MS_MAX, BATCH_MS_PER_NEIGHBOUR * neighbours.size);
    return Math.max(base, Math.min(BATCH_MS_MAX_NEAR - nearestMs, BATCH_MS_PER_RECEIVER * receiverCount));
  }
}

/** On a download link my direction carries no data, so news never wait behind a block there. */
function newsRole(neighbour: Neighbour): LinkRole {
  return neighbour.download ? 'download' : 'upload';
}
