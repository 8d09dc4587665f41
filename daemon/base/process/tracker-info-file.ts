// Reads the tracker info file.
import { readFileSync } from 'node:fs';
import { parseTrackerInfo, type TrackerInfo } from '../../../codec/auth/tracker-info.ts';
import { MtError } from '../../../codec/errors.ts';
import { decodeText } from '../../../codec/text/typed-text.ts';

/** Reads and parses the file. @throws MtError INVALID_TRACKER_INFO */
export function readTrackerInfo(path: string): TrackerInfo {
  let text: string;
  try {
    text = decodeText(readFileSync(path));
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    throw new MtError(
      'INVALID_TRACKER_INFO',
      `The tracker info file ${path} cannot be read (${code ?? 'unknown error'})`,
      'It must have the address of each tracker on a line of its own, as ip:port.',
      { cause },
    );
  }
  return parseTrackerInfo(text, path);
}
