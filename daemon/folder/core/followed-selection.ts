// Rewrites a selection after the group has moved entries, so that it keeps naming the same files and directories.
import { parentOf, pathProblem } from '../../../codec/group-path.ts';
import type { StoredSelection } from './selection.ts';

/**
 * Returns the selection with its paths moved. A path follows its own entry, or its nearest ancestor if the group has no
 * entry there. A moved path overrides one that the selection already names, which described another entry.
 * @param places maps each entry's former path to its current one.
 */
export function selectionAfterMoves(selection: StoredSelection, places: ReadonlyMap<string, string>): StoredSelection {
  const follow = (path: string): string => {
    let anchor = path;
    while (anchor !== '' && !places.has(anchor)) anchor = parentOf(anchor);
    const moved = anchor === '' ? path : places.get(anchor)! + path.slice(anchor.length);
    return pathProblem(moved) === null ? moved : path;
  };
  const arrivalsOf = (paths: readonly string[]): Set<string> =>
    new Set(paths.filter((path) => follow(path) !== path).map(follow));
  const { only, skip, pinned, awaited } = selection;
  const selected = arrivalsOf([...only, ...(pinned ?? [])]);
  const followAll = (paths: readonly string[]): string[] => [...new Set(paths.map(follow))];
  // In a tie `skip` decides, so `only` keeps all its paths: an emptied `only` would mean everything.
  const skipped = followAll(skip.filter((path) => follow(path) !== path || !selected.has(path)));
  const freed = followAll(selection.freed ?? []).filter((path) => skipped.includes(path));
  return {
    only: followAll(only),
    skip: skipped,
    ...(pinned && { pinned: followAll(pinned) }),
    ...(freed.length > 0 && { freed }),
    ...(awaited && { awaited: awaited.map(({ path, content }) => ({ path: follow(path), content })) }),
  };
}
