// Opens the daemon's SQLite database, and handles durability and migrations. The other files in this directory each own
// a table. The format is schema.sql followed by MIGRATIONS, and `user_version` is the schema version.

import assert from 'node:assert';
import { open } from 'node:fs/promises';
import Database from 'better-sqlite3';
import { newerDataError } from '../../../codec/causes/newer-data.ts';
import { MtError } from '../../../codec/errors.ts';
import { StatementCache } from '../../../codec/statement-cache.ts';
import { readOwnFile } from '../../../codec/system/base/own-files.ts';
import { mayBeRemote } from '../../../codec/system/files/disks.ts';
import { FULL_FSYNC_PRAGMA } from '../../../codec/system/files/durable.ts';
import { shrinkWhenIdle } from '../../../codec/system/process/idle-memory.ts';

export type Sqlite = Database.Database;
/** Returns the prepared statement for a text. */
export type Sql = <Row = unknown>(text: string) => Database.Statement<unknown[], Row>;

/** The schema version after schema.sql and all migrations. */
const SCHEMA_VERSION = 18;
/** The value that SQLite reports for PRAGMA synchronous = FULL. */
const SYNCHRONOUS_FULL = 2;

/** The tables that hold users' data, whether or not they are logged in. */
const USERS_TABLES = ['shares', 'earlier_copies', 'downloads', 'folders'] as const;

/** The migrations, by the version that each leads to from the one before. No release stored the versions in between. */
const MIGRATIONS: Readonly<Record<number, string>> = {
  // Scrubbing. scrubbed_at: the time of the last complete scrub (Unix ms; 0: never). scrub_next: the piece at which an
  // unfinished scrub resumes. The third column is a bitfield of corrupt pieces, or null.
  // Directories. tree: a shared directory's index (disk/tree/tree-index.ts), null for a file. watches: directories
  // whose new files are shared automatically.
  3: `ALTER TABLE shares ADD COLUMN scrubbed_at INTEGER NOT NULL DEFAULT 0;
   ALTER TABLE shares ADD COLUMN scrub_next INTEGER NOT NULL DEFAULT 0;
   ALTER TABLE shares ADD COLUMN rotten BLOB;
   ALTER TABLE shares ADD COLUMN tree BLOB;
   CREATE TABLE watches (
     user_id  TEXT NOT NULL,    -- who shares
     path     TEXT NOT NULL,    -- absolute, symlinks resolved
     group_id TEXT NOT NULL,    -- in which group
     added_at INTEGER NOT NULL, -- Unix ms
     PRIMARY KEY (user_id, path, group_id)
   ) STRICT;`,
  // Versions. downloads.is_earlier: 1 if a newer version existed, 2 if the file was removed. bytes_fetched: bytes from
  // peers, as opposed to local reuse. outbox.manifest_hash: the content that a command refers to, or null if it is that
  // of the share with that name.
  // Keepers. kept: 1 if a keeper fetched the file and may evict it. downloads.is_kept: 1 if a keeper requested it.
  // group_made_at: the group's creation time at the trackers (Unix ms, null until known), to detect a new group with
  // the same name. watches.inode: in decimal, to detect another directory at its path; null in older rows. is_deep: 1
  // to include subdirectories. Existing watches get 0, since their users did not choose to share them.
  // The indexes let a download find its content under another name. ended_shares: files in watched directories whose
  // share was stopped or removed. They are not shared again until they change.
  13: `ALTER TABLE downloads ADD COLUMN version INTEGER NOT NULL DEFAULT 1;
   ALTER TABLE downloads ADD COLUMN is_earlier INTEGER NOT NULL DEFAULT 0;
   ALTER TABLE downloads ADD COLUMN bytes_fetched INTEGER NOT NULL DEFAULT 0;
   ALTER TABLE downloads ADD COLUMN is_kept INTEGER NOT NULL DEFAULT 0;
   ALTER TABLE outbox ADD COLUMN manifest_hash BLOB;
   ALTER TABLE shares ADD COLUMN kept INTEGER NOT NULL DEFAULT 0;
   ALTER TABLE shares ADD COLUMN group_made_at INTEGER;
   ALTER TABLE watches ADD COLUMN inode TEXT;
   ALTER TABLE watches ADD COLUMN group_made_at INTEGER;
   ALTER TABLE watches ADD COLUMN is_deep INTEGER NOT NULL DEFAULT 0;
   CREATE TABLE earlier_copies (
     user_id       TEXT NOT NULL,    -- who shares it
     group_id      TEXT NOT NULL,    -- in which group
     file_name     TEXT NOT NULL,    -- under which name, in NFC
     manifest_hash BLOB NOT NULL,    -- SHA-256: which version
     path          TEXT NOT NULL,    -- absolute, symlinks resolved
     inode         TEXT NOT NULL,    -- decimal; with size and mtime, detects a change since hashing
     size_bytes    INTEGER NOT NULL, -- of the whole content
     mtime_ns      TEXT NOT NULL,    -- decimal Unix ns
     tree          BLOB,             -- of a directory: tree/tree-index.ts
     manifest      BLOB NOT NULL,    -- codec/content/manifest.ts
     added_at      INTEGER NOT NULL, -- Unix ms
     kept          INTEGER NOT NULL DEFAULT 0,
     -- 1 if the copy was sent for publishing as the newest version but no response arrived. It may be an edit that
     -- exists only on this disk.
     unanswered    INTEGER NOT NULL DEFAULT 0,
     PRIMARY KEY (user_id, group_id, file_name, manifest_hash)
   ) STRICT;
   CREATE INDEX shares_by_content ON shares (user_id, group_id, manifest_hash);
   CREATE INDEX earlier_copies_by_content ON earlier_copies (user_id, group_id, manifest_hash);
   CREATE TABLE keeps (
     user_id    TEXT NOT NULL,    -- whose daemon keeps it
     group_id   TEXT NOT NULL,    -- what is kept
     path       TEXT NOT NULL,    -- where: absolute, symlinks resolved
     inode      TEXT NOT NULL,    -- decimal: identifies the directory
     room_bytes INTEGER,          -- the quota; null: unlimited
     copies     INTEGER,          -- only files that fewer others keep; null: all
     versions   INTEGER NOT NULL, -- earlier versions of each file that are kept however old
     added_at   INTEGER NOT NULL, -- Unix ms
     group_made_at INTEGER,
     PRIMARY KEY (user_id, group_id)
   ) STRICT;
   CREATE TABLE ended_shares (
     user_id    TEXT NOT NULL,    -- who shared it
     directory  TEXT NOT NULL,    -- the watched directory
     group_id   TEXT NOT NULL,    -- for this group
     name       TEXT NOT NULL,    -- in the directory
     inode      TEXT NOT NULL,    -- decimal; with size and mtime, detects a change
     size_bytes INTEGER NOT NULL,
     mtime_ns   TEXT NOT NULL,    -- decimal Unix ns
     PRIMARY KEY (user_id, directory, group_id, name),
     FOREIGN KEY (user_id, directory, group_id) REFERENCES watches (user_id, path, group_id) ON DELETE CASCADE
   ) STRICT;`,
  // Folders. Each has a database of its own for its trees (folder/engine/database/folder-db.ts).
  // Watches and keeps become folders, both on one path a two-way folder. commands/import.ts takes over their shares
  // and stopped_files. Two of the dropped tables exist only if 0.2.0 wrote the file.
  15: `CREATE TABLE folders (
     id       TEXT PRIMARY KEY, -- names its marker and its database
     user_id  TEXT NOT NULL,    -- whose folder
     group_id TEXT NOT NULL,    -- of which group
     path     TEXT NOT NULL,    -- absolute, symlinks resolved
     inode    TEXT NOT NULL,    -- decimal: identifies the directory
     settings TEXT NOT NULL,    -- JSON: folder-records.ts
     UNIQUE (user_id, group_id, path)
   ) STRICT;
   INSERT OR IGNORE INTO folders
     SELECT lower(hex(randomblob(16))), k.user_id, k.group_id, k.path, k.inode, json_object(
       'mode', iif(w.path IS NULL, 'receive', 'two-way'),
       'isDeep', json(iif(w.is_deep = 0, 'false', 'true')),
       'groupMadeAt', coalesce(k.group_made_at, w.group_made_at),
       'keep', json_object('roomBytes', room_bytes, 'copies', copies, 'versions', versions),
       'isUpgraded', json('true'))
     FROM keeps k LEFT JOIN watches w ON (w.user_id, w.group_id, w.path) = (k.user_id, k.group_id, k.path)
       AND coalesce(w.group_made_at = k.group_made_at, TRUE);
   INSERT OR IGNORE INTO folders
     SELECT lower(hex(randomblob(16))), user_id, group_id, path, coalesce(inode, '0'),
       json_object('mode', 'send', 'isDeep', json(iif(is_deep, 'true', 'false')), 'groupMadeAt', group_made_at)
     FROM watches ORDER BY added_at;
   CREATE TABLE stopped_files (
     folder_id TEXT NOT NULL REFERENCES folders (id) ON DELETE CASCADE,
     path      TEXT NOT NULL,    -- in the folder, as the disk spells it
     size      INTEGER NOT NULL, -- bytes
     mtime     TEXT NOT NULL     -- decimal Unix ns; '0': a directory
   ) STRICT;
   INSERT INTO stopped_files SELECT id, name, size_bytes, mtime_ns
     FROM ended_shares e JOIN folders f ON (f.user_id, f.group_id, f.path) = (e.user_id, e.group_id, e.directory);
   DROP TABLE IF EXISTS seen_directories;
   DROP TABLE IF EXISTS left_names;
   DROP TABLE ended_shares;
   DROP TABLE watches;
   DROP TABLE keeps;`,
  // What downloads have written where. downloads.placement: JSON, see download-table.ts.
  16: `ALTER TABLE downloads ADD COLUMN placement TEXT NOT NULL DEFAULT '{}';
   CREATE TABLE destinations (
     path       TEXT NOT NULL,    -- absolute, symlinks resolved
     kind       TEXT NOT NULL,    -- snapshot, subdirectory or file
     source     TEXT NOT NULL,    -- the subdirectory's path or the file's name; '' for a snapshot
     group_id   TEXT NOT NULL,    -- of which group
     checked_at INTEGER NOT NULL, -- Unix ms: when the path was last written or looked for
     misses     INTEGER NOT NULL, -- checks in a row that did not find the path
     written    TEXT NOT NULL,    -- JSON: destination-table.ts
     PRIMARY KEY (path, kind, source, group_id)
   ) STRICT;
   CREATE INDEX destinations_by_check ON destinations (checked_at);`,
  // Other paths of a shared content. The triggers end them with their share or earlier copy, however that ends.
  17: `CREATE TABLE spare_copies (
     user_id       TEXT NOT NULL,    -- who shares it
     group_id      TEXT NOT NULL,    -- in which group
     file_name     TEXT NOT NULL,    -- under which name
     manifest_hash BLOB NOT NULL,    -- SHA-256: which version
     path          TEXT NOT NULL,    -- absolute, symlinks resolved
     inode         TEXT NOT NULL,    -- decimal; with the mtime, detects a change since hashing
     mtime_ns      TEXT NOT NULL,    -- decimal Unix ns
     tree          BLOB,             -- of a directory: tree/tree-index.ts
     corrupt       BLOB,             -- a bitfield of corrupt pieces, or null
     scrubbed_at   INTEGER NOT NULL, -- Unix ms: when it was last verified
     PRIMARY KEY (user_id, group_id, file_name, path)
   ) STRICT;
   CREATE TRIGGER share_ended AFTER DELETE ON shares BEGIN ${dropUnusedSpares('OLD')} END;
   CREATE TRIGGER share_replaced AFTER INSERT ON shares BEGIN ${dropUnusedSpares('NEW')} END;
   CREATE TRIGGER earlier_copy_ended AFTER DELETE ON earlier_copies BEGIN ${dropUnusedSpares('OLD')} END;`,
  // Reports of single copies. An earlier copy without a share may have been withdrawn by `stop_share`, so it is not
  // reported as held unless the trackers turn out to record it.
  18: `CREATE TABLE copy_reports (
     user_id       TEXT NOT NULL,    -- who shares it
     group_id      TEXT NOT NULL,    -- in which group
     file_name     TEXT NOT NULL,    -- under which name
     manifest_hash BLOB NOT NULL,    -- SHA-256: which version
     is_due        INTEGER NOT NULL, -- 1: it has changed since its last report
     is_away       INTEGER NOT NULL, -- 1: it was last reported as unreadable
     exclusion     TEXT,             -- why it is not reported as held (copy-report-table.ts); null: it is
     PRIMARY KEY (user_id, group_id, file_name, manifest_hash)
   ) STRICT, WITHOUT ROWID;
   INSERT INTO copy_reports SELECT user_id, group_id, file_name, manifest_hash, 0, 0, 'unverified' FROM earlier_copies
     WHERE NOT unanswered AND (user_id, group_id, file_name) NOT IN (SELECT user_id, group_id, file_name FROM shares);`,
};

/** Returns the body of version 17's triggers. */
function dropUnusedSpares(row: 'OLD' | 'NEW'): string {
  const ofFile = `user_id = ${row}.user_id AND group_id = ${row}.group_id AND file_name = ${row}.file_name`;
  return `DELETE FROM spare_copies WHERE ${ofFile} AND manifest_hash NOT IN (
    SELECT manifest_hash FROM shares WHERE ${ofFile} UNION SELECT manifest_hash FROM earlier_copies WHERE ${ofFile});`;
}

/**
 * Opens or creates the database. Every write is durable when it returns.
 * @param path the SQLite file, in an existing directory that is private to this user.
 * @throws MtError INTERNAL if a newer release wrote the file.
 */
export function openDaemonDatabase(path: string): Sqlite {
  return openDurably(path, migrate);
}

/** Opens a SQLite database in WAL mode with full fsync. @param prepare creates or migrates the schema. */
export function openDurably(path: string, prepare: (db: Sqlite) => void): Sqlite {
  const db = new Database(path);
  try {
    // WAL shares its index through a mapped file, which network file systems do not support. Locked exclusively, it
    // uses the heap.
    if (mayBeRemote(path)) db.pragma('locking_mode = EXCLUSIVE');
    db.pragma('journal_mode = WAL');
    db.pragma('foreign_keys = ON');
    shrinkWhenIdle(db);
    db.pragma(FULL_FSYNC_PRAGMA);
    setDurable(db);
    prepare(db);
    // In WAL mode, a new file's first write may reset this to NORMAL. Set it again, and verify it.
    setDurable(db);
    assert.strictEqual(db.pragma('synchronous', { simple: true }), SYNCHRONOUS_FULL, 'synchronous=FULL');
    assert.strictEqual(db.pragma('journal_mode', { simple: true }), 'wal', 'journal_mode=WAL');
    return db;
  } catch (error) {
    db.close();
    throw error;
  }
}

/** Returns a function that prepares each text once, at its first use. */
export function cachedStatements(db: Sqlite): Sql {
  const statements = new StatementCache((text) => db.prepare(text));
  return (text) => statements.get(text) as never;
}

/** The base of a table's class: its database, and the statements that it has prepared. */
export abstract class Table {
  protected readonly db: Sqlite;
  protected readonly sql: Sql;

  constructor(db: Sqlite) {
    this.db = db;
    this.sql = cachedStatements(db);
  }
}

/**
 * Runs `work` without an fsync. Its writes survive kill -9 at once, and a power loss after the next durable write or
 * `syncDatabase`.
 */
export function withoutFsync<T>(db: Sqlite, work: () => T): T {
  if (db.inTransaction) return work(); // the outer transaction decides about the fsync
  db.pragma('synchronous = NORMAL');
  try {
    return work();
  } finally {
    setDurable(db);
  }
}

/** The databases whose WAL may lack frames on the disk, because its flush has failed. */
const withFailedFlush = new WeakSet<Sqlite>();

/** Makes all earlier writes durable. The fsync runs in the thread pool. */
export async function syncDatabase(db: Sqlite): Promise<void> {
  await using wal = await open(`${db.name}-wal`, 'r+');
  await wal.datasync().catch((error: unknown) => {
    withFailedFlush.add(db);
    throw error;
  });
  if (!withFailedFlush.has(db)) return;
  // A later flush skips the frames that were not written. A checkpoint writes them again, to the database file.
  const isBusy = db.pragma('wal_checkpoint(TRUNCATE)', { simple: true }) !== 0;
  if (isBusy) throw Object.assign(new Error(`${db.name} could not be checkpointed`), { code: 'EBUSY' });
  withFailedFlush.delete(db);
}

function setDurable(db: Sqlite): void {
  db.pragma('synchronous = FULL');
}

function migrate(db: Sqlite): void {
  const found = db.pragma('user_version', { simple: true }) as number;
  if (found > SCHEMA_VERSION) throw newerDataError('INTERNAL', db.name);
  if (found > 1 && !(found in MIGRATIONS)) throw new MtError('INTERNAL', `An unreleased build wrote ${db.name}`);
  db.transaction(() => {
    if (found === 0) db.exec(readOwnFile('daemon/schema.sql', new URL('./schema.sql', import.meta.url)).toString());
    for (const [version, sql] of Object.entries(MIGRATIONS)) if (Number(version) > found) db.exec(sql);
    db.pragma(`user_version = ${SCHEMA_VERSION}`);
  }).immediate();
}

/** Reports whether this database has no shares, downloads or folders. */
export function hasNoUserData(db: Sqlite): boolean {
  return USERS_TABLES.every((table) => db.prepare(`SELECT 1 FROM ${table} LIMIT 1`).get() === undefined);
}
