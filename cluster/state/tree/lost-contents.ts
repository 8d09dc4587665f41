// Keeps the mark of a lost content (past-contents.ts) the same under each name that its file has had. A folder that missed a rename asks
// about an earlier name, and often no version is left from which `check_past` could tell.

import { hasLost, hasPast, withLost, withPast } from '../base/past-contents.ts';
import type { Place } from '../model/entries.ts';
import type { Entry } from '../model/entry.ts';
import type { State } from '../model/state.ts';

/** A file has left this place with its last holder. */
export function markLost(state: State, place: Place, hash: string): void {
  const own = state.entries.current(place);
  if (!own) return;
  for (const entry of [own, ...underOtherNames(state, own, hash).filter(({ past }) => hasPast(past, hash))])
    state.entries.update(entry, { past: withLost(entry.past, hash) });
}

/** A folder has published, edited or deleted the content here. If it was lost, its copies under the file's other names are old ones again. */
export function markFound(state: State, own: Entry, hash: string): void {
  if (!hasLost(own.past, hash)) return;
  for (const entry of underOtherNames(state, own, hash))
    if (hasLost(entry.past, hash)) state.entries.update(entry, { past: withPast(entry.past, hash) });
}

/** What is now at the other places of this entry, and of the last files that had the content at its place. */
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
