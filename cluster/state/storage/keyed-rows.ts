// The rows of a table that were looked up by their key. Each commit needs the same few again: its set of sharers, and a
// tally for every directory above its file.

/** Enough for the directories in which people are working. A set of 200 sharers has 16 KiB, and other rows are tiny. */
const ROWS_MAX = 512;

/** A bounded cache of rows by a unique, constant key. Its table reports every update and deletion. */
export class KeyedRows<Row extends { readonly rowid: number }> {
  /** The SQL that selects a row by its key. */
  readonly condition: string;
  readonly #rows = new Map<string, Row>();
  /** The keys of `#rows` by rowid. */
  readonly #keys = new Map<number, string>();

  constructor(columns: readonly string[]) {
    this.condition = columns.map((name) => `${name} = ?`).join(' AND ');
  }

  /** Returns the cached row, or else the result of `read`. That a row is absent is not cached. */
  get(values: readonly (string | number)[], read: () => Row | undefined): Row | undefined {
    const key = values.join('/');
    const cached = this.#rows.get(key);
    if (cached !== undefined) return cached;

    const row = read();
    if (row === undefined) return undefined;
    if (this.#rows.size >= ROWS_MAX) this.clear();
    this.#rows.set(key, row);
    this.#keys.set(row.rowid, key);
    return row;
  }

  replace(row: Row): void {
    const key = this.#keys.get(row.rowid);
    if (key !== undefined) this.#rows.set(key, row);
  }

  delete(rowid: number): void {
    const key = this.#keys.get(rowid);
    if (key !== undefined) this.#rows.delete(key);
    this.#keys.delete(rowid);
  }

  clear(): void {
    this.#rows.clear();
    this.#keys.clear();
  }
}
