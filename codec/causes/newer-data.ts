// The refusal of stored data that a later release has written. A program finds that out before it writes anything.
import { type ErrorCode, MtError } from '../errors.ts';
import { withCause } from './causes.ts';

/** @param what the file or directory. @param code each program keeps the one that it was released with. */
export function newerData(code: ErrorCode, what: string): MtError {
  return new MtError(
    code,
    withCause(`A newer version of mini-torrent has written ${what}, and this version cannot read it`, 'newer_data'),
    'Nothing was changed. Install the newer version again.',
  );
}
