// The groups that the server once had, and that its off-site copies now lack. Such a copy is still `complete`, since it
// has all that the server has, so a warning lasts until an operator accepts the gap.

import type { TeamGroups } from '../../codec/control/supervision.ts';
import { readDocument, writeDocument } from './files.ts';
import type { ServerWarning } from './status.ts';

const LISTED_MAX = 20;

/** Returns the dropped groups, accepted or not. @param received the groups that a member's folder here receives. */
export function droppedGroups(teamGroups: TeamGroups | undefined, received: readonly string[] = []): string[] {
  const ids = new Set([...(teamGroups?.off ?? []), ...(readDocument('offsite-record')?.dropped ?? [])]);
  return [...ids].filter((id) => !teamGroups?.on.includes(id) && !received.includes(id));
}

/** Warns of each dropped group that no operator has accepted, while off-site copies are made. */
export function droppedWarnings(dropped: readonly string[]): ServerWarning[] {
  if (!readDocument('offsite')?.started_at) return [];
  const accepted = acceptedGroups();
  return dropped
    .filter((id) => !accepted.includes(id))
    .slice(0, LISTED_MAX)
    .map((id) => ({
      code: 'OFFSITE_DROPPED',
      message: `New off-site copies lack ${id}, because the server no longer stores or keeps it. Ask its owner to store it again, or back it up elsewhere and run on the server: mt offsite accept ${id}`,
    }));
}

export function acceptDropped(groupId: string): void {
  writeDocument('offsite-accepted', { groups: [...new Set([...acceptedGroups(), groupId])] });
}

/** Ends the acceptance of groups that are copied again or have ended, so that a later gap is reported. */
export function keepAcceptances(uncopied: readonly string[]): void {
  const accepted = acceptedGroups();
  const groups = accepted.filter((id) => uncopied.includes(id));
  if (groups.length < accepted.length) writeDocument('offsite-accepted', { groups });
}

function acceptedGroups(): string[] {
  return readDocument('offsite-accepted')?.groups ?? [];
}
