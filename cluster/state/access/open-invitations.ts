// Which invitations lead into a group, and whether one still admits anybody.

import { isPastDate } from '../model/clock.ts';
import type { Group, Invitation } from '../model/records.ts';

export function invitationsInto(group: Group): Invitation[] {
  const managers = group.members.items().filter(({ user, role }) => user === group.owner || role === 'admin');
  return managers.flatMap(({ user }) => [...user.invitations.values()].filter((one) => one.groups.includes(group)));
}

export function isOver(invitation: Invitation, elapsedMs: number, nowMs = 0): boolean {
  return invitation.usesLeft === 0 || invitation.endsAt <= elapsedMs || isPastDate(invitation, nowMs);
}

/** The fields that name its groups, in answers and events. */
export function groupFieldsOf({ group, groups }: Invitation): { group_id: string | null; group_ids?: string[] } {
  return { group_id: group?.id ?? null, ...(groups.length > 1 && { group_ids: groups.map(({ id }) => id) }) };
}
