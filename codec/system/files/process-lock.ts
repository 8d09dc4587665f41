// The one kind of lock between processes: SQLite's exclusive lock on an empty file. The system releases it when its holder ends, however
// that happens, so no lock is ever stale and no timer breaks one. The file stays: deleting it would let two processes lock two files.
import { setTimeout as sleep } from 'node:timers/promises';
import { MtError } from '../../errors.ts';
import { openDatabase, SQLITE_BUSY, sqliteCodeOf } from './node-sqlite.ts';

/** A waiter tries again after half of this or more, at random, because two that try at the same moment may both fail. */
const LOCK_RETRY_MS = 100;

interface Connection {
  exec(sql: string): unknown;
  close(): unknown;
}

/**
 * The caller must keep the result: the garbage collector would close the connection, and so release the lock.
 * @param open for a program that has loaded another SQLite already. It must not wait for locks.
 * @returns null if another holds the lock. @throws SQLite's error
 */
export function tryLock(path: string, open: (path: string) => Connection = openDatabase): Disposable | null {
  const db = open(path);
  try {
    // A full disk has no room for a journal.
    db.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
    return { [Symbol.dispose]: () => void db.close() };
  } catch (error) {
    db.close();
    if (isBusy(error)) return null;
    throw error;
  }
}

/** @param onBusy is called after each failed attempt, and may throw to give up. @throws MtError INTERRUPTED; SQLite's error */
export async function waitForLock(
  path: string,
  { signal, onBusy }: { signal?: AbortSignal; onBusy?: (attempts: number) => unknown } = {},
): Promise<Disposable> {
  for (let attempts = 1; !signal?.aborted; attempts++) {
    const lock = tryLock(path);
    if (lock) return lock;
    await onBusy?.(attempts);
    await sleep(((1 + Math.random()) * LOCK_RETRY_MS) / 2);
  }
  throw new MtError('INTERRUPTED', 'Interrupted');
}

/** It only reads, so two that ask at once do not take each other for a holder. */
export function isLockHeld(path: string): boolean {
  using db = openDatabase(path);
  try {
    db.exec('PRAGMA schema_version');
    return false;
  } catch (error) {
    if (isBusy(error)) return true;
    throw error;
  }
}

/** Node's SQLite gives the number of an error, and better-sqlite3 its name. */
function isBusy(error: unknown): boolean {
  return sqliteCodeOf(error) === SQLITE_BUSY || String((error as { code?: unknown }).code).startsWith('SQLITE_BUSY');
}
