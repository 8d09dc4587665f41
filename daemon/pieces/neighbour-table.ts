/**
 * What this node knows about its neighbours: their pieces, the pieces that they are getting, and their connections. The
 * per-piece counts are updated incrementally with each notification.
 *
 * It makes no decisions: uploader.ts and downloader.ts choose what to offer and accept.
 */
import { Bitfield } from './bitfield.ts';
import { RarityIndex } from './rarity-index.ts';
import type { ConnectionRole, NeighbourId } from './types.ts';

/**
 * How long a `getting` claim is trusted. A false one cannot starve anybody, and expiry costs only an occasional
 * declined offer.
 */
export const GETTING_LIFETIME_MS = 5000;

/**
 * Shorter round trips count as 0. Two busy processes on a LAN take this long to respond, and tuning for less costs CPU
 * and gains nothing.
 */
const RTT_MS_MIN = 40;
/** A cap, so that a peer cannot claim a larger window by faking a long round trip. */
const RTT_MS_MAX = 500;

/** What the transfer policy knows about one connected peer, including its pieces. */
export interface Neighbour {
  readonly id: NeighbourId;
  readonly userId: string;
  /** The shortest round trip of its connections; 0 if unknown or negligible. */
  rttMs: number;
  isRttKnown: boolean;
  /** This node dialled it, and may receive from it. */
  download: boolean;
  /** It dialled this node, which may send to it. */
  upload: boolean;
  readonly have: Bitfield;
  /** Piece → when its `getting` expires, in order of expiry. Disjoint from `have`. */
  readonly getting: Map<number, number>;
  /** have ∪ getting. */
  readonly known: Bitfield;
  /** Whether its first bitfield was full; null until that arrives. Such a seeder does not count towards rarity. */
  cameComplete: boolean | null;
  /** The number of pieces that it has and this node lacks. */
  usefulCount: number;
}

/** Tracks the pieces of this node and its peers, and indexes the offerable and needed ones by rarity. */
export class NeighbourTable {
  readonly neighbours = new Map<NeighbourId, Neighbour>();
  /** This node's verified pieces. */
  readonly mine: Bitfield;
  /** The verified pieces that can be read: all, unless the disk fails or the file was modified. */
  readonly servable: Bitfield;
  /** Pieces that are not offered yet (holdback.ts). */
  readonly heldBack: Bitfield;
  /** Servable pieces that are not held back, and that some receiver neither has nor is getting. */
  readonly offerable: RarityIndex;
  /** Missing pieces that no source is sending. */
  readonly needed: RarityIndex;
  /** Neighbours with an upload connection. */
  receiverCount = 0;
  /** Neighbours with a download connection and at least one piece that this node lacks. */
  sourceCount = 0;
  /** By piece: the neighbours that have it or are getting it, except those that joined as seeders. */
  private readonly rarity: Uint16Array;
  /** By piece: the neighbours with an upload connection that have it or are getting it. */
  private readonly covered: Uint16Array;

  constructor(mine: Bitfield) {
    this.mine = mine;
    this.servable = Bitfield.fromBytes(mine.toBytes(), mine.size)!;
    this.heldBack = new Bitfield(mine.size);
    this.rarity = new Uint16Array(mine.size);
    this.covered = new Uint16Array(mine.size);
    this.offerable = new RarityIndex(mine.size);
    this.needed = new RarityIndex(mine.size);
    for (let piece = 0; piece < mine.size; piece++) if (!mine.has(piece)) this.needed.put(piece, 0);
  }

  rarityOf(piece: number): number {
    return this.rarity[piece]!;
  }

  /** Records a new connection, and creates the neighbour if needed. No connection in this role may exist. */
  onPeerConnected(
    id: NeighbourId,
    role: ConnectionRole,
    { userId, rttMs }: { userId: string; rttMs: number | null },
  ): Neighbour {
    const neighbour = this.neighbours.get(id) ?? newNeighbour(id, userId, this.mine.size);
    this.neighbours.set(id, neighbour);
    if (rttMs !== null) this.noteRtt(id, rttMs);
    neighbour[role] = true;
    if (role === 'upload') this.countReceiver(neighbour, 1);
    else if (neighbour.usefulCount > 0) this.sourceCount++;
    return neighbour;
  }

  /** Records a closed connection, and removes the neighbour if that was its last. Returns whether it did. */
  onPeerDisconnected(neighbour: Neighbour, role: ConnectionRole): boolean {
    neighbour[role] = false;
    if (role === 'upload') this.countReceiver(neighbour, -1);
    else if (neighbour.usefulCount > 0) this.sourceCount--;
    if (neighbour.download || neighbour.upload) return false;
    for (const piece of neighbour.known.pieces()) this.addRarity(neighbour, piece, -1);
    this.neighbours.delete(neighbour.id);
    return true;
  }

  noteRtt(id: NeighbourId, rttMs: number): void {
    const neighbour = this.neighbours.get(id);
    if (!neighbour) return;
    const shortestMs = Math.min(rttMs, neighbour.isRttKnown ? neighbour.rttMs : RTT_MS_MAX);
    neighbour.rttMs = shortestMs < RTT_MS_MIN ? 0 : shortestMs;
    neighbour.isRttKnown = true;
  }

  /** Records that a neighbour has a piece. Returns whether this is new. */
  markHave(neighbour: Neighbour, piece: number): boolean {
    if (!neighbour.have.set(piece)) return false;
    neighbour.getting.delete(piece);
    if (!this.mine.has(piece) && ++neighbour.usefulCount === 1 && neighbour.download) this.sourceCount++;
    this.know(neighbour, piece);
    return true;
  }

  markGetting(neighbour: Neighbour, piece: number, nowMs: number): void {
    if (neighbour.have.has(piece)) return;
    neighbour.getting.delete(piece);
    neighbour.getting.set(piece, nowMs + GETTING_LIFETIME_MS);
    this.know(neighbour, piece);
  }

  /** Undoes `markGetting`. */
  markWant(neighbour: Neighbour, piece: number): void {
    if (!neighbour.getting.delete(piece)) return;
    neighbour.known.clear(piece);
    this.addRarity(neighbour, piece, -1);
    if (neighbour.upload) this.covered[piece]!--;
    this.refresh(piece);
  }

  expireGetting(nowMs: number): void {
    for (const neighbour of this.neighbours.values()) {
      for (const [piece, untilMs] of neighbour.getting) {
        if (untilMs > nowMs) break;
        this.markWant(neighbour, piece);
      }
    }
  }

  /** Records a locally verified piece, which may now be offered and is no longer needed. */
  addMine(piece: number): void {
    this.mine.set(piece);
    this.servable.set(piece);
    this.needed.remove(piece);
    for (const neighbour of this.neighbours.values()) {
      if (neighbour.have.has(piece) && --neighbour.usefulCount === 0 && neighbour.download) this.sourceCount--;
    }
    this.refresh(piece);
  }

  /** Stops serving a piece that cannot be read. It is not fetched again either. */
  setUnservable(piece: number): void {
    this.servable.clear(piece);
    this.offerable.remove(piece);
  }

  setHeldBack(piece: number, isHeldBack: boolean): void {
    if (isHeldBack) this.heldBack.set(piece);
    else this.heldBack.clear(piece);
    this.refresh(piece);
  }

  setNeeded(piece: number, isNeeded: boolean): void {
    if (isNeeded) this.needed.put(piece, this.rarity[piece]!);
    else this.needed.remove(piece);
  }

  private know(neighbour: Neighbour, piece: number): void {
    if (!neighbour.known.set(piece)) return;
    this.addRarity(neighbour, piece, 1);
    if (neighbour.upload && ++this.covered[piece]! === this.receiverCount) this.offerable.remove(piece);
  }

  private addRarity(neighbour: Neighbour, piece: number, change: 1 | -1): void {
    if (neighbour.cameComplete) return;
    const rarity = this.rarity[piece]! + change;
    this.rarity[piece] = rarity;
    if (this.offerable.has(piece)) this.offerable.put(piece, rarity);
    if (this.needed.has(piece)) this.needed.put(piece, rarity);
  }

  private refresh(piece: number): void {
    const lacked = this.servable.has(piece) && this.covered[piece]! < this.receiverCount;
    if (lacked && !this.heldBack.has(piece)) this.offerable.put(piece, this.rarity[piece]!);
    else this.offerable.remove(piece);
  }

  private countReceiver(neighbour: Neighbour, change: 1 | -1): void {
    this.receiverCount += change;
    for (const piece of neighbour.known.pieces()) this.covered[piece]! += change;
    for (const piece of this.servable.pieces()) this.refresh(piece);
  }
}

function newNeighbour(id: NeighbourId, userId: string, size: number): Neighbour {
  return {
    id,
    userId,
    rttMs: 0,
    isRttKnown: false,
    download: false,
    upload: false,
    have: new Bitfield(size),
    getting: new Map(),
    known: new Bitfield(size),
    cameComplete: null,
    usefulCount: 0,
  };
}
