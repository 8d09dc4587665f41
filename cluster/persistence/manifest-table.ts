// Manifests by their SHA-256, as releases 0.1.0 to 0.3.0 store them: those of their Raft snapshots, and the attachments
// of entries under log rules 1 to 3. Since rules 4 the state has its own, and nothing is added here.

import { hash as digest } from 'node:crypto';
import type { Statement } from 'better-sqlite3';
import type { Attachment } from './attachments.ts';
import { DamageError, type Db, isBlob } from './database.ts';
import { attachmentFrom, unpackManifests } from './manifest-pack.ts';

export class ManifestTable {
  readonly #insert: Statement<[Uint8Array, Uint8Array]>;
  readonly #select: Statement<[Uint8Array], { data: Buffer }>;
  readonly #any: Statement<[]>;
  readonly #deleteSome: Statement<[number]>;

  constructor(db: Db) {
    this.#insert = db.prepare('INSERT INTO manifests (hash, data) VALUES (?, ?) ON CONFLICT (hash) DO NOTHING');
    this.#select = db.prepare('SELECT data FROM manifests WHERE hash = ?');
    this.#deleteSome = db.prepare('DELETE FROM manifests WHERE rowid IN (SELECT rowid FROM manifests LIMIT ?)');
    this.#any = db.prepare('SELECT 1 FROM manifests LIMIT 1');
  }

  /** Stores a manifest, or a pack and every manifest in it, in the caller's transaction. */
  put(attachment: Attachment): void {
    for (const { hash, bytes } of [attachment, ...unpackManifests(attachment.bytes).map(attachmentFrom)])
      this.#insert.run(hash, bytes);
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
