// Node's own SQLite, for scratch files and locks. The bundle of `mt` has no native addon, and loads this module only
// when it is needed.
import type { DatabaseSync, DatabaseSyncOptions } from 'node:sqlite';

export const SQLITE_BUSY = 5;
export const SQLITE_FULL = 13;

export function openDatabase(path: string, options: DatabaseSyncOptions = {}): DatabaseSync {
  return new (process.getBuiltinModule('node:sqlite').DatabaseSync)(path, options);
}

export function sqliteCodeOf(error: unknown): number | undefined {
  return (error as { errcode?: number } | null)?.errcode;
}
