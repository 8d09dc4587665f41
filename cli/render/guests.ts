// What `mt` and the page say to somebody who admits a guest.
import type { GuestPreview } from '../../codec/tracker/people-api.ts';
import { plural } from './numbers.ts';

export const OPEN_REGISTRATION_TEXT =
  "Anybody can create an account on this server, so a guest can make a second one and see every group's name.";

/** States that guests see each other, and read the group's past. @param preview null while the Trash is not counted. */
export function guestPastText(preview: GuestPreview | null): string {
  const count = preview && `${preview.is_partial ? 'at least ' : ''}${plural(preview.deleted_files, 'deleted file')}`;
  return `The guests of one group see each other. A guest can read the Trash${count ? ` (${count})` : ''}, earlier versions and History, also from before they joined.`;
}

/** As `guestPastText`, with the command that purges. */
export function guestPastLine(preview: GuestPreview | null): string {
  return `${guestPastText(preview)} The owner can purge what they must not see: mt purge <group_id> <path>`;
}
