import type { FileRef } from '../../../codec/ids.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import { Table, withoutFsync } from './database.ts';

/** The time of comparison for a copy that has none on record, such as an earlier copy. It makes a scrub due. */
export const NEVER_COMPARED = 0;

/** A file on this daemon's disk that it may serve, as the share registry knows it. */
export interface ServableShare extends FileRef {
  /** Absolute. */
  readonly path: string;
  /** Encoded manifest (codec/content/manifest.ts) and its SHA-256. */
  readonly manifest: Uint8Array;
  readonly manifestHash: Uint8Array;
  /** The file's identity at hashing time. It is no longer served once that differs. */
  readonly inode: bigint;
  readonly sizeBytes: number;
  readonly mtimeNs: bigint;
  /** A bitfield of corrupt pieces, which are not served. Absent or null if there are none. */
  readonly corrupt?: Uint8Array | null;
  /** A directory's index (disk/tree/tree-index.ts). Absent or null for a file. */
  readonly tree?: Uint8Array | null;
  /**
   * The creation time of the group that the file was published for (trackers/group-identity.ts). Absent or null if
   * unknown, or if the file was downloaded.
   */
  readonly groupMadeAt?: number | null;
  /** When the file's comparison with the manifest began, in Unix ms. Default: when the share is recorded. */
  readonly comparedAtMs?: number;
}

/** A share without its manifest, which is large. */
export type LocalVersion = Omit<ServableShare, 'manifest' | 'comparedAtMs'>;

/** What the registry keeps in memory. */
export interface ShareRecord extends LocalVersion {
  readonly userId: string;
  /** The trackers have acknowledged it at least once. */
  readonly published: boolean;
  /** The session in which it was announced to the trackers; null if none. */
  readonly announced: string | null;
  /** A bitfield of corrupt pieces, or null. */
  readonly corrupt: Uint8Array | null;
  /** The time of the last complete comparison, in Unix ms; 0 if there was none. A later ctime may mean an edit. */
  readonly scrubbedAtMs: number;
  /** The piece at which an interrupted scrub continues. */
  readonly scrubNext: number;
  readonly tree: Uint8Array | null;
}

/** What a scrub, a repair or a move changes. */
export type ShareChange = Partial<
  Pick<ShareRecord, 'path' | 'inode' | 'sizeBytes' | 'mtimeNs' | 'corrupt' | 'scrubbedAtMs' | 'scrubNext' | 'tree'>
>;

interface Row {
  user_id: string;
  group_id: string;
  file_name: string;
  path: string;
  inode: string;
  size_bytes: number;
  mtime_ns: string;
  manifest_hash: Buffer;
  published: number;
  announced: string | null;
  /** The stored name of `corrupt`. */
  rotten: Buffer | null;
  scrubbed_at: number;
  scrub_next: number;
  tree: Buffer | null;
  group_made_at: number | null;
}

const COLUMNS = `user_id, group_id, file_name, path, inode, size_bytes, mtime_ns, manifest_hash, published, announced,
  rotten, scrubbed_at, scrub_next, tree, group_made_at`;
const BY_KEY = 'user_id = @userId AND group_id = @groupId AND file_name = @fileName';

/** The most names returned for one content. Any of them serves equally well. */
const NAMES_MAX = 4;
/** The fields that record the scrub's progress. */
const SCRUB_FIELDS: readonly string[] = ['scrubbedAtMs', 'scrubNext'] satisfies (keyof ShareChange)[];

/** The table of files and directories that users share singly, outside synced folders. */
export class ShareTable extends Table {
  /** Yields all shares. The records are compact, since there may be 100,000. */
  *all(): Generator<ShareRecord> {
    const words = new Map<string, string>();
    const once = (word: string): string => getOrInsert(words, word, () => word);
    // Insertion order. Sorting 100,000 rows by time would take a second, and memory that is never returned.
    for (const row of this.sql<Row>(`SELECT ${COLUMNS} FROM shares ORDER BY rowid`).iterate()) {
      yield {
        userId: once(row.user_id),
        groupId: once(row.group_id),
        fileName: row.file_name,
        path: row.path,
        inode: BigInt(row.inode),
        sizeBytes: row.size_bytes,
        mtimeNs: BigInt(row.mtime_ns),
        // Copied, because a buffer from SQLite takes five times the memory of one from Node's pool.
        manifestHash: Buffer.from(row.manifest_hash),
        published: row.published === 1,
        announced: row.announced && once(row.announced),
        corrupt: row.rotten,
        scrubbedAtMs: row.scrubbed_at,
        scrubNext: row.scrub_next,
        tree: row.tree,
        ...(row.group_made_at !== null && { groupMadeAt: row.group_made_at }),
      };
    }
  }

  /** Inserts the share, or replaces one with the same name. */
  put(record: ShareRecord, manifest: Uint8Array): void {
    const insert = this.sql(`REPLACE INTO shares (${COLUMNS}, manifest, added_at) VALUES (@userId, @groupId, @fileName,
      @path, @inode, @sizeBytes, @mtimeNs, @manifestHash, @published, @announced, @corrupt, @scrubbedAtMs, @scrubNext,
      @tree, @groupMadeAt, @manifest, @addedAtMs)`);
    insert.run({ ...valuesOf(record), manifest, addedAtMs: Date.now() });
  }

  /** Updates a share, and returns the new record. */
  change(record: ShareRecord, change: ShareChange): ShareRecord {
    const next = { ...record, ...change };
    const update = this.sql(`UPDATE shares SET path = @path, inode = @inode, size_bytes = @sizeBytes,
      mtime_ns = @mtimeNs, rotten = @corrupt, scrubbed_at = @scrubbedAtMs, scrub_next = @scrubNext, tree = @tree
      WHERE ${BY_KEY}`);
    const write = () => update.run(valuesOf(next));
    // No fsync: lost progress is only read again, and each fsync blocks the daemon.
    if (Object.keys(change).every((field) => SCRUB_FIELDS.includes(field))) withoutFsync(this.db, write);
    else write();
    return next;
  }

  manifest(userId: string, { groupId, fileName }: FileRef): Uint8Array | null {
    const select = this.sql<Buffer>(`SELECT manifest FROM shares WHERE ${BY_KEY}`);
    return select.pluck().get({ userId, groupId, fileName }) ?? null;
  }

  /** Returns the names under which this daemon has a content, as a share or as an earlier copy. */
  namesOf(userId: string, groupId: string, manifestHash: Uint8Array): string[] {
    const ofContent = 'user_id = @userId AND group_id = @groupId AND manifest_hash = @manifestHash';
    const select = this.sql<string>(`SELECT file_name FROM shares WHERE ${ofContent}
      UNION ALL SELECT file_name FROM earlier_copies WHERE ${ofContent} LIMIT ${NAMES_MAX}`);
    return select.pluck().all({ userId, groupId, manifestHash });
  }

  markAnnounced(userId: string, { groupId, fileName }: FileRef, session: string): void {
    const update = this.sql(`UPDATE shares SET published = 1, announced = @session WHERE ${BY_KEY}`);
    // No fsync: after a power loss it is announced again.
    withoutFsync(this.db, () => update.run({ session, userId, groupId, fileName }));
  }

  delete(userId: string, { groupId, fileName }: FileRef): void {
    this.sql(`DELETE FROM shares WHERE ${BY_KEY}`).run({ userId, groupId, fileName });
  }
}

/** Converts a record's fields to the types of their columns. */
function valuesOf(record: ShareRecord): object {
  const { inode, mtimeNs, published, groupMadeAt = null } = record;
  return { ...record, inode: String(inode), mtimeNs: String(mtimeNs), published: Number(published), groupMadeAt };
}
