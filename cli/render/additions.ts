// What `mt` and the page say after several people were added to a group.

import { groupBy } from '../../codec/maps.ts';
import { alsoLines } from '../../codec/tracker/following-text.ts';
import { withGuestMark } from '../../codec/tracker/guest-text.ts';
import type { Additions } from '../../codec/tracker/members-api.ts';

/** Returns a sentence for each role that was given, and for each reason why somebody was not added. */
export function additionLines(additions: Additions): string[] {
  const { added, already_members, omitted_guests, omitted_suspended, omitted_lapsed, omitted_excluded } = additions;
  const lines = [...groupBy(added, ({ role }) => role)].map(([role, people]) => {
    const names = people.map(({ user_id, guest }) => withGuestMark(user_id, guest));
    return `Added as ${role}${people.length > 1 ? 's' : ''}: ${names.join(', ')}.`;
  });
  if (added.length === 0) lines.push('Nobody was added.');
  if (already_members.length > 0) lines.push(`Already in the group: ${already_members.join(', ')}.`);
  if (omitted_guests.length > 0) lines.push(`Guests are added only by name. Left out: ${omitted_guests.join(', ')}.`);
  if (omitted_suspended) lines.push(`Left out, because they are suspended: ${omitted_suspended.join(', ')}.`);
  if (omitted_lapsed) lines.push(`Left out, because their sign-on has lapsed: ${omitted_lapsed.join(', ')}.`);
  if (omitted_excluded) lines.push(`Left out, because they have left or were removed: ${omitted_excluded.join(', ')}.`);
  return [...lines, ...alsoLines(additions)];
}
