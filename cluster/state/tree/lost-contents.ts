// Keeps a content's lost flag (past-contents.ts) consistent across all names that its file has had. A folder that
// missed a rename queries an earlier name, and often no version is left from which `check_past` could derive the flag.

import { hasLost, hasPast, withLost, withPast } from '../base/past-contents.ts';
import type { Place } from '../model/entries.ts';
import type { Entry } from '../model/entry.ts';
import type { State } from '../model/state.ts';

/** Flags a content as lost at this place and under the file's other names, after its last holder has left. */
export function markLost(state: State, place: Place, hash: string): void {
  const own = state.entries.current(place);
  if (!own) return;
  for (const entry of [own, ...underOtherNames(state, own, hash).filter(({ past }) => hasPast(past, hash))])
    state.entries.update(entry, { past: withLost(entry.past, hash) });
}

/**
 * Clears a content's lost flag under the file's other names, after a folder has published, edited or deleted it here.
 * Copies there count as outdated again.
 */
export function markFound(state: State, own: Entry, hash: string): void {
  if (!hasLost(own.past, hash)) return;
  for (const entry of underOtherNames(state, own, hash))
    if (hasLost(entry.past, hash)) state.entries.update(entry, { past: withPast(entry.past, hash) });
}

/**
 * Returns the current rows at the other places of this entry, and of the last files that had the content at its place.
 */
function underOtherNames({ entries, spans }: State, own: Entry, hash: string): Entry[] {
  const earlier = spans
    .at(own)
    .filter((span) => span.hash === hash)
    .slice(-8);
  const found = [...new Set([own, ...earlier].map(({ id }) => id))].flatMap((id) => [
    entries.withId(own.group, id),
    ...spans.placesOf(own.group, id).map((place) => entries.current(place)),
  ]);
  return [...new Set(found)].filter((entry): entry is Entry => entry !== undefined && entry !== own);
}
