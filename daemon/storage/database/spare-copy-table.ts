// The table `spare_copies`: the paths from which a content was shared before, under the same user, group and name. A
// share or earlier copy falls back to them. The schema's triggers delete them when it ends.
import type { Statement } from 'better-sqlite3';
import { type Sqlite, withoutFsync } from './database.ts';
import type { ShareChange, ShareRecord } from './share-table.ts';

/** A file keeps this many of its first and of its last paths, so temporary downloads never displace the original. */
const KEPT_AT_EACH_END = 8;
const OF_FILE = 'user_id = @userId AND group_id = @groupId AND file_name = @fileName';

/** The fields of a share that depend on its path. */
export type SpareCopy = Required<ShareChange>;
export type SharedContent = Pick<
  ShareRecord,
  'userId' | 'groupId' | 'fileName' | 'manifestHash' | 'sizeBytes' | 'path'
>;

type Row = Pick<SpareCopy, 'path' | 'tree' | 'corrupt' | 'scrubbedAtMs'> & { inode: string; mtimeNs: string };

export class SpareCopyTable {
  readonly #db: Sqlite;
  readonly #put: Statement<[object]>;
  readonly #trim: Statement<[object]>;
  readonly #of: Statement<[SharedContent], Row>;

  constructor(db: Sqlite) {
    this.#db = db;
    const state = '@inode, @mtimeNs, @tree, @corrupt, @scrubbedAtMs';
    this.#put = db.prepare(
      `INSERT INTO spare_copies VALUES (@userId, @groupId, @fileName, @manifestHash, @path, ${state})
       ON CONFLICT DO UPDATE SET (manifest_hash, inode, mtime_ns, tree, corrupt, scrubbed_at) = (@manifestHash, ${state})`,
    );
    const end = (order: string): string =>
      `(SELECT rowid FROM spare_copies WHERE ${OF_FILE} ORDER BY rowid ${order} LIMIT ${KEPT_AT_EACH_END})`;
    this.#trim = db.prepare(
      `DELETE FROM spare_copies WHERE ${OF_FILE} AND rowid NOT IN ${end('ASC')} AND rowid NOT IN ${end('DESC')}`,
    );
    this.#of = db.prepare(
      `SELECT path, inode, mtime_ns AS mtimeNs, tree, corrupt, scrubbed_at AS scrubbedAtMs FROM spare_copies
       WHERE ${OF_FILE} AND manifest_hash = @manifestHash AND path != @path ORDER BY corrupt IS NOT NULL, rowid`,
    );
  }

  /** Remembers the path that a share is about to leave. The share's own change makes this durable. */
  add(record: SharedContent & Omit<SpareCopy, 'scrubNext'>): void {
    withoutFsync(this.#db, () => {
      this.#put.run({ ...record, inode: String(record.inode), mtimeNs: String(record.mtimeNs) });
      this.#trim.run(record);
    });
  }

  /** Returns the content's other paths, oldest first, and corrupt ones last. */
  of(content: SharedContent): SpareCopy[] {
    const { sizeBytes } = content;
    return this.#of
      .all(content)
      .map((row) => ({ ...row, inode: BigInt(row.inode), mtimeNs: BigInt(row.mtimeNs), sizeBytes, scrubNext: 0 }));
  }
}
