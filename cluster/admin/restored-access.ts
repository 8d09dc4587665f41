// Tells the operator what a restore has undone. A backup cannot know what happened after it, so each step states the
// access that is in force again, and the command that changes it.

import { formatLogTime } from '../../codec/archive/until.ts';
import { isInvitationExhausted } from '../state/access/open-invitations.ts';
import type { State } from '../state/model/state.ts';

const LISTED_MAX = 20;

/** Lists the access that a restore has put back in force, each with the command that changes it. */
export function restoredAccessSteps(state: State, nowMs: number): string[] {
  const { operators, suspensions, factors, policy } = state;
  const people = [...state.users.values()].filter(({ isStore }) => !isStore);
  const active = people.filter((user) => !suspensions.has(user));
  const invitations = [...state.invitations.values()].filter(
    (invitation) => !isInvitationExhausted(invitation, state.elapsed, nowMs),
  );
  const withRole = active.filter((user) => operators.has(user));
  const withApp = active.filter((user) => factors.authenticatorOf(user) !== undefined);
  const time = formatLogTime(state.now);

  return [
    `Every suspension and removal after ${time} is undone. These accounts can log in: ${listOf(active.filter(({ isLapsed }) => !isLapsed))}. To shut one out again: mt trackerd users suspend <user_id>`,
    "An account that was made a guest later sees every group's name again. To limit it: mt trackerd users guest <user_id>",
    'A group that was archived later is open again, and one that was reopened later is archived. To change that: mt archive_group <group_id> [--off]',
    'A later change of what a group follows is undone. So is a later exclusion: a department can bring that person back. To see both: mt list_members <group_id>',
    withRole.length > 0 &&
      `These accounts are operators: ${listOf(withRole)}. If one had lost the role: mt trackerd users operator <user_id> --off`,
    invitations.length > 0 &&
      `These invitations work, also if they were revoked or used up later: ${listOf(invitations)}. To end one: mt revoke_invitation <invitation_id>`,
    state.signOn.provider !== null &&
      `Every lapse and every change of single sign-on after ${time} is undone, and an account that was linked later has its password again. The provider is not asked about anybody until they sign on, which linked accounts must within a week. Suspend those who have left since. These accounts stay lapsed: ${listOf(people.filter(({ isLapsed }) => isLapsed))}.`,
    !policy.byInvitation &&
      'Anybody can create an account. If you had closed registration: mt trackerd limits --registration invited',
    !policy.requiresSecondFactor &&
      'A second factor is not required. If you had required it: mt trackerd limits --second-factor required',
    `An authenticator app that was set up later is missing, and used recovery codes work again. These accounts have an app: ${listOf(withApp)}.`,
  ].filter((step) => step !== false);
}

function listOf(records: readonly { readonly id: string }[]): string {
  const ids = records.map(({ id }) => id).sort();
  const rest = ids.length > LISTED_MAX ? ` and ${ids.length - LISTED_MAX} more` : '';
  return `${ids.slice(0, LISTED_MAX).join(', ') || 'none'}${rest}`;
}
