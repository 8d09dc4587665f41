// A group's history from `list_past`. It predicts which files a first sync will treat as old copies; the sync itself
// queries `check_past`. Purged contents are not included.
import { join, leafName, parentOf } from '../../../codec/group-path.ts';
import type { PastPage } from '../../../codec/tracker/tree-rpc.ts';
import { directoriesAbove } from './ancestors.ts';

export class GroupHistory {
  /** Maps a former path to the current paths of the directories that moved from there. */
  readonly #moves = new Map<string, Set<string>>();
  readonly #hashPrefixes = new Map<string, string[]>();
  readonly #directories = new Map<string, readonly string[]>([['', ['']]]);
  #parents: Set<string> | null = null;

  /** Adds a page of history. All pages must be added before the first lookup. */
  add({ moves, paths }: PastPage): void {
    for (const { from, to } of moves) this.#moves.set(from, (this.#moves.get(from) ?? new Set<string>()).add(to));
    for (const { path, marks: hashPrefixes } of paths)
      this.#hashPrefixes.set(path, [...(this.#hashPrefixes.get(path) ?? []), ...hashPrefixes]);
  }

  /** Returns the path itself, and the paths to which directory moves have taken it. */
  placesOf(path: string): string[] {
    return this.#directoriesAt(parentOf(path)).map((directory) => join(directory, leafName(path)));
  }

  /** Returns the hash prefixes of the contents that were replaced, moved or deleted at any of `placesOf(path)`. */
  hashPrefixesAt(path: string): string[] {
    return this.placesOf(path).flatMap((place) => this.#hashPrefixes.get(place) ?? []);
  }

  /** Reports whether a file may have left this directory or one below it. */
  concerns(directory: string): boolean {
    this.#parents ??= new Set([...this.#hashPrefixes.keys(), ...this.#moves.keys()].flatMap(directoriesAbove));
    return this.#parents.has(directory) || this.#directoriesAt(directory).length > 1;
  }

  #directoriesAt(path: string): readonly string[] {
    if (!this.#directories.has(path)) {
      const found = this.placesOf(path).flatMap((place) => [place, ...(this.#moves.get(place) ?? [])]);
      this.#directories.set(path, [...new Set(found)]);
    }
    return this.#directories.get(path)!;
  }
}
