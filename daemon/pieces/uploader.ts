/**
 * The sending half of the transfer policy: moves pieces from offer to `got`. offer-picker.ts chooses what to offer to
 * whom, upload-window.ts how many at once, and upload-queue.ts what is sent next.
 *
 *     offered ──accept──▶ queued ──▶ running ──sent──▶ sent ──got──▶ (free)
 *        └───────────────blind──────────▲
 *
 *     any state ──decline, cancel, disconnect──▶ (free)
 */
import type { TransferContext } from './core.ts';
import { blockCount, pieceIndex } from './geometry.ts';
import { FreshPieceLedger } from './given-fresh.ts';
import type { AcceptMessage, BlockRange } from './messages.ts';
import { GETTING_LIFETIME_MS, type Neighbour } from './neighbour-table.ts';
import { pickEndgameOffer, pickOffer, runAround } from './offer-picker.ts';
import type { NeighbourId } from './types.ts';
import { UploadQueue } from './upload-queue.ts';
import { type Receiver, type Slot, UploadWindow } from './upload-window.ts';
import type { UserShares } from './user-shares.ts';

/** An offer without a response is withdrawn after this long. */
const OFFER_LIFETIME_MS = 10_000;
const ALIVE_INTERVAL_MS = 500;
/** The minimum interval between endgame offers of the same piece to one receiver. */
const ENDGAME_PIECE_PAUSE_MS = 100;
/** The minimum interval between any endgame offers to one receiver, so that an idle node does not flood it. */
const ENDGAME_PAUSE_MS = 5;
/** If an unseen seeder sent fresh pieces within this time, ours wait for the response to their offer. */
const RIVAL_MS = 2_000;

/** The sending half of the transfer policy: it chooses which piece to offer to which peer. */
export class Uploader {
  offersSent = 0;
  offersDeclined = 0;
  private readonly core: TransferContext;
  private readonly window: UploadWindow;
  private readonly queue: UploadQueue;
  private readonly givenFresh: FreshPieceLedger;
  /** The next fresh piece in file order. */
  private freshNext = 0;
  /** When a receiver last got a fresh piece elsewhere. That reveals another seeder, since seeders do not connect. */
  private rivalAtMs = Number.NEGATIVE_INFINITY;

  constructor(core: TransferContext, userShares: UserShares) {
    this.core = core;
    this.window = new UploadWindow(core, userShares);
    this.queue = new UploadQueue(core, this.window);
    this.givenFresh = new FreshPieceLedger(this.window.receivers);
  }

  /** When a paced piece is due to be sent; Infinity if there is none. */
  get dueAtMs(): number {
    return this.queue.dueAtMs;
  }

  get isSending(): boolean {
    return this.window.busy.size > 0;
  }

  serves(id: NeighbourId): boolean {
    return this.window.receivers.has(id);
  }

  isSlow(id: NeighbourId): boolean {
    const receiver = this.window.receivers.get(id);
    return receiver !== undefined && receiver.slots.size > 0 && (this.window.uplink.isSlow || this.window.isCautious);
  }

  onPeerConnected(neighbour: Neighbour, takesRuns: boolean): void {
    this.window.join(neighbour, takesRuns);
    this.givenFresh.join(neighbour);
  }

  onPeerDisconnected(id: NeighbourId): void {
    const receiver = this.window.receivers.get(id);
    if (!receiver) return;
    for (const slot of [...receiver.slots.values()]) this.free(slot);
    this.window.leave(receiver);
    this.givenFresh.leave(receiver);
  }

  /** Records a `have` that was not known yet. @param isNew the neighbour has just completed the piece. */
  onHave(id: NeighbourId, piece: number, isNew: boolean): void {
    const receiver = this.window.receivers.get(id);
    if (!receiver) return;
    if (isNew) this.window.noteHave(receiver, piece);
    this.givenFresh.noteHave(piece);
  }

  /** Detects another seeder from a receiver's `have` or `getting`. Call it before the notification is counted. */
  onNotification(id: NeighbourId, piece: number): void {
    const isFresh = this.core.table.rarityOf(piece) === 0 && !this.givenFresh.has(piece);
    if (isFresh && this.window.receivers.has(id) && this.core.table.servable.has(piece)) {
      this.rivalAtMs = this.core.nowMs;
    }
  }

  /** Queues an accepted piece. Returns false if the message is invalid. */
  onAccept(id: NeighbourId, accept: AcceptMessage): boolean {
    const receiver = this.window.receivers.get(id)!;
    const { ranges } = accept;
    const piece = pieceIndex(this.core.geometry, accept.piece);
    if (piece === null || !areRangesValid(ranges, blockCount(this.core.geometry, piece))) return false;

    const offered = receiver.slots.get(accept.offered);
    if (offered) this.window.noteResponse(offered);
    // The receiver chose another piece. An offer of that piece may have crossed this accept, and the receiver then
    // ignores that offer.
    if (offered && piece !== accept.offered) {
      if (offered.isFresh) this.rivalAtMs = this.core.nowMs;
      this.refuse(offered);
    }

    const slot = receiver.slots.get(piece) ?? (offered && this.swapSlot(receiver, piece));
    if (!slot) {
      this.core.send(id, 'upload', { type: 'withdraw', piece });
      return true;
    }

    const isBlind = slot.state === 'running' || slot.state === 'sent';
    if (slot.state === 'queued' || (isBlind && ranges.length === 0)) return true;
    slot.ranges = ranges;
    slot.reverse = accept.reverse;
    this.queue.add(slot);
    return true;
  }

  onDecline(id: NeighbourId, piece: number): void {
    const slot = this.window.receivers.get(id)!.slots.get(piece);
    if (!slot) return;
    this.offersDeclined++;
    this.window.noteResponse(slot);
    this.refuse(slot);
  }

  /**
   * Frees a slot on `got` (the receiver has every block) or `cancel` (it has them from elsewhere, or no longer wants
   * them).
   */
  onDone(id: NeighbourId, piece: number, isGot: boolean): void {
    const slot = this.window.receivers.get(id)!.slots.get(piece);
    if (!slot) return;
    if (isGot) this.window.noteArrival(slot);
    else this.undoFresh(slot);
    this.free(slot);
  }

  onSent(id: NeighbourId, piece: number): void {
    const slot = this.window.receivers.get(id)?.slots.get(piece);
    if (slot) this.queue.noteSent(slot);
  }

  /** Withdraws an unreadable piece from all receivers, and stops offering it. */
  onFailed(piece: number): void {
    this.core.table.setUnservable(piece);
    for (const receiver of this.window.receivers.values()) {
      const slot = receiver.slots.get(piece);
      if (slot) this.withdraw(slot);
    }
  }

  setBlocked(id: NeighbourId, isBlocked: boolean): void {
    const receiver = this.window.receivers.get(id);
    if (receiver) receiver.blockedAtMs = isBlocked ? this.core.nowMs : null;
  }

  setCpuBound(id: NeighbourId, isCpuBound: boolean): void {
    this.window.receivers.get(id)!.isCpuBound = isCpuBound;
  }

  setRate(bytesPerS: number, isLimit: boolean): void {
    this.window.bytesPerSMax = isLimit ? bytesPerS : Number.POSITIVE_INFINITY;
    this.window.bytesPerS = bytesPerS;
  }

  tick(): void {
    const { nowMs } = this.core;
    for (const receiver of this.window.receivers.values()) {
      if (receiver.endgamePause.size > 0) forgetPauses(receiver, nowMs);
      if (receiver.slots.size === 0) continue;
      const slots = [...receiver.slots.values()];
      this.keepGetting(receiver);
      for (const slot of slots)
        if (slot.state === 'offered' && nowMs - slot.sinceMs >= OFFER_LIFETIME_MS) this.withdraw(slot);
      if (nowMs - receiver.aliveAtMs < ALIVE_INTERVAL_MS || !slots.some(isWaiting)) continue;
      receiver.aliveAtMs = nowMs;
      this.core.send(receiver.neighbour.id, 'upload', { type: 'alive' });
    }
  }

  /** Fills the window with offers, and starts uploads. */
  work(): void {
    this.fillWindow();
    this.queue.pump(!this.hasRival());
  }

  private fillWindow(): void {
    // While pieces are held back, there will soon be more to offer, so the endgame does not start.
    const isHoldingBack = this.core.holdback.isActive;
    if (isHoldingBack && this.core.table.offerable.count === 0) return;

    let { freeSlots: room } = this.window;
    const isComplete = this.core.table.mine.complete;
    while (room > 0 && this.core.table.offerable.count > 0) {
      const offer = pickOffer(this.core, this.window.eligible(), this.freshFrom());
      if (!offer) break;
      const { receiver, piece } = offer;
      if (isComplete && this.window.isElsewhere(piece) && this.window.isRepeatEarly(receiver)) break;
      if (receiver.slots.has(piece)) {
        // Its `want` crossed our offer, which still stands.
        this.core.table.markGetting(receiver.neighbour, piece, this.core.nowMs);
        continue;
      }
      const isOpen = (other: number) => !receiver.neighbour.known.has(other) && !receiver.slots.has(other);
      this.offer(receiver, runAround(this.core, piece, receiver.runPieces ?? 1, isOpen), false);
      room--;
    }

    // An endgame offer waits until nothing is outstanding, except at clogged receivers.
    if (isHoldingBack || room <= 0 || this.window.outstandingCount > 0 || (isComplete && this.window.isPassedOn))
      return;
    const eligible = this.window.eligible().filter(({ endgameFromMs }) => endgameFromMs <= this.core.nowMs);
    const offer = pickEndgameOffer(this.core, eligible, (receiver, piece) => this.isEndgameOpen(receiver, piece));
    if (offer) this.offer(offer.receiver, { piece: offer.piece, count: 1 }, true);
  }

  /**
   * Returns the next fresh piece in file order, or null for random order if there is another seeder: two seeders in
   * order would send the same pieces.
   */
  private freshFrom(): number | null {
    return this.core.table.mine.complete && !this.hasRival() ? this.freshNext : null;
  }

  private hasRival(): boolean {
    return this.core.nowMs - this.rivalAtMs < RIVAL_MS;
  }

  private offer(receiver: Receiver, { piece, count }: { piece: number; count: number }, endgame: boolean): void {
    for (let i = 0; i < count; i++) this.open(receiver, piece + i, endgame);
    receiver.aliveAtMs = this.core.nowMs;
    this.core.send(receiver.neighbour.id, 'upload', { type: 'offer', piece, endgame, ...(count > 1 && { count }) });
  }

  private open(receiver: Receiver, piece: number, endgame: boolean): void {
    const { table, nowMs } = this.core;
    const isFresh = !endgame && table.rarityOf(piece) === 0;
    const isSole = isFresh || (!endgame && this.window.isOnlySource(receiver, piece));
    this.window.open(receiver, piece, { isSole, isFresh });
    if (endgame) {
      receiver.endgameFromMs = nowMs + ENDGAME_PAUSE_MS;
      receiver.endgamePause.set(piece, nowMs + ENDGAME_PIECE_PAUSE_MS);
    } else table.markGetting(receiver.neighbour, piece, nowMs);
    if (isFresh) {
      this.givenFresh.give(piece, receiver);
      this.freshNext = piece + 1;
    }
    this.offersSent++;
  }

  /**
   * Renews the `getting` of pieces in flight from this node, since a rate-limited upload may outlast
   * GETTING_LIFETIME_MS.
   */
  private keepGetting({ neighbour, slots }: Receiver): void {
    const { table, nowMs } = this.core;
    for (const piece of slots.keys()) {
      const untilMs = neighbour.getting.get(piece);
      if (untilMs !== undefined && untilMs - nowMs < GETTING_LIFETIME_MS / 2)
        table.markGetting(neighbour, piece, nowMs);
    }
  }

  private swapSlot(receiver: Receiver, piece: number): Slot | undefined {
    const { table, nowMs } = this.core;
    if (!table.servable.has(piece)) return undefined;
    table.markGetting(receiver.neighbour, piece, nowMs);
    return this.window.open(receiver, piece);
  }

  private isEndgameOpen(receiver: Receiver, piece: number): boolean {
    return !receiver.slots.has(piece) && (receiver.endgamePause.get(piece) ?? 0) <= this.core.nowMs;
  }

  /**
   * Frees a refused slot. The receiver has the piece or gets it elsewhere, so it counts as getting the piece for a
   * while.
   */
  private refuse(slot: Slot): void {
    this.undoFresh(slot);
    this.core.table.markGetting(slot.receiver.neighbour, slot.piece, this.core.nowMs);
    this.free(slot);
  }

  private withdraw(slot: Slot): void {
    this.core.send(slot.receiver.neighbour.id, 'upload', { type: 'withdraw', piece: slot.piece });
    this.undoFresh(slot);
    this.free(slot);
  }

  private undoFresh(slot: Slot): void {
    if (!slot.isFresh) return;
    this.givenFresh.takeBack(slot.piece, slot.receiver);
    slot.isFresh = false;
  }

  private free(slot: Slot): void {
    this.queue.remove(slot);
    this.window.close(slot);
  }
}

function forgetPauses({ endgamePause }: Receiver, nowMs: number): void {
  for (const [piece, untilMs] of endgamePause) if (untilMs <= nowMs) endgamePause.delete(piece);
}

function isWaiting(slot: Slot): boolean {
  return slot.state === 'queued' || slot.state === 'running';
}

/** Reports whether the ranges are ascending, disjoint and within the piece. */
function areRangesValid(ranges: readonly BlockRange[], blocks: number): boolean {
  let next = 0;
  for (const { first, count } of ranges) {
    if (!Number.isInteger(first) || !Number.isInteger(count) || first < next || count < 1) return false;
    next = first + count;
  }
  return next <= blocks;
}
