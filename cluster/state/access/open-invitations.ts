// Which invitations lead into a group, and whether one still admits anybody.

import { compareText } from '../base/ordered.ts';
import { isPastDate } from '../model/clock.ts';
import type { Group, Invitation } from '../model/records.ts';
import type { State } from '../model/state.ts';

/** Only the group's owner, its admins and the operators make one. */
export function invitationsInto(state: State, group: Group): Invitation[] {
  const managers = group.members.items().filter(({ user, role }) => user === group.owner || role === 'admin');
  const operators = state.operators.all().sort((a, b) => compareText(a.user.id, b.user.id));
  const makers = new Set([...managers, ...operators].map(({ user }) => user));
  return [...makers].flatMap((user) => [...user.invitations.values()].filter((one) => one.groups.includes(group)));
}

export function isOver(invitation: Invitation, elapsedMs: number, nowMs = 0): boolean {
  return invitation.usesLeft === 0 || invitation.endsAt <= elapsedMs || isPastDate(invitation, nowMs);
}

/** The fields that name its groups, in answers and events. */
export function groupFieldsOf({ group, groups }: Invitation): { group_id: string | null; group_ids?: string[] } {
  return { group_id: group?.id ?? null, ...(groups.length > 1 && { group_ids: groups.map(({ id }) => id) }) };
}
