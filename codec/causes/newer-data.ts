// The error for stored data that a later release has written. Programs detect such data before they write anything.
import { type ErrorCode, MtError } from '../errors.ts';
import { withCause } from './causes.ts';

/**
 * Returns the error for data of a later release.
 * @param code each program keeps the code that it was released with.
 * @param what the file or directory.
 */
export function newerDataError(code: ErrorCode, what: string): MtError {
  return new MtError(
    code,
    withCause(`A newer version of mini-torrent has written ${what}, and this version cannot read it`, 'newer_data'),
    'Nothing was changed. Install the newer version again.',
  );
}
