// Stores the records that also stay in memory: accounts, groups, sessions and whatever else does not grow with the number of files. A change
// only marks its record. Marked records are hashed when a digest is needed and written when the state is saved, so a record that changes a
// thousand times, or a reply that is acknowledged at once, costs SQLite one write or none.
import { ContentHash, type Row } from './content-hash.ts';
import type { Storage } from './storage.ts';
import type { Receipt, Table } from './table.ts';

export interface StateRecord {
  row(): Row;
  /** What counts toward the digest, if not the whole row. */
  hashedRow?(): Row;
  /** True while it holds nothing that is worth a row. */
  readonly isBlank?: boolean;
}

const RECORDS = {
  name: 'records',
  columns: {},
  local: {
    /** `StateRecord.row()` as JSON. The digest covers it through `RecordStore.hash`. */
    json: 'text',
  },
  indexes: {},
} as const;

export class RecordStore {
  readonly #table: Table<typeof RECORDS>;
  /** Invariant: the hash of all records that are not in `#unhashed`. */
  readonly #hash = new ContentHash();
  readonly #unhashed = new Set<StateRecord>();
  /** In the order of their creation, which the rowids preserve. */
  readonly #unsaved = new Set<StateRecord>();
  readonly #receipts = new Map<StateRecord, Receipt>();
  #deleted: Receipt[] = [];

  constructor(storage: Storage) {
    this.#table = storage.table(RECORDS);
  }

  /** Rows that the next `save` writes. */
  get unsavedCount(): number {
    return this.#unsaved.size + this.#deleted.length;
  }

  get hash(): Readonly<ContentHash> {
    for (const record of this.#unhashed) if (!record.isBlank) this.#hash.add(hashedRowOf(record));
    this.#unhashed.clear();
    return this.#hash;
  }

  insert(record: StateRecord): void {
    this.#unhashed.add(record);
    this.#unsaved.add(record);
  }

  /** Must be called before the record changes, in the same command. */
  update(record: StateRecord): void {
    if (!this.#unhashed.has(record) && !record.isBlank) this.#hash.subtract(hashedRowOf(record));
    this.insert(record);
  }

  delete(record: StateRecord): void {
    if (!this.#unhashed.delete(record) && !record.isBlank) this.#hash.subtract(hashedRowOf(record));
    this.#unsaved.delete(record);
    const receipt = this.#receipts.get(record);
    if (receipt === undefined) return;
    this.#receipts.delete(record);
    this.#deleted.push(receipt);
  }

  save(): void {
    for (const receipt of this.#deleted) this.#table.delete(receipt);
    for (const record of this.#unsaved) {
      const before = this.#receipts.get(record);
      if (record.isBlank) {
        if (before) this.#table.delete(before);
        this.#receipts.delete(record);
        continue;
      }
      const row = { json: JSON.stringify(record.row()) };
      const stored = before ? this.#table.update({ ...before, json: '' }, row) : this.#table.insert(row);
      this.#bind(record, stored);
    }
    this.#deleted = [];
    this.#unsaved.clear();
  }

  /**
   * Reads every record, ordered by `rankOf` its table and then by age.
   * @param load adds the row's record to the state. @throws StateDamageError
   */
  load(rankOf: (table: number) => number, load: (row: Row) => StateRecord): void {
    const rows: { row: Row; receipt: Receipt }[] = [];
    for (let page = this.#table.scrub(1_000, 'json'); page.length > 0; page = this.#table.scrub(1_000, 'json')) {
      for (const receipt of page) rows.push({ row: JSON.parse(receipt.json) as Row, receipt });
    }
    rows.sort((a, b) => rankOf(a.row[0] as number) - rankOf(b.row[0] as number));
    for (const { row, receipt } of rows) this.#bind(load(row), receipt);
    this.#unsaved.clear();
  }

  #bind(record: StateRecord, { rowid, checksum, digest }: Receipt): void {
    this.#receipts.set(record, { rowid, checksum, digest });
  }
}

function hashedRowOf(record: StateRecord): Row {
  return record.hashedRow?.() ?? record.row();
}
