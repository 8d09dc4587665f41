// Detects a dead tracker quickly, by pinging it while a call is pending. An idle connection relies on its ordinary
// keepalives, which cost the trackers less.
import { MtError } from '../../../codec/errors.ts';
import type { TrackerConnection } from './dial-tracker.ts';

/** The delay before a ping. Most responses arrive within this time, even across continents. */
const PING_AFTER_MS = 500;
/** The timeout of a ping. A tracker that works on a command, or waits for a quorum, responds to it at once. */
const PING_TIMEOUT_MS = 800;
/** The timeout of each further ping. Only a call that waits for a password hash lasts that long. */
const NEXT_PING_TIMEOUT_MS = 3_000;

/**
 * Awaits a response, and pings the tracker while it is late. `timeoutFactor` multiplies the timeouts.
 * @param onSilent called if the tracker does not respond to the ping either.
 */
export async function withLivenessCheck<T>(
  { rpc }: TrackerConnection,
  answer: Promise<T>,
  timeoutFactor: number,
  onSilent: (why: MtError) => void,
): Promise<T> {
  let isOver = false;
  const check = (pingedAtMs: number): void => {
    if (isOver || !rpc.isOpen) return;
    if (rpc.receivedAtMs < pingedAtMs) onSilent(new MtError('CLOSED', 'The tracker went silent'));
    else ping(NEXT_PING_TIMEOUT_MS);
  };
  const ping = (timeoutMs: number): void => {
    const pingedAtMs = performance.now();
    rpc.ping();
    // Read pending input first, in case this process was suspended.
    timer = setTimeout(() => setImmediate(() => check(pingedAtMs)), timeoutFactor * timeoutMs);
  };

  let timer = setTimeout(() => ping(PING_TIMEOUT_MS), timeoutFactor * PING_AFTER_MS);
  try {
    return await answer;
  } finally {
    isOver = true;
    clearTimeout(timer);
  }
}
