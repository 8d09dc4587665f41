// The rows of a table that were written last, by rowid. A new file's row is read back for each member's download and
// claim.

/** Rows in each of the two generations: enough for several commits, in about 2 MiB. */
const ROWS_MAX = 4_096;

export class RecentRows<Row extends { readonly rowid: number }> {
  #newer = new Map<number, Row>();
  #older = new Map<number, Row>();

  get(rowid: number): Row | undefined {
    return this.#newer.get(rowid) ?? this.#older.get(rowid);
  }

  set(row: Row): void {
    if (this.#newer.size >= ROWS_MAX) [this.#older, this.#newer] = [this.#newer, new Map()];
    this.#newer.set(row.rowid, row);
  }

  clear(): void {
    this.#newer.clear();
    this.#older.clear();
  }

  delete(rowid: number): void {
    this.#newer.delete(rowid);
    this.#older.delete(rowid);
  }
}
