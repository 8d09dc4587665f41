// The table `recent_changes`: the files that this computer has deleted or overwritten within the guard's window.
import type { Statement } from 'better-sqlite3';
import type { FolderDb } from './folder-db.ts';

/** The totals of the deletions and overwrites within the mass-change guard's window. */
export interface RecentTotals {
  readonly files: number;
  /** How many files the folder has lost since its peak. */
  readonly shrinkage: number;
  /** The group's revision before the first of the changes; null if there is none. */
  readonly revision: number | null;
}

/** The files that this computer has deleted or overwritten within the mass-change guard's window. */
export class RecentChanges {
  readonly #db: FolderDb;
  readonly #put: Statement<unknown[]>;
  readonly #has: Statement<unknown[]>;
  readonly #totals: Statement<[], RecentTotals>;
  readonly #expire: Statement<unknown[]>;
  readonly #refill: Statement<unknown[]>;
  readonly #isEmpty: Statement<[]>;

  constructor(db: FolderDb) {
    const { sql } = db;
    this.#db = db;
    this.#put = sql.prepare(
      `INSERT INTO recent_changes VALUES (?, ?, ?, ?)
       ON CONFLICT (path) DO UPDATE SET at = excluded.at, shrinks = excluded.shrinks`,
    );
    this.#has = sql.prepare('SELECT shrinks FROM recent_changes WHERE path = ?').pluck();
    this.#totals = sql.prepare(
      'SELECT count(*) AS files, coalesce(sum(shrinks), 0) AS shrinkage, min(revision) AS revision FROM recent_changes',
    );
    this.#expire = sql.prepare('DELETE FROM recent_changes WHERE at NOT BETWEEN ? AND ?');
    this.#refill = sql.prepare(
      `UPDATE recent_changes SET shrinks = 0
       WHERE path IN (SELECT path FROM recent_changes WHERE shrinks = 1 ORDER BY at DESC LIMIT ? + 0)`,
    );
    this.#isEmpty = sql.prepare('SELECT NOT EXISTS (SELECT 1 FROM recent_changes)').pluck() as Statement<[]>;
  }

  add(path: string, change: { atMs: number; revision: number; isDeletion: boolean }): void {
    this.#db.begin();
    this.#put.run(path, Math.floor(change.atMs), change.revision, Number(change.isDeletion));
  }

  has(path: string): boolean {
    return this.#has.get(path) !== undefined;
  }

  /** Reports whether the path counts in `shrinkage`. */
  shrinks(path: string): boolean {
    return this.#has.get(path) === 1;
  }

  totals(): RecentTotals {
    return this.#totals.get()!;
  }

  /**
   * Forgets the changes outside the window, and lets new files offset the latest deletions.
   * @param window Unix ms.
   * @param addedCount files that were published since the last call.
   */
  advance(window: { fromMs: number; toMs: number }, addedCount: number): void {
    if (this.#isEmpty.get()) return;
    this.#db.begin();
    this.#expire.run(window.fromMs, window.toMs);
    if (addedCount > 0) this.#refill.run(addedCount);
  }

  clear(): void {
    this.#db.begin();
    this.#db.sql.exec('DELETE FROM recent_changes');
  }
}
