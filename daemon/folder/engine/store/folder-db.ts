// The SQLite file of one folder. It has a connection of its own, so that one transaction can stay open while the engine waits for the disk:
// no base is durable before the files that it describes.
import Database from 'better-sqlite3';
import { MtError } from '../../../../codec/errors.ts';
import { FULL_SYNC } from '../../../../codec/system/durable.ts';
import type { GroupSettings } from '../../../../codec/tree-rpc.ts';
import type { Sqlite } from '../../../store/store.ts';
import type { Base } from '../../core/entries.ts';

const SCHEMA_VERSION = 1;
const CACHE_KIB = 8_192;

/** Files of the group whose local entry differs from its base. */
export const CHANGED_HERE = `size IS NOT NULL AND base IS NOT NULL AND local IS NOT '='`;

const SCHEMA = `
  CREATE TABLE progress (value TEXT NOT NULL) STRICT; -- one row: Progress as JSON

  CREATE TABLE entries (
    parent   TEXT NOT NULL,    -- the path of its directory; '' at the top
    name     TEXT NOT NULL,    -- NFC
    state    TEXT NOT NULL,    -- RowState
    base     TEXT,             -- JSON: [local, remote]
    local    TEXT,             -- JSON; '=': as in the base
    remote   TEXT,             -- JSON; '=': as in the base
    marks    TEXT,             -- JSON
    problem  TEXT,             -- JSON
    woken    INTEGER,          -- 1: one statement set its state with many others, and left the following columns as they were
    inode    INTEGER,          -- of the base, else of the local entry
    base_id  INTEGER,          -- the entry id in the base
    held     INTEGER,          -- the first 48 bits of the hash that the trackers count on
    size     INTEGER,          -- bytes of the remote file; null: the group has no file here
    behind   INTEGER NOT NULL, -- 1: the disk lacks the group's state of this path
    conflict INTEGER,          -- 1: a local entry with the name of a conflict copy
    UNIQUE (parent, name)
  ) STRICT;
  -- The last two columns let a status count the pending rows without reading them.
  CREATE INDEX entries_by_state ON entries (state, parent, name, behind, size) WHERE state <> 'synced';
  CREATE INDEX entries_by_inode ON entries (inode) WHERE inode IS NOT NULL;
  CREATE INDEX entries_by_id ON entries (base_id) WHERE base_id IS NOT NULL;
  CREATE INDEX entries_by_content ON entries (held) WHERE held IS NOT NULL;
  CREATE INDEX entries_with_problem ON entries (parent, name) WHERE problem IS NOT NULL;
  CREATE INDEX entries_in_conflict ON entries (parent, name) WHERE conflict IS NOT NULL;
  CREATE INDEX entries_changed_here ON entries (parent, name) WHERE ${CHANGED_HERE};

  -- The files that this computer has deleted or overwritten within the guard's window.
  CREATE TABLE recent_changes (
    path     TEXT PRIMARY KEY,
    at       INTEGER NOT NULL, -- Unix ms
    revision INTEGER NOT NULL, -- of the group before the change
    shrinks  INTEGER NOT NULL  -- 1: a deletion that no later new file has made up for
  ) STRICT, WITHOUT ROWID;

  CREATE TABLE manifests (
    hash     BLOB PRIMARY KEY, -- SHA-256 of the manifest
    manifest BLOB NOT NULL,    -- codec/manifest.ts
    tree     BLOB,             -- of a bundle: its tree index
    uploaded INTEGER,          -- 1: the user shared it from this directory with upload_file
    claimed  INTEGER           -- 1: the trackers were told that the daemon has the content
  ) STRICT;

  -- Contents that came or went. Whether the daemon has them is decided when the trackers are told.
  CREATE TABLE claims (hash TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;

  CREATE TABLE archive (
    name        TEXT PRIMARY KEY, -- in .mt-kept/<group>/
    path        TEXT NOT NULL,    -- where it was in the folder
    hash        TEXT NOT NULL,    -- hex
    local       TEXT NOT NULL,    -- JSON: its stamp in the archive
    archived_at INTEGER NOT NULL, -- Unix ms
    verified    INTEGER NOT NULL, -- 1: hashed since it was archived
    fate        TEXT NOT NULL     -- ArchiveFate
  ) STRICT;
  CREATE INDEX archive_by_content ON archive (hash);
  CREATE INDEX archive_by_path ON archive (path);
  CREATE INDEX archive_by_age ON archive (archived_at);
  CREATE INDEX archive_unverified ON archive (name) WHERE verified = 0;
`;

/** What an applied commit changes in the base. A new version takes the revision of the commit as `began`. */
export type Effect =
  | { readonly path: string; readonly base: Base | null; readonly isNewVersion: boolean }
  | { readonly path: string; readonly from: string };

/** A commit that may have reached the trackers. It is stored before it is sent. */
export interface Intent {
  readonly next: number;
  readonly effects: readonly Effect[];
}

/** Where the background scrub is. Times are Unix ms. */
export interface ScrubCursor {
  /** Of the current pass, or else of the latest one. The interval counts from here. */
  beganAtMs: number;
  /** When the latest finished pass began; 0 if there was none. */
  previousAtMs: number;
  /** The last path that the current pass has read; null if none is under way. */
  after: string | null;
}

/** A file whose write bits were cleared because of a lock. */
export interface ProtectedFile {
  /** null: it has left its path, and is sought by its inode. */
  readonly path: string | null;
  readonly inode: string;
  /** The write bits that it had. */
  readonly bits: number;
}

/** A file of the group beside which an office program has a lock file. */
export interface OfficeDocument {
  readonly path: string;
  readonly lockFile: string;
  /** Tells this lock file from a later one. */
  readonly stamp: string;
  /** Unix ms at which the lock was last taken or renewed; 0: it is not held. */
  readonly lockedAtMs: number;
  /** A process was seen with the file open. */
  readonly wasOpen?: boolean;
  /** The program has crashed, or a person has ended the lock: this lock file counts no longer. */
  readonly isAbandoned?: boolean;
}

export interface Progress {
  /** Set with `mt sync --archive-limit`. */
  archiveLimitBytes?: number | undefined;
  /** Rises with every transaction that changes the base, in the marker first. 0: no marker was written yet. */
  generation: number;
  /** The cluster to which `revision` and the bases belong. */
  epoch: string | null;
  /** As in the change feed: it tells one membership of the user from the next. */
  joined?: number;
  /** The remote tree is complete as of this revision. 0: it is being loaded. */
  revision: number;
  settings: GroupSettings | null;
  /** As in `folderReportSchema`. */
  token: number;
  intent: Intent | null;
  applied: number;
  /** The mode and the applied revision that the trackers know. */
  reported: string;
  /** A safe first sync whose scan has not finished. `restored`: another program may still be copying files back. */
  firstScan: 'new' | 'restored' | null;
  /** The folder has ended and its directory is missing, so the trackers do not count its contents. */
  isWithdrawn?: true;
  /** Some of the waiting claims release files that have become ignored, and that still exist. */
  isIgnoring?: true;
  /** The user's choice. Without one, the guard is on in a team group. */
  isGuarded?: boolean;
  /** Unix ms: since when the guard has stopped publishing. */
  heldAtMs?: number;
  scrub?: ScrubCursor;
  /** The group's locks, by entry id. */
  locks?: Record<number, { readonly path: string; readonly holder: string }>;
  protected?: ProtectedFile[];
  documents?: OfficeDocument[];
}

export class FolderDb {
  readonly sql: Sqlite;
  /** Changes are stored by the next `commit`. */
  progress: Progress;
  #storedProgress: string;

  /** @param path of the file, or ':memory:' */
  constructor(path: string | Sqlite) {
    this.sql = typeof path === 'string' ? open(path) : path;
    const version = this.sql.pragma('user_version', { simple: true }) as number;
    if (version > SCHEMA_VERSION) {
      throw new MtError(
        'INTERNAL',
        `${this.sql.name} belongs to a newer version of mt-peerd`,
        'Start the newer version.',
      );
    }
    if (version === 0) this.#create();
    this.#storedProgress = this.sql.prepare('SELECT value FROM progress').pluck().get() as string;
    this.progress = JSON.parse(this.#storedProgress) as Progress;
  }

  /** Every write calls this first. The transaction lasts until `commit` or `rollback`. */
  begin(): void {
    if (!this.sql.inTransaction) this.sql.exec('BEGIN');
  }

  commit(): void {
    const progress = JSON.stringify(this.progress);
    if (progress !== this.#storedProgress) {
      this.begin();
      this.sql.prepare('UPDATE progress SET value = ?').run(progress);
    }
    if (this.sql.inTransaction) this.sql.exec('COMMIT');
    this.#storedProgress = progress;
  }

  rollback(): void {
    if (this.sql.inTransaction) this.sql.exec('ROLLBACK');
    this.progress = JSON.parse(this.#storedProgress) as Progress;
  }

  #create(): void {
    const progress: Progress = {
      generation: 0,
      epoch: null,
      revision: 0,
      settings: null,
      token: 0,
      intent: null,
      applied: 0,
      reported: '',
      firstScan: 'new',
    };
    this.sql.transaction(() => {
      this.sql.exec(SCHEMA);
      this.sql.prepare('INSERT INTO progress VALUES (?)').run(JSON.stringify(progress));
      this.sql.pragma(`user_version = ${SCHEMA_VERSION}`);
    })();
  }
}

function open(path: string): Sqlite {
  const sql = new Database(path);
  // Exclusive locking needs no shared memory, which a network file system may lack.
  for (const pragma of ['locking_mode = EXCLUSIVE', 'journal_mode = WAL', FULL_SYNC, `cache_size = -${CACHE_KIB}`]) {
    sql.pragma(pragma);
  }
  // The first write of a new WAL file lowers `synchronous`, so it is set after one.
  sql.pragma('application_id = 0x4d544644');
  sql.pragma('synchronous = FULL');
  // Statement journals are small, and in files they cost several system calls for each row.
  sql.pragma('temp_store = MEMORY');
  return sql;
}
