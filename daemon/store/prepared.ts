// Prepared statements by their text. Preparing one costs more than running a lookup.
import type { Database, Statement } from 'better-sqlite3';

const byDatabase = new WeakMap<Database, Map<string, Statement<unknown[]>>>();

/** Callers with the same text share the statement, and so its `pluck` and `raw` modes. */
export function prepared(db: Database, sql: string): Statement<unknown[]> {
  const statements = byDatabase.get(db) ?? byDatabase.set(db, new Map()).get(db)!;
  return statements.get(sql) ?? statements.set(sql, db.prepare(sql)).get(sql)!;
}
