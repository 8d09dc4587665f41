// Whether the server's store has a group, and how its copies count.

import type { GroupStoreStatus } from '../../../codec/tracker/store-api.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { isGuestComputer } from '../access/guest-rights.ts';
import type { Daemon, Group } from '../model/records.ts';
import type { SharerSet } from '../model/sharers.ts';
import type { State } from '../model/state.ts';
import type { StoreAccount } from '../model/store-records.ts';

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

/** Removes the daemon on the store's computer from the holders, if the store is among them. */
export function onePerComputer(holders: readonly Daemon[]): readonly Daemon[] {
  const beside = holders.find(({ user }) => user.isStore)?.user.store?.beside;
  return beside ? holders.filter(({ user, fingerprint }) => user.isStore || fingerprint !== beside) : holders;
}

/**
 * Counts the copies on these holders. Guests' computers add nothing. A content that only guests have counts as a single
 * copy, because clients take 0 to mean that it cannot be fetched or restored.
 */
export function countHolders(holders: readonly Daemon[]): number {
  return onePerComputer(holders.filter((holder) => !isGuestComputer(holder))).length || Math.min(holders.length, 1);
}

/** Counts the computers that have a complete copy, as `countHolders` does. */
export function countComputers(store: StoreAccount | null | undefined, sharers: SharerSet): number {
  if (sharers.completeCount < 2) return sharers.completeCount;
  if (!store?.beside && !sharers.values().some(({ daemon }) => daemon.user.isGuest)) return sharers.completeCount;
  return countHolders(sharers.values().flatMap(({ daemon, complete }) => (complete ? daemon : [])));
}
