// The audit trail's rows (log rules 7). rules/cluster/audit.ts decides what becomes one. Only age removes a row, so
// nobody can push another's out. Rows name accounts and groups as text, because they outlive both.

import { LIMIT, storedName } from '../storage/database.ts';
import type { Storage } from '../storage/storage.ts';
import type { RowOf, Stored, Table } from '../storage/table.ts';

const ORDER = 'at, log_index, position';

/** The audit table. A text column that does not apply is ''. */
const AUDIT = {
  name: 'audit',
  columns: {
    /** Unix ms, and the same moment by `State.elapsed`. */
    at: 'count',
    elapsed: 'count',
    log_index: 'count',
    /** Its place among the command's rows. */
    position: 'count',
    /** '' for a link's total, which no listing shows. */
    type: 'text',
    actor: 'text',
    fingerprint: 'text',
    address: 'text',
    user: 'text',
    group_id: 'text',
    /** The group's number, since another group may get its name; 0 for none. */
    tree: 'count',
    /** Stored separately from `detail`, because only members may see it. */
    path: 'name',
    /** JSON. */
    detail: 'text',
    /** The lookup key of a row that counts a repeated event. */
    tally: 'name',
    count: 'count',
  },
  local: {},
  indexes: {
    age: ORDER,
    actor: `actor, ${ORDER} WHERE actor > ''`,
    user: `user, ${ORDER} WHERE user > ''`,
    group_id: `group_id, ${ORDER} WHERE group_id > ''`,
    tally: "tally WHERE tally > ''",
  },
  isLate: true,
} as const;
export type NewAuditRow = RowOf<typeof AUDIT>;
export type StoredAuditRow = Stored<typeof AUDIT>;
/** An audit row's sort key, which also serves as a paging cursor. */
export type AuditKey = readonly [at: number, logIndex: number, position: number];
/** An indexed column by which the audit trail can be filtered. */
export type AuditColumn = 'actor' | 'user' | 'group_id';

export class Audit {
  readonly table: Table<typeof AUDIT>;
  readonly #storage: Storage;
  /** Caches the first row in ORDER, whose age every command that adds a row checks. */
  #first: StoredAuditRow | undefined;

  constructor(storage: Storage) {
    this.#storage = storage;
    this.table = storage.table(AUDIT);
  }

  add(row: NewAuditRow): void {
    this.table.insert(row);
    if (this.#first && row.at <= this.#first.at) this.#first = undefined;
  }

  update(before: StoredAuditRow, row: NewAuditRow): void {
    this.table.update(before, row);
    this.#first = undefined;
  }

  /** Deletes the expired rows among the first `limit`, provided that the very first has expired. */
  expire(isExpired: (row: StoredAuditRow) => boolean, limit: number): void {
    const firstRows = (count: number) => this.beyond([-1, 0, 0], false, count);
    this.#first ??= firstRows(1)[0];
    if (!this.#first || !isExpired(this.#first)) return;

    this.#first = undefined;
    for (const row of firstRows(limit).filter(isExpired)) this.table.delete(row);
  }

  /** Returns the next rows after or before a key. @param only a filter on an indexed column. */
  beyond(key: AuditKey, isBackward: boolean, limit: number, only?: readonly [AuditColumn, string]): StoredAuditRow[] {
    const range = isBackward
      ? `(${ORDER}) < (?, ?, ?) ORDER BY at DESC, log_index DESC, position DESC ${LIMIT}`
      : `(${ORDER}) > (?, ?, ?) ORDER BY ${ORDER} ${LIMIT}`;
    if (!only) return this.table.select('age', range, ...key, limit);
    const [column, value] = only;
    return this.table.select(column, `${column} > '' AND ${column} = ? AND ${range}`, value, ...key, limit);
  }

  withTally(tally: string): StoredAuditRow | undefined {
    return this.table.first('tally', "tally > '' AND tally = ?", storedName(tally));
  }

  /** Counts the rows whose tally has a prefix. @param start the prefix: ASCII that ends with a space. */
  countTallies(start: string): number {
    if (!this.table.exists) return 0;
    return this.#storage.number(COUNT_TALLIES, start, `${start.slice(0, -1)}!`);
  }

  /** Returns the row that counts a link's uses. */
  totalOf(linkId: string): StoredAuditRow | undefined {
    return this.withTally(totalTallyOf(linkId));
  }
}

/** Returns the key of the audit row that counts all of a link's downloads. */
export function totalTallyOf(linkId: string): string {
  return `total ${linkId}`;
}

const COUNT_TALLIES = "SELECT count(*) FROM audit INDEXED BY audit_tally WHERE tally > '' AND tally >= ? AND tally < ?";
