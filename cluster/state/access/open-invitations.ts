// Finds a group's invitations, and checks whether an invitation is still valid.

import type { InvitationRow } from '../../../codec/tracker/people-api.ts';
import { compareText } from '../base/sorted-list.ts';
import { isPastDate } from '../model/clock.ts';
import type { Group, Invitation, User } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { isGroupManager } from './guards.ts';

/** Returns the invitations to a group. Only its owner, its admins and the operators can have created any. */
export function invitationsInto(state: State, group: Group): Invitation[] {
  const operators = state.operators.keys().sort((a, b) => compareText(a.id, b.id));
  const makers = new Set([...invitingManagersOf(state, group), ...operators]);
  return [...makers].flatMap((user) =>
    [...user.invitations.values()].filter((invitation) => invitation.groups.includes(group)),
  );
}

/**
 * Returns a group's owner and admins by id, or at least those who have an invitation. It reads the shorter of two
 * lists, because the end of a following calls it for each of 2,000 members.
 */
function invitingManagersOf({ invitations }: State, group: Group): User[] {
  if (group.members.size <= invitations.size)
    return group.members.items().flatMap(({ user, role }) => (user === group.owner || role === 'admin' ? user : []));
  const makers = new Set(
    invitations
      .values()
      .filter(({ groups }) => groups.includes(group))
      .map(({ maker }) => maker),
  );
  return [...makers].filter((user) => isGroupManager(group, user)).sort((a, b) => compareText(a.id, b.id));
}

/** Reports whether an invitation is used up or has expired. */
export function isInvitationExhausted(invitation: Invitation, elapsedMs: number, nowMs = 0): boolean {
  return invitation.usesLeft === 0 || invitation.endsAt <= elapsedMs || isPastDate(invitation, nowMs);
}

/** Returns the fields that name the invitation's groups in responses and events. */
export function groupFieldsOf({ group, groups }: Invitation): { group_id: string | null; group_ids?: string[] } {
  return { group_id: group?.id ?? null, ...(groups.length > 1 && { group_ids: groups.map(({ id }) => id) }) };
}

export function invitationRowOf(state: State, invitation: Invitation): InvitationRow {
  return {
    invitation_id: invitation.id,
    ...groupFieldsOf(invitation),
    user_id: invitation.maker.id,
    ...(invitation.isForReader && { reader: true }),
    ...(invitation.isForGuest && { guest: true }),
    uses_left: invitation.usesLeft,
    expires_at: Math.min(invitation.expiresAt || Infinity, state.now + (invitation.endsAt - state.elapsed)),
    ...(invitation.maker.isLapsed && { paused: true }),
  };
}
