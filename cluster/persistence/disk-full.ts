// Tells a full disk from a failing one. SQLite names only ENOSPC as such: it reports a quota, and no room for the WAL's index, as I/O errors,
// and the binding does not pass errno on.

import { closeSync, constants, fstatSync, ftruncateSync, openSync, writeSync } from 'node:fs';
import Database from 'better-sqlite3';
import { isMtError } from '../../codec/errors.ts';
import { errnoOf, isOutOfSpace } from '../../codec/system/base/errno.ts';

/** More than one page of SQLite, and more than the slack in a file's last block. */
const PROBE = Buffer.alloc(128 * 1024);
const NO_ROOM: ReadonlySet<unknown> = new Set(['EFBIG', 'SQLITE_IOERR_SHMSIZE']);
/** The databases whose last probe found no room. */
const fullDatabases = new Set<string>();

/**
 * The only write error that a tracker survives. Every other one ends the process (scenario 37).
 * @param databasePath the database that was written, if this process may write to it.
 */
export function isDiskFull(error: unknown, databasePath?: string): boolean {
  if (isMtError(error, 'DISK_FULL') || isOutOfSpace(error) || NO_ROOM.has(errnoOf(error))) return true;
  const isWrite = error instanceof Database.SqliteError && error.code === 'SQLITE_IOERR_WRITE';
  if (!isWrite || databasePath === undefined) return false;
  const failure = tryToGrow(`${databasePath}-wal`);
  // A full disk is tried many times a second, so room may come back between a write and its probe.
  const wasFull = fullDatabases.delete(databasePath);
  if (failure === null) return wasFull;
  if (isDiskFull(failure)) fullDatabases.add(databasePath);
  return fullDatabases.has(databasePath);
}

/** Repeats the write to learn its errno. SQLite ignores bytes behind a WAL's last frame, and holds no lock on that file. @returns its error, or null. */
function tryToGrow(walPath: string): unknown {
  let fd: number | undefined;
  let size = 0;
  try {
    fd = openSync(walPath, constants.O_WRONLY | constants.O_CREAT, 0o600);
    ({ size } = fstatSync(fd));
    for (let at = 0; at < PROBE.length; ) at += writeSync(fd, PROBE, at, PROBE.length - at, size + at);
    return null;
  } catch (error) {
    return error;
  } finally {
    if (fd !== undefined) {
      if (fstatSync(fd).size > size) ftruncateSync(fd, size);
      closeSync(fd);
    }
  }
}
