// Sentences about what a suspension or a removal does, for `mt operator` and `mt trackerd users`.

import { successorLines } from './following-text.ts';
import { guestNames } from './guest-text.ts';
import { lossLines } from './loss-text.ts';
import type { RemovalPlan, SuspensionPlan } from './operator-rpc.ts';
import type { InvitationEffects } from './people-api.ts';

/** Formats what suspending an account revokes or makes unavailable. */
export function suspensionLines(plan: SuspensionPlan): string[] {
  const counts = countLines([
    ['Computers and browsers that are logged out', plan.computers],
    ['App passwords that end', plan.app_passwords],
    ['Invitations that end', plan.invitations],
    ['Links that are suspended', plan.suspended_links],
    ['Groups that it still owns', plan.owned_groups],
  ]);
  return [
    ...counts,
    ...lossLines({ unnamed: plan.only_copies, losses: plan.losses }),
    ...invitationLines(plan.user_id, plan),
  ];
}

/** Formats what removing an account does to its groups, links and invitations. */
export function removalLines(
  userId: string,
  plan: InvitationEffects & { readonly groups?: RemovalPlan['groups'] | undefined },
): string[] {
  const groupLines = (plan.groups ?? []).flatMap((group) => {
    const { group_id, new_owner, ends, links } = group;
    const outcome = ends ? 'ends' : new_owner === null ? 'loses a member' : `passes to ${new_owner}`;
    const ofLinks = ends ? 'Links that end' : 'Links that pass to its owner, suspended';
    const gains = new_owner === null ? [] : successorLines(new_owner, group.also);
    const details = [...gains, ...countLines([[ofLinks, links]]), ...lossLines(group)];
    if (group.guests) details.unshift(`Guests who lose access: ${guestNames(group.guests)}`);
    return [`The group ${group_id} ${outcome}.`, ...details.map((line) => `  ${line}`)];
  });
  return [...groupLines, ...invitationLines(userId, plan)];
}

/** Formats which invitations a user's suspension or removal revokes, and which stay open. */
export function invitationLines(userId: string, effects: InvitationEffects): string[] {
  const { revoked_invitations: revoked = [], open_invitations: open = [], unlisted_invitations: unlisted } = effects;
  const lines = revoked.map((id) => `The invitation ${id} ends for everybody, because ${userId} has used it.`);
  if (open.length > 0) lines.push(`Other invitations are still open. Revoke any that ${userId} may have seen:`);
  for (const { invitation_id, group_id, group_ids, user_id, uses_left } of open) {
    const target = group_id === null ? 'for an account' : `into ${group_ids?.join(', ') ?? group_id}`;
    lines.push(`  mt revoke_invitation ${invitation_id}  # ${target}, by ${user_id}, uses left: ${uses_left}`);
  }
  return unlisted ? [...lines, `  and ${unlisted} more`] : lines;
}

/** Formats one line for each non-zero count. */
export function countLines(counts: readonly (readonly [what: string, count: number | undefined])[]): string[] {
  return counts.flatMap(([what, count]) => (count ? `${what}: ${count}` : []));
}

/**
 * Returns the reminder that a password reset keeps the authenticator app.
 * @param command the command that resets the second factor.
 */
export function authenticatorReminder(command: string): string {
  return `If the account has an authenticator app, the login needs its code too. If that is lost: ${command}`;
}
