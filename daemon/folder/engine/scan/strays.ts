// Finds entries that were renamed to a place that the scanner cannot describe: a name that the group refuses, or anything below one. Their
// old names must not be removed from the group.

import type { Local } from '../../core/entries.ts';
import type { Stat } from '../../ports/disk.ts';
import type { Workspace } from '../workspace/workspace.ts';

export class Strays {
  readonly #space: Workspace;
  /** By inode. Read when it is first needed. */
  #stats: Map<string, Stat[]> | null = null;

  constructor(space: Workspace) {
    this.#space = space;
  }

  /** @param local a missing entry, as its base describes it. */
  has(local: Local): boolean {
    const isIt = (stat: Stat): boolean => {
      if (stat.kind === 'directory')
        return local.kind === 'bundle' || (local.kind === 'directory' && stat.birth === local.ctime);
      const isUnedited = local.kind === 'link' || (stat.size === local.size && stat.mtime === local.mtime);
      return stat.kind === local.kind && (isUnedited || (local.birth !== '' && stat.birth === local.birth));
    };
    this.#stats ??= this.#read();
    return this.#stats.get(local.inode)?.some(isIt) ?? false;
  }

  #read(): Map<string, Stat[]> {
    const space = this.#space;
    const rows = space.trees.isBlocked()
      ? space.trees.withProblem().filter(({ local }) => local?.kind === 'problem')
      : [];
    return Map.groupBy(
      rows.flatMap(({ path }) => space.disk.statsBelow(space.diskPath(path))),
      ({ inode }) => inode,
    );
  }
}
