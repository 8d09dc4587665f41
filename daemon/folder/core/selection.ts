// Selective sync: which paths this computer holds.
import { NO_PATH, type Selection } from '../../../codec/control/folder-api.ts';
import { isBelow } from '../../../codec/group-path.ts';

export const EVERYTHING: Selection = { only: [], skip: [] };

/** The most specific entry at or above the path decides. A directory on the way to an `only` or `pinned` path is selected too. */
export function isSelected(path: string, { only, skip, pinned = [] }: Selection): boolean {
  if (only.length + skip.length === 0) return true;
  if ([only, pinned].some((entries) => entries.some((entry) => isBelow(entry, path)))) return true;
  const depthIn = (entries: readonly string[]): number =>
    Math.max(-1, ...entries.filter((entry) => entry === path || isBelow(path, entry)).map(({ length }) => length));
  return Math.max(depthIn(only), depthIn(pinned), only.length === 0 ? 0 : -1) > depthIn(skip);
}

/** Whether everything that may be below a path is selected. It may answer false for a pinned path. */
export function isSelectedWhole(path: string, { only, skip }: Selection): boolean {
  const covers = (entry: string): boolean => entry === path || isBelow(path, entry);
  return (only.length === 0 || only.some(covers)) && !skip.some((entry) => covers(entry) || isBelow(entry, path));
}

/** The selection with this path ('' for the top) and everything below it added. Every other file stays as it is. */
export function withSelected(before: Selection, path: string): Selection {
  if (path === '') return EVERYTHING;
  const rest = withoutEntriesAt(before, path);
  if (isSelected(path, rest)) return rest;
  if (rest.only.length === 0) return { ...rest, pinned: [...(rest.pinned ?? []), path] };
  return { ...rest, only: [...rest.only.filter((entry) => entry !== NO_PATH), path] };
}

/** The opposite of `withSelected`. */
export function withDeselected(before: Selection, path: string): Selection {
  if (path === '') return { only: [NO_PATH], skip: [] };
  const rest = withoutEntriesAt(before, path);
  return isSelected(path, rest) ? { ...rest, skip: [...rest.skip, path] } : rest;
}

function withoutEntriesAt(before: Selection, path: string): Selection {
  const outside = (entries: readonly string[] = []): string[] =>
    entries.filter((entry) => entry !== path && !isBelow(entry, path));
  const [only, skip, pinned] = [outside(before.only), outside(before.skip), outside(before.pinned)];
  if (only.length === 0 && before.only.length > 0) only.push(NO_PATH);
  return { only, skip, ...(pinned.length > 0 && { pinned }) };
}
