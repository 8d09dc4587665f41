// The table `archive`: the replaced and deleted files in a folder's private directory. Knows only SQL.
import type { Statement } from 'better-sqlite3';
import type { Local } from '../../core/entries.ts';
import type { Contents } from './contents.ts';
import type { FolderDb } from './folder-db.ts';
import { packLocal, unpackLocal } from './row-codec.ts';

/**
 * `restorable`: kept while the trackers can restore it. `exempt`: kept for 30 days even if they cannot; `orphan`: the same, and they have
 * said that they cannot. `released`: the trackers no longer count it, and it is deleted once it is verified.
 */
export type ArchiveFate = 'restorable' | 'exempt' | 'orphan' | 'released';

export interface Archived {
  /** In the archive directory. */
  readonly name: string;
  /** Where it was in the folder. */
  readonly path: string;
  /** Its content, and its stamp in the archive. */
  readonly local: Local;
  readonly archivedAtMs: number;
  readonly isVerified: boolean;
  readonly fate: ArchiveFate;
}

type Stored = [string, string, string, number, number, ArchiveFate];

export class ArchiveStore {
  readonly #db: FolderDb;
  readonly #contents: Contents;
  readonly #statements = new Map<string, Statement<unknown[]>>();
  readonly #put: Statement<unknown[]>;
  readonly #delete: Statement<unknown[]>;

  constructor(db: FolderDb, contents: Contents) {
    this.#db = db;
    this.#contents = contents;
    this.#put = db.sql.prepare('INSERT OR REPLACE INTO archive VALUES (?, ?, ?, ?, ?, ?, ?)');
    this.#delete = db.sql.prepare('DELETE FROM archive WHERE name = ?');
  }

  put({ name, path, local, archivedAtMs, isVerified, fate }: Archived): void {
    this.#db.begin();
    this.#put.run(name, path, local.content, JSON.stringify(packLocal(local)), archivedAtMs, Number(isVerified), fate);
  }

  setFate({ name, fate: before }: Archived, fate: ArchiveFate): void {
    if (fate === before) return;
    this.#db.begin();
    this.#db.sql.prepare('UPDATE archive SET fate = ? WHERE name = ?').run(fate, name);
  }

  delete({ name, local }: Archived): void {
    this.#db.begin();
    this.#delete.run(name);
    this.#contents.claim(local.content);
  }

  has(name: string): boolean {
    return this.#select('name = ?', name).length > 0;
  }

  /** Files that can be served. */
  withContent(hash: string): Archived[] {
    return this.#select(`hash = ? AND fate <> 'released' LIMIT 16`, hash);
  }

  /** The latest files that were at a path. */
  from(path: string): Archived[] {
    return this.#select('path = ? ORDER BY rowid DESC LIMIT 8', path);
  }

  unverified(limit: number): Archived[] {
    return this.#select('verified = 0 LIMIT ?', limit);
  }

  since(atMs: number, limit: number): Archived[] {
    return this.#select('archived_at >= ? ORDER BY archived_at DESC LIMIT ?', atMs, limit);
  }

  orphans(): Archived[] {
    return this.#select(`fate = 'orphan' ORDER BY path`);
  }

  /** All files, a page at a time. The caller may change them between two pages. */
  *pages(size: number): Generator<Archived[]> {
    for (let page = this.#page('', size); page.length > 0; page = this.#page(page.at(-1)!.name, size)) yield page;
  }

  #page(after: string, size: number): Archived[] {
    return this.#select('name > ? ORDER BY name LIMIT ?', after, size);
  }

  #select(where: string, ...values: unknown[]): Archived[] {
    let statement = this.#statements.get(where);
    if (!statement) {
      const columns = 'name, path, local, archived_at, verified, fate';
      statement = this.#db.sql.prepare(`SELECT ${columns} FROM archive WHERE ${where}`).raw();
      this.#statements.set(where, statement);
    }
    return (statement.all(values) as Stored[]).map(([name, path, local, archivedAtMs, verified, fate]) => {
      return { name, path, local: unpackLocal(JSON.parse(local)), archivedAtMs, isVerified: verified === 1, fate };
    });
  }
}
