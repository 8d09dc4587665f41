// The store's index of its bucket, in SQLite. It is a record of work, and never proof: a listing and the trackers can
// rebuild it. A write survives a kill at once, and a power cut after the next call of `durably`.
import type { Statement } from 'better-sqlite3';
import { newerDataError } from '../../../codec/causes/newer-data.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import type { Cursor } from '../../../codec/tracker/tree-rpc.ts';
import type { Sqlite } from '../../storage/database/database.ts';
import type { GroupIdentity } from '../objects/format.ts';
import { CONTENTS_SCHEMA, Contents, FORMATS_SCHEMA, type Sql } from './contents.ts';
import { FAMILIES_SCHEMA, Families } from './families.ts';

const FIRST_SCHEMA = `
  CREATE TABLE store (progress TEXT NOT NULL) STRICT; -- one row, in JSON
  CREATE TABLE groups (
    id        INTEGER PRIMARY KEY,
    directory TEXT NOT NULL UNIQUE, -- in the bucket
    progress  TEXT NOT NULL         -- JSON
  ) STRICT;
  INSERT INTO store VALUES ('{}');
  ${CONTENTS_SCHEMA}`;
/** Each step leads from the version of its position to the next. Releases 0.11.0 and 0.12.0 wrote version 1. */
const MIGRATIONS = [FIRST_SCHEMA, FORMATS_SCHEMA + FAMILIES_SCHEMA];

export interface StoreProgress {
  /** The latest tokens that this store has sent in `owner`. Any of those requests may have been the last to arrive. */
  readonly tokens: readonly string[];
  /** The bucket was taken over, and requests of its former owner may still arrive. */
  readonly isTakeRecent: boolean;
  /** The trackers went back in time, so this index may have too. */
  readonly isRewindRecent: boolean;
  /** Counts the waits that have followed either. */
  readonly waitCount: number;
  /** Whether the bucket was searched for groups that the trackers do not list. */
  readonly hasListedGroups: boolean;
  /** Unix ms. The first start counts as a scrub, but not as a check. */
  readonly scrubbedAtMs: number | null;
  readonly checkedAtMs: number | null;
}

export interface GroupProgress {
  /** null for a directory in which no trailer was read yet. */
  readonly identity: GroupIdentity | null;
  /** The position in the change feed, with the fields of its last page. */
  readonly epoch: string | null;
  readonly joined: number;
  readonly purged: number;
  readonly revision: number;
  readonly cursor: Cursor | null;
  /** The revision that was last reported as applied. */
  readonly applied: number;
  /** The number of completed listings of the directory. The first one builds the index. */
  readonly listingCount: number;
  /** The `waitCount` after whose wait the directory was searched for heads; null if that is due anyway. */
  readonly surveyedWait: number | null;
  /** Every content that the bucket had at first is claimed. */
  readonly isDeclared: boolean;
  /** When all contents were last compared with the trackers, in Unix ms; null if that is due. */
  readonly reviewedAtMs: number | null;
  /** The id of the last content that a scrub has read back. */
  readonly scrubbedId: number;
}

const NEW_STORE: StoreProgress = {
  tokens: [],
  isTakeRecent: false,
  isRewindRecent: false,
  waitCount: 0,
  hasListedGroups: false,
  scrubbedAtMs: null,
  checkedAtMs: null,
};
const NEW_GROUP: GroupProgress = {
  identity: null,
  epoch: null,
  joined: 0,
  purged: 0,
  revision: 0,
  cursor: null,
  applied: 0,
  listingCount: 0,
  surveyedWait: 0,
  isDeclared: false,
  reviewedAtMs: null,
  scrubbedId: 0,
};

export class BucketIndex {
  readonly #db: Sqlite;
  readonly #sql: Sql;

  /** @throws MtError INTERNAL if a newer release wrote the database. */
  constructor(db: Sqlite) {
    const version = db.pragma('user_version', { simple: true }) as number;
    if (version > MIGRATIONS.length) throw newerDataError('INTERNAL', db.name);
    const steps = MIGRATIONS.slice(version).join('');
    if (steps) db.transaction(() => db.exec(`${steps} PRAGMA user_version = ${MIGRATIONS.length}`))();
    db.pragma('synchronous = NORMAL');
    // A page of contents changes up to a thousand pages of the index by hash, and each checkpoint costs two fsyncs.
    db.pragma('wal_autocheckpoint = 8000');

    const statements = new Map<string, Statement>();
    this.#db = db;
    // SQLite prepares a statement again for each run if a bare parameter is a limit, or may select a partial index.
    this.#sql = (text) => getOrInsert(statements, text, () => db.prepare(text.replaceAll('?', '+?')));
    Contents.resume(this.#sql);
  }

  get progress(): StoreProgress {
    return { ...NEW_STORE, ...JSON.parse(this.#sql('SELECT progress FROM store').pluck().get() as string) };
  }

  save(change: Partial<StoreProgress>): void {
    this.durably(() => this.#sql('UPDATE store SET progress = ?').run(JSON.stringify({ ...this.progress, ...change })));
  }

  /** Returns the index of a directory of the bucket, and creates it if necessary. */
  group(directory: string): GroupIndex {
    this.#sql("INSERT OR IGNORE INTO groups (directory, progress) VALUES (?, '{}')").run(directory);
    const id = this.#sql('SELECT id FROM groups WHERE directory = ?').pluck().get(directory) as number;
    return new GroupIndex(this.#sql, id, directory);
  }

  /** Returns every group, including those that have ended. */
  groups(): GroupIndex[] {
    const rows = this.#sql('SELECT id, directory FROM groups').all() as { id: number; directory: string }[];
    return rows.map(({ id, directory }) => new GroupIndex(this.#sql, id, directory));
  }

  /** Call it after a start. @param endAtMs when every request of the last run has arrived. */
  resumeFamilies(endAtMs: number): void {
    Families.resume(this.#sql, endAtMs);
  }

  forgetUploads(): void {
    Families.forgetUploads(this.#sql);
  }

  transaction<T>(work: () => T): T {
    return this.#db.transaction(work)();
  }

  /** Runs a transaction with an fsync. */
  durably<T>(work: () => T): T {
    this.#db.pragma('synchronous = FULL');
    try {
      return this.transaction(work);
    } finally {
      this.#db.pragma('synchronous = NORMAL');
    }
  }
}

export class GroupIndex {
  readonly directory: string;
  readonly contents: Contents;
  readonly families: Families;
  readonly #sql: Sql;
  readonly #id: number;

  constructor(sql: Sql, id: number, directory: string) {
    this.directory = directory;
    this.contents = new Contents(sql, id);
    this.families = new Families(sql, id);
    this.#sql = sql;
    this.#id = id;
  }

  /** The bytes of the stored objects, with each part counted once. */
  get size(): number {
    return this.contents.objectsSize + this.families.size;
  }

  get progress(): GroupProgress {
    const stored = this.#sql('SELECT progress FROM groups WHERE id = ?').pluck().get(this.#id) as string;
    return { ...NEW_GROUP, ...JSON.parse(stored) };
  }

  save(change: Partial<GroupProgress>): void {
    const progress = JSON.stringify({ ...this.progress, ...change });
    this.#sql('UPDATE groups SET progress = ? WHERE id = ?').run(progress, this.#id);
  }
}
