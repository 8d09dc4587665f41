// Which invitations lead into a group, and whether one still admits anybody.

import type { Group, Invitation } from '../model/records.ts';

export function invitationsInto(group: Group): Invitation[] {
  const managers = group.members.items().filter(({ user, role }) => user === group.owner || role === 'admin');
  return managers.flatMap(({ user }) => [...user.invitations.values()].filter((one) => one.group === group));
}

export function isOver({ usesLeft, endsAt }: Invitation, elapsedMs: number): boolean {
  return usesLeft === 0 || endsAt <= elapsedMs;
}
