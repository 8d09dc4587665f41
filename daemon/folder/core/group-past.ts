// A group's history from `list_past`. It predicts which files a first sync will treat as old copies; the sync itself
// queries `check_past`. Purged contents are not included.
import { join, lastName, parentOf } from '../../../codec/group-path.ts';
import type { PastPage } from '../../../codec/tracker/tree-rpc.ts';

export class GroupPast {
  /** Maps a former path to the current paths of the directories that moved from there. */
  readonly #moves = new Map<string, Set<string>>();
  readonly #marks = new Map<string, string[]>();
  readonly #directories = new Map<string, readonly string[]>([['', ['']]]);

  /** Adds a page of history. All pages must be added before the first lookup. */
  add({ moves, paths }: PastPage): void {
    for (const { from, to } of moves) this.#moves.set(from, (this.#moves.get(from) ?? new Set<string>()).add(to));
    for (const { path, marks } of paths) this.#marks.set(path, [...(this.#marks.get(path) ?? []), ...marks]);
  }

  /** Returns the path itself, and the paths to which directory moves have taken it. */
  placesOf(path: string): string[] {
    return this.#directoriesAt(parentOf(path)).map((directory) => join(directory, lastName(path)));
  }

  /** Returns the hash prefixes of the contents that were replaced, moved or deleted at any of `placesOf(path)`. */
  marksAt(path: string): string[] {
    return this.placesOf(path).flatMap((place) => this.#marks.get(place) ?? []);
  }

  #directoriesAt(path: string): readonly string[] {
    if (!this.#directories.has(path)) {
      const found = this.placesOf(path).flatMap((place) => [place, ...(this.#moves.get(place) ?? [])]);
      this.#directories.set(path, [...new Set(found)]);
    }
    return this.#directories.get(path)!;
  }
}
