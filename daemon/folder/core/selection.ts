// Selective sync: which paths this computer holds.
import type { Selection } from '../../../codec/folder-api.ts';
import { isBelow } from '../../../codec/group-path.ts';

/** The most specific entry at or above the path decides. A directory on the way to an `only` or `pinned` path is selected too. */
export function isSelected(path: string, { only, skip, pinned = [] }: Selection): boolean {
  if (only.length + skip.length === 0) return true;
  if ([only, pinned].some((entries) => entries.some((entry) => isBelow(entry, path)))) return true;
  const depthIn = (entries: readonly string[]): number =>
    Math.max(-1, ...entries.filter((entry) => entry === path || isBelow(path, entry)).map(({ length }) => length));
  return Math.max(depthIn(only), depthIn(pinned), only.length === 0 ? 0 : -1) > depthIn(skip);
}

/** The selection with this path and everything below it added. Every other file stays as it is. */
export function withSelected(before: Selection, path: string): Selection {
  const outside = (entries: readonly string[] = []): string[] =>
    entries.filter((entry) => entry !== path && !isBelow(entry, path));
  const [only, skip, pinned] = [outside(before.only), outside(before.skip), outside(before.pinned)];
  // An emptied `only` would mean everything.
  const isRestricted = before.only.length > 0;
  const isCovered = (!isRestricted || only.length > 0) && isSelected(path, { only, skip, pinned });
  if (!isCovered) (isRestricted ? only : pinned).push(path);
  return { only, skip, ...(pinned.length > 0 && { pinned }) };
}
