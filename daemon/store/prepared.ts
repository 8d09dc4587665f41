// Prepared statements by their text. Preparing one costs more than running a lookup.
import type { Database, Statement } from 'better-sqlite3';
import { getOrInsert } from '../../codec/maps.ts';

const byDatabase = new WeakMap<Database, Map<string, Statement<unknown[]>>>();

/** Callers with the same text share the statement, and so its `pluck` and `raw` modes. */
export function prepared(db: Database, sql: string): Statement<unknown[]> {
  const statements = getOrInsert(byDatabase, db, () => new Map());
  return getOrInsert(statements, sql, () => db.prepare(sql));
}
