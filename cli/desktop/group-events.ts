// The notifications of what has happened in the user's groups. Each function returns those that are due, and records
// them as announced, so that an event is announced once, also if the computer was off.

import type { FolderRow } from '../../codec/control/folder-api.ts';
import { nameWithId } from '../../codec/text/display-name.ts';
import type { Delivery, LargeDeletion } from '../../codec/tracker/activity-rpc.ts';
import type { OwnSuspendedLink } from '../../codec/tracker/link-api.ts';
import type { OwnGroup } from '../../codec/tracker/people-api.ts';
import { deletionKey, deletionSentence, FREE_SPACE_ADVICE } from '../render/large-deletions.ts';
import { describeSenders } from '../render/links.ts';
import { announcementsOf, isRecent } from '../render/people.ts';
import type { AnnouncedKeys } from './announced.ts';

/** More archivings at once share one notification. */
const LISTED_MAX = 3;
const OFFER = 'To free the space, open mini-torrent and choose "Remove from this computer".';

/** Announces the groups to which somebody has added the user. */
export function takeAdditions(announced: AnnouncedKeys, groups: readonly OwnGroup[], nowMs: number): string[] {
  // The folders that come with a department have one notification for all (arrivals.ts).
  const others = groups.filter(({ added, team, arrives_unasked }) => !(added?.through && team && arrives_unasked));
  const recent = announcementsOf(others).filter((addition) => isRecent(addition, nowMs));
  return announced.takeNew(recent, ({ key }) => key).map(({ text }) => text);
}

/** Announces the synced groups that have been archived. */
export function takeArchivings(
  announced: AnnouncedKeys,
  groups: readonly OwnGroup[],
  folders: readonly Pick<FolderRow, 'group_id' | 'mode'>[],
): string[] {
  const archived = groups.filter((group) => group.archived);
  const synced = folders.filter(({ mode }) => mode === 'two-way').map(({ group_id }) => group_id);
  const due = archived.filter(({ group_id }) => synced.includes(group_id) && !announced.items.includes(group_id));
  announced.save(archived.map(({ group_id }) => group_id));

  if (due.length > LISTED_MAX) return [`${due.length} groups were archived, and are read-only now. ${OFFER}`];
  return due.map(
    ({ group_id, display_name }) =>
      `${nameWithId(group_id, display_name)} was archived, and is read-only now. ${OFFER}`,
  );
}

/** Announces the large deletions. */
export function takeDeletions(announced: AnnouncedKeys, deletions: readonly LargeDeletion[]): string[] {
  const due = announced.takeNew(deletions, deletionKey);
  return due.map((deletion) => `${deletionSentence(deletion)} To undo it, open mini-torrent. ${FREE_SPACE_ADVICE}`);
}

/** Announces the deliveries through the user's upload links. Those of one group are merged. */
export function takeDeliveries(announced: AnnouncedKeys, deliveries: readonly Delivery[]): string[] {
  const due = announced.takeNew(deliveries, deliveryKey);
  // The text has no count, because more files may follow, and no path, because a lock screen may show it.
  const groupIds = new Set(due.map(({ group_id }) => group_id));
  return [...groupIds].map((id) => {
    const senders = describeSenders(due.find(({ group_id }) => group_id === id)!.visitor_names ?? []);
    return `${id}: Files have arrived through your upload link.${senders} To see them, open mini-torrent.`;
  });
}

/** Announces the user's links that have been suspended. Those of one group are merged. */
export function takeSuspensions(announced: AnnouncedKeys, links: readonly OwnSuspendedLink[]): string[] {
  const due = links.filter(({ link_id }) => !announced.items.includes(link_id));
  // A resumed link is forgotten, so that its next suspension is announced too.
  announced.save(links.map(({ link_id }) => link_id));

  // The text has no path, because a lock screen may show it.
  return [...Map.groupBy(due, ({ group_id }) => group_id)].map(([id, { length }]) => {
    const subject = length === 1 ? 'One of your links is' : `${length} of your links are`;
    return `${id}: ${subject} suspended, so visitors are turned away. To see why, open mini-torrent.`;
  });
}

/** Identifies a delivery. The key stays while further files arrive. */
function deliveryKey({ group_id, since }: Delivery): string {
  return `${group_id}/${since}`;
}
