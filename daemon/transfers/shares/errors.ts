// Errors about shares that do not exist, or that the trackers do not know about yet.

import { withCause } from '../../../codec/causes/causes.ts';
import { isMtError, MtError, toMtError, withCommand } from '../../../codec/errors.ts';
import type { FileRef } from '../../../codec/ids.ts';

/** The errors that mean that the file, or this user, is no longer in the group. */
export const FILE_IS_GONE = ['NO_SUCH_FILE', 'NO_SUCH_GROUP', 'NOT_MEMBER', 'FILE_EXISTS'] as const;

export function notSharedHere({ groupId, fileName }: FileRef): MtError {
  return new MtError(
    'NO_SUCH_SHARE',
    `You do not share "${fileName}" in ${groupId} from here`,
    withCommand('List your shares with: ', 'mt show_shares'),
  );
}

/** Returns the error for a share that was stopped locally while the trackers could not be notified. */
export function unreportedStopError(caught: unknown): MtError {
  const error = toMtError(caught);
  return new MtError(
    error.code,
    withCause(`You no longer share it, but the trackers do not know it yet: ${error.message}`, 'unshare_pending'),
    'The daemon will tell them as soon as they answer.',
  );
}

/** Returns the warning for a finished download that the trackers did not record. */
export function unrecordedDownloadWarning(error: MtError): string {
  const why = error.message;
  const isRetried = !isMtError(error, ...FILE_IS_GONE, 'FORBIDDEN');
  return isRetried
    ? `The file is complete. The trackers do not know yet that others can fetch it from you (${why}); the daemon will tell them.`
    : `The file is complete, but others cannot fetch it from you: ${why}.`;
}

/** Returns the error of an upload whose share ended, as by `mt stop_share`, while it waited for the trackers. */
export function uploadEndedError({ groupId, fileName }: FileRef): MtError {
  return new MtError(
    'NO_SUCH_SHARE',
    `The share of "${fileName}" ended before the trackers confirmed its upload`,
    withCommand('See whether the group has the file with: ', `mt list_files ${groupId}`),
  );
}
