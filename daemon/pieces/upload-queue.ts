/**
 * Chooses which piece is sent next: rule 3 in README.md. One upload runs at a time, in order of acceptance. A full
 * socket does not block the queue, nor does a user whose other transfers leave it only part of its rate here.
 */
import type { TransferContext } from './core.ts';
import { blockCount, pieceIndex } from './geometry.ts';
import { acceptsWholePiece } from './messages.ts';
import type { Receiver, Slot, SlotState, UploadWindow } from './upload-window.ts';

/** Decides when the upload of each accepted piece starts. */
export class UploadQueue {
  /** When the pacer releases the next piece; Infinity if it holds none back. */
  dueAtMs = Number.POSITIVE_INFINITY;
  private readonly core: TransferContext;
  private readonly window: UploadWindow;
  /** Invariant: the slots in state `queued`, in order of acceptance. */
  private readonly queued = new Set<Slot>();
  /** Invariant: the slots in state `running`. */
  private readonly running = new Set<Slot>();

  constructor(core: TransferContext, window: UploadWindow) {
    this.core = core;
    this.window = window;
  }

  /** Queues an accepted piece. If it was being sent before its acceptance, that stops. */
  add(slot: Slot): void {
    this.remove(slot);
    this.enter(slot, 'queued');
    this.queued.add(slot);
  }

  /** Dequeues a piece, and stops its upload if that is running. */
  remove(slot: Slot): void {
    this.queued.delete(slot);
    if (this.running.delete(slot))
      this.core.act({ type: 'upload-stop', neighbour: slot.receiver.neighbour.id, piece: slot.piece });
  }

  /** Records that a piece's last byte was written to the socket. */
  noteSent(slot: Slot): void {
    if (this.running.delete(slot)) this.enter(slot, 'sent');
  }

  /**
   * Starts uploads while the uplink is free.
   * @param mayGoBlind a piece that nobody else can be sending may follow its offer without waiting for the accept.
   */
  pump(mayGoBlind: boolean): void {
    this.dueAtMs = Number.POSITIVE_INFINITY;
    while (this.isLineFree) {
      const slot = this.nextQueued() ?? (mayGoBlind ? this.nextBlind() : null);
      if (!slot) return;
      const { pacer } = this.window;
      if (pacer && !pacer.take(this.core.nowMs)) {
        this.dueAtMs = pacer.dueAtMs;
        return;
      }
      this.start(slot);
    }
  }

  private start(slot: Slot): void {
    const { geometry } = this.core;
    const { receiver, piece, reverse } = slot;
    const ranges =
      slot.ranges.length > 0 ? slot.ranges : [{ first: 0, count: blockCount(geometry, pieceIndex(geometry, piece)!) }];
    const isRun = receiver.runPieces !== null && acceptsWholePiece(slot);
    const slots = isRun ? this.runFrom(slot) : [slot];
    for (const started of slots) {
      this.queued.delete(started);
      this.enter(started, 'running');
      started.startedAtMs = started.sinceMs;
      this.running.add(started);
    }
    const job = { neighbour: receiver.neighbour.id, piece, ranges, reverse };
    this.core.act({ type: 'upload', ...job, ...(isRun && { count: slots.length }) });
  }

  /** Returns the slot, and those of the following pieces that are as ready to be sent. */
  private runFrom(first: Slot): Slot[] {
    const { slots, runPieces } = first.receiver;
    const run = [first];
    while (run.length < runPieces!) {
      const next = slots.get(first.piece + run.length);
      if (next?.state !== first.state || !acceptsWholePiece(next) || (next.state === 'offered' && !next.isSole)) break;
      run.push(next);
    }
    return run;
  }

  private get isLineFree(): boolean {
    for (const { receiver } of this.running)
      if (receiver.blockedAtMs === null && !this.window.fetchesOtherFiles(receiver)) return false;
    return true;
  }

  private nextQueued(): Slot | null {
    for (const slot of this.queued) if (this.isFree(slot.receiver)) return slot;
    return null;
  }

  private nextBlind(): Slot | null {
    for (const receiver of this.window.busy) {
      if (!this.isFree(receiver)) continue;
      for (const slot of receiver.slots.values()) if (slot.state === 'offered' && slot.isSole) return slot;
    }
    return null;
  }

  /** Reports whether a receiver's socket is writable, and no upload to its user is running. */
  private isFree({ blockedAtMs, neighbour: { userId } }: Receiver): boolean {
    if (blockedAtMs !== null) return false;
    for (const { receiver } of this.running)
      if (receiver.blockedAtMs === null && receiver.neighbour.userId === userId) return false;
    return true;
  }

  private enter(slot: Slot, state: SlotState): void {
    slot.state = state;
    slot.sinceMs = this.core.nowMs;
  }
}
