// A private directory that one process at a time may use. Both daemons and the gateway keep their data in one.

import { closeSync, openSync } from 'node:fs';
import Database from 'better-sqlite3';
import { explainOldSystem } from '../system/base/libraries.ts';
import { isOpenToOthers, makePrivateDirectory, makePrivateFile } from '../system/files/private.ts';
import { tryLock } from '../system/files/process-lock.ts';
import { claimDirectory, inUseElsewhereError } from '../system/process/directory-claim.ts';

/**
 * Creates the directory (0700) and these files (0600) if needed, takes the lock and records the claim.
 * @param files the paths of the database and of `lock.sqlite`. SQLite gives its auxiliary files the database's mode.
 * @returns a function that releases the lock, or null if another process of this computer holds it.
 * @throws the system's or SQLite's error; MtError if another computer uses the directory, its file system has no locks,
 * or the system's libraries are too old.
 */
export function lockPrivateDir(
  dir: string,
  files: { readonly store: string; readonly lock: string },
): (() => void) | null {
  makePrivateDirectory(dir);
  touchPrivate(files.store);
  touchPrivate(files.lock);
  const lock = tryLock(files.lock, openLock);
  if (lock === null) {
    const elsewhere = inUseElsewhereError(dir, { isLocked: true });
    if (elsewhere) throw elsewhere;
    return null;
  }

  using held = new DisposableStack();
  held.use(lock);
  const endClaim = claimDirectory(dir);
  if (endClaim === null) return null;
  held.defer(endClaim);
  const kept = held.move();
  return () => kept.dispose();
}

/** Opens the lock's database. This is a daemon's first use of SQLite, and so loads the addon. */
function openLock(path: string): Database.Database {
  try {
    return new Database(path, { timeout: 0 });
  } catch (error) {
    throw explainOldSystem(error) ?? error;
  }
}

/** Creates the file with its private mode, before anything is written to it. */
function touchPrivate(path: string): void {
  closeSync(openSync(path, 'a', 0o600));
  if (isOpenToOthers(path)) makePrivateFile(path);
}
