// The retry state of one tracker call, and the error to report at its deadline.
import { isMtError, type MtError, noQuorum } from '../../../codec/errors.ts';
import { noTracker, outcomeUnknown } from './errors.ts';

export interface RetryState {
  readonly method: string;
  readonly signal: AbortSignal;
  readonly deadlineMs: number;
  readonly isUrgent: boolean;
  /** A tracker may have accepted the command. */
  uncertain: boolean;
  /** Why the last attempt failed. */
  lastError: MtError | null;
}

/**
 * Returns the error for a call that has reached its deadline.
 * @param connectionError why no tracker is connected, or null.
 */
export function deadlineErrorOf(attempts: RetryState, connectionError: MtError | null): MtError {
  if (attempts.uncertain) return outcomeUnknown(attempts.method);
  if (attempts.lastError) return noQuorum();
  if (connectionError && !isMtError(connectionError, 'CLOSED')) return connectionError;
  return noTracker();
}
