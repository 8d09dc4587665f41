// The paths at which the disk or the group has a new directory, which may have been moved there. They are held in
// memory only, and round/directory-moves.ts works them off.

import { parentOf } from '../../../../codec/group-path.ts';

export class Arrivals {
  readonly all: Set<string>;
  /** Those that the group may have moved. A path joins whenever one of its entries changes. */
  readonly remote: Set<string>;

  constructor(paths: readonly string[]) {
    this.all = new Set(paths);
    this.remote = new Set(paths);
  }

  add(path: string): void {
    this.all.add(path);
    this.remote.add(path);
  }

  delete(path: string): void {
    this.all.delete(path);
    this.remote.delete(path);
  }

  /** Returns the arrivals at or above these paths, parents first. */
  withAncestors(paths: Iterable<string>): string[] {
    const found = new Set<string>();
    for (let path of paths) {
      for (; path !== '' && !found.has(path); path = parentOf(path)) if (this.all.has(path)) found.add(path);
    }
    return [...found].sort();
  }
}
