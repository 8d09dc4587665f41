/**
 * Tracks who received each fresh piece, one that no neighbour had. A receiver's deficit is the number of neighbours
 * that still lack its fresh pieces. A peer that does not upload thus builds a deficit, and fresh pieces go to those
 * that do.
 */
import type { Neighbour } from './neighbour-table.ts';
import type { NeighbourId } from './types.ts';
import type { Receiver } from './upload-window.ts';

/** Records which receiver got each piece that no neighbour had, and how much of that it has yet to spread. */
export class FreshPieceLedger {
  private readonly holders = new Map<number, Receiver>();
  private readonly receivers: ReadonlyMap<NeighbourId, Receiver>;

  constructor(receivers: ReadonlyMap<NeighbourId, Receiver>) {
    this.receivers = receivers;
  }

  has(piece: number): boolean {
    return this.holders.has(piece);
  }

  give(piece: number, receiver: Receiver): void {
    // The piece may have been given out before and lost in transit, which made it fresh again.
    this.release(piece);
    this.holders.set(piece, receiver);
    receiver.deficit += this.lackers(piece);
  }

  /**
   * Undoes `give` for a receiver that did not get the piece after all. Does nothing if the piece was reassigned
   * meanwhile.
   */
  takeBack(piece: number, receiver: Receiver): void {
    if (this.holders.get(piece) === receiver) this.release(piece);
  }

  /** Lowers the deficit of the piece's first receiver, since another receiver has obtained the piece. */
  noteHave(piece: number): void {
    const holder = this.holders.get(piece);
    if (holder) holder.deficit--;
  }

  /** Adds a new neighbour to the deficits. Call it after the neighbour was added to the receivers. */
  join(neighbour: Neighbour): void {
    for (const [piece, holder] of this.holders) if (!neighbour.have.has(piece)) holder.deficit++;
  }

  /** Removes a receiver from the deficits. Call it after it was removed from the receivers. */
  leave(receiver: Receiver): void {
    for (const [piece, holder] of this.holders) {
      if (holder === receiver) this.holders.delete(piece);
      else if (!receiver.neighbour.have.has(piece)) holder.deficit--;
    }
  }

  private release(piece: number): void {
    const holder = this.holders.get(piece);
    if (holder) holder.deficit -= this.lackers(piece);
    this.holders.delete(piece);
  }

  private lackers(piece: number): number {
    let count = 0;
    for (const { neighbour } of this.receivers.values()) if (!neighbour.have.has(piece)) count++;
    return count;
  }
}
