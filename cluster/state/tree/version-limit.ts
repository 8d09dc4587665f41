// Thins out the versions of a file that has too many.

import { firstToThin, firstToThinEvenly } from '../../../codec/thinning.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { hasOldRules, LATEST_VERSIONS_KEPT, RETIRED_PER_FILE_MAX } from '../base/limits.ts';
import type { Place } from '../model/entries.ts';
import type { File } from '../model/entry.ts';
import type { State } from '../model/state.ts';
import { limitVersions } from '../old-rules/version-counts.ts';
import { isNeededBySnapshot, mayThinNow } from './timeline.ts';
import { versionsAt } from './versions.ts';

/** Keeps the earlier versions of a file within bounds. */
export function enforceVersionLimit(state: State, place: Place): void {
  if (state.entries.summary(place).count > RETIRED_PER_FILE_MAX && mayThinNow(state, place)) thinVersions(state, place);
  if (hasOldRules(state)) limitVersions(state);
}

/** Deletes the least valuable version of a place that has too many. @returns whether it deleted any. */
export function thinVersions(state: State, place: Place): boolean {
  const { earlier, removed } = versionsAt(state, place);
  let isThinned = false;
  for (const versions of [earlier, removed]) {
    if (versions.length <= RETIRED_PER_FILE_MAX) continue;
    const free = versions.filter((file) => !isNeededBySnapshot(state, file));
    if (free.length <= RETIRED_PER_FILE_MAX) continue;
    state.entries.delete(leastMissed(state, free));
    isThinned = true;
  }
  return isThinned;
}

/**
 * Chooses the version to thin out: one without a copy, else the least valuable by lifetime. The latest
 * LATEST_VERSIONS_KEPT always stay.
 */
function leastMissed(state: State, versions: readonly File[]): File {
  const old = versions.slice(0, -LATEST_VERSIONS_KEPT);
  if (state.version >= RULES_SINCE.trees) {
    const lifetimeOf = ({ publishedAt, retiredAt }: File) => ({ fromMs: publishedAt, untilMs: retiredAt });
    const choose = state.version >= RULES_SINCE.spreadVersions ? firstToThinEvenly : firstToThin;
    return old.find(({ hasHolder }) => !hasHolder) ?? choose(old, lifetimeOf, state.now)!;
  }
  const heldLifetimeOf = ({ completeCount, retiredAt, publishedAt }: File) =>
    completeCount === 0 ? Number.NEGATIVE_INFINITY : retiredAt - publishedAt;
  return old.reduce((least, file) => (heldLifetimeOf(file) < heldLifetimeOf(least) ? file : least));
}
