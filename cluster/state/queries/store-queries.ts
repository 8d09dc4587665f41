// Whether the server's store has a group.

import { MtError } from '../../../codec/errors.ts';
import type { GroupStoreStatus, LeftoverRow } from '../../../codec/tracker/store-api.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { requireSession } from '../access/guards.ts';
import type { Actor } from '../log/types.ts';
import type { Group } from '../model/records.ts';
import type { State } from '../model/state.ts';

/** With the longest names, this many rows fit a frame. */
const LEFTOVERS_LISTED_MAX = 2_000;

/**
 * Returns whether the store keeps a group; undefined for a non-team group and under earlier rules. The store's
 * membership counts only while it has a session.
 */
export function storeStatusOf(
  { version }: State,
  { tree, storeMember, storeChoice }: Group,
): GroupStoreStatus | undefined {
  if (version < RULES_SINCE.store || !tree?.team) return undefined;
  if (storeChoice?.isDeclined) return 'off';
  return storeMember !== null && storeMember.user.sessionCount > 0 ? 'on' : 'waiting';
}

/** Returns the field `stored` of a listing, where it applies. */
export function storedField(state: State, group: Group): { stored?: GroupStoreStatus } {
  const stored = storeStatusOf(state, group);
  return stored ? { stored } : {};
}

/** Reports whether the store may have a copy of the group that no purge reaches. */
export function hasLeftover(group: Group): boolean {
  return hasOwnLeftover(group) || group.storeChoice?.hasFormerCopy === true;
}

function hasOwnLeftover({ storeChoice, storeMember }: Group): boolean {
  return storeChoice?.isAdmitted === true && storeMember === null && !storeChoice.isCleared;
}

export function listLeftovers(state: State, actor: Actor): { leftovers: LeftoverRow[] } {
  if (!requireSession(state, actor).daemon.user.isStore) throw new MtError('FORBIDDEN', 'Only the store may ask that');
  const groups = [...state.groups.values()].filter(hasLeftover).slice(0, LEFTOVERS_LISTED_MAX);
  const leftovers = groups.map((group) => ({
    group_id: group.id,
    created_at: group.createdAt,
    own: hasOwnLeftover(group),
    former: group.storeChoice!.hasFormerCopy,
    is_unwanted: group.storeChoice!.isUnwanted,
  }));
  return { leftovers };
}
