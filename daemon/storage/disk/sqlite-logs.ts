// Recognises a SQLite database whose latest changes are in a log beside it. Its own bytes then look unchanged, and
// SQLite would apply the log to whatever replaced it.

import { constants, readSync } from 'node:fs';
import { orNull } from '../../../codec/or-null.ts';
import { openDescriptor } from '../../../codec/system/base/descriptor.ts';

// From SQLite's "Database File Format". An encrypted database has no such header, but its logs have theirs.
const SQLITE_HEADER = 'SQLite format 3\0';
const LOG_MAGIC = { '-journal': '\xd9\xd5\x05\xf9\x20\xa1\x63\xd7', '-wal': '\x37\x7f\x06' };

/** The endings of the files that belong to a database. */
export const SIDECAR_ENDINGS = ['-wal', '-journal', '-shm'];

/** Reports whether the file is a database with a non-empty log. @param counts selects the logs by their endings. */
export function hasDatabaseLog(path: string, counts: (ending: string) => boolean = () => true): boolean {
  return Object.entries(LOG_MAGIC).some(([ending, magic]) => {
    const log = counts(ending) ? headOf(path + ending, magic.length) : '';
    const header = log && headOf(path, SQLITE_HEADER.length);
    return header === SQLITE_HEADER || (header !== '' && log === magic);
  });
}

/** Returns a file's first bytes in Latin-1; '' if it cannot be read. */
export function headOf(path: string, size: number): string {
  const read = (): string => {
    using file = openDescriptor(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const head = Buffer.alloc(size);
    return head.toString('latin1', 0, readSync(file.fd, head, 0, size, 0));
  };
  return orNull(read) ?? '';
}
