// A group is known by its name, and the name comes free when the group ends. What goes on by itself for years was meant for the people of
// one group: it remembers when that one was made, and never goes on for another.
import { MtError } from '../../codec/errors.ts';
import type { CallSettings, TrackerClient } from './client.ts';

/** An id sorts before it: the answer names no members, however many there are. */
const BEHIND_ALL = '~';

/**
 * When the group was made, in Unix ms; null: trackers of an earlier release do not tell.
 * @throws MtError NO_SUCH_GROUP, NOT_MEMBER; or as the trackers cannot be asked.
 */
export async function groupMadeAt(
  client: Pick<TrackerClient, 'pages'>,
  groupId: string,
  wait: CallSettings,
): Promise<number | null> {
  for await (const page of client.pages('list_members', { group_id: groupId }, wait, BEHIND_ALL)) {
    return page.created_at ?? null;
  }
  return null;
}

/** @param madeAt null: not known, and so not another one. */
export function isAnother(madeAt: number | null, nowMadeAt: number | null): boolean {
  return madeAt !== null && nowMadeAt !== null && madeAt !== nowMadeAt;
}

/**
 * Asked before the trackers hear late of a new file: it was shared with the group of that time.
 * @throws MtError as the trackers cannot be asked.
 */
export async function isForAnother(
  client: Pick<TrackerClient, 'pages'>,
  {
    groupId,
    groupMadeAt: madeAt = null,
  }: { readonly groupId: string; readonly groupMadeAt?: number | null | undefined },
  wait: CallSettings,
): Promise<boolean> {
  return madeAt !== null && isAnother(madeAt, await groupMadeAt(client, groupId, wait));
}

/** @param how to let it go on for the group of today. */
export function anotherGroup(groupId: string, how: string): MtError {
  return new MtError('NO_SUCH_GROUP', `The group ${groupId} has ended, and another one has its name now`, how);
}
