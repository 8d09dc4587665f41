// The table `recent_additions`: the files that this computer has added within the guard's window. Each offsets one
// deletion of its content.
import type { Statement } from 'better-sqlite3';
import type { FolderDb } from './folder-db.ts';
import { contentKey } from './row-codec.ts';

/** The files added within the mass-change guard's window. Each offsets one deletion of the same content. */
export class RecentAdditions {
  readonly #db: FolderDb;
  readonly #put: Statement<unknown[]>;
  readonly #count: Statement<unknown[]>;
  readonly #isSpent: Statement<unknown[]>;
  readonly #spend: Statement<unknown[]>;
  readonly #expire: Statement<unknown[]>;
  readonly #isEmpty: Statement<[]>;

  constructor(db: FolderDb) {
    const { sql } = db;
    const unspent = 'FROM recent_additions WHERE content = ? AND spent_on IS NULL';
    this.#db = db;
    this.#put = sql.prepare('INSERT OR REPLACE INTO recent_additions VALUES (?, ?, ?, NULL)');
    this.#count = sql.prepare(`SELECT count(*) ${unspent}`).pluck();
    this.#isSpent = sql.prepare('SELECT 1 FROM recent_additions WHERE content = ? AND spent_on = ?');
    this.#spend = sql.prepare(`UPDATE recent_additions SET spent_on = ? WHERE path = (SELECT path ${unspent} LIMIT 1)`);
    this.#expire = sql.prepare('DELETE FROM recent_additions WHERE at < ? OR at > ?');
    this.#isEmpty = sql.prepare('SELECT NOT EXISTS (SELECT 1 FROM recent_additions)').pluck() as Statement<[]>;
  }

  add(path: string, hash: string, atMs: number): void {
    this.#db.begin();
    this.#put.run(path, contentKey(hash), Math.floor(atMs));
  }

  /** Returns how many more deletions of this content the additions can offset. */
  count(hash: string): number {
    return this.#count.get(contentKey(hash)) as number;
  }

  /** Reports whether an addition has offset the deletion of this path, whose commit may have failed. */
  isSpentOn(path: string, hash: string): boolean {
    return this.#isSpent.get(contentKey(hash), path) !== undefined;
  }

  /** Uses an addition to offset the deletion of this path. @returns false if there is none. */
  spendOn(path: string, hash: string): boolean {
    this.#db.begin();
    return this.isSpentOn(path, hash) || this.#spend.run(path, contentKey(hash)).changes > 0;
  }

  /** Forgets the additions outside the window. @param window Unix ms. */
  expire(window: { fromMs: number; toMs: number }): void {
    if (this.#isEmpty.get()) return;
    this.#db.begin();
    this.#expire.run(window.fromMs, window.toMs);
  }
}
