// The one kind of lock between processes: SQLite's exclusive lock on an empty file. The system releases it when its
// holder ends, however that happens, so no lock is ever stale and no timer breaks one. The file stays: deleting it
// would let two processes lock two files.
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MtError } from '../../errors.ts';
import { orNull } from '../../or-null.ts';
import { localDiskAdvice } from './local-disk-advice.ts';
import { openDatabase, SQLITE_BUSY, sqliteCodeOf } from './node-sqlite.ts';

/**
 * The longest pause before a retry. Each pause is random, from half of this, because two simultaneous attempts may both
 * fail.
 */
const LOCK_RETRY_MS = 100;

/** SQLITE_IOERR_RDLOCK and SQLITE_IOERR_LOCK, as for ENOSYS or ENOTSUP, by number and by name. */
const LOCK_FAILURES: readonly unknown[] = [2314, 3850, 'SQLITE_IOERR_RDLOCK', 'SQLITE_IOERR_LOCK'];

interface Connection {
  exec(sql: string): unknown;
  close(): unknown;
}

/**
 * Takes the lock without waiting. The caller must keep the result: the garbage collector would close the connection,
 * and so release the lock.
 * @param open for a program that has already loaded another SQLite. It must not wait for locks.
 * @returns null if the lock is held.
 * @throws MtError PERMISSION if the file system has no locks; SQLite's error
 */
export function tryLock(path: string, open: (path: string) => Connection = openDatabase): Disposable | null {
  const lock = lockOrNull(path, open);
  if (lock === null && refusesEveryLock(path, open)) throw noLocksError(path);
  return lock;
}

/** Tries to lock a file that nobody else knows, because SQLite reports ENOLCK as if the lock were held. */
function refusesEveryLock(path: string, open: (path: string) => Connection): boolean {
  const probe = `${path}.${randomUUID()}`;
  const isRefused = orNull(() => {
    using lock = lockOrNull(probe, open);
    return lock === null;
  });
  orNull(() => rmSync(probe));
  return isRefused === true;
}

function noLocksError(path: string): MtError {
  return new MtError(
    'PERMISSION',
    `The file system of ${dirname(path)} refuses file locks, which mini-torrent needs for its data`,
    `On NFS, ask its administrator to start the lock service. Or ${localDiskAdvice(dirname(path))}`,
  );
}

function lockOrNull(path: string, open: (path: string) => Connection): Disposable | null {
  const db = open(path);
  try {
    // A full disk has no space for a journal.
    db.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
    return { [Symbol.dispose]: () => void db.close() };
  } catch (error) {
    db.close();
    if (isBusy(error)) return null;
    throw LOCK_FAILURES.includes(sqliteCodeOf(error) ?? (error as { code?: unknown }).code)
      ? noLocksError(path)
      : error;
  }
}

/**
 * Takes the lock, retrying until it is free.
 * @param onBusy is called after each failed attempt, and may throw to give up.
 * @throws MtError INTERRUPTED, PERMISSION; SQLite's error
 */
export async function waitForLock(
  path: string,
  { signal, onBusy }: { signal?: AbortSignal; onBusy?: (attempts: number) => unknown } = {},
): Promise<Disposable> {
  for (let attempts = 1; !signal?.aborted; attempts++) {
    const lock = attempts === 1 ? tryLock(path) : lockOrNull(path, openDatabase);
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
