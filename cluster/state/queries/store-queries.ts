// Whether the server's store has a group.

import type { GroupStoreStatus } from '../../../codec/tracker/store-api.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import type { Group } from '../model/records.ts';
import type { State } from '../model/state.ts';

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
