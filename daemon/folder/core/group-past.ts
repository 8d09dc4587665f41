// A group's past as `list_past` gives it. It foresees which files a first sync will treat as old copies, which the sync itself asks the
// trackers (`check_past`). It does not know purged contents.
import { join, lastName, parentOf } from '../../../codec/group-path.ts';
import type { PastPage } from '../../../codec/tracker/tree-rpc.ts';

export class GroupPast {
  /** By a former place, the present paths of the directories that have left it. */
  readonly #moves = new Map<string, Set<string>>();
  readonly #marks = new Map<string, string[]>();
  readonly #directories = new Map<string, readonly string[]>([['', ['']]]);

  /** All pages come before the first question. */
  add({ moves, paths }: PastPage): void {
    for (const { from, to } of moves) this.#moves.set(from, (this.#moves.get(from) ?? new Set<string>()).add(to));
    for (const { path, marks } of paths) this.#marks.set(path, [...(this.#marks.get(path) ?? []), ...marks]);
  }

  /** The path itself, and where its directories have taken it. */
  placesOf(path: string): string[] {
    return this.#directoriesAt(parentOf(path)).map((directory) => join(directory, lastName(path)));
  }

  /** The hash prefixes of the contents that were replaced, moved or deleted at those places. */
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
