// Opens the daemon's SQLite database, and handles durability and migrations. The other files in this directory each own
// a table.
import assert from 'node:assert';
import { open } from 'node:fs/promises';
import Database from 'better-sqlite3';
import { MtError } from '../../codec/errors.ts';
import { mayBeRemote } from '../../codec/system/disks.ts';
import { FULL_SYNC } from '../../codec/system/durable.ts';
import { readOwnFile } from '../../codec/system/own-files.ts';

export type Sqlite = Database.Database;

/** The schema of schema.sql with all migrations. */
const SCHEMA_VERSION = 15;
/** PRAGMA synchronous = FULL, as SQLite answers it. */
const SYNCHRONOUS_FULL = 2;

/** Of each user of this daemon, logged in or not. */
const USERS_TABLES = ['shares', 'earlier_copies', 'downloads', 'folders'] as const;

/** Migrations from version n to n + 1, at index n - 1. */
const MIGRATIONS: readonly string[] = [
  // Scrubbing. scrubbed_at: when all of the file was last read and compared (Unix ms; 0: not since it was shared);
  // scrub_next: the piece at which an unfinished round goes on; rotten: bitfield of pieces found damaged, null: none.
  `ALTER TABLE shares ADD COLUMN scrubbed_at INTEGER NOT NULL DEFAULT 0;
   ALTER TABLE shares ADD COLUMN scrub_next INTEGER NOT NULL DEFAULT 0;
   ALTER TABLE shares ADD COLUMN rotten BLOB;`,
  // Directories. tree: of a shared directory, its document and what each file is on this disk (tree/tree-index.ts); null: a file.
  // watches: directories of which a user shares what appears in them, until told otherwise.
  `ALTER TABLE shares ADD COLUMN tree BLOB;
   CREATE TABLE watches (
     user_id  TEXT NOT NULL,    -- who shares
     path     TEXT NOT NULL,    -- absolute, symlinks resolved
     group_id TEXT NOT NULL,    -- in which group
     added_at INTEGER NOT NULL, -- Unix ms
     PRIMARY KEY (user_id, path, group_id)
   ) STRICT;`,
  // Which directory is watched, whatever others put at its path. Decimal; null: from before this was noted.
  'ALTER TABLE watches ADD COLUMN inode TEXT;',
  // Versions. downloads.version: which one of the file; is_earlier: 1 when there was a newer one, 2 when the file was removed; bytes_fetched: content that came from peers, the rest was here.
  // outbox.manifest_hash: of the content that a command is about, when that is not what the share of that name has; null: it is.
  `ALTER TABLE downloads ADD COLUMN version INTEGER NOT NULL DEFAULT 1;
   ALTER TABLE downloads ADD COLUMN is_earlier INTEGER NOT NULL DEFAULT 0;
   ALTER TABLE downloads ADD COLUMN bytes_fetched INTEGER NOT NULL DEFAULT 0;
   ALTER TABLE outbox ADD COLUMN manifest_hash BLOB;
   CREATE TABLE earlier_copies (
     user_id       TEXT NOT NULL,    -- who shares it
     group_id      TEXT NOT NULL,    -- in which group
     file_name     TEXT NOT NULL,    -- under which name, in NFC
     manifest_hash BLOB NOT NULL,    -- SHA-256: which version
     path          TEXT NOT NULL,    -- absolute, symlinks resolved
     inode         TEXT NOT NULL,    -- decimal; with size and mtime it tells whether it is what was hashed
     size_bytes    INTEGER NOT NULL, -- of the whole content
     mtime_ns      TEXT NOT NULL,    -- decimal Unix ns
     tree          BLOB,             -- of a directory: tree/tree-index.ts
     manifest      BLOB NOT NULL,    -- codec/manifest.ts
     added_at      INTEGER NOT NULL, -- Unix ms
     PRIMARY KEY (user_id, group_id, file_name, manifest_hash)
   ) STRICT;`,
  // Keepers. kept: 1 when a keeper fetched it, and may take it away again; downloads.is_kept: 1 when a keeper wants it.
  `ALTER TABLE shares ADD COLUMN kept INTEGER NOT NULL DEFAULT 0;
   ALTER TABLE earlier_copies ADD COLUMN kept INTEGER NOT NULL DEFAULT 0;
   ALTER TABLE downloads ADD COLUMN is_kept INTEGER NOT NULL DEFAULT 0;
   CREATE TABLE keeps (
     user_id    TEXT NOT NULL,    -- whose daemon keeps it
     group_id   TEXT NOT NULL,    -- what is kept
     path       TEXT NOT NULL,    -- where: absolute, symlinks resolved
     inode      TEXT NOT NULL,    -- decimal: which directory that is
     room_bytes INTEGER,          -- it takes no more; null: as much as there is
     copies     INTEGER,          -- only files that fewer others keep; null: all
     versions   INTEGER NOT NULL, -- earlier versions of each file that are kept however old
     added_at   INTEGER NOT NULL, -- Unix ms
     PRIMARY KEY (user_id, group_id)
   ) STRICT;`,
  // Files of watched directories that were shared until somebody stopped that or removed them: as they are, they are not shared again.
  `CREATE TABLE ended_shares (
     user_id    TEXT NOT NULL,    -- who shared it
     directory  TEXT NOT NULL,    -- which is watched
     group_id   TEXT NOT NULL,    -- for this group
     name       TEXT NOT NULL,    -- in the directory
     inode      TEXT NOT NULL,    -- decimal; with size and mtime it tells whether it is still the same
     size_bytes INTEGER NOT NULL,
     mtime_ns   TEXT NOT NULL,    -- decimal Unix ns
     PRIMARY KEY (user_id, directory, group_id, name),
     FOREIGN KEY (user_id, directory, group_id) REFERENCES watches (user_id, path, group_id) ON DELETE CASCADE
   ) STRICT;`,
  // For which group that is: another one may get its name. Unix ms, as the trackers tell it; null: they did not yet.
  `ALTER TABLE watches ADD COLUMN group_made_at INTEGER;
   ALTER TABLE keeps ADD COLUMN group_made_at INTEGER;
   ALTER TABLE shares ADD COLUMN group_made_at INTEGER;`,
  // Shares whose file is no longer under its name in a watched directory. A new share of that name takes its row away.
  `CREATE TABLE left_names (
     user_id   TEXT NOT NULL, -- who shares it
     group_id  TEXT NOT NULL, -- in which group
     file_name TEXT NOT NULL, -- under which name
     directory TEXT NOT NULL, -- in which it lay, and which is watched
     new_name  TEXT,          -- that its content got there: the old one is to be removed from the group; null: none, or that is done
     PRIMARY KEY (user_id, group_id, file_name),
     FOREIGN KEY (user_id, group_id, file_name) REFERENCES shares (user_id, group_id, file_name) ON DELETE CASCADE,
     FOREIGN KEY (user_id, directory, group_id) REFERENCES watches (user_id, path, group_id) ON DELETE CASCADE
   ) STRICT;`,
  // A download asks whether its content is here under another name.
  `CREATE INDEX shares_by_content ON shares (user_id, group_id, manifest_hash);
   CREATE INDEX earlier_copies_by_content ON earlier_copies (user_id, group_id, manifest_hash);`,
  // 1: with its subdirectories. Who began to watch a directory before there was that did not mean to share them.
  'ALTER TABLE watches ADD COLUMN is_deep INTEGER NOT NULL DEFAULT 0;',
  // Subdirectories of a team's folder as they were last seen: after a restart they tell a deleted file from a disk that is not mounted.
  `CREATE TABLE seen_directories (
     user_id   TEXT NOT NULL,    -- who watches
     group_id  TEXT NOT NULL,    -- for this group
     directory TEXT NOT NULL,    -- the watched one
     path      TEXT NOT NULL,    -- below it, with / between the names
     inode     TEXT NOT NULL,    -- decimal
     is_apart  INTEGER NOT NULL, -- 1: on another disk than the watched one
     PRIMARY KEY (user_id, group_id, directory, path),
     FOREIGN KEY (user_id, directory, group_id) REFERENCES watches (user_id, path, group_id) ON DELETE CASCADE
   ) STRICT, WITHOUT ROWID;`,
  // 1: the trackers were asked to make it the newest version, and nobody heard their answer: it may be an edit that only this disk has.
  'ALTER TABLE earlier_copies ADD COLUMN unanswered INTEGER NOT NULL DEFAULT 0;',
  // Folders. Each has a database of its own for its trees (folder/store/folder-db.ts).
  `CREATE TABLE folders (
     id       TEXT PRIMARY KEY, -- names its marker and its database
     user_id  TEXT NOT NULL,    -- whose folder
     group_id TEXT NOT NULL,    -- of which group
     path     TEXT NOT NULL,    -- absolute, symlinks resolved
     inode    TEXT NOT NULL,    -- decimal: which directory that is
     settings TEXT NOT NULL,    -- JSON: folder/store/folder-records.ts
     UNIQUE (user_id, group_id, path)
   ) STRICT;`,
  // Watches and keeps become folders, both on one path a two-way folder. folder/import.ts takes over their shares and stopped_files.
  `INSERT OR IGNORE INTO folders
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
   DROP TABLE seen_directories;
   DROP TABLE left_names;
   DROP TABLE ended_shares;
   DROP TABLE watches;
   DROP TABLE keeps;`,
];

/**
 * Opens the store, making it when it is not there. Every write is durable when it returns.
 * @param path of the SQLite file; its directory exists and is private to this user.
 * @throws MtError INTERNAL when the file is of a newer version of this program.
 */
export function openStore(path: string): Sqlite {
  const db = new Database(path);
  try {
    // WAL shares its index through a mapped file, which network file systems do not support. Locked exclusively, it uses the heap.
    if (mayBeRemote(path)) db.pragma('locking_mode = EXCLUSIVE');
    db.pragma('journal_mode = WAL');
    db.pragma('foreign_keys = ON');
    db.pragma(FULL_SYNC);
    setDurable(db);
    migrate(db);
    // WAL may fall back to NORMAL with the first write of a new file: set again, and believe only what is read back.
    setDurable(db);
    assert.strictEqual(db.pragma('synchronous', { simple: true }), SYNCHRONOUS_FULL, 'synchronous=FULL');
    assert.strictEqual(db.pragma('journal_mode', { simple: true }), 'wal', 'journal_mode=WAL');
    return db;
  } catch (error) {
    db.close();
    throw error;
  }
}

/**
 * Runs `work` without an fsync. Its writes survive kill -9 at once, and a power loss after the next durable write or
 * `syncStore`.
 */
export function withoutFsync<T>(db: Sqlite, work: () => T): T {
  if (db.inTransaction) return work(); // which waits or not
  db.pragma('synchronous = NORMAL');
  try {
    return work();
  } finally {
    setDurable(db);
  }
}

/** Makes all earlier writes durable. The fsync runs in the thread pool. */
export async function syncStore(db: Sqlite): Promise<void> {
  const wal = await open(`${db.name}-wal`, 'r+');
  try {
    await wal.datasync();
  } finally {
    await wal.close();
  }
}

function setDurable(db: Sqlite): void {
  db.pragma('synchronous = FULL');
}

function migrate(db: Sqlite): void {
  const found = db.pragma('user_version', { simple: true }) as number;
  if (found > SCHEMA_VERSION) {
    throw new MtError(
      'INTERNAL',
      `The data directory belongs to a newer version of mt-peerd (format ${found}; this version knows ${SCHEMA_VERSION})`,
      'Start the newer version, or use another --data-dir.',
    );
  }
  db.transaction(() => {
    if (found === 0) db.exec(readOwnFile('daemon/schema.sql', new URL('./schema.sql', import.meta.url)).toString());
    for (let version = Math.max(found, 1); version < SCHEMA_VERSION; version++) db.exec(MIGRATIONS[version - 1]!);
    db.pragma(`user_version = ${SCHEMA_VERSION}`);
  }).immediate();
}

/** Whether nobody has shared, fetched, watched or kept anything here. */
export function isUnused(db: Sqlite): boolean {
  return USERS_TABLES.every((table) => db.prepare(`SELECT 1 FROM ${table} LIMIT 1`).get() === undefined);
}
