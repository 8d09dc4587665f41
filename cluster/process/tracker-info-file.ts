// Reads the tracker file that a user names.
import { readFileSync } from 'node:fs';
import { parseTrackerInfo, type TrackerInfo } from '../../codec/auth/tracker-info.ts';
import { fileError } from '../../codec/system/file-error.ts';
import { decodeText } from '../../codec/text/typed-text.ts';

/** @param shown as typed, for messages. @throws MtError PATH_NOT_FOUND, PERMISSION, INVALID_TRACKER_INFO */
export function readTrackerInfo(path: string, shown: string): TrackerInfo {
  let text: string;
  try {
    text = decodeText(readFileSync(path));
  } catch (cause) {
    throw fileError(cause, `The tracker info file ${shown} cannot be read`);
  }
  return parseTrackerInfo(text, shown);
}
