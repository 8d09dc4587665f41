// How files count against the spool's size.
import { MtError } from '../../../codec/errors.ts';

/** The minimum size charged for a file, so that the number of empty files is bounded too. */
export const FILE_BYTES_MIN = 64 * 1024;
/** An upload of unknown length reserves space in these steps. */
export const RESERVATION_STEP_BYTES = 1024 * 1024;

/**
 * The fraction of the spool available to all groups that no computer syncs or keeps, since nothing drains their
 * uploads.
 */
export const UNSYNCED_SHARE = 1 / 4;

export function spoolFullError(): MtError {
  return new MtError(
    'DISK_FULL',
    'The server has no room for this file',
    "Room is freed when a member's computer has fetched the earlier uploads.",
  );
}

export function diskFullError(): MtError {
  return new MtError(
    'DISK_FULL',
    "The server's disk has no room for this file",
    'Ask whoever runs the server to free some space.',
  );
}

/** Builds the error for an upload beyond the spool's quota for groups that no computer syncs. */
export function unsyncedQuotaError(): MtError {
  return new MtError(
    'DISK_FULL',
    'The server has no room for this file, because no computer syncs or keeps its group',
    "Such groups share a quarter of the room for uploads. It is freed when a member's computer syncs the group.",
  );
}
