// Runs a fetch when the queue allows it.

import { MtError } from '../../../codec/errors.ts';
import type { Turn } from '../../queue/queue.ts';

/** Waits for the turn, runs `work`, and ends the turn. @throws MtError CANCELLED if aborted while it waits. */
export async function inTurn<T>(turn: Turn, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
  try {
    if (turn.place === 'waiting' && !signal.aborted) {
      signal.addEventListener('abort', turn.end, { once: true });
      await turn.ready;
      signal.removeEventListener('abort', turn.end);
    }
    if (signal.aborted) throw new MtError('CANCELLED', 'The transfer was stopped');
    return await work();
  } finally {
    turn.end();
  }
}
