// Manifests by their SHA-256, as releases 0.1.0 to 0.3.0 store them: those of their Raft snapshots, and the attachments
// of entries under log rules 1 to 3. This program only reads and deletes them.

import { hash as digest } from 'node:crypto';
import type { Statement } from 'better-sqlite3';
import { DamageError, type Db, isBlob } from './database.ts';

export class ManifestTable {
  readonly #select: Statement<[Uint8Array], { data: Buffer }>;
  readonly #any: Statement<[]>;
  readonly #deleteSome: Statement<[number]>;

  constructor(db: Db) {
    this.#select = db.prepare('SELECT data FROM manifests WHERE hash = ?');
    this.#deleteSome = db.prepare('DELETE FROM manifests WHERE rowid IN (SELECT rowid FROM manifests LIMIT ?)');
    this.#any = db.prepare('SELECT 1 FROM manifests LIMIT 1');
  }

  hasAny(): boolean {
    return this.#any.get() !== undefined;
  }

  /** Deletes up to `count` manifests. Call it only once no entry or Raft snapshot needs any. */
  deleteSome(count: number): void {
    this.#deleteSome.run(count);
  }

  /** Returns the manifest with this hash, or null. @throws DamageError if the stored bytes have another hash. */
  get(hash: Uint8Array): Buffer | null {
    const row = this.#select.get(hash);
    if (!row) return null;
    if (!isBlob(row.data) || !digest('sha256', row.data, 'buffer').equals(hash)) throw new DamageError('a manifest');
    return row.data;
  }
}
