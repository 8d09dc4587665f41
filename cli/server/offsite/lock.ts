// One process at a time works in a directory. The lock is SQLite's file lock, which the system releases when its holder dies.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MtError } from '../../../codec/errors.ts';
import { fileError } from '../../../codec/system/files/file-error.ts';
import { makePrivateDirectory } from '../../../codec/system/files/private.ts';
import { openDatabase, SQLITE_BUSY, SQLITE_FULL, sqliteCodeOf } from './sqlite.ts';

const LOCK_FILE = 'lock.sqlite';
const SCRATCH_PREFIX = 'scratch-';
const RETRY_MS = 250;

export interface Caller {
  readonly signal: AbortSignal;
  /** Tells a person what is going on. */
  note(sentence: string): void;
}

/** @param work gets an empty, private directory, which is deleted afterwards. @throws MtError */
export async function withLock<T>(
  directory: string,
  { signal, note }: Caller,
  work: (scratch: string) => Promise<T>,
): Promise<T> {
  const clean = (): void => {
    for (const name of readdirSync(directory).filter((one) => one.startsWith(SCRATCH_PREFIX)))
      rmSync(join(directory, name), { recursive: true, force: true, maxRetries: 3 });
  };
  try {
    makePrivateDirectory(directory);
    using db = openDatabase(join(directory, LOCK_FILE));
    for (let count = 0; isBusy(() => db.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE')); count++) {
      if (count === 1) note('Waiting for the mt offsite that is already running.');
      await sleep(RETRY_MS);
      if (signal.aborted) throw new MtError('INTERRUPTED', 'Interrupted');
    }
    clean();
    try {
      return await work(mkdtempSync(join(directory, SCRATCH_PREFIX)));
    } finally {
      clean();
    }
  } catch (error) {
    throw explainDiskError(error, directory);
  }
}

export function isLocked(directory: string): boolean {
  using db = openDatabase(join(directory, LOCK_FILE));
  return isBusy(() => db.exec('PRAGMA schema_version'));
}

/** Any other error stays as it is. */
export function explainDiskError(error: unknown, directory: string): unknown {
  if (sqliteCodeOf(error) === SQLITE_FULL) return fileError({ code: 'ENOSPC' }, `${directory} cannot be written`);
  const { syscall, path = directory } = error as NodeJS.ErrnoException;
  return syscall ? fileError(error, `${path} cannot be used`) : error;
}

function isBusy(attempt: () => void): boolean {
  try {
    attempt();
    return false;
  } catch (error) {
    if (sqliteCodeOf(error) === SQLITE_BUSY) return true;
    throw error;
  }
}
