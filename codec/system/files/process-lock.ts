// The one kind of lock between processes: SQLite's exclusive lock on an empty file. The system releases it when its
// holder ends, however that happens, so no lock is ever stale and no timer breaks one. The file stays: deleting it
// would let two processes lock two files.
import { setTimeout as sleep } from 'node:timers/promises';
import { MtError } from '../../errors.ts';
import { openDatabase, SQLITE_BUSY, sqliteCodeOf } from './node-sqlite.ts';

/**
 * The longest pause before a retry. Each pause is random, from half of this, because two simultaneous attempts may both
 * fail.
 */
const LOCK_RETRY_MS = 100;

interface Connection {
  exec(sql: string): unknown;
  close(): unknown;
}

/**
 * Takes the lock without waiting. The caller must keep the result: the garbage collector would close the connection,
 * and so release the lock.
 * @param open for a program that has already loaded another SQLite. It must not wait for locks.
 * @returns null if the lock is held.
 * @throws SQLite's error
 */
export function tryLock(path: string, open: (path: string) => Connection = openDatabase): Disposable | null {
  const db = open(path);
  try {
    // A full disk has no space for a journal.
    db.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
    return { [Symbol.dispose]: () => void db.close() };
  } catch (error) {
    db.close();
    if (isBusy(error)) return null;
    throw error;
  }
}

/**
 * Takes the lock, retrying until it is free.
 * @param onBusy is called after each failed attempt, and may throw to give up.
 * @throws MtError INTERRUPTED; SQLite's error
 */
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

/** Reports whether the lock is held. It only reads, so two concurrent checks do not mistake each other for a holder. */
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

/** Reports whether an error is SQLITE_BUSY, which Node's SQLite gives by number and better-sqlite3 by name. */
function isBusy(error: unknown): boolean {
  return sqliteCodeOf(error) === SQLITE_BUSY || String((error as { code?: unknown }).code).startsWith('SQLITE_BUSY');
}
