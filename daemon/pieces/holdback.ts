/**
 * Holds newly received pieces back from offers for a moment. A peer that got a piece from a seeder offers it to
 * everyone. If second-hand holders did so at once too, two offers in three would be declined. So they wait until
 * notifications show who still lacks it. A receiver may still request such a piece.
 *
 * This applies only in a large swarm, and not near the end of a download.
 */
import type { Neighbour, NeighbourTable } from './neighbour-table.ts';

/**
 * How long a piece is held back: time for the first holder to pass it on, and for the resulting notifications
 * (notifier.ts).
 */
const REST_MS = 400;
/** The smallest swarm in which pieces are held back. */
const CROWD = 3;
/** A download is near its end when it lacks at most this many pieces, plus as many as are held back. */
const LAST_PIECES = 8;

/** In a large swarm, briefly delays offering a piece that has just come from another leecher. */
export class Holdback {
  private readonly table: NeighbourTable;
  /** The held-back pieces, the earliest first. */
  private readonly pieces: { readonly piece: number; readonly untilMs: number }[] = [];
  private isNearEnd = false;

  constructor(table: NeighbourTable) {
    this.table = table;
  }

  /** Whether any piece is held back, which means that the swarm is spreading pieces well. */
  get isActive(): boolean {
    return this.pieces.length > 0;
  }

  /** Holds a piece back, if applicable, after its last block came from this neighbour. */
  noteArrival(piece: number, from: Neighbour, nowMs: number): void {
    this.releaseDue(nowMs);
    if (this.isNearEnd || from.have.complete || this.table.receiverCount < CROWD) return;
    this.pieces.push({ piece, untilMs: nowMs + REST_MS });
    this.table.setHeldBack(piece, true);
  }

  /** Makes the pieces whose delay has ended offerable. */
  releaseDue(nowMs: number): void {
    const { pieces, table } = this;
    this.isNearEnd ||= table.mine.size - table.mine.count <= LAST_PIECES + pieces.length;
    while (pieces.length > 0 && (this.isNearEnd || pieces[0]!.untilMs <= nowMs))
      table.setHeldBack(pieces.shift()!.piece, false);
  }
}
