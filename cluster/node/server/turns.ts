// Spreads reads over event loop turns. Reads that waited for the same ReadIndex round all resume in one turn. Some take
// 50 ms, and a leader that is silent for 400 ms is replaced. So once a turn has run long enough, further reads wait for
// the next.
import { setImmediate as nextTurn } from 'node:timers/promises';

const TURN_MS_MAX = 5;

/** When the reads of this turn began, on the clock of performance.now(); null: there was none yet. */
let beganMs: number | null = null;

/**
 * Runs `read` as soon as the turn has time for it. Nothing may be awaited between the check and the read, since all
 * other reads check at the same moment.
 */
export async function inOwnTurn<R>(read: () => R): Promise<R> {
  while (beganMs !== null && performance.now() - beganMs > TURN_MS_MAX) await nextTurn();
  if (beganMs === null) {
    beganMs = performance.now();
    setImmediate(() => {
      beganMs = null;
    });
  }
  return read();
}
