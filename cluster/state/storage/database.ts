// What the state needs of SQLite. The caller owns the connection, its file and its transactions: the state only reads
// and writes rows, and every query whose order matters has an ORDER BY, so no result depends on SQLite's plan or page
// layout.
//
// SQLite compiles a statement again at every call if it has `column = ?` with an ORDER BY; `column = +?` avoids that.
// It does not return the memory of a large sort, so large tables are read in their stored order.

/** A value that can be bound to an SQL statement. */
export type Parameter = string | number | Uint8Array | null;

export interface Statement {
  run(parameters: readonly Parameter[]): { readonly lastInsertRowid: number | bigint };
  /** Returns all rows, each as an array of its columns. */
  all(parameters: readonly Parameter[]): unknown[][];
}

/** The part of a SQLite connection that the state machine uses. The caller owns its transactions. */
export interface Database {
  exec(sql: string): void;
  prepare(sql: string): Statement;
}

/** The stored state is corrupt. It must never be served or voted with (scenario 35). */
export class StateDamageError extends Error {
  constructor(what: string, options?: ErrorOptions) {
    super(`Damaged data: ${what}`, options);
    this.name = 'StateDamageError';
  }
}

/** A LIMIT clause that takes the query's last parameter. SQLite would recompile a plain `LIMIT ?` for every value. */
export const LIMIT = 'LIMIT ? + 0';

const MAY_SORT_DIFFERENTLY = /[\udbff\ue000-\uffff]/;
const SORTS_DIFFERENTLY = /[\ue000-\uffff]|\u{10ffff}/gu;
const ESCAPE = '\u{10ffff}';
const ESCAPED = /\u{10ffff}([\s\S])/gu;

/**
 * Encodes a name for storage, so that SQLite sorts it by UTF-16 code unit, like listings and a named snapshot's hash.
 * SQLite orders by code point, so U+E000 to U+FFFF get the prefix U+10FFFF, which puts them after the supplementary
 * planes.
 */
export function storedName(name: string): string {
  if (!MAY_SORT_DIFFERENTLY.test(name)) return name;
  return name.replace(SORTS_DIFFERENTLY, (character) => ESCAPE + (character === ESCAPE ? '!' : character));
}

/** Unescapes an entry's name as read from SQLite; the inverse of `storedName`. */
export function nameOfStored(stored: string): string {
  if (!stored.includes(ESCAPE)) return stored;
  return stored.replace(ESCAPED, (_, character: string) => (character === '!' ? ESCAPE : character));
}
