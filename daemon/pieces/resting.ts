/**
 * Pieces that are not offered yet. Whoever got a piece from a seeder offers it to all the others. If those who have it second-hand did so at
 * once, too, two offers of three would be declined, and everybody would need fresh news all the time. So these wait until the news can have
 * told who lacks it still. A receiver may ask for such a piece all the same.
 *
 * That holds only in the middle of a download in a crowd. At the end nothing waits.
 */
import type { Neighbour, NeighbourTable } from './neighbour-table.ts';

/** Time for the first one to pass it on, and for the news of that (news.ts). */
const REST_MS = 400;
/** Fewer have little to tell each other. */
const CROWD = 3;
/** Who lacks no more, beside those that come during a rest, is near the end. */
const LAST_PIECES = 8;

export class Resting {
  private readonly table: NeighbourTable;
  /** The earliest first. */
  private readonly pieces: { readonly piece: number; readonly untilMs: number }[] = [];
  private isNearEnd = false;

  constructor(table: NeighbourTable) {
    this.table = table;
  }

  /** Pieces go round by themselves: nobody is in a hurry. */
  get isAny(): boolean {
    return this.pieces.length > 0;
  }

  /** The last block of a piece came from this neighbour. */
  noteArrival(piece: number, from: Neighbour, nowMs: number): void {
    this.wake(nowMs);
    if (this.isNearEnd || from.have.complete || this.table.receiverCount < CROWD) return;
    this.pieces.push({ piece, untilMs: nowMs + REST_MS });
    this.table.setResting(piece, true);
  }

  /** Those whose time has come may be offered from now on. */
  wake(nowMs: number): void {
    const { pieces, table } = this;
    this.isNearEnd ||= table.mine.size - table.mine.count <= LAST_PIECES + pieces.length;
    while (pieces.length > 0 && (this.isNearEnd || pieces[0]!.untilMs <= nowMs))
      table.setResting(pieces.shift()!.piece, false);
  }
}
