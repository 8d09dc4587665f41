// Encodes a long list as columns: `{ name: ['a', 'b'], size: [1, 2] }` instead of `[{ name: 'a', size: 1 }, …]`. Each
// key is sent once, and each column is validated in one pass. Hashes are concatenated into one byte string, and names
// into one text with a line each. A constant column, such as the publisher of most listings, is sent as one value. `npm
// run bench -- keeper` measures long lists.
import * as v from 'valibot';
import { PAGE_ITEMS_MAX } from '../limits.ts';

/** The object type that a set of schema fields describes. */
export type Row<E extends v.ObjectEntries> = v.InferOutput<v.StrictObjectSchema<E, undefined>>;

/**
 * Rows in column form. A field that a row lacks is undefined in its column. A column that no row has may be missing.
 * Hashes are concatenated.
 */
export type Columns<R> = {
  readonly [K in keyof R]: R[K] extends Uint8Array | undefined ? Uint8Array : readonly R[K][];
};
type AnyColumns = Record<string, readonly unknown[] | Uint8Array | undefined>;

/** Returns the schema of the column form of rows with these fields. Byte fields must have a fixed length. */
export function columnsSchema<const E extends v.ObjectEntries>(entries: E): v.GenericSchema<Columns<Row<E>>> {
  const columnOf = (entry: v.GenericSchema) => {
    const isColumn = (list: unknown) => Array.isArray(list) && list.length <= PAGE_ITEMS_MAX && isColumnOf(entry, list);
    const column: v.GenericSchema<unknown, unknown[] | Uint8Array> = isBytes(entry)
      ? v.instance(Uint8Array)
      : v.pipe(v.unknown(), v.transform(lines), v.custom<unknown[]>(isColumn, 'a column'));
    return entry.type === 'optional' ? v.optional(column) : column;
  };
  const columns = Object.fromEntries(
    Object.entries(entries).map(([key, entry]) => [key, columnOf(entry as v.GenericSchema)]),
  );
  const areEven = (lists: AnyColumns) => {
    const count = countOf(lists);
    return Object.entries(lists).every(([key, list]) => {
      if (!(list instanceof Uint8Array)) return !list || list.length === count || list.length === 1;
      // All have the same length, so checking the first is enough.
      return list.length === 0
        ? count === 0
        : list.length % count === 0 && v.is(entries[key] as v.GenericSchema, list.subarray(0, list.length / count));
    });
  };
  const all: v.GenericSchema<unknown, AnyColumns> = v.strictObject(columns);
  return v.pipe(all, v.check(areEven, 'columns of one length'), v.transform(unpack)) as never;
}

/** Splits a packed text column, which has one value per line. */
function lines(column: unknown): unknown {
  return typeof column === 'string' ? column.split('\n', PAGE_ITEMS_MAX + 1) : column;
}

function isBytes(entry: v.GenericSchema): boolean {
  const { wrapped, pipe } = entry as { wrapped?: v.GenericSchema; pipe?: readonly [v.GenericSchema] };
  return wrapped ? isBytes(wrapped) : pipe?.[0].type === 'instance';
}

/**
 * Reports whether every value matches the field's schema. A value that equals the previous one is not checked again.
 */
function isColumnOf(entry: v.GenericSchema, list: readonly unknown[]): boolean {
  let before: unknown;
  return list.every((value, at) => {
    if (at > 0 && value === before) return true;
    before = value;
    return v.is(entry, value);
  });
}

function countOf(lists: AnyColumns): number {
  return Math.max(0, ...Object.values(lists).map((list) => (Array.isArray(list) ? list.length : 0)));
}

/** Converts columns to their wire form. The first column is never collapsed, since it gives the row count. */
export function packColumns<C extends object>(columns: C): C {
  const packed = Object.entries(columns as AnyColumns).map(([key, list], at) => {
    if (!Array.isArray(list)) return [key, list];
    const isOne = at > 0 && list.every((value) => value === list[0]);
    const sent = isOne ? list.slice(0, 1) : list;
    return [key, sent.length > 0 && sent.every(isLine) ? sent.join('\n') : sent];
  });
  return Object.fromEntries(packed);
}

function isLine(value: unknown): boolean {
  return typeof value === 'string' && !value.includes('\n');
}

function unpack(columns: AnyColumns): AnyColumns {
  const count = countOf(columns);
  const whole = Object.entries(columns).map(([key, list]) => {
    const isOne = Array.isArray(list) && list.length === 1 && count > 1;
    return [key, isOne ? new Array(count).fill(list[0]) : list];
  });
  return Object.fromEntries(whole);
}

/** Splits concatenated hashes into views. */
function split(bytes: Uint8Array, count: number): Uint8Array[] {
  const size = bytes.length / count;
  return Array.from({ length: count }, (_, at) => bytes.subarray(at * size, (at + 1) * size));
}

/**
 * Converts rows to columns.
 * @param entries the fields of the rows' schema. Other fields of a row are omitted.
 */
export function toColumns<const E extends v.ObjectEntries>(entries: E, rows: readonly Row<E>[]): Columns<Row<E>> {
  const columns: AnyColumns = {};
  for (const [key, entry] of Object.entries(entries)) {
    const column = rows.map((row) => (row as Record<string, unknown>)[key]);
    if (entry.type === 'optional' && column.every((value) => value === undefined)) continue;
    columns[key] = isBytes(entry as v.GenericSchema) ? Buffer.concat(column as Uint8Array[]) : column;
  }
  return columns as Columns<Row<E>>;
}

/** Converts a columnar listing to one object for each row. */
export function toRows<R>(columns: Columns<R>): R[] {
  const count = countOf(columns as AnyColumns);
  const lists = Object.entries(columns as AnyColumns).map(
    ([key, list]) => [key, list instanceof Uint8Array ? split(list, count) : list] as const,
  );
  return Array.from({ length: count }, (_, at) => {
    const row: Record<string, unknown> = {};
    for (const [key, list] of lists) {
      const value = list?.[at];
      if (value !== undefined) row[key] = value;
    }
    return row as R;
  });
}
