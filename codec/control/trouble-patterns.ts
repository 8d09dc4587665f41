// Recognises a folder's troubles, which every release of the daemon reports as text.
import { SERVER_FULL } from '../text/server-full.ts';

export const TROUBLE_PATTERNS = {
  folderMissing: /^The directory .*: its disk may not be mounted/s,
  notMember: /^You are no longer a member of [^\s:]+/,
  groupEnded: /^The group (\S+) has ended/,
  retired: /^This computer was retired from /,
  olderTrackers: /^The trackers are of an older release/,
  /** Captures the number of files that do not fit, if the message has it. */
  diskFull: new RegExp(
    `^(?:(\\d+) files are missing, such as .*)?(?:The disk (?:of the daemon's data directory )?is full|${SERVER_FULL})`,
    's',
  ),
} as const;
