// After a removal or a change of role: the codes that still let people into the group. Whoever has one can use it under
// another name.
import { departmentInvitationsWarning } from '../../codec/tracker/following-text.ts';
import type { ControlResult } from '../client/control-client.ts';
import { plural } from '../render/numbers.ts';
import { formatTime } from '../render/units.ts';

type Listing = ControlResult<'list_invitations'>;

/**
 * Returns a warning about the invitations that still work, or null if there are none.
 * @param listing null if it could not be read.
 */
export function openInvitationsWarning(groupId: string, userId: string, listing: Listing | null): string | null {
  if (listing === null)
    return `The codes that still work could not be listed. See them with: mt invitations ${groupId}`;
  const { invitations, department_invitations } = listing;
  const warnings: string[] = [];
  if (invitations.length > 0) warnings.push(revocableWarning(groupId, userId, invitations));
  if (department_invitations) warnings.push(departmentInvitationsWarning(department_invitations));
  return warnings.length === 0 ? null : warnings.join('\n');
}

function revocableWarning(groupId: string, userId: string, invitations: Listing['invitations']): string {
  const codes = `${plural(invitations.length, 'invitation')} into ${groupId} can still be used`;
  const risk = `not by the account ${userId}, but by anybody else who has the code, also under a new name`;
  const lines = invitations.map(
    ({ invitation_id, uses_left, expires_at }) =>
      `  mt revoke_invitation ${invitation_id}  # ${plural(uses_left, 'use')}, until ${formatTime(expires_at)}`,
  );
  return [`${codes}: ${risk}. To end ${invitations.length === 1 ? 'it' : 'them'}:`, ...lines].join('\n');
}
