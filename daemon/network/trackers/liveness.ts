// Detects a dead tracker quickly, by pinging it while a call is pending. An idle connection relies on its ordinary
// keepalives, which cost the trackers less.
import { MtError } from '../../../codec/errors.ts';
import type { TrackerConnection } from './dial-tracker.ts';

/** The delay before a ping. Most responses arrive within this time, even across continents. */
const ASK_AFTER_MS = 500;
/** The timeout of a ping. A tracker that works on a command, or waits for a quorum, responds to it at once. */
const ANSWER_MS_MAX = 800;

/**
 * Awaits a response, and pings the tracker if it is late. The factor multiplies both timeouts.
 * @param onSilent called if the tracker does not respond to the ping either.
 */
export async function whileAlive<T>(
  { rpc }: TrackerConnection,
  answer: Promise<T>,
  patience: number,
  onSilent: (why: MtError) => void,
): Promise<T> {
  let isOver = false;
  const check = (askedAtMs: number): void => {
    if (!isOver && rpc.isOpen && rpc.heardAtMs < askedAtMs) onSilent(new MtError('CLOSED', 'The tracker went silent'));
  };
  let timer = setTimeout(() => {
    const askedAtMs = performance.now();
    rpc.ping();
    // Read pending input first, in case this process was suspended.
    timer = setTimeout(() => setImmediate(() => check(askedAtMs)), patience * ANSWER_MS_MAX);
  }, patience * ASK_AFTER_MS);
  try {
    return await answer;
  } finally {
    isOver = true;
    clearTimeout(timer);
  }
}
