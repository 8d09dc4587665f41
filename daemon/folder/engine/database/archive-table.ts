// The table `archive`: the replaced and deleted files in a folder's private directory. It does not touch the files.

import type { Statement } from 'better-sqlite3';
import type { StatementCache } from '../../../../codec/statement-cache.ts';
import type { Local } from '../../core/entries.ts';
import type { ArchivedFacts } from '../../core/retention.ts';
import type { Contents } from './contents.ts';
import type { FolderDb } from './folder-db.ts';
import { packLocal, unpackLocal } from './row-codec.ts';

/** Why a file is in the archive. */
export type ArchiveDisposition = ArchivedFacts['disposition'];

export interface ArchivedFile {
  /** The file's name in the archive directory. */
  readonly name: string;
  /** The file's former path in the folder. */
  readonly path: string;
  /** The file's content, and its stamp in the archive. */
  readonly local: Local;
  readonly archivedAtMs: number;
  readonly isVerified: boolean;
  /** See `setCorrupt`. `put` leaves it as it is. */
  readonly isCorrupt?: true;
  /** See `setSpace`. Absent if the file takes its whole size. `put` leaves it as it is. */
  readonly spaceBytes?: number;
  readonly disposition: ArchiveDisposition;
}

/** Returns the disk space that an archived file takes, up to its size. */
export function spaceOf({ spaceBytes, local }: ArchivedFile): number {
  return spaceBytes ?? local.size;
}

interface Totals {
  readonly files: number;
  /** The sum of `spaceOf`. */
  readonly size: number;
}

type Stored = [string, string, string, number, number, ArchiveDisposition, number, number | null];

/** Selects the names of the files in which the scrub has found damage. */
const CORRUPT = `SELECT path FROM path_records WHERE kind = 'corrupt-archived'`;

const MARK_CORRUPT = `INSERT OR REPLACE INTO path_records VALUES ('corrupt-archived', ?, 'true')`;
const UNMARK_CORRUPT = `DELETE FROM path_records WHERE kind = 'corrupt-archived' AND path = ?`;
/** Selects the space of an archived file, if that is less than its size. */
const SPACE = `SELECT value + 0 FROM path_records WHERE kind = 'archived-space' AND path = archive.name`;
const SET_SPACE = `INSERT OR REPLACE INTO path_records VALUES ('archived-space', ?, ?)`;
const UNSET_SPACE = `DELETE FROM path_records WHERE kind = 'archived-space' AND path = ?`;
/** The size is the fourth item of a `LocalTuple`. */
const TOTALS = `SELECT count(*) AS files, coalesce(sum(coalesce((${SPACE}), local ->> 3)), 0) AS size FROM archive`;

export class ArchiveTable {
  readonly #db: FolderDb;
  readonly #contents: Contents;
  readonly #statements: StatementCache<Statement>;
  #totals: Totals | null = null;

  constructor(db: FolderDb, contents: Contents) {
    this.#db = db;
    this.#statements = db.newStatementCache('arrays');
    this.#contents = contents;
  }

  put({ name, path, local, archivedAtMs, isVerified, disposition }: ArchivedFile): void {
    const packed = JSON.stringify(packLocal(local));
    const upsert = `INSERT INTO archive VALUES (?, ?, ?, ?, ?, ?, ?, NULL) ON CONFLICT (name) DO UPDATE
       SET local = excluded.local, archived_at = excluded.archived_at, verified = excluded.verified, fate = excluded.fate`;
    this.#writeRow(name, upsert, name, path, local.content, packed, archivedAtMs, Number(isVerified), disposition);
  }

  /** Marks a file as verified. @param local its stamp when it was hashed. */
  setVerified({ name }: ArchivedFile, local: Local): void {
    const update = 'UPDATE archive SET local = ?, verified = 1 WHERE name = ?';
    this.#writeRow(name, update, JSON.stringify(packLocal(local)), name);
  }

  /** Records whether the trackers cannot restore the file. */
  setOrphan({ name }: Pick<ArchivedFile, 'name'>, isOrphan: boolean): void {
    const orphan = isOrphan ? 1 : null;
    this.#db.write('UPDATE archive SET orphan = ? WHERE name = ? AND orphan IS NOT ?', orphan, name, orphan);
  }

  /**
   * Records whether a file's bytes differ from its content. A corrupt file is no copy, but may be all that is left of
   * its version. It therefore stays until a good copy replaces it, or the version expires or is purged.
   */
  setCorrupt({ name, local }: ArchivedFile, isCorrupt: boolean): void {
    this.#db.write(isCorrupt ? MARK_CORRUPT : UNMARK_CORRUPT, name);
    this.#contents.claim(local.content);
  }

  /**
   * Records the disk space that a file takes, which is less than its size if it is sparse or has another hard link.
   * @returns the file with that space.
   */
  setSpace(file: ArchivedFile, bytes: number): ArchivedFile {
    const { spaceBytes: _, ...rest } = file;
    const { name, local } = file;
    const spaceBytes = Math.min(bytes, local.size);
    if (spaceBytes === spaceOf(file)) return file;
    const isWhole = spaceBytes === local.size;
    if (isWhole) this.#writeRow(name, UNSET_SPACE, name);
    else this.#writeRow(name, SET_SPACE, name, String(spaceBytes));
    return isWhole ? rest : { ...rest, spaceBytes };
  }

  delete({ name, local, isCorrupt, spaceBytes }: ArchivedFile): void {
    this.#writeRow(name, 'DELETE FROM archive WHERE name = ?', name);
    if (spaceBytes !== undefined) this.#db.write(UNSET_SPACE, name);
    if (isCorrupt) this.#db.write(UNMARK_CORRUPT, name);
    this.#contents.claim(local.content);
  }

  /** Only the first call reads the whole table, because a monitored store is queried every minute. */
  totals(): Totals {
    this.#totals ??= this.#db.statement<Totals>(TOTALS).get()!;
    return this.#totals;
  }

  onRollback(): void {
    this.#totals = null;
  }

  get(name: string): ArchivedFile | undefined {
    return this.#select('name = ?', name)[0];
  }

  /**
   * Returns the files with this content that can be served. An evicted one that is still being verified is about to be
   * deleted.
   */
  withContent(hash: string): ArchivedFile[] {
    return this.#select(`hash = ? AND (fate <> 'evicted' OR verified = 1) LIMIT 16`, hash).filter(
      ({ isCorrupt }) => !isCorrupt,
    );
  }

  /** Returns the latest files that were at a path. */
  from(path: string): ArchivedFile[] {
    // Without the `+`, SQLite prepares the statement again for each path.
    return this.#select('path = +? ORDER BY rowid DESC LIMIT 8', path);
  }

  unverified(limit: number): ArchivedFile[] {
    return this.#select('verified = 0 LIMIT ? + 0', limit);
  }

  since(atMs: number, limit: number): ArchivedFile[] {
    return this.#select('archived_at >= ? ORDER BY archived_at DESC LIMIT ? + 0', atMs, limit);
  }

  hasEvicted(): boolean {
    return this.#select(`fate = 'evicted' LIMIT 1`).length > 0;
  }

  evicted(): ArchivedFile[] {
    return this.#select(`fate = 'evicted'`);
  }

  corrupt(): ArchivedFile[] {
    return this.#select(`name IN (${CORRUPT})`);
  }

  orphans(limit: number): ArchivedFile[] {
    return this.#select('orphan = 1 ORDER BY path LIMIT ? + 0', limit);
  }

  /** Yields all files, a page at a time. The caller may change them between two pages. */
  *pages(size: number, after = ''): Generator<ArchivedFile[]> {
    for (let page = this.#page(after, size); page.length > 0; page = this.#page(page.at(-1)!.name, size)) yield page;
  }

  /** Like `pages`, file by file. */
  *all(): Generator<ArchivedFile> {
    for (const page of this.pages(1_000)) yield* page;
  }

  /** Like `pages`, for the files that were archived at or after this time. */
  *pagesSince(atMs: number, size: number): Generator<ArchivedFile[]> {
    const after = ({ archivedAtMs, name }: Pick<ArchivedFile, 'archivedAtMs' | 'name'>): ArchivedFile[] =>
      this.#select('(archived_at, name) > (?, ?) ORDER BY archived_at, name LIMIT ? + 0', archivedAtMs, name, size);
    for (let page = after({ archivedAtMs: atMs, name: '' }); page.length > 0; page = after(page.at(-1)!)) yield page;
  }

  /** Runs a statement that changes the row of this name, and updates the totals. */
  #writeRow(name: string, query: string, ...values: unknown[]): void {
    const totals = this.#totals;
    if (totals === null) return void this.#db.write(query, ...values);
    const ofRow = this.#db.statement<Totals>(`${TOTALS} WHERE name = ?`);
    const before = ofRow.get(name)!;
    this.#db.write(query, ...values);
    const after = ofRow.get(name)!;
    this.#totals = { files: totals.files + after.files - before.files, size: totals.size + after.size - before.size };
  }

  #page(after: string, size: number): ArchivedFile[] {
    return this.#select('name > ? ORDER BY name LIMIT ? + 0', after, size);
  }

  #select(where: string, ...values: unknown[]): ArchivedFile[] {
    const statement = this.#statements.byKey(
      where,
      () => `SELECT name, path, local, archived_at, verified, fate, EXISTS (${CORRUPT} AND path = archive.name),
             (${SPACE}) FROM archive WHERE ${where}`,
    );
    const rows = statement.all(values) as Stored[];
    return rows.map(([name, path, local, archivedAtMs, verified, disposition, corrupt, spaceBytes]) => ({
      name,
      path,
      local: unpackLocal(JSON.parse(local)),
      archivedAtMs,
      isVerified: verified === 1,
      disposition,
      ...(corrupt === 1 && { isCorrupt: true as const }),
      ...(spaceBytes !== null && { spaceBytes }),
    }));
  }
}
