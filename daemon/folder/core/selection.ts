// Selective sync: which paths this computer holds.
import type { Selection } from '../../../codec/folder-api.ts';
import { isBelow } from '../../../codec/group-path.ts';

/** The most specific entry at or above the path decides. A directory on the way to an `only` path is selected too. */
export function isSelected(path: string, { only, skip }: Selection): boolean {
  if (only.length + skip.length === 0 || only.some((entry) => isBelow(entry, path))) return true;
  const depthIn = (entries: readonly string[]): number =>
    Math.max(-1, ...entries.filter((entry) => entry === path || isBelow(path, entry)).map(({ length }) => length));
  return Math.max(depthIn(only), only.length === 0 ? 0 : -1) > depthIn(skip);
}
