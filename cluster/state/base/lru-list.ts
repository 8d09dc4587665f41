// An intrusive LRU list, with constant-time touch, add and remove. A Map in insertion order would be slower: finding
// its first entry walks over the deleted slots at its front.

/** The list pointers in a record. Only the list changes them. */
export interface LruNode<T> {
  older: T | null;
  newer: T | null;
}

export class LruList<T extends LruNode<T>> {
  #oldest: T | null = null;
  #newest: T | null = null;

  get oldest(): T | null {
    return this.#oldest;
  }

  /** Adds at the newest end. */
  add(item: T): void {
    item.older = this.#newest;
    item.newer = null;
    if (this.#newest) this.#newest.newer = item;
    else this.#oldest = item;
    this.#newest = item;
  }

  remove(item: T): void {
    if (item.older) item.older.newer = item.newer;
    else this.#oldest = item.newer;
    if (item.newer) item.newer.older = item.older;
    else this.#newest = item.older;
    item.older = null;
    item.newer = null;
  }

  /** Moves the item to the newest end. */
  touch(item: T): void {
    if (this.#newest === item) return;
    this.remove(item);
    this.add(item);
  }

  /** Restores the order of use, after the items were added in another one. */
  sort(compare: (a: T, b: T) => number): void {
    for (const item of [...this.values()].sort(compare)) this.touch(item);
  }

  /** Iterates from the oldest item to the newest. */
  *values(): IterableIterator<T> {
    for (let item = this.#oldest; item !== null; item = item.newer) yield item;
  }
}
