import { isMtError } from '../../codec/errors.ts';

/**
 * A `catch` handler for optional lookups, which must not fail the command: maps every MtError but INTERRUPTED to null.
 */
export function nullOnFailure(error: unknown): null {
  if (isMtError(error) && error.code !== 'INTERRUPTED') return null;
  throw error;
}
