// The table `downloads`, for all users of this daemon. Verified pieces are in each download's resume map
// (disk/resume.ts). Writes survive kill -9 at once, and a power loss after `sync`. An fsync per write would block the
// main thread for hundreds of milliseconds on a busy disk.
import type { Statement } from 'better-sqlite3';
import type { FileRef } from '../../../codec/ids.ts';
import { type Sqlite, syncDatabase, withoutFsync } from './database.ts';
import type { LocalVersion } from './share-table.ts';

/**
 *   downloading ◀──▶ paused          finishing: all pieces are verified, and the rename is pending
 *        └──▶ finishing ──▶ complete
 *   any of these ──▶ failed
 */
export type DownloadPhase = 'downloading' | 'paused' | 'finishing' | 'complete' | 'failed';

/** How the finished file takes its place. It is stored, because a download outlives its command. */
export interface Placement {
  /** The caller's. */
  readonly umask?: number | undefined;
  /** Absent: as the replaced file was. */
  readonly executable?: boolean;
  /** The manifest hashes, in hex, that are no change of the user's. Absent: the daemon's share of the file decides. */
  readonly replaces?: readonly string[];
  /** The destination is a changed copy that is no share. `force` keeps it beside the new one. */
  readonly setsAside?: boolean;
  /** The directory of the tree that the file belongs to. A replaced content without proof is kept beside that. */
  readonly root?: string;
}

export interface DownloadRecord extends FileRef {
  readonly id: number;
  readonly userId: string;
  /** Absolute. */
  readonly destination: string;
  readonly partPath: string;
  readonly force: boolean;
  readonly placement: Placement;
  readonly peer: string | null;
  readonly publisher: string;
  readonly manifestHash: Uint8Array;
  /** Encoded. Empty once the download has completed or failed. */
  readonly manifest: Uint8Array;
  readonly sizeBytes: number;
  readonly phase: DownloadPhase;
  readonly reasonCode: string | null;
  readonly reason: string | null;
  readonly inode: bigint | null;
  /** The finished file is durable. */
  readonly settled: boolean;
  readonly bootId: string | null;
  /** The file's version number at the trackers. */
  readonly version: number;
  /** The version was requested by number while a newer one existed. */
  readonly isEarlier: boolean;
  /** The file had already been removed from the group, so this is an earlier version. */
  readonly isRemoved: boolean;
  /** Content that came from peers, in bytes. */
  readonly bytesFetched: number;
  /** A keeper of release 0.2.0 stored it (download/keeper-leftovers.ts). */
  readonly isKept: boolean;
  readonly createdAt: number;
}
export type NewDownload = Omit<
  DownloadRecord,
  'id' | 'phase' | 'reasonCode' | 'reason' | 'inode' | 'settled' | 'bootId' | 'bytesFetched'
>;
/** The fields of a download's record that change when it switches to another version. */
export type NewContent = Pick<DownloadRecord, 'publisher' | 'manifestHash' | 'manifest' | 'sizeBytes' | 'version'>;
export type DownloadChange = Partial<
  Pick<
    DownloadRecord,
    'phase' | 'reasonCode' | 'reason' | 'inode' | 'settled' | 'bootId' | 'force' | 'placement' | 'bytesFetched'
  >
>;

interface Row {
  id: number;
  user_id: string;
  group_id: string;
  file_name: string;
  destination: string;
  part_path: string;
  force: number;
  placement: string;
  peer: string | null;
  publisher: string;
  manifest_hash: Buffer;
  manifest: Buffer;
  size_bytes: number;
  state: DownloadPhase;
  reason_code: string | null;
  reason: string | null;
  inode: string | null;
  settled: number;
  boot_id: string | null;
  version: number;
  is_earlier: number;
  bytes_fetched: number;
  is_kept: number;
  created_at: number;
}

/** The value of `is_earlier` for a file that was removed from its group. */
const REMOVED = 2;

/** The fields that only an unfinished download uses. */
const NOTHING_TO_FETCH = {
  partPath: '',
  force: false,
  placement: {},
  peer: null,
  publisher: '',
  manifest: new Uint8Array(),
  version: 1,
  isEarlier: false,
  isRemoved: false,
  isKept: false,
};

export class DownloadTable {
  readonly #insert: Statement<unknown[]>;
  readonly #all: Statement<[number], Row>;
  readonly #update: Statement<unknown[]>;
  readonly #replace: Statement<unknown[]>;
  readonly #delete: Statement<[number]>;
  readonly #deleteKeepers: Statement<[string, string, string]>;
  readonly #db: Sqlite;

  constructor(db: Sqlite) {
    this.#db = db;
    this.#insert = db.prepare(
      `INSERT INTO downloads (user_id, group_id, file_name, destination, part_path, force, peer, publisher,
         manifest_hash, manifest, size_bytes, version, is_earlier, is_kept, created_at, placement, state, settled)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 'downloading', 0)`,
    );
    this.#all = db.prepare('SELECT * FROM downloads WHERE is_kept = ? ORDER BY id');
    this.#update = db.prepare(
      `UPDATE downloads SET state = ?, reason_code = ?, reason = ?, inode = ?, settled = ?, boot_id = ?, force = ?,
         bytes_fetched = ?, placement = ?, manifest = iif(? = 1, x'', manifest)
       WHERE id = ?`,
    );
    this.#replace = db.prepare(
      'UPDATE downloads SET publisher = ?, manifest_hash = ?, manifest = ?, size_bytes = ?, version = ? WHERE id = ?',
    );
    this.#delete = db.prepare('DELETE FROM downloads WHERE id = ?');
    this.#deleteKeepers = db.prepare(
      'DELETE FROM downloads WHERE user_id = ? AND group_id = ? AND file_name = ? AND is_kept = 1',
    );
  }

  /** Returns the downloads that users started, oldest first. */
  all(): DownloadRecord[] {
    return this.#read({ isKept: false });
  }

  ofKeepers(): DownloadRecord[] {
    return this.#read({ isKept: true });
  }

  #read({ isKept }: { isKept: boolean }): DownloadRecord[] {
    return this.#all.all(Number(isKept)).map((row) => ({
      id: row.id,
      userId: row.user_id,
      groupId: row.group_id,
      fileName: row.file_name,
      destination: row.destination,
      partPath: row.part_path,
      force: row.force === 1,
      placement: JSON.parse(row.placement),
      peer: row.peer,
      publisher: row.publisher,
      manifestHash: row.manifest_hash,
      manifest: row.manifest,
      sizeBytes: row.size_bytes,
      phase: row.state,
      reasonCode: row.reason_code,
      reason: row.reason,
      inode: row.inode === null ? null : BigInt(row.inode),
      settled: row.settled === 1,
      bootId: row.boot_id,
      version: row.version,
      isEarlier: row.is_earlier > 0,
      isRemoved: row.is_earlier === REMOVED,
      bytesFetched: row.bytes_fetched,
      isKept: row.is_kept === 1,
      createdAt: row.created_at,
    }));
  }

  add(download: NewDownload): DownloadRecord {
    // An old keeper's download whose disk is unavailable still has its row (download/keeper-leftovers.ts).
    this.#withoutFsync(this.#deleteKeepers, download.userId, download.groupId, download.fileName);
    const { lastInsertRowid } = this.#withoutFsync(
      this.#insert,
      download.userId,
      download.groupId,
      download.fileName,
      download.destination,
      download.partPath,
      Number(download.force),
      download.peer,
      download.publisher,
      download.manifestHash,
      download.manifest,
      download.sizeBytes,
      download.version,
      download.isRemoved ? REMOVED : Number(download.isEarlier),
      Number(download.isKept),
      download.createdAt,
      JSON.stringify(download.placement),
    );

    const blank = { reasonCode: null, reason: null, inode: null, settled: false, bootId: null, bytesFetched: 0 };
    return { ...download, ...blank, phase: 'downloading', id: Number(lastInsertRowid) };
  }

  /** Stores files that arrived by other means as complete, in one transaction, so that none can be resumed. */
  addComplete(userId: string, files: readonly LocalVersion[]): DownloadRecord[] {
    const add = ({ groupId, fileName, path, manifestHash, sizeBytes, inode }: LocalVersion): DownloadRecord => {
      const file = { userId, groupId, fileName, destination: path, manifestHash, sizeBytes, createdAt: Date.now() };
      return this.change(this.add({ ...NOTHING_TO_FETCH, ...file }), { phase: 'complete', settled: true, inode });
    };
    return withoutFsync(
      this.#db,
      this.#db.transaction(() => files.map(add)),
    );
  }

  /** Updates a download, and returns the new record. */
  change(record: DownloadRecord, change: DownloadChange): DownloadRecord {
    const next = { ...record, ...change };
    this.#withoutFsync(
      this.#update,
      next.phase,
      next.reasonCode,
      next.reason,
      next.inode === null ? null : String(next.inode),
      Number(next.settled),
      next.bootId,
      Number(next.force),
      next.bytesFetched,
      JSON.stringify(next.placement),
      Number(next.settled),
      next.id,
    );
    return next;
  }

  /** Switches the download to a newer version's content. Returns the updated record. */
  changeContent(record: DownloadRecord, content: NewContent): DownloadRecord {
    const { publisher, manifestHash, manifest, sizeBytes, version } = content;
    this.#withoutFsync(this.#replace, publisher, manifestHash, manifest, sizeBytes, version, record.id);
    return { ...record, ...content };
  }

  delete(record: DownloadRecord): void {
    this.#withoutFsync(this.#delete, record.id);
  }

  /** Makes all earlier writes durable. The fsync runs in the thread pool. */
  async sync(): Promise<void> {
    await syncDatabase(this.#db);
  }

  #withoutFsync<P extends unknown[]>(statement: Statement<P>, ...values: P) {
    return withoutFsync(this.#db, () => statement.run(...values));
  }
}
