// The SQLite file of one folder. It has a connection of its own, so that one transaction can stay open while the engine waits for the disk:
// no base is durable before the files that it describes.

import { existsSync } from 'node:fs';
import Database, { type Statement } from 'better-sqlite3';
import { FULL_SYNC } from '../../../../codec/system/files/durable.ts';
import type { Cursor, DirectoryMove, GroupSettings } from '../../../../codec/tracker/tree-rpc.ts';
import type { Sqlite } from '../../../storage/database/store.ts';
import type { Base, Local } from '../../core/entries.ts';
import type { OwnSelection } from '../../core/selection.ts';
import type { KeptRules } from '../../rules/kept-rules.ts';
import { knownVersionOf, migrate } from './schema.ts';

const CACHE_KIB = 8_192;

/** What an applied commit changes in the base. A new version takes the revision of the commit as `began`. */
export type Effect = (
  | { readonly path: string; readonly base: Base | null; readonly isNewVersion: boolean }
  | { readonly path: string; readonly from: string }
) & {
  /** The directories that the trackers create for the step. */
  readonly parents?: readonly { path: string; local: Local }[];
};

/** A commit that may have reached the trackers. It is stored before it is sent. */
export interface Intent {
  readonly next: number;
  readonly effects: readonly Effect[];
  /** Those of its paths whose sharing the user has ended since it was sent. */
  readonly stopped?: readonly string[];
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
  /** By which it is found on a disk that has renumbered its inodes. */
  readonly birth?: string;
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
  /** A process was seen with the file open, or the lock file is of a program whose handles are visible. */
  readonly wasOpen?: boolean;
  /** The program has crashed, or a person has ended the lock: this lock file counts no longer. */
  readonly isAbandoned?: boolean;
}

interface Anchor {
  readonly from: string;
  to: string;
  /** Of a freed file whose id is from another log, which may have given that id to another entry. */
  readonly content?: string;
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
  /** Unix ms at which the trackers made the latest revision that was read completely. Trackers before log rules 4 do not say. */
  revisionAtMs?: number | undefined;
  /** The remote tree has nothing of a later revision: no page of the feed, and no effect of a commit. */
  isRemoteExact?: true;
  /** The remote tree is exact but for this folder's move of a directory, which the feed is still to tell. */
  ownMove?: DirectoryMove;
  settings: GroupSettings | null;
  /** As in `folderReportSchema`. */
  token: number;
  intent: Intent | null;
  /** The effects of a commit that was unanswered at a rejoin, until the remote tree is loaded. */
  inDoubt?: readonly Effect[];
  applied: number;
  /** The mode, the applied revision and the state that the trackers know. */
  reported: string;
  /** A safe first sync whose scan has not finished. `restored`: another program may still be copying files back. */
  firstScan: 'new' | 'restored' | null;
  /** That scan ran while the folder was ended, and so left out the entries without a base. */
  isFirstScanOwed?: true;
  /** The folder has ended and its directory is missing, so the trackers do not count its contents. */
  isWithdrawn?: true;
  /** Only of an arrived folder: its user has changed something in it. */
  hasPublished?: true;
  /** Identifies the log from which the remote tree came. Present exactly when the trackers follow log rules 4. */
  cursor?: Cursor | undefined;
  /** The trackers have forgotten commits of this folder, so the group is to be treated as after a recovery. */
  isForgotten?: true;
  /** The trackers may count copies that this folder gave up in commits that they have forgotten. */
  hasStaleClaims?: true;
  /** The pending claims correct trackers that went back in time. They may have forgotten other holders too, so no release says "gone". */
  isCorrectingClaims?: true;
  /** The inode and birth time of the root when it last had the marker. */
  root?: string;
  /** By their names in the archive, the paths of the files that are being evicted. A crash may have left them in either place. */
  evicting?: Record<string, string>;
  /** Unix ms at which the newest version was archived that a limit has removed. Earlier changes may not be undone from here. */
  undoSinceMs?: number;
  /** Unix ms at which the folder's marker was made. Its archive may lack what was replaced before. */
  archiveSinceMs?: number;
  /** The revision of the group's latest purge. */
  purged?: number | undefined;
  /** Unix ms, by this computer's clock, at which the folder learned of it, or continued in a copy of its directory. */
  purgeSeenAtMs?: number;
  /** That purge may be later than the trackers' answers about the files that the group has lost. */
  isPurgedSinceLoss?: true;
  /** The purge after which the archive and the staging area were last found clean. Absent once a file has been archived since. */
  cleanAfter?: number;
  /** The user's choice. Without one, the guard is on in a team group. */
  isGuarded?: boolean;
  /** Unix ms: since when the guard has stopped publishing. */
  heldAtMs?: number;
  /** The `!` rules that were last in force, without the `!`: the group's, and this computer's. Before 0.5.0, the first list had both. */
  negations?: string[];
  localNegations?: string[];
  /** The key of the rules by which the private marks were last revised. */
  rulesOfMarks?: string;
  /** Unix ms at which the marks were last checked for absent entries. */
  marksSweptAtMs?: number;
  /** The group's earlier rules, until a full scan has finished. */
  formerRules?: (readonly string[])[];
  /** The group's `!` rules that were typed on this computer, and the directive if `--gitignore off` was, until they have taken effect. */
  typedLifts?: string[];
  /** The .gitignore files have counted as rules, and this computer's user has not ended that. */
  hasUsedGitignore?: true;
  keptRules?: KeptRules;
  /** By hash; see lost-in-archive.ts. `isLost`: the trackers were asked, and do not know it. */
  lostInArchive?: Record<string, { readonly path: string; isLost: boolean }>;
  /** `settings` are from a log that the trackers have left, and have not been compared with the present ones. */
  hasOlderLogSettings?: true;
  scrub?: ScrubCursor;
  /** The group's locks, by entry id. */
  locks?: Record<number, { readonly path: string; readonly holder: string }>;
  /** It overrides that of the folder's record, because it follows the group's moves. */
  selection?: OwnSelection;
  /** While the remote tree is being updated: by entry id, the old and the latest path of each entry that the selection depends on. */
  anchors?: Record<number, Anchor>;
  /** The ids of the replaced entries that the trackers have not been told of (replacements.ts). */
  replaced?: number[];
  /** The inodes and birth times of the root and the private directories, at the start of the last full scan. */
  diskIdentity?: { readonly inodes: string; readonly births: string };
  /** The bases may still have the inodes of an earlier mount, or the inodes and birth times of another disk. */
  staleIdentities?: 'renumbered' | 'copied';
  /** The inode, size and mtime of each file whose flush has failed (flushes.ts). */
  failedFlushes?: string[];
  protected?: ProtectedFile[];
  documents?: OfficeDocument[];
}

const FIRST_PROGRESS: Progress = {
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

export class FolderDb {
  readonly sql: Sqlite;
  /** Changes are stored by the next `commit`. */
  progress: Progress;
  #storedProgress: string;
  readonly #storeProgress: Statement<[string]>;

  /** @param path of the file, or ':memory:' */
  constructor(path: string | Sqlite) {
    this.sql = typeof path === 'string' ? open(path) : path;
    migrate(this.sql);
    this.sql
      .prepare('INSERT INTO progress SELECT ? WHERE NOT EXISTS (SELECT 1 FROM progress)')
      .run(JSON.stringify(FIRST_PROGRESS));
    this.#storeProgress = this.sql.prepare('UPDATE progress SET value = ?');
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
      this.#storeProgress.run(progress);
    }
    if (this.sql.inTransaction) this.sql.exec('COMMIT');
    this.#storedProgress = progress;
  }

  rollback(): void {
    if (this.sql.inTransaction) this.sql.exec('ROLLBACK');
    this.progress = JSON.parse(this.#storedProgress) as Progress;
  }
}

/** Changes nothing. @throws MtError if a newer release has written the database, or SQLite's error. */
export function checkDatabase(path: string): void {
  if (existsSync(path)) openKnown(path).close();
}

function openKnown(path: string): Sqlite {
  const sql = new Database(path);
  try {
    // Exclusive locking needs no shared memory, which a network file system may lack.
    sql.pragma('locking_mode = EXCLUSIVE');
    knownVersionOf(sql);
    return sql;
  } catch (error) {
    sql.close();
    throw error;
  }
}

function open(path: string): Sqlite {
  const sql = openKnown(path);
  for (const pragma of ['journal_mode = WAL', FULL_SYNC, `cache_size = -${CACHE_KIB}`]) {
    sql.pragma(pragma);
  }
  // The first write of a new WAL file lowers `synchronous`, so it is set after one.
  sql.pragma('application_id = 0x4d544644');
  sql.pragma('synchronous = FULL');
  // Statement journals are small, and in files they cost several system calls for each row.
  sql.pragma('temp_store = MEMORY');
  return sql;
}
