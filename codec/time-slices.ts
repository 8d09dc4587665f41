// Spreads work that becomes ready at one moment over event loop iterations, so that the process stays responsive. At a
// tracker, reads that waited for the same ReadIndex round all resume in one iteration. Some take 50 ms, and a leader
// that is silent for 400 ms is replaced. At a gateway, a hundred downloads hash and encrypt, and a member's listing
// waits for several iterations.
import { setImmediate as nextTurn } from 'node:timers/promises';

const TURN_MS_MAX = 5;

/** When the current time slice began, by performance.now(); null if this iteration has run no work yet. */
let beganMs: number | null = null;

/**
 * Runs `work` as soon as a time slice has time left. Nothing may be awaited between the check and the work, since all
 * other callers check at the same moment.
 */
export async function timeSliced<R>(work: () => R): Promise<R> {
  while (beganMs !== null && performance.now() - beganMs > TURN_MS_MAX) await nextTurn();
  if (beganMs === null) {
    beganMs = performance.now();
    setImmediate(() => {
      beganMs = null;
    });
  }
  return work();
}
