// Lets queued searches share a walk of their surroundings. Otherwise, deleting a downloaded directory would cost one
// walk for each of its files. A walk serves only searches that were queued before it began, so it misses no move.
import { dirname } from 'node:path';
import { LRUCache } from 'lru-cache';
import { getOrInsert, lruLimit } from '../../../../codec/maps.ts';
import { nearbyFiles, nearestDirectory } from './nearby-files.ts';
import type { Candidate } from './search-plan.ts';

/** Searches arrive in the order of the shares, so those of one directory are mostly together. */
const WALKS_MAX = 4;

/** A file's size in bytes, or any directory. */
type Wanted = number | 'directory';

interface Walk {
  /** The number of the last search that was queued when it began. */
  readonly lastSearch: number;
  readonly found: Map<Wanted, Candidate[]>;
}

export class SharedWalks {
  readonly #walks = new LRUCache<string, Walk>(lruLimit(WALKS_MAX));
  #lastSearch = 0;

  /** Returns the number of a search that is being queued. */
  register(): number {
    return ++this.#lastSearch;
  }

  /** Frees the walks after the last queued search. */
  finish(search: number): void {
    if (search === this.#lastSearch) this.#walks.clear();
  }

  /** Yields at least the wanted entries near `path`, nearest first. */
  async *near(path: string, wanted: Wanted, search: number, signal: AbortSignal): AsyncGenerator<Candidate> {
    const home = await nearestDirectory(dirname(path));
    // The walk may skip `home` if that is only an ancestor of the file's directory.
    const key = `${home === dirname(path)} ${home}`;
    let walk = this.#walks.get(key);

    if (!walk || walk.lastSearch < search) {
      // With nobody to share it, the walk can stop at the first match.
      if (search === this.#lastSearch) return yield* nearbyFiles(path);

      walk = { lastSearch: this.#lastSearch, found: new Map() };
      for await (const candidate of nearbyFiles(path)) {
        signal.throwIfAborted();
        const kind = candidate.isDirectory ? 'directory' : candidate.identity.sizeBytes;
        getOrInsert(walk.found, kind, () => []).push(candidate);
      }
      this.#walks.set(key, walk);
    }
    yield* walk.found.get(wanted) ?? [];
  }
}
