// Sentences about what a suspension or a removal does, for `mt operator` and `mt trackerd users`.

import { escapeBidi } from '../text/bidi.ts';
import type { LeavingPlan, RemovalPlan, SuspensionPlan } from './operator-rpc.ts';

const SHOWN_MAX = 20;

export function suspensionLines(plan: SuspensionPlan): string[] {
  return countLines([
    ['Computers and browsers that are logged out', plan.computers],
    ['App passwords that end', plan.app_passwords],
    ['Invitations that end', plan.invitations],
    ['Links that are suspended', plan.suspended_links],
    ['Files whose newest version no other computer has', plan.only_copies],
    ['Groups that it still owns', plan.owned_groups],
  ]);
}

export function removalLines(groups: RemovalPlan['groups']): string[] {
  return groups.flatMap((group) => {
    const { group_id, new_owner, ends, links } = group;
    const fate = ends ? 'ends' : new_owner === null ? 'loses a member' : `passes to ${new_owner}`;
    const ofLinks = ends ? 'Links that end' : 'Links that pass to its owner, suspended';
    const details = [...countLines([[ofLinks, links]]), ...onlyCopyLines(group)];
    return [`The group ${group_id} ${fate}.`, ...details.map((line) => `  ${line}`)];
  });
}

export function onlyCopyLines({ only_copies, unnamed = 0 }: Pick<LeavingPlan, 'only_copies' | 'unnamed'>): string[] {
  // Members choose the paths. JSON's quoting escapes their control characters.
  const named = only_copies
    .slice(0, SHOWN_MAX)
    .map(({ group_id, path }) => `  ${group_id}: ${escapeBidi(JSON.stringify(path))}`);
  return [
    ...countLines([['Files whose newest version no other computer has', only_copies.length + unnamed]]),
    ...named,
  ];
}

/** One line for each count that is not 0. */
export function countLines(counts: readonly (readonly [what: string, count: number | undefined])[]): string[] {
  return counts.flatMap(([what, count]) => (count ? `${what}: ${count}` : []));
}

/** After a reset of the password. @param command resets the second factor. */
export function appStaysLine(command: string): string {
  return `If the account has an authenticator app, the login needs its code too. If that is lost: ${command}`;
}
