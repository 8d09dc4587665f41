// Rewrites a selection after the group has moved entries, so that it keeps naming the same files and directories.
import type { Selection } from '../../../codec/control/folder-api.ts';
import { parentOf, pathProblem } from '../../../codec/group-path.ts';

/** The paths whose move changes the selection: its own, and their ancestors. */
export function anchorPathsOf({ only, skip, pinned = [] }: Selection): Set<string> {
  const paths = new Set<string>();
  for (let path of [...only, ...skip, ...pinned]) for (; path !== ''; path = parentOf(path)) paths.add(path);
  return paths;
}

/**
 * A path follows its own entry, or its nearest ancestor if the group has no entry there. If it arrives at a path that the selection names
 * already, it overrides that one, which described another entry.
 * @param places by the path that an entry had, the one that it has now.
 */
export function followed(selection: Selection, places: ReadonlyMap<string, string>): Selection {
  const follow = (path: string): string => {
    let anchor = path;
    while (anchor !== '' && !places.has(anchor)) anchor = parentOf(anchor);
    const moved = anchor === '' ? path : places.get(anchor)! + path.slice(anchor.length);
    return pathProblem(moved) === null ? moved : path;
  };
  const arrivalsOf = (paths: readonly string[]): Set<string> =>
    new Set(paths.filter((path) => follow(path) !== path).map(follow));
  const { only, skip, pinned } = selection;
  const selected = arrivalsOf([...only, ...(pinned ?? [])]);
  const followAll = (paths: readonly string[]): string[] => [...new Set(paths.map(follow))];
  // In a tie `skip` decides, so `only` keeps all its paths: an emptied `only` would mean everything.
  const skipped = followAll(skip.filter((path) => follow(path) !== path || !selected.has(path)));
  return { only: followAll(only), skip: skipped, ...(pinned && { pinned: followAll(pinned) }) };
}
