// What was purged from each group. These rows never expire, and name paths as text, because they outlive the
// directories.
import { parentOf } from '../../../codec/group-path.ts';
import { fileClassOf } from '../../../codec/tracker/purge-rpc.ts';
import { pastPrefixOf } from '../base/past-contents.ts';
import type { Stored, Table } from '../storage/table.ts';
import type { Place } from './entries.ts';
import type { Group } from './records.ts';
import type { State } from './state.ts';

const PURGES = {
  name: 'purges',
  columns: {
    tree: 'count',
    /**
     * A manifest hash in hex, or its prefix (past-contents.ts) if only that was known, or ANY_CONTENT. '' for the path
     * that the owner named. With the path '', ANY_CONTENT and the class of a file in a purged bundle. With a file's
     * name as the path, CUTOFF and the id of its directory.
     */
    hash: 'text',
    path: 'text',
    /** Unix ms. */
    at: 'count',
  },
  local: {},
  indexes: { key: 'tree, hash, path' },
} as const;

/**
 * In place of a hash, since rules 5: some content was purged at the path. A bundle's files are known only by that.
 * Plain files get this row too, because whether a content is a bundle is not replicated.
 */
export const ANY_CONTENT = '*';
/**
 * In place of a hash, since rules 13: the versions that a place had before the row's time were purged, and the file
 * stayed. It names the directory by its id, so it follows that directory's moves.
 */
const CUTOFF = '<';

/** The permanent record of which contents were purged from which paths of each group. */
export class Purges {
  readonly table: Table<typeof PURGES>;
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
    this.table = state.storage.table(PURGES);
  }

  /** Records a purge of the content at a path. The group must have a tree. */
  add(group: Group, hash: string, path: string, at: number = this.#state.now): void {
    const row = { tree: group.number, hash, path, at };
    const known = this.#row(group, hash, path);
    if (known !== undefined) return void this.table.update(known, row);
    this.table.insert(row);
    this.#count(group, 1);
  }

  /** Records that the versions which a place had before this time were purged. @param at Unix ms. */
  addCutoff(place: Place, at: number): void {
    this.add(place.dir.group, CUTOFF + place.dir.id, place.leaf, Math.max(at, this.cutoffOf(place)));
  }

  /** Returns the time before which a place's versions were purged while its file stayed, in Unix ms, or 0. */
  cutoffOf({ dir, leaf }: Place): number {
    return this.#row(dir.group, CUTOFF + dir.id, leaf)?.at ?? 0;
  }

  /** Records that a purged bundle had a file of this class. The group must have a tree. */
  addFileClass(group: Group, fileClass: number): void {
    this.add(group, ANY_CONTENT + fileClass, '');
  }

  /** Reports whether a purged bundle may have had a file with this hash and size. */
  mayHaveFile(group: Group, hash: string, size: number): boolean {
    return [hash, size].some((key) => this.hasContent(group, ANY_CONTENT + fileClassOf(key)));
  }

  /** Deletes the purge record, because the content is published at that path again. */
  withdraw(group: Group, hash: string, path: string): void {
    for (const row of this.#rowsAt(group, hash, path)) {
      this.table.delete(row);
      this.#count(group, -1);
    }
  }

  /**
   * Reports whether the content was purged at any path. A full hash does not match a stored prefix, which is too short
   * to be sure.
   */
  hasContent({ number, tree }: Group, hash: string): boolean {
    return (
      Boolean(tree?.purgeCount) && this.table.first('key', 'tree = ? AND hash = ? LIMIT 1', number, hash) !== undefined
    );
  }

  /** Reports whether a content with this hash prefix was purged at any path. */
  hasPrefix({ number, tree }: Group, prefix: string): boolean {
    const condition = 'tree = ? AND hash >= ? AND hash < ? LIMIT 1';
    return Boolean(tree?.purgeCount) && this.table.first('key', condition, number, prefix, `${prefix}g`) !== undefined;
  }

  /**
   * Returns when the content was last purged at this path, in Unix ms, or 0.
   * @param hash a manifest hash in hex, or NO_CONTENT.
   */
  timeAt(group: Group, hash: string, path: string): number {
    return Math.max(0, ...this.#rowsAt(group, hash, path).map(({ at }) => Math.max(1, at)));
  }

  /** Returns when the path or an ancestor was last purged, in Unix ms, or 0. */
  timeOf(group: Group, path: string): number {
    return path === '' ? 0 : Math.max(this.#row(group, '', path)?.at ?? 0, this.timeOf(group, parentOf(path)));
  }

  /**
   * Returns the revision at which the owner last named exactly this path, or 0. The result is too high, never too low,
   * if that revision shares its millisecond with later ones, or precedes the retained history.
   */
  revisionOf(group: Group, path: string): number {
    const row = this.#row(group, '', path);
    return row ? Math.max(this.#state.revisions.latestAt(group, row.at), group.tree!.start) : 0;
  }

  #rowsAt(group: Group, hash: string, path: string): Stored<typeof PURGES>[] {
    if (!group.tree?.purgeCount) return [];
    return [...new Set([hash, pastPrefixOf(hash)])].flatMap((key) => this.#row(group, key, path) ?? []);
  }

  #row({ number }: Group, hash: string, path: string): Stored<typeof PURGES> | undefined {
    return this.table.first('key', 'tree = ? AND hash = ? AND path = ?', number, hash, path);
  }

  #count({ tree }: Group, by: 1 | -1): void {
    this.#state.records.change(tree!, { purgeCount: tree!.purgeCount + by });
  }
}
