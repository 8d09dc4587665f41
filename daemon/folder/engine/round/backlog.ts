// Decides which revision a folder may report as applied. A revision counts only once the local changes that were
// pending with it are published, so that `mt wait` on another computer does not return in the middle of them. Later
// changes do not delay it, or a folder that is always busy would never report.

import type { Debounce } from '../base/debounce.ts';
import type { Trees } from '../database/trees.ts';

export class Backlog {
  readonly #trees: Trees;
  readonly #debounce: Debounce;
  #revision = 0;
  /** The paths that were being debounced or hashed when the disk had `#revision`, and may still be. */
  #paths: string[] = [];

  constructor(trees: Trees, debounce: Debounce) {
    this.#trees = trees;
    this.#debounce = debounce;
  }

  /**
   * Returns the newest revision whose backlog has ended since the last call, or null.
   * @param revision the disk has all of it, and no row is left to reconcile.
   */
  advance(revision: number): number | null {
    const earlier = this.#paths.length > 0 && this.#revision <= revision ? this.#revision : null;
    if (!this.#drain()) return null;
    if (!this.#trees.has('unsettled')) return revision;
    this.#revision = revision;
    this.#paths = this.#trees.inState('unsettled', Number.MAX_SAFE_INTEGER).map(({ path }) => path);
    return this.#drain() ? revision : earlier;
  }

  clear(): void {
    this.#paths = [];
  }

  /** Drops paths up to the first that is still pending. @returns whether none is left. */
  #drain(): boolean {
    const isPending = (path: string): boolean =>
      this.#trees.get(path).state === 'unsettled' && !this.#debounce.isStillWritten(path);
    this.#paths.length = this.#paths.findLastIndex(isPending) + 1;
    return this.#paths.length === 0;
  }
}
