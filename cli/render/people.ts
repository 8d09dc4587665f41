// Messages about invitations and about being added to a group, for the commands, the page and the desktop's
// notifications. It is pure.
import { groupBy } from '../../codec/maps.ts';
import { nameWithId } from '../../codec/text/display-name.ts';
import { departmentName } from '../../codec/tracker/following-text.ts';
import type { Addition, OpenedInvitation } from '../../codec/tracker/people-api.ts';

/**
 * The greatest age of an addition that terminals and desktops announce. The pages show each addition until it is
 * dismissed.
 */
const RECENT_MS = 30 * 24 * 3_600_000;

/** More groups in one announcement are counted instead. */
const NAMED_GROUPS_MAX = 3;

interface GroupRow {
  readonly group_id: string;
  readonly display_name?: string | null | undefined;
  readonly added?: Addition | null | undefined;
}

/** A message that somebody has added the user to a group. */
export interface Announcement {
  /** Identifies the addition. A later addition to the same group has another key. */
  readonly key: string;
  readonly groupId: string;
  /** When the user was added, in Unix ms. */
  readonly at: number;
  readonly text: string;
}

/**
 * Returns an announcement for each group to which somebody has added the user, and one for all groups that have come
 * through one department at one time.
 */
export function announcementsOf(groups: readonly GroupRow[]): Announcement[] {
  const labelOf = (id: string): string => nameWithId(id, groups.find(({ group_id }) => group_id === id)?.display_name);
  const indirect = groups.filter(({ added }) => added?.through !== undefined);
  const together = [...groupBy(indirect, ({ added }) => `${added!.through}/${added!.at}/through`)].map(
    ([key, rows]) => {
      const { group_id: groupId, added } = rows[0]!;
      const names =
        rows.length > NAMED_GROUPS_MAX
          ? `${rows.length} groups`
          : listOfNames(rows.map(({ group_id }) => labelOf(group_id)));
      return {
        key,
        groupId,
        at: added!.at,
        text: `You have joined ${names} through ${departmentName(added!.through!, labelOf)}.`,
      };
    },
  );

  const byName = groups.flatMap(({ group_id, display_name, added }) => {
    if (!added || added.through) return [];
    const author =
      added.user_id === null ? 'The operator of the server' : nameWithId(added.user_id, added.display_name);
    const text = `${author} added you to ${nameWithId(group_id, display_name)}.`;
    return { key: `${group_id}/${added.at}`, groupId: group_id, at: added.at, text };
  });
  return [...byName, ...together];
}

/** Reports whether an addition to a group is new enough to announce. */
export function isRecent({ at }: Announcement, nowMs: number): boolean {
  return nowMs - at < RECENT_MS;
}

/** Returns all groups of an invitation or a join. */
export function groupIdsOf({ group_id, group_ids }: Pick<OpenedInvitation, 'group_id' | 'group_ids'>): string[] {
  return group_ids ?? (group_id === null ? [] : [group_id]);
}

/**
 * Returns a sentence such as "Anna Müller (anna) invites you to Sales (sales) and lab".
 * @param noun whether "the group" precedes the names.
 */
export function invitationSentence(opened: OpenedInvitation, noun = true): string {
  const nameOf = (id: string) => opened.group_names?.find(({ group_id }) => group_id === id)?.display_name;
  const groups = groupIdsOf(opened).map((id) => nameWithId(id, nameOf(id)));
  const before = noun ? `the group${groups.length > 1 ? 's' : ''} ` : '';
  const into = groups.length === 0 ? '' : ` to ${before}${listOfNames(groups)}`;
  return `${nameWithId(opened.user_id, opened.display_name)} invites you${into}`;
}

/** Joins names as "a", "a and b" or "a, b and c". */
export function listOfNames(names: readonly string[]): string {
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

/** Returns an author's user name, marked if the account has been removed. */
export function withRemovedMark(id: string, isRemoved: boolean | undefined): string {
  return isRemoved ? `${id} (removed)` : id;
}

/** Returns a member's state in one word. A suspended or lapsed member keeps their role, but has no access. */
export function memberStateOf(member: {
  readonly online: boolean;
  readonly suspended?: true | undefined;
  readonly lapsed?: true | undefined;
}): 'suspended' | 'lapsed' | 'online' | 'offline' {
  if (member.suspended) return 'suspended';
  if (member.lapsed) return 'lapsed';
  return member.online ? 'online' : 'offline';
}
