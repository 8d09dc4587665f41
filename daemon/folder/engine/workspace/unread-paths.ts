// The .gitignore patterns that applied to a path which a scan could not read, or a rule kept it from reading, when another member changed
// them. They still count at and below that path until a scan has found what they covered.

import { isBelow, parentOf } from '../../../../codec/group-path.ts';
import { ancestorsOf, isMissingMount } from '../../core/ancestors.ts';
import { type Row, UNCONFIRMED } from '../../core/entries.ts';
import type { GitignoreLookup } from '../../rules/gitignore.ts';
import { firstOfLevels } from '../../rules/matcher.ts';
import { PathRecords } from '../store/path-records.ts';
import type { FolderContext } from './folder-context.ts';

/** The patterns of .gitignore files at one time. */
export type PatternSet = readonly (readonly [directory: string, patterns: readonly string[]])[];

export class UnreadPaths {
  /** By path, one set for each change. */
  readonly records: PathRecords<readonly PatternSet[]>;
  readonly #space: FolderContext;
  readonly #isRuledOut: (directory: string) => boolean;

  /** @param isRuledOut whether a rule that is in no .gitignore ignores the directory. */
  constructor(space: FolderContext, isRuledOut: (directory: string) => boolean) {
    this.#space = space;
    this.#isRuledOut = isRuledOut;
    this.records = new PathRecords(space.db, 'unread');
  }

  /** The first rule that `judge` finds in the sets that are kept for the path or an ancestor. */
  ruleOf(path: string, judge: (lookup: GitignoreLookup) => string | null): string | null {
    const { all } = this.records;
    if (all.size === 0) return null;
    return firstOfLevels(path, false, (level) => {
      const rules = (all.get(level) ?? []).map((set) =>
        judge((directory) => set.find(([at]) => at === directory)?.[1]),
      );
      return rules.find((rule) => rule !== null) ?? null;
    });
  }

  /** Keeps the sets for whatever is unread at or below a directory. */
  keep(root: string, sets: readonly PatternSet[]): void {
    const { trees } = this.#space;
    const rows = root !== '' && this.#isHidden(root) ? [trees.get(root)] : [];
    for (const row of rows.length === 0 ? trees.irregularBelow(root) : [])
      if (isUnread(row) || (this.#isSkipped(row) && !this.#isSkipped(trees.get(parentOf(row.path))))) rows.push(row);
    for (const { path } of rows) this.#add(path, sets);
  }

  /** No scan visits the paths that a rule ignores, so their sets are copied when a directory above them is renamed. */
  onMoved(from: string, to: string): void {
    const moved = (path: string): string =>
      path === from || isBelow(path, from) ? to + path.slice(from.length) : path;
    for (const [path, sets] of [...this.records.all]) {
      if (moved(path) === path || !this.#isRuledOut(path)) continue;
      const copies = sets.map((set): PatternSet => set.map(([directory, patterns]) => [moved(directory), patterns]));
      this.#add(moved(path), copies);
    }
  }

  /**
   * Forgets the paths that have been read. One that is ignored has not been, and neither has an absent one, unless it is to be fetched.
   * @param isMoving whether entries from that path may be unread elsewhere. @returns whether it forgot any.
   */
  dropRead(isMoving: (path: string) => boolean): boolean {
    const read = [...this.records.all].filter(([path]) => {
      const { base, local, remote } = this.#space.trees.get(path);
      const { policy } = this.#space;
      const isWanted = remote !== null && policy.mode !== 'send' && policy.isSelected(path);
      const isFetched = isWanted && (!base || base.remote.began === UNCONFIRMED);
      const isRead = local ? local.kind !== 'ignored' : isFetched && !this.#isRuledOut(path);
      return isRead && !this.#isHidden(path) && !isMoving(path);
    });
    for (const [path, sets] of read) {
      this.records.delete(path);
      this.keep(path, sets);
    }
    return read.length > 0;
  }

  #add(path: string, sets: readonly PatternSet[]): void {
    const relevant = sets.map((set) => set.filter(([directory]) => isOnOneBranch(directory, path)));
    const all = [...(this.records.all.get(path) ?? []), ...relevant];
    this.records.set(path, [...new Map(all.map((set) => [JSON.stringify(set), set])).values()]);
  }

  #isHidden(path: string): boolean {
    const { trees } = this.#space;
    return [...ancestorsOf(path, trees), trees.get(path)].some((row) => isUnread(row) || this.#isSkipped(row));
  }

  /** Only a directory that has been synced counts. There may be thousands of others, and most stay ignored for good. */
  #isSkipped({ path, base }: Row): boolean {
    return base?.local.kind === 'directory' && this.#isRuledOut(path);
  }
}

/** Whether the paths are equal, or one is below the other. */
export function isOnOneBranch(a: string, b: string): boolean {
  return a === b || isBelow(a, b) || isBelow(b, a);
}

/** Unlike a name that the group refuses, this can end without a rename. */
export function isUnreadable({ local }: Row): boolean {
  return local?.kind === 'problem' && local.content !== 'INVALID_NAME';
}

/** An unsettled file has an inode, and was judged by the rules. An unsettled directory has just disappeared. */
function isUnread(row: Row): boolean {
  const isVanishing = row.local?.kind === 'unsettled' && row.local.inode === '' && row.base?.local.kind !== 'file';
  return isVanishing || isUnreadable(row) || isMissingMount(row);
}
