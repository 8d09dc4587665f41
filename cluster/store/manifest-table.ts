// Manifests by their SHA-256: attachments of log entries, stored once per content, never in the state's memory.
import { hash as digest } from 'node:crypto';
import type { Statement } from 'better-sqlite3';
import type { Attachment } from './attachments.ts';
import { DamageError, type Db, isBlob } from './database.ts';
import { unpackManifests } from './manifest-pack.ts';

/** Tree sizes that are remembered once their manifests' hashes were right. */
const TREE_SIZES_MAX = 10_000;
/** Where codec/manifest.ts has the version's last byte and a directory's tree size. */
const VERSION_AT = 7;
const TREE_SIZE_AT = 48;
const TREE_VERSION = 2;

export class ManifestTable {
  readonly #insert: Statement<[Uint8Array, Uint8Array]>;
  readonly #select: Statement<[Uint8Array], { data: Buffer }>;
  readonly #exists: Statement<[Uint8Array]>;
  readonly #trees: Statement<[], { hash: Buffer }>;
  readonly #treeSizes = new Map<string, number>();
  /**
   * The manifest hashes of directories, in hex. Loaded lazily and cached, since a listing may ask for 100,000 files.
   */
  #directories: Set<string> | null = null;
  readonly #delete: Statement<[Uint8Array]>;
  readonly #hashes: Statement<[Uint8Array, number], Buffer>;
  readonly #named: Statement<[number], { hash: Buffer }>;

  constructor(db: Db) {
    this.#insert = db.prepare('INSERT INTO manifests (hash, data) VALUES (?, ?) ON CONFLICT (hash) DO NOTHING');
    this.#select = db.prepare('SELECT data FROM manifests WHERE hash = ?');
    this.#delete = db.prepare('DELETE FROM manifests WHERE hash = ?');
    this.#hashes = db
      .prepare<[Uint8Array, number], Buffer>('SELECT hash FROM manifests WHERE hash > ? ORDER BY hash LIMIT ?')
      .pluck();
    this.#named = db.prepare(
      'SELECT manifest_hash AS hash FROM entries WHERE log_index > ? AND manifest_hash IS NOT NULL',
    );
    this.#exists = db.prepare('SELECT 1 FROM manifests WHERE hash = ?');
    // The condition matches the partial index tree_manifests, so the manifests of plain files are not read.
    this.#trees = db.prepare(`SELECT hash FROM manifests INDEXED BY tree_manifests WHERE substr(data, 8, 1) = x'02'`);
  }

  /** A manifest, or a pack and every manifest in it. In the caller's transaction. */
  put(attachment: Attachment): void {
    this.#putOne(attachment);
    for (const manifest of unpackManifests(attachment.bytes)) this.#putOne(manifest);
  }

  #putOne(manifest: Attachment): void {
    this.#insert.run(manifest.hash, manifest.bytes);
    // If the transaction fails, this entry only causes a lookup that finds nothing.
    if (manifest.bytes[VERSION_AT] === TREE_VERSION) this.#directories?.add(Buffer.from(manifest.hash).toString('hex'));
  }

  has(hash: Uint8Array): boolean {
    return this.#exists.get(hash) !== undefined;
  }

  /**
   * Bytes of the tree document of a directory's manifest; null for a file's, and for one that is not here.
   * @param hash in hex.
   * @throws DamageError when the stored bytes have another hash.
   */
  treeSize(hash: string): number | null {
    this.#directories ??= new Set(this.#trees.all().map((row) => row.hash.toString('hex')));
    if (!this.#directories.has(hash)) return null;
    const known = this.#treeSizes.get(hash);
    if (known !== undefined) return known;
    const manifest = this.get(Buffer.from(hash, 'hex'));
    if (!manifest || manifest[VERSION_AT] !== TREE_VERSION) return null;
    const size = manifest.readUInt32BE(TREE_SIZE_AT);
    if (this.#treeSizes.size >= TREE_SIZES_MAX) this.#treeSizes.clear();
    this.#treeSizes.set(hash, size);
    return size;
  }

  /** In the caller's transaction. */
  delete(hashes: readonly Uint8Array[]): void {
    for (const hash of hashes) this.#delete.run(hash);
    this.#directories = null;
  }

  /** The next hashes in byte order. @param after empty for the first ones. */
  hashesAfter(after: Uint8Array, limit: number): Buffer[] {
    return this.#hashes.all(after, limit);
  }

  /** The manifest hashes that log rows after `index` refer to. */
  namedAfter(index: number): Set<string> {
    return new Set(this.#named.all(index).map(({ hash }) => hash.toString('hex')));
  }

  /** The manifests in the packs of log rows after `index`. */
  *packedAfter(index: number): Generator<string> {
    for (const { hash } of this.#named.all(index)) {
      const data = this.#select.get(hash)?.data;
      if (isBlob(data)) for (const manifest of unpackManifests(data)) yield Buffer.from(manifest.hash).toString('hex');
    }
  }

  /**
   * The manifest of that hash, or null when it is not here.
   * @throws DamageError when the stored bytes have another hash.
   */
  get(hash: Uint8Array): Buffer | null {
    const row = this.#select.get(hash);
    if (!row) return null;
    if (!isBlob(row.data) || !digest('sha256', row.data, 'buffer').equals(hash)) throw new DamageError('a manifest');
    return row.data;
  }

  /** A manifest that an entry or the state refers to. */
  require(hash: Uint8Array): Buffer {
    const manifest = this.get(hash);
    if (!manifest) throw new DamageError('a manifest is missing');
    return manifest;
  }
}
