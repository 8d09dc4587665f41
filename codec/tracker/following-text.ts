// Sentences about following, for `mt`, `mt trackerd` and the page. Each function takes the way to name a group.

import { type Also, type Followed, type People, PROVIDER } from './following-api.ts';
import type { FollowPlan, UnfollowPlan } from './following-rpc.ts';

type Namer = (groupId: string) => string;
interface FollowingKey {
  readonly group_id: string;
  readonly from: string;
}

const NAMED_MAX = 20;

/** Returns a department's name. */
export function departmentName(department: string, name: Namer = String): string {
  return department === PROVIDER ? 'the sign-on provider' : name(department);
}

/** Returns why an indirect member has access, such as "through Sales", or '' for a direct member. */
export function throughText(via: readonly string[] | undefined, name: Namer = String): string {
  return via ? `through ${via.map((department) => departmentName(department, name)).join(', ')}` : '';
}

/** Returns a followed department with the role that it gives. */
export function followedText({ group_id, value, role }: Followed, name: Namer = String): string {
  return `${group_id ? name(group_id) : `${value} at the sign-on provider`} (as ${role}s)`;
}

/** Describes what a group follows, which groups follow it, and who is excluded. */
export function followingLines(
  about: { follows?: Followed[] | undefined; followed_by?: string[] | undefined; excluded?: string[] | undefined },
  name: Namer = String,
): string[] {
  const lines: string[] = [];
  if (about.follows) lines.push(`It follows ${about.follows.map((each) => followedText(each, name)).join(', ')}.`);
  if (about.followed_by) lines.push(`It is followed by ${someOf(about.followed_by.map(name))}.`);
  if (about.excluded) lines.push(`Excluded, unless added by name: ${someOf(about.excluded)}.`);
  return lines;
}

/** Describes what a change to a department does to the groups that follow it. */
export function alsoLines({ also = [] }: { readonly also?: Also | undefined }, name: Namer = String): string[] {
  const line = (start: string, count: 'joined' | 'left' | 'stayed' | 'lost_files'): string[] => {
    const groups = also.filter((row) => row[count] > 0);
    const text = ({ group_id, lost_files }: Also[number]) =>
      name(group_id) + (count === 'lost_files' ? ` (${lost_files})` : '');
    return groups.length === 0 ? [] : [`${start}: ${someOf(groups.map(text))}.`];
  };
  return [
    ...line('Access also begins in', 'joined'),
    ...line('Access also ends in', 'left'),
    ...line('Access stays in', 'stayed'),
    ...line('Files without another copy are in', 'lost_files'),
  ];
}

/** Names the following groups that the successor of a department's owner joins. */
export function successorLines(successorName: string, also: Also | undefined, name: Namer = String): string[] {
  if (also === undefined) return [];
  return [
    `${successorName} also joins the groups that follow it: ${someOf(also.map(({ group_id }) => name(group_id)))}.`,
  ];
}

/** Describes whom a following affects. */
export function followLines(
  { joining, made_indirect, changed_roles, revoked_invitations }: FollowPlan,
  { from }: FollowingKey,
  name: Namer = String,
): string[] {
  const lines = [
    ...peopleLine('Joining', joining),
    ...peopleLine(`Members who are removed if they leave ${name(from)}`, made_indirect),
    ...peopleLine('Members whose role changes', changed_roles),
  ];
  if (revoked_invitations)
    lines.push(
      `Invitations that end, because an excluded person or a reader has used them: ${someOf(revoked_invitations)}.`,
    );
  return lines;
}

/** Returns what to know before a group follows another. */
export function followWarnings(plan: FollowPlan, key: FollowingKey, name: Namer = String): string[] {
  const group = name(key.group_id);
  const from = name(key.from);
  const lines = [`The owner and admins of ${from} will decide who reads ${group}.`, ...followLines(plan, key, name)];
  const invitations = plan.open_invitations.map(({ invitation_id, user_id }) => `${invitation_id} (by ${user_id})`);
  if (invitations.length > 0)
    lines.push(`These invitations to ${from} will also let people into ${group}: ${someOf(invitations)}.`);
  if (!plan.is_stored)
    lines.push(`The server does not store ${group} now, so it can lose files when somebody leaves ${from}.`);
  return lines;
}

/** Describes whom the end of a following affects. */
export function unfollowLines({ leaving, made_direct, changed_roles }: UnfollowPlan): string[] {
  return [
    ...peopleLine('Leaving', leaving),
    ...peopleLine('Staying as direct members', made_direct),
    ...peopleLine('Members whose role changes', changed_roles),
  ];
}

/** Returns the warning that a removed member can still let somebody in through a department. */
export function managerWarning(userName: string, manages: readonly string[], name: Namer = String): string {
  return `${userName} still manages ${someOf(manages.map(name))}, which this group follows, and can admit anybody through it.`;
}

/** Returns the warning about the departments' open invitations that a group's admin may not revoke. */
export function departmentInvitationsWarning(count: number): string {
  const subject =
    count === 1 ? '1 open invitation to a department admits' : `${count} open invitations to departments admit`;
  return `${subject} to this group too. Only a department's owner and admins can see and revoke its invitations.`;
}

/** Joins the first names, and counts the rest. */
export function someOf(names: readonly string[], count = names.length): string {
  const shown = names.slice(0, NAMED_MAX);
  return shown.join(', ') + (count > shown.length ? ` and ${count - shown.length} more` : '');
}

function peopleLine(start: string, { count, user_ids }: People): string[] {
  const rest = count > user_ids.length ? ` and ${count - user_ids.length} more` : '';
  return count === 0 ? [] : [`${start}: ${user_ids.join(', ')}${rest}.`];
}
