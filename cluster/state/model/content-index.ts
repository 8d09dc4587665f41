// Finds the versions that have a content. Hashes are random, so an ordinary index would dirty one page for each new
// file, and the disk writes for a file would grow with the number of files. This index has two levels: new keys go to a
// small one, which is merged into the large one in key order, so each page of that takes many keys at once. It is
// local, and derived from the table `entries`.
import { LIMIT } from '../storage/database.ts';
import type { Storage } from '../storage/storage.ts';

/** The most keys in level 0: about 350 pages. */
const RECENT_MAX = 65_536;
/** Each deletion changes a page of its own, which counts as this many rows toward the next save. */
const WRITES_PER_DELETION = 8;
/** Sorts the earlier versions of a content behind its current ones. */
const RETIRED_RANK = 2 ** 46;

/** The SQL that creates the table of `ContentIndex`. */
export const CONTENT_INDEX = `CREATE TABLE contents (level INTEGER, prefix INTEGER, rank INTEGER, entry INTEGER,
  PRIMARY KEY (level, prefix, rank, entry)) WITHOUT ROWID;`;
/** Selects rows of `entries` by prefix and a range of ranks. */
export const IN_CONTENT_INDEX =
  'rowid IN (SELECT entry FROM contents WHERE level IN (0, 1) AND prefix = ? AND rank > ? AND rank <= ?)';

/** The columns of a file version from which `ContentIndex` derives its key. */
export interface IndexedVersion {
  readonly rowid: number;
  readonly tree: number;
  readonly hash: string;
  readonly id: number;
  readonly retired: number;
}

/** Returns a content's 47-bit index key. It depends on the group, so that equal files in other groups cost nothing. */
export function prefixOf(tree: number, hash: string): number {
  return (Number.parseInt(hash.slice(0, 12), 16) + tree) % 2 ** 47;
}

/**
 * Returns an SQL condition: a current file has the content of the row `version`, which has `tree` and `hash`. It
 * computes `prefixOf` by reading the digits as a JSON5 number, since SQLite has no other way to parse hex.
 */
export function hasCurrentTwinSql(version: string): string {
  const prefix = `((('0x0' || hex(substr(${version}.hash, 1, 6))) ->> '$') + ${version}.tree) % ${2 ** 47}`;
  const isIn = (level: number): string => `EXISTS (
    SELECT 1 FROM contents CROSS JOIN entries AS twin ON twin.rowid = entry
    WHERE level = ${level} AND prefix = ${prefix} AND rank < ${RETIRED_RANK}
    AND twin.tree = ${version}.tree AND twin.hash = ${version}.hash)`;
  return `(${LEVELS.map(isIn).join(' OR ')})`;
}

/** Returns a version's sort key among those with the same content. It is equal on all trackers, and ties are few. */
export function rankOf({ id, retired }: Pick<IndexedVersion, 'id' | 'retired'>): number {
  return retired === 0 ? id : RETIRED_RANK + retired;
}

export class ContentIndex {
  readonly #storage: Storage;
  /** The number of keys in level 0, counted lazily. */
  #recentCount: number | undefined;
  /** The prefix at which the next merge starts. Merges cycle through the prefixes. */
  #mergeFrom = 0;

  constructor(storage: Storage) {
    this.#storage = storage;
  }

  insert(row: IndexedVersion): void {
    this.#storage.run('INSERT INTO contents VALUES (0, ?, ?, ?)', ...keyOf(row));
    if (this.#recentCount !== undefined) this.#recentCount++;
  }

  delete(row: IndexedVersion): void {
    const key = keyOf(row);
    for (const level of LEVELS) this.#storage.run(DELETE, level, ...key);
    this.#storage.writeCount += WRITES_PER_DELETION;
  }

  hasAll(rows: readonly IndexedVersion[]): boolean {
    return this.#storage.query(MISSING, JSON.stringify(rows.map(keyOf))).length === 0;
  }

  /** Returns up to `limit` rowids with this prefix, in order. */
  rowids(prefix: number, limit: number): number[] {
    return this.#storage
      .query(KEYS, prefix, prefix, limit)
      .map(([rowid]) => rowid as number)
      .sort((a, b) => a - b);
  }

  /** Returns the next distinct ranks of a prefix, in order. */
  ranks(prefix: number, after: number, limit: number): number[] {
    return this.#storage.query(RANKS, prefix, after, prefix, after, limit).map(([rank]) => rank as number);
  }

  /** Moves level 0's excess keys to level 1. */
  merge(): void {
    // Deletions are not counted, so the count is an upper bound.
    if (this.#recentCount !== undefined && this.#recentCount <= RECENT_MAX) return;
    const storage = this.#storage;
    this.#recentCount = storage.number('SELECT count(*) FROM contents WHERE level = 0');
    const excess = this.#recentCount - RECENT_MAX;
    if (excess <= 0) return;
    const [end] = storage.query(NTH_PREFIX, this.#mergeFrom, excess)[0] ?? [];
    const range = [this.#mergeFrom, (end as number | undefined) ?? Number.MAX_SAFE_INTEGER];
    storage.run(`INSERT INTO contents SELECT 1, prefix, rank, entry FROM contents WHERE ${RANGE}`, ...range);
    storage.run(`DELETE FROM contents WHERE ${RANGE}`, ...range);
    this.#mergeFrom = end === undefined ? 0 : (end as number) + 1;
  }
}

function keyOf(row: IndexedVersion): [number, number, number] {
  return [prefixOf(row.tree, row.hash), rankOf(row), row.rowid];
}

// For `level IN (0, 1)`, SQLite builds a temporary table at every call, which costs more than both lookups.
const LEVELS = [1, 0];
const DELETE = 'DELETE FROM contents WHERE level = ? AND prefix = ? AND rank = ? AND entry = ?';
const isNotIn = (level: number): string => `NOT EXISTS (SELECT 1 FROM contents
  WHERE level = ${level} AND prefix = value ->> 0 AND rank = value ->> 1 AND entry = value ->> 2)`;
const MISSING = `SELECT 1 FROM jsonb_each(?) WHERE ${LEVELS.map(isNotIn).join(' AND ')}`;
const KEYS = `SELECT entry FROM contents WHERE level = 0 AND prefix = ?
  UNION ALL SELECT entry FROM contents WHERE level = 1 AND prefix = ? ${LIMIT}`;
const RANGE = 'level = 0 AND prefix BETWEEN ? AND ?';
const NTH_PREFIX = 'SELECT prefix FROM contents WHERE level = 0 AND prefix >= ? ORDER BY prefix LIMIT 1 OFFSET ? + 0';
const RANKS = `SELECT rank FROM contents WHERE level = 0 AND prefix = ? AND rank > ?
  UNION SELECT rank FROM contents WHERE level = 1 AND prefix = ? AND rank > ? ORDER BY rank ${LIMIT}`;
