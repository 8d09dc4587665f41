// Restricts what a guest may do and see. Its commands are in the table of rights.ts. The requests that
// are not logged have their list in cluster/node/server/guest-gate.ts.
//
// Invariants: a guest is a member or a reader, and no owner or operator. It has no link, invitation or join request.

import { withCause } from '../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import type { Command } from '../log/types.ts';
import type { Daemon, Group, User } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { findSession } from './guards.ts';
import { allows } from './rights.ts';
import type { Transaction } from './transaction.ts';

/** Checks a command if it comes from a guest. @throws MtError as `guestRefusal` returns it. */
export function requireGuestRights({ state, actor }: Transaction, { type, payload }: Command): void {
  const user = findSession(state, actor)?.daemon.user;
  const refusal =
    user?.isGuest && guestRefusal(state, user, payload, allows('guest', { type, payload }, { state, user }));
  if (refusal) throw refusal;
}

/**
 * Returns the error for a guest's request, or null if it may proceed: FORBIDDEN if no list has the request, whatever it
 * names, and NO_SUCH_GROUP if the guest is not in the group that it names, whether or not that group exists.
 */
export function guestRefusal(state: State, guest: User, params: object, isListed: boolean): MtError | null {
  if (!isListed) {
    const reason = withCause('You are a guest on this server, and guests cannot do this', 'not_for_guests');
    return new MtError('FORBIDDEN', reason, 'Ask the person who invited you.');
  }
  const groupId = 'group_id' in params ? params.group_id : null;
  if (typeof groupId !== 'string' || state.groups.get(groupId)?.members.has(guest.id)) return null;
  return new MtError(
    'NO_SUCH_GROUP',
    withCause(`You are in no group named ${groupId}`, 'not_guests_group'),
    withCommand('List your groups with: ', 'mt list_groups'),
  );
}

/** Throws NO_SUCH_GROUP if the user is a guest outside this group. For requests that the two lists cannot check. */
export function requireVisibleGroup(state: State, user: User, group_id: string): void {
  const refusal = user.isGuest && guestRefusal(state, user, { group_id }, true);
  if (refusal) throw refusal;
}

/** Reports whether the user may look up this account. A guest sees its groups' members, and whoever added it. */
export function seesPerson({ id, isGuest, groups }: User, otherId: string): boolean {
  if (!isGuest || id === otherId) return true;
  return [...groups].some(({ members }) => members.has(otherId) || members.get(id)!.added?.by === otherId);
}

/** Throws FORBIDDEN if the user is a guest, who cannot have this role. */
export function requireNonGuest(user: User, role: 'an admin' | 'an owner' | 'a successor' | 'an operator'): void {
  if (!user.isGuest) return;
  throw new MtError(
    'FORBIDDEN',
    withCause(`${user.id} is a guest, and cannot be ${role}`, 'guest_role'),
    withCommand('Choose somebody else. Or an operator gives a full account: ', `mt operator guest ${user.id} --off`),
  );
}

/** Reports whether the group would end without this member, because nobody but guests would remain. */
export function isLastFullMember(group: Group, user: User): boolean {
  return group.owner === user && group.members.items().every((member) => member.user === user || member.user.isGuest);
}

/** Returns the guests who would remain in the group with nobody else, if this member left. */
export function strandedGuests(group: Group, user: User): string[] {
  return isLastFullMember(group, user)
    ? group.members.items().flatMap((member) => (member.user === user ? [] : member.user.id))
    : [];
}

/** Reports whether the daemon is a guest's computer, on whose copies nobody may rely. A spool is on the server. */
export function isGuestComputer({ user, session }: Daemon): boolean {
  return user.isGuest && session?.gateway?.kind !== 'spool';
}

/** Returns the field `guest` of a listing or a result, which only a guest has. */
export function guestField({ isGuest }: User): { guest?: true } {
  return isGuest ? { guest: true } : {};
}
