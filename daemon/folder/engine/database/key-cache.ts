// Serves lookups in one index of the table `entries` from memory. The scanner, the guard and the reconciler each check
// whether a new file's inode or id belongs to another path. New ids are above all earlier ones, and new inodes often
// are, so most need no query.
import type { Row } from '../../core/entries.ts';

/** The cache's capacity: several batches, in less than 1 MiB. */
const KEYS_MAX = 8_192;
/**
 * Misses before the highest key is read. Reading the highest key is a query too, which a single change would not repay.
 */
const MISSES_BEFORE_CEILING = 4;
const SEVERAL = Symbol('several rows may have the key');

/** The database index that a `KeyCache` caches. */
export interface KeyIndex {
  readonly keysOf: (row: Row) => number[];
  readonly rowAt: (path: string) => Row;
  readonly select: (key: number) => Row[];
  readonly highestKey: () => number;
}

/** Caches the lookups of rows by a numeric key, such as inode or entry id, including lookups that find none. */
export class KeyCache {
  readonly #index: KeyIndex;
  /** Invariant: no row at another path has the key. null: no row has it. */
  readonly #paths = new Map<number, string | null | typeof SEVERAL>();
  /** Invariant: a higher key that a row has is in `#paths`. */
  #ceiling = Number.POSITIVE_INFINITY;
  #missCount = 0;

  constructor(index: KeyIndex) {
    this.#index = index;
  }

  /** Returns the rows with this key. */
  find(key: number): Row[] {
    const { keysOf, rowAt, select, highestKey } = this.#index;
    const path = this.#pathOf(key);
    if (path === null) return [];
    const known = path === SEVERAL ? null : rowAt(path);
    if (known && keysOf(known).includes(key)) return [known];
    const rows = select(key);
    if (rows.length <= 1) this.#set(key, rows[0]?.path ?? null);
    if (rows.length === 0 && ++this.#missCount === MISSES_BEFORE_CEILING) this.#ceiling = highestKey();
    return rows;
  }

  /** Updates the cache. It must be called for every row that is written. */
  onWritten(row: Row): void {
    for (const key of this.#index.keysOf(row)) {
      const path = this.#pathOf(key);
      if (path !== SEVERAL && path !== row.path) this.#set(key, path === null ? row.path : SEVERAL);
    }
  }

  clear(): void {
    this.#paths.clear();
    this.#ceiling = Number.POSITIVE_INFINITY;
    this.#missCount = 0;
  }

  #pathOf(key: number): string | null | typeof SEVERAL {
    const path = this.#paths.get(key);
    if (path !== undefined) return path;
    return key > this.#ceiling ? null : SEVERAL;
  }

  #set(key: number, path: string | null | typeof SEVERAL): void {
    if (this.#paths.size >= KEYS_MAX) this.clear();
    this.#paths.set(key, path);
  }
}
