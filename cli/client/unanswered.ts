import { isMtError } from '../../codec/errors.ts';

/** For a lookup after a change was made: advice that cannot be looked up does not make the command fail. */
export function unanswered(error: unknown): null {
  if (isMtError(error) && error.code !== 'INTERRUPTED') return null;
  throw error;
}
