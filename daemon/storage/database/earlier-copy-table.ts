// The table `earlier_copies`: local copies of earlier versions and of removed files.
import type { Statement } from 'better-sqlite3';
import type { FileRef } from '../../../codec/ids.ts';
import { type Sqlite, syncDatabase, withoutFsync } from './database.ts';
import type { ServableShare } from './share-table.ts';

/** A copy without its manifest, which is large. */
export interface EarlierCopy extends Omit<ServableShare, 'manifest'> {
  readonly userId: string;
  readonly tree: Uint8Array | null;
  /** Unix ms. */
  readonly addedAtMs: number;
  /** The copy was sent for publishing as the newest version, but the outcome is unknown. */
  readonly isUnanswered: boolean;
}

interface Row {
  user_id: string;
  group_id: string;
  file_name: string;
  manifest_hash: Buffer;
  path: string;
  inode: string;
  size_bytes: number;
  mtime_ns: string;
  tree: Buffer | null;
  added_at: number;
  unanswered: number;
}

const COLUMNS =
  'user_id, group_id, file_name, manifest_hash, path, inode, size_bytes, mtime_ns, tree, added_at, unanswered';
const BY_KEY = 'user_id = ? AND group_id = ? AND file_name = ? AND manifest_hash = ?';
type Key = [string, string, string, Uint8Array];

export class EarlierCopyTable {
  readonly #db: Sqlite;
  readonly #insert: Statement<unknown[]>;
  readonly #all: Statement<[], Row>;
  readonly #manifest: Statement<Key, { manifest: Buffer }>;
  readonly #delete: Statement<Key>;
  readonly #hashesOf: Statement<[string, string, string], Buffer>;

  constructor(db: Sqlite) {
    this.#db = db;
    this.#insert = db.prepare(
      `INSERT OR REPLACE INTO earlier_copies (${COLUMNS}, manifest) VALUES (${'?, '.repeat(11)}?)`,
    );
    this.#all = db.prepare(`SELECT ${COLUMNS} FROM earlier_copies ORDER BY added_at`);
    this.#manifest = db.prepare(`SELECT manifest FROM earlier_copies WHERE ${BY_KEY}`);
    this.#delete = db.prepare(`DELETE FROM earlier_copies WHERE ${BY_KEY}`);
    this.#hashesOf = db
      .prepare<[string, string, string], Buffer>(
        'SELECT manifest_hash FROM earlier_copies WHERE user_id = ? AND group_id = ? AND file_name = ?',
      )
      .pluck();
  }

  all(): EarlierCopy[] {
    return this.#all.all().map((row) => ({
      userId: row.user_id,
      groupId: row.group_id,
      fileName: row.file_name,
      manifestHash: row.manifest_hash,
      path: row.path,
      inode: BigInt(row.inode),
      sizeBytes: row.size_bytes,
      mtimeNs: BigInt(row.mtime_ns),
      tree: row.tree,
      addedAtMs: row.added_at,
      isUnanswered: row.unanswered === 1,
    }));
  }

  put(copy: EarlierCopy, manifest: Uint8Array): void {
    const { inode, sizeBytes, mtimeNs, tree, path, addedAtMs, isUnanswered } = copy;
    const what = [path, String(inode), sizeBytes, String(mtimeNs), tree, addedAtMs, Number(isUnanswered)];
    this.#insert.run(...keyOf(copy), ...what, manifest);
  }

  /** Makes the writes of `work` durable. The fsync runs in the thread pool. */
  async durably(work: () => void): Promise<void> {
    withoutFsync(this.#db, work);
    await syncDatabase(this.#db);
  }

  manifest(copy: EarlierCopy): Uint8Array | null {
    return this.#manifest.get(...keyOf(copy))?.manifest ?? null;
  }

  /** Returns the contents of the copies under one name. */
  hashesOf(userId: string, { groupId, fileName }: FileRef): Uint8Array[] {
    return this.#hashesOf.all(userId, groupId, fileName);
  }

  delete(copy: EarlierCopy): void {
    this.#delete.run(...keyOf(copy));
  }
}

function keyOf({ userId, groupId, fileName, manifestHash }: FileRef & EarlierCopy): Key {
  return [userId, groupId, fileName, manifestHash];
}
