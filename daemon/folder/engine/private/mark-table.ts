// Stores each private mark under two keys: its path, which survives a copy of the folder, and its name in its
// directory, which survives any move. The marks are held in memory. `flush` writes them in chunks, because one rule may
// mark 100,000 files.

import { isBelow, join, leafName, parentOf } from '../../../../codec/group-path.ts';
import { getOrInsert } from '../../../../codec/maps.ts';
import { NO_BIRTH } from '../../core/entries.ts';
import type { FolderDb } from '../database/folder-db.ts';
import { isSameMark, mergeMarks, type PrivateMark } from './mark.ts';

const CHUNK_MARKS = 500;
/**
 * The most directories remembered for one path. A build may recreate its directory every minute, and a deleted
 * directory is indistinguishable from one that has left the folder.
 */
export const DIRECTORIES_PER_PATH_MAX = 8;

/** Identifies a directory across renames, by its inode and birth time. */
export interface DirectoryId {
  readonly inode: string;
  readonly birth: string;
}

/** The marks in one directory, under one of its two keys. The table calls that key `place`. */
interface MarkedDirectory {
  /** The directory's path, or `/birth/inode`. */
  readonly key: string;
  /** Where the directory was last seen. */
  path: string;
  readonly marks: Map<string, PrivateMark>;
}

/** The keys of a directory's places. */
interface Keys {
  readonly parent: string;
  readonly directory: DirectoryId | null;
  readonly own: string;
  /** The directory's key while its identity is unknown. */
  readonly unknown: string;
}

export class MarkTable {
  /** Rises with every change of a mark. */
  changeCount = 0;
  readonly #db: FolderDb;
  readonly #places = new Map<string, MarkedDirectory>();
  /** For each changed place, the index of its first mark that is not stored. */
  readonly #unflushed = new Map<MarkedDirectory, number>();
  /** The mark that was set last. Neighbours mostly have equal marks, and then share one object. */
  #latest: PrivateMark | null = null;
  /** The keys of the directory that last got a mark. */
  #keys: Keys | null = null;

  constructor(db: FolderDb) {
    this.#db = db;
  }

  get isEmpty(): boolean {
    return this.#places.size === 0;
  }

  at(path: string): PrivateMark | undefined {
    return this.#places.get(parentOf(path))?.marks.get(leafName(path));
  }

  /** Reports whether any directory has a marked entry with this name, and of this kind. */
  hasName(name: string, isDirectory: boolean): boolean {
    for (const { marks } of this.#places.values()) if (marks.get(name)?.isDirectory === isDirectory) return true;
    return false;
  }

  marksIn(directory: string): [name: string, mark: PrivateMark][] {
    return [...(this.#places.get(directory)?.marks ?? [])];
  }

  /** The marks in a directory, and where it was last seen. */
  placeOf(
    directory: DirectoryId,
  ): { readonly path: string; readonly marks: ReadonlyMap<string, PrivateMark> } | undefined {
    return this.#places.get(keyOf(directory));
  }

  *byPath(): Generator<[path: string, mark: PrivateMark]> {
    for (const { key, path, marks } of this.#places.values())
      if (key === path) for (const [name, mark] of marks) yield [join(path, name), mark];
  }

  /** Yields each directory's marks, once under its path and once under its identity. */
  *places(): Generator<{ path: string; identity: DirectoryId | null; marks: ReadonlyMap<string, PrivateMark> }> {
    for (const { key, path, marks } of this.#places.values()) {
      const identity = key === path ? null : identityOf(key);
      if (identity?.birth !== '') yield { path, identity, marks };
    }
  }

  /**
   * Sets a path's mark under both keys.
   * @param mark null removes it.
   * @param directory the entry's parent; null if unknown.
   */
  set(path: string, mark: PrivateMark | null, directory: DirectoryId | null): void {
    if (this.#keys?.parent !== parentOf(path) || this.#keys.directory !== directory)
      this.#keys = keysOf(parentOf(path), directory);
    const { parent, own, unknown } = this.#keys;
    const name = leafName(path);
    this.#set(parent, parent, name, mark);
    if (parent !== '') this.#set(own, parent, name, mark);
    if (directory) this.#set(unknown, parent, name, null);
  }

  /** Changes every mark under both keys. */
  revise(change: (mark: PrivateMark, path: string, directory: DirectoryId | null) => PrivateMark | null): void {
    for (const { key, path, marks } of this.#places.values()) {
      const directory = key === path ? null : identityOf(key);
      for (const [name, mark] of marks) this.#set(key, path, name, change(mark, join(path, name), directory));
    }
  }

  /**
   * Carries a directory's marks to the path at which it is found. Without a birth time, it might only reuse a deleted
   * one's inode.
   * @returns where it was last seen, if it has marks.
   */
  onFound(path: string, directory: DirectoryId): string | undefined {
    const place = directory.birth === NO_BIRTH ? undefined : this.#places.get(keyOf(directory));
    const former = place?.path;
    if (place) this.#bring(place, path);
    return former;
  }

  /** Returns the directories that have marks. */
  directories(): (DirectoryId & { readonly path: string })[] {
    return [...this.#places.values()].flatMap(({ key, path }) => (key === path ? [] : { ...identityOf(key), path }));
  }

  /** Carries along the marks of a renamed directory's descendants too, since a scan may not reach them. */
  onMoved(from: string, to: string, hasLeft: (path: string, directory: DirectoryId) => boolean): void {
    for (const place of [...this.#places.values()]) {
      const { key, path } = place;
      if (key !== path && (path === from || isBelow(path, from)) && hasLeft(path, identityOf(key)))
        this.#bring(place, to + path.slice(from.length));
    }
  }

  /** Forgets the oldest of the directories that were last seen at one path. The path keeps their marks. */
  prune(): void {
    for (const directories of Map.groupBy(this.directories(), ({ path }) => path).values())
      for (const old of directories.sort((a, b) => Number(b.birth) - Number(a.birth)).slice(DIRECTORIES_PER_PATH_MAX))
        for (const name of this.#places.get(keyOf(old))!.marks.keys()) this.#set(keyOf(old), old.path, name, null);
  }

  flush(): void {
    if (this.#unflushed.size === 0) return;
    this.#db.begin();
    const clear = this.#db.sql.prepare('DELETE FROM private_marks WHERE place = ? AND chunk >= ?');
    const insert = this.#db.sql.prepare('INSERT INTO private_marks VALUES (?, ?, ?, ?)');
    for (const [{ key, path, marks }, index] of this.#unflushed) {
      const names = [...marks.keys()];
      const first = Math.floor(index / CHUNK_MARKS);
      clear.run(key, first);
      for (let chunk = first; chunk * CHUNK_MARKS < names.length; chunk++) {
        const some = names.slice(chunk * CHUNK_MARKS, (chunk + 1) * CHUNK_MARKS);
        insert.run(key, chunk, path, JSON.stringify([...Map.groupBy(some, (name) => marks.get(name))]));
      }
      if (marks.size === 0) this.#places.delete(key);
    }
    this.#unflushed.clear();
  }

  load(): void {
    this.#places.clear();
    this.#unflushed.clear();
    const query = this.#db.sql.prepare('SELECT place, path, marks FROM private_marks ORDER BY place, chunk').raw();
    for (const [key, path, chunk] of query.all() as [string, string, string][]) {
      const { marks } = this.#placeOf(key, path);
      for (const [mark, names] of JSON.parse(chunk) as [PrivateMark, string[]][])
        for (const name of names) marks.set(name, mark);
    }
  }

  #bring(place: MarkedDirectory, path: string): void {
    if (place.path !== path) this.#unflushed.set(place, 0);
    place.path = path;
    for (const [name, mark] of place.marks) {
      const known = this.#places.get(path)?.marks.get(name);
      if (known !== mark) this.#set(path, path, name, mergeMarks(known, mark));
    }
  }

  #placeOf(key: string, path: string): MarkedDirectory {
    return getOrInsert(this.#places, key, () => ({ key, path, marks: new Map() }));
  }

  #set(key: string, path: string, name: string, mark: PrivateMark | null): void {
    const known = this.#places.get(key)?.marks.get(name) ?? null;
    if (isSameMark(known, mark)) return;
    this.changeCount++;
    const place = this.#placeOf(key, path);
    this.#unflushed.set(place, known ? 0 : (this.#unflushed.get(place) ?? place.marks.size));
    if (!isSameMark(mark, this.#latest)) this.#latest = mark;
    if (this.#latest) place.marks.set(name, this.#latest);
    else place.marks.delete(name);
  }
}

function keyOf({ birth, inode }: DirectoryId): string {
  return `/${birth}/${inode}`;
}

function keysOf(parent: string, directory: DirectoryId | null): Keys {
  const unknown = keyOf({ birth: '', inode: parent });
  return { parent, directory, own: directory ? keyOf(directory) : unknown, unknown };
}

function identityOf(key: string): DirectoryId {
  const [, birth, inode] = key.split('/');
  return { birth: birth!, inode: inode! };
}
