// Finds entries that were renamed to a place that the scanner cannot describe: a name that the group refuses, or
// anything below one. Their old names must not be removed from the group.

import { parentOf } from '../../../../codec/group-path.ts';
import { orNull } from '../../../../codec/or-null.ts';
import { ancestorsOf } from '../../core/ancestors.ts';
import { type Local, NO_BIRTH, type Row } from '../../core/entries.ts';
import type { Stat } from '../../ports/disk.ts';
import type { Workspace } from '../workspace/workspace.ts';

type WorkspacePart = Pick<Workspace, 'disk' | 'diskPath' | 'trees'>;

export class UnscannableEntries {
  readonly #workspace: WorkspacePart;
  /** The stats of those entries, by inode and, where inodes may change, by birth time. Read when it is first needed. */
  #stats: Map<string, Stat[]> | null = null;
  /**
   * One of those places has left its path since the scan, or cannot be reached, so any missing entry may have gone with
   * it.
   */
  #hasMoved = false;

  constructor(workspace: WorkspacePart) {
    this.#workspace = workspace;
  }

  /**
   * Reports whether an entry may have moved to a place that cannot be scanned.
   * @param local a missing entry, as its base describes it.
   */
  has(local: Local): boolean {
    const isIt = (stat: Stat): boolean => {
      if (stat.kind === 'directory')
        return local.kind === 'bundle' || (local.kind === 'directory' && stat.birth === local.ctime);
      const isUnedited = local.kind === 'link' || (stat.size === local.size && stat.mtime === local.mtime);
      return stat.kind === local.kind && (isUnedited || (local.birth !== '' && stat.birth === local.birth));
    };
    this.#stats ??= this.#read();
    const keys = [local.inode, `born ${local.kind === 'directory' ? local.ctime : local.birth}`];
    return this.#hasMoved || keys.some((key) => this.#stats!.get(key)?.some(isIt));
  }

  #read(): Map<string, Stat[]> {
    const workspace = this.#workspace;
    const rows = workspace.trees.isBlocked()
      ? workspace.trees.withProblem().filter(({ local }) => local?.kind === 'problem')
      : [];
    const stats = rows.flatMap((row) => this.#statsBelow(row));
    const born = workspace.disk.mayRenumber ? stats.filter(({ birth }) => birth !== '' && birth !== NO_BIRTH) : [];
    return new Map([...Map.groupBy(stats, ({ inode }) => inode), ...Map.groupBy(born, ({ birth }) => `born ${birth}`)]);
  }

  #statsBelow({ path }: Row): Stat[] {
    const workspace = this.#workspace;
    // A row below such an ancestor only has its last known state.
    if (ancestorsOf(path, workspace.trees).some(({ local }) => local?.kind === 'problem')) return [];
    const isParentThere = (): boolean => workspace.disk.stat(workspace.diskPath(parentOf(path)))?.kind === 'directory';
    const stats = orNull(() => (isParentThere() ? workspace.disk.statsBelow(workspace.diskPath(path)) : null)) ?? [];
    this.#hasMoved ||= stats.length === 0;
    return stats;
  }
}
