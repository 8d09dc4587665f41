// One group's contents in the index. Every query returns a bounded number of rows.
//
//   wanted ──upload begins──▶ unsure ──acknowledged, or found──▶ stored ◀──▶ away
//      ▲ ▲                       │
//      │ └───────not found───────┘       any state ──intent, then the log's consent──▶ deleting ──▶ no row
//      └──────────────────────published again meanwhile───────────────────────────────────┘
import type { Statement } from 'better-sqlite3';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import type { DestroyReason } from '../../folder/core/retention.ts';
import type { Format, StoredContent } from '../objects/format.ts';

export type Sql = (text: string) => Statement;

/** `unsure`: the bucket may have all of it. `away`: it had, and an object is missing or corrupt. */
export type ContentState = 'wanted' | 'unsure' | 'stored' | 'away' | 'deleting';
/** What a content is to the group. `new`: the trackers were not queried since it was found, or since a restore. */
export type Standing = 'new' | 'current' | 'retired' | 'unlisted';
/** Why a content is to be deleted. `forgotten`: by the operator. */
export type Intent = DestroyReason | 'forgotten';
type Flag = 0 | 1;

export interface Content extends StoredContent {
  readonly id: number;
  readonly state: ContentState;
  /** The bucket may have an object of it. */
  readonly hasObjects: Flag;
  /** The set of formats in which it was seen or written. If none was, the bucket may have it in any. */
  readonly formats: number;
  /** The format that is read; null unless it was stored. */
  readonly format: Format | null;
  /** The family that its head named last. */
  readonly family: string | null;
  /** The bytes of its own objects, without any parts. */
  readonly objectsSize: number;
  /** While it is set, the content is neither served nor confirmed. */
  readonly intent: Intent | null;
  /** An unanswered request may still change its objects. */
  readonly isUnsettled: Flag;

  /** A path that it has or had; null if only a listing has shown it. */
  readonly path: string | null;
  /** Unix ms; null if the trackers gave no attributes. */
  readonly modifiedAtMs: number | null;
  readonly isExecutable: Flag;
  readonly isBundle: Flag;
  /** A time at which it was current, in Unix ms by the trackers' clock. It orders the versions of a path. */
  readonly versionAtMs: number | null;
  /** The change feed is applied only up to the revision before this one, until the content is stored. */
  readonly revision: number;

  readonly standing: Standing;
  /** When the index saw it retired, in Unix ms. A restore clears it. */
  readonly retiredAtMs: number | null;
  /** The trackers list no holder. */
  readonly isLost: Flag;
  readonly isReviewDue: Flag;
  readonly isClaimDue: Flag;

  /** Who caused the last failure. `source`: no computer has sent it. */
  readonly failure: 'source' | 'bucket' | 'other' | null;
  readonly failureCount: number;
  /** The time of the next attempt to store or delete it, on the monotonic clock. */
  readonly dueAtMs: number;
  /** The number of the last listing that it is known to be as recent as. */
  readonly listing: number;
}
export type ContentChange = Partial<Omit<Content, 'id' | 'hash' | 'size'>>;

/** `dueAtMs` of a content that is being worked on, or for which nothing can be done. */
export const NEVER = Number.MAX_SAFE_INTEGER;
export const PAGE_ROWS = 1_000;

/** The rows that have work pending or a flag set. Each condition has a partial index. */
const SELECTIONS = {
  unstored: "state != 'stored'",
  doomed: 'intent IS NOT NULL',
  unreviewed: 'isReviewDue = 1',
  unclaimed: 'isClaimDue = 1',
  unlisted: "standing = 'unlisted'",
  away: "state = 'away'",
  all: 'size >= 0',
} as const;
export type Selection = keyof typeof SELECTIONS;

/** Version 1 of the schema. The columns have the names and meanings of `Content`. */
export const CONTENTS_SCHEMA = `
  CREATE TABLE contents (
    id INTEGER PRIMARY KEY, grp INTEGER NOT NULL, hash TEXT NOT NULL, size INTEGER NOT NULL,
    state TEXT NOT NULL DEFAULT 'wanted', hasObjects INTEGER NOT NULL DEFAULT 0,
    intent TEXT, isUnsettled INTEGER NOT NULL DEFAULT 0,
    path TEXT, modifiedAtMs INTEGER, isExecutable INTEGER NOT NULL DEFAULT 0, isBundle INTEGER NOT NULL DEFAULT 0,
    versionAtMs REAL, revision INTEGER NOT NULL DEFAULT 0,
    standing TEXT NOT NULL DEFAULT 'new', retiredAtMs REAL, isLost INTEGER NOT NULL DEFAULT 0,
    isReviewDue INTEGER NOT NULL DEFAULT 0, isClaimDue INTEGER NOT NULL DEFAULT 0,
    failure TEXT, failureCount INTEGER NOT NULL DEFAULT 0, dueAtMs REAL NOT NULL DEFAULT 0,
    listing INTEGER NOT NULL DEFAULT 0,
    isLarge INTEGER AS (isBundle OR size > ${SMALL_FILE_BYTES_MAX})
  ) STRICT;
  CREATE UNIQUE INDEX by_hash ON contents (grp, hash);
  CREATE INDEX by_path ON contents (grp, path);
  CREATE INDEX by_due ON contents (grp, state, isLarge, dueAtMs) WHERE ${SELECTIONS.unstored};
  CREATE INDEX by_revision ON contents (grp, revision) WHERE ${SELECTIONS.unstored};
  CREATE INDEX lost ON contents (grp) WHERE isLost = 1;
  ${Object.entries(SELECTIONS)
    .map(([name, where]) => `CREATE INDEX "${name}" ON contents (grp) WHERE ${where};`)
    .join('\n')}`;

const tally = (row: 'old' | 'new', sign: string): string => `
  INSERT INTO tallies VALUES (${row}.grp, ${row}.state, ${row}.standing, ${sign}1, ${sign}${row}.size, ${sign}${row}.objectsSize)
  ON CONFLICT DO UPDATE SET
    count = count + excluded.count, size = size + excluded.size, objectsSize = objectsSize + excluded.objectsSize;`;

/**
 * Version 2 adds the formats, and replaces the tallies. Every earlier content has format 1. Its size lacks the trailer
 * until the next listing.
 */
export const FORMATS_SCHEMA = `
  ALTER TABLE contents ADD COLUMN formats INTEGER NOT NULL DEFAULT 0;
  ALTER TABLE contents ADD COLUMN format INTEGER;
  ALTER TABLE contents ADD COLUMN family TEXT;
  ALTER TABLE contents ADD COLUMN objectsSize INTEGER NOT NULL DEFAULT 0;
  UPDATE contents SET formats = 1, format = iif(state IN ('stored', 'away'), 1, NULL),
    objectsSize = size + (size + 65535) / 65536 * 28 WHERE hasObjects;

  DROP TRIGGER IF EXISTS inserted;
  DROP TRIGGER IF EXISTS deleted;
  DROP TRIGGER IF EXISTS updated;
  DROP TABLE IF EXISTS tallies;
  CREATE TABLE tallies (
    grp INTEGER, state TEXT, standing TEXT, count INTEGER, size INTEGER, objectsSize INTEGER,
    PRIMARY KEY (grp, state, standing)
  ) STRICT, WITHOUT ROWID;
  INSERT INTO tallies SELECT grp, state, standing, count(*), sum(size), sum(objectsSize) FROM contents GROUP BY 1, 2, 3;
  CREATE TRIGGER inserted AFTER INSERT ON contents BEGIN ${tally('new', '+')} END;
  CREATE TRIGGER deleted AFTER DELETE ON contents BEGIN ${tally('old', '-')} END;
  CREATE TRIGGER updated AFTER UPDATE OF state, standing, objectsSize ON contents
    WHEN old.state != new.state OR old.standing != new.standing OR old.objectsSize != new.objectsSize
    BEGIN ${tally('old', '-')} ${tally('new', '+')} END;`;

export interface Totals {
  readonly count: number;
  readonly size: number;
}

export class Contents {
  readonly #sql: Sql;
  readonly #group: number;

  constructor(sql: Sql, group: number) {
    this.#sql = sql;
    this.#group = group;
  }

  /** Makes all work due after a start. The last run may have left any DELETE unanswered. */
  static resume(sql: Sql): void {
    sql(`UPDATE contents INDEXED BY unstored SET dueAtMs = 0, isUnsettled = (state = 'deleting')
         WHERE ${SELECTIONS.unstored}`).run();
  }

  get(hash: string): Content | undefined {
    return this.#sql('SELECT * FROM contents WHERE grp = ? AND hash = ?').get(this.#group, hash) as Content | undefined;
  }

  /** Inserts a content, or changes its row. */
  put({ hash, size }: StoredContent, change: ContentChange): void {
    const columns = Object.keys(change);
    this.#sql(`INSERT INTO contents (grp, hash, size, ${columns}) VALUES (?, ?, ?, ${columns.map(() => '?')})
               ON CONFLICT (grp, hash) DO UPDATE SET ${columns.map((name) => `${name} = excluded.${name}`)}`).run(
      this.#group,
      hash,
      size,
      ...Object.values(change),
    );
  }

  /** Changes a content's row, if it still has one. */
  update({ hash }: StoredContent, change: ContentChange): void {
    const assignments = Object.keys(change).map((name) => `${name} = ?`);
    const statement = this.#sql(`UPDATE contents SET ${assignments} WHERE grp = ? AND hash = ?`);
    statement.run(...Object.values(change), this.#group, hash);
  }

  /** Records that the bucket may have objects of a content in a set of formats. */
  addFormats({ hash }: StoredContent, formats: number): void {
    this.#sql(`UPDATE contents SET formats = formats | ?, hasObjects = 1
               WHERE grp = ? AND hash = ? AND (formats & ? != ? OR NOT hasObjects)`).run(
      formats,
      this.#group,
      hash,
      formats,
      formats,
    );
  }

  remove({ hash }: StoredContent): void {
    this.#sql('DELETE FROM contents WHERE grp = ? AND hash = ?').run(this.#group, hash);
  }

  /** Yields rows by their ids, which lets the caller write and wait between two pages. */
  *pages(selection: Selection, afterId = 0, limit = PAGE_ROWS): Generator<Content[], undefined> {
    const statement = this.#sql(`SELECT * FROM contents INDEXED BY "${selection}"
                                 WHERE grp = ? AND ${SELECTIONS[selection]} AND id > ? ORDER BY id LIMIT ?`);
    for (let id = afterId; ;) {
      const page = statement.all(this.#group, id, limit) as Content[];
      if (page.length === 0) return;
      id = page.at(-1)!.id;
      yield page;
    }
  }

  has(selection: Selection): boolean {
    return !this.pages(selection, 0, 1).next().done;
  }

  /** Returns the contents that have or had this path, the latest first. */
  at(path: string, standing: Standing, limit = -1): Content[] {
    return this.#sql(`SELECT * FROM contents INDEXED BY by_path WHERE grp = ? AND path = ? AND standing = ?
                      ORDER BY versionAtMs DESC LIMIT ?`).all(this.#group, path, standing, limit) as Content[];
  }

  /** Returns the paths that have more than `count` contents. */
  crowdedPaths(count: number): string[] {
    const text = 'SELECT path FROM contents WHERE grp = ? AND path IS NOT NULL GROUP BY path HAVING count(*) > ?';
    return this.#sql(text).pluck().all(this.#group, count) as string[];
  }

  /** Returns the contents in a state and class of size whose next attempt comes first. */
  next(state: Exclude<ContentState, 'stored'>, isLarge: boolean, untilMs: number, limit: number): Content[] {
    const statement = this.#sql(`SELECT * FROM contents INDEXED BY by_due
      WHERE grp = ? AND ${SELECTIONS.unstored} AND state = ? AND isLarge = ?
        AND dueAtMs <= ? ORDER BY dueAtMs LIMIT ?`);
    return statement.all(this.#group, state, Number(isLarge), untilMs, limit) as Content[];
  }

  /** Returns the contents that were published again while they waited for a sweep. */
  wantedAwaitingSweep(limit: number): Content[] {
    const statement = this.#sql(`SELECT * FROM contents INDEXED BY by_due WHERE grp = ? AND ${SELECTIONS.unstored}
      AND state = 'deleting' AND dueAtMs = ${NEVER} AND intent IS NULL LIMIT ?`);
    return statement.all(this.#group, limit) as Content[];
  }

  /** Returns the hashes of the contents for which a DELETE may be on its way. */
  deletingHashes(limit: number): string[] {
    const statement = this.#sql(`SELECT hash FROM contents INDEXED BY by_due
                                 WHERE grp = ? AND ${SELECTIONS.unstored} AND state = 'deleting' LIMIT ?`);
    return statement.pluck().all(this.#group, limit) as string[];
  }

  /**
   * Returns the first revision that needs a content which is not stored. A retired one counts until it is tried, which
   * a wanted one without a path never is.
   */
  firstPendingRevision(): number | null {
    const statement = this.#sql(`SELECT revision FROM contents INDEXED BY by_revision
      WHERE grp = ? AND ${SELECTIONS.unstored} AND intent IS NULL AND (standing = 'current'
        OR standing = 'retired' AND (state = 'unsure' OR state = 'wanted' AND path IS NOT NULL)
          AND coalesce(failure, 'bucket') = 'bucket')
      ORDER BY revision LIMIT 1`);
    return (statement.pluck().get(this.#group) as number | undefined) ?? null;
  }

  hasLostCurrent(): boolean {
    return this.#exists('lost', "isLost = 1 AND standing = 'current' AND state != 'stored'");
  }

  hasUntriedUnsure(): boolean {
    return this.#exists('by_due', `${SELECTIONS.unstored} AND state = 'unsure' AND failure IS NULL`);
  }

  /** Leaves out the review that follows each failed attempt. Otherwise every retry could change the store's report. */
  hasUnreviewedChange(): boolean {
    return this.#exists('unreviewed', `${SELECTIONS.unreviewed} AND failure IS NULL`);
  }

  hasUndeleted(intent: 'purged' | 'forgotten'): boolean {
    const isUndeleted = "state != 'deleting' OR failure IS NOT NULL OR dueAtMs = 0";
    return this.#exists('doomed', `${SELECTIONS.doomed} AND intent = '${intent}' AND (${isUndeleted})`);
  }

  totals(states: readonly ContentState[], standings?: readonly Standing[]): Totals {
    const rows = this.#sql('SELECT * FROM tallies WHERE grp = ?').all(this.#group) as (Totals & Content)[];
    return sumOf(rows.filter((row) => states.includes(row.state) && (standings?.includes(row.standing) ?? true)));
  }

  /** The bytes of the stored contents' own objects. */
  get objectsSize(): number {
    const text = "SELECT total(objectsSize) FROM tallies WHERE grp = ? AND state = 'stored'";
    return this.#sql(text).pluck().get(this.#group) as number;
  }

  /** Makes every upload and probe due that waits for its next attempt. */
  retryAll(): void {
    this.#sql(`UPDATE contents INDEXED BY unstored SET dueAtMs = 0
      WHERE grp = ? AND ${SELECTIONS.unstored} AND state != 'deleting' AND dueAtMs < ${NEVER}`).run(this.#group);
  }

  /** Makes the contents due that have waited for a source. @returns their number. */
  retrySourceless(): number {
    return this.#sql(`UPDATE contents INDEXED BY unstored SET dueAtMs = 0 WHERE grp = ? AND ${SELECTIONS.unstored}
      AND state != 'deleting' AND failure = 'source' AND dueAtMs < ${NEVER}`).run(this.#group).changes;
  }

  /** Lets the bucket be asked about each wanted content, since a listing may have omitted it. */
  doubtWanted(): void {
    this.#sql(`UPDATE contents SET state = 'unsure', hasObjects = 1, dueAtMs = 0
               WHERE grp = ? AND state = 'wanted'`).run(this.#group);
  }

  claimAll(): void {
    this.#sql("UPDATE contents SET isClaimDue = 1 WHERE grp = ? AND state IN ('stored', 'away')").run(this.#group);
  }

  /** Forgets what the trackers have said, after they went back in time. Deletions that have begun go on. */
  forgetStandings(): void {
    this.#sql(`UPDATE contents SET standing = 'new', retiredAtMs = NULL, revision = 0, isLost = 0,
               intent = iif(state = 'deleting', intent, NULL) WHERE grp = ?`).run(this.#group);
  }

  #exists(index: string, where: string): boolean {
    const statement = this.#sql(`SELECT 1 FROM contents INDEXED BY ${index} WHERE grp = ? AND ${where}`);
    return statement.get(this.#group) !== undefined;
  }
}

export function sumOf(all: readonly Totals[]): Totals {
  return all.reduce((sum, { count, size }) => ({ count: sum.count + count, size: sum.size + size }), {
    count: 0,
    size: 0,
  });
}
