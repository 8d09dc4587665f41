// The state's tables in one database, and its head: a single row with the log index and every table's sums. The head is
// written in the same transaction as the rows, so a database always holds the state at one index.

import { StatementCache } from '../../../codec/statement-cache.ts';
import { UnknownCommandError } from '../log/commands.ts';
import { checksumOf } from './content-hash.ts';
import { type Database, type Parameter, StateDamageError } from './database.ts';
import { type Schema, Table } from './table.ts';

/** Formats 1 and 2 are the Raft snapshots of releases 0.1.0 to 0.3.0 (old-rules/snapshot-import.ts). */
export const STATE_FORMAT = 3;

interface Head<T> {
  readonly format: number;
  readonly fields: T;
  /** Checksum and digest by table. */
  readonly sums: Record<string, readonly [number, number]>;
}

export class Storage {
  readonly database: Database;
  readonly tables: Table[] = [];
  /** Rows inserted or deleted since the head was written. An update counts as both, and a large manifest as several. */
  writeCount = 0;
  readonly #statements = new StatementCache((sql) => this.database.prepare(sql));

  constructor(database: Database) {
    this.database = database;
  }

  table<const S extends Schema>(schema: S): Table<S> {
    const table = new Table(this, schema);
    this.tables.push(table as unknown as Table);
    return table;
  }

  /**
   * Runs a query without verifying checksums, so use it only for counts and for keys that lead to rows.
   * @param sql a constant.
   */
  query(sql: string, ...parameters: Parameter[]): unknown[][] {
    return this.#statements.get(sql).all(parameters);
  }

  /** Returns the first column of a query that always has a row, with 0 for NULL. */
  number(sql: string, ...parameters: Parameter[]): number {
    return (this.query(sql, ...parameters)[0]![0] as number | null) ?? 0;
  }

  run(sql: string, ...parameters: Parameter[]): void {
    this.#statements.get(sql).run(parameters);
  }

  /** Creates the tables in an empty database. */
  create(): void {
    const definitions = this.tables.flatMap(({ definition, isLate }) => (isLate ? [] : definition));
    this.database.exec(['CREATE TABLE head (json TEXT, checksum INTEGER);', ...definitions].join('\n'));
  }

  /**
   * Reads the head, and the tables' sums from it.
   * @throws StateDamageError @throws UnknownCommandError when a newer program wrote it.
   */
  readHead<T>(): T {
    const [json, checksum] = this.query('SELECT json, checksum FROM head')[0] ?? [];
    if (typeof json !== 'string' || checksumOf([json]) !== checksum)
      throw new StateDamageError('the head of the state');
    const { format, fields, sums } = JSON.parse(json) as Head<T>;
    if (format !== STATE_FORMAT) throw new UnknownCommandError(`State format ${format}`);
    for (const table of this.tables) [table.checksum, table.digest] = sums[table.name] ?? [0, 0];
    return fields;
  }

  writeHead<T>(fields: T): void {
    const sums = Object.fromEntries(
      this.tables.map(({ name, checksum, digest }) => [name, [checksum, digest] as const]),
    );
    const json = JSON.stringify({ format: STATE_FORMAT, fields, sums } satisfies Head<T>);
    this.run('REPLACE INTO head (rowid, json, checksum) VALUES (1, ?, ?)', json, checksumOf([json]));
    this.writeCount = 0;
  }
}
