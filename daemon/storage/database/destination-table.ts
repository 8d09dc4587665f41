// The table `destinations`: what downloads have written where, so that an update can tell their files from the user's.
// A record outlasts shares, snapshots and membership, and leaves no file in the destination.

import { DAY_MS } from '../../../codec/time.ts';
import { exists } from '../../base/system/exists.ts';
import { hexOf } from '../../base/system/hex.ts';
import { Table, withoutFsync } from './database.ts';
import type { ServableShare } from './share-table.ts';

/** A record is dropped after this many checks in a row without its path, so a disk may be unplugged for months. */
const MISSES_MAX = 6;
const CHECK_INTERVAL_MS = 30 * DAY_MS;
/** Bounds the work that one download does for others. */
const CHECKS_MAX = 200;

export interface DestinationKey {
  /** Absolute, without symlinks. */
  readonly path: string;
  readonly groupId: string;
  readonly kind: 'snapshot' | 'subdirectory' | 'file';
  /** The subdirectory's path or the file's name in the group; '' for a snapshot. */
  readonly source: string;
}

/** What a file system can store. */
export interface DiskFeatures {
  readonly hasModes: boolean;
  readonly hasSymlinks: boolean;
}

/** A record. It is stored as JSON. */
export interface Written {
  /** The inode and birth time in ns, which tell a directory from a later one of the same name. */
  readonly inode: string;
  readonly born: string | null;
  /** Pairs of path and signature. A path may have several until a run has finished. A single file's path is ''. */
  readonly entries: readonly (readonly [string, string])[];
  /** The paths that were as wanted before a run wrote them. `--delete` leaves those. */
  readonly adopted?: readonly string[];
  /** The other files that a bundle's first run found here, as the disk spells them. They may be another version's. */
  readonly unverified?: readonly string[];
  /** The paths of the bundle that was last installed here file by file. */
  readonly bundlePaths?: readonly string[] | undefined;
  /** The snapshot whose installation has begun and not ended. */
  readonly unfinished?: string | null;
  /** Unix ms: when a run last wrote the record. */
  readonly writtenAtMs?: number;
  /** Of a finished snapshot: the stamps of its files (daemon/tree-downloads/plan/stamps.ts). */
  readonly stamps?: readonly string[];
  readonly features?: DiskFeatures | undefined;
  /** Pairs of a bundle's hash on a disk without modes, and its hash in the group. */
  readonly aliases?: readonly (readonly [string, string])[];
}

type FileAt = Pick<ServableShare, 'groupId' | 'fileName' | 'path'>;

export class DestinationTable extends Table {
  get(key: DestinationKey): Written | null {
    const row = this.sql<{ written: string }>(`SELECT written FROM destinations
      WHERE (path, kind, source, group_id) = (@path, @kind, @source, @groupId)`).get(key);
    return row ? JSON.parse(row.written) : null;
  }

  /** Stores a record. It survives kill -9 at once, and with `isDurable` a power cut too. */
  put(key: DestinationKey, written: Written, { isDurable = false } = {}): void {
    const insert = this.sql('REPLACE INTO destinations VALUES (@path, @kind, @source, @groupId, @now, 0, @written)');
    const put = () => insert.run({ ...key, now: Date.now(), written: JSON.stringify(written) });
    if (isDurable) put();
    else withoutFsync(this.db, put);
  }

  /** Returns what the last download of a single file or bundle has written to this path. */
  ofFile(file: FileAt): { signature: string; inode: string; writtenAtMs: number } | null {
    const written = this.get(keyOf(file));
    return written && { signature: written.entries[0]![1], inode: written.inode, writtenAtMs: written.writtenAtMs! };
  }

  putFile(file: FileAt & Pick<ServableShare, 'inode' | 'tree' | 'manifestHash'>): void {
    const signature = `${file.tree ? 'bundle' : 'file'} ${hexOf(file.manifestHash)}`;
    this.put(keyOf(file), {
      inode: String(file.inode),
      born: null,
      entries: [['', signature]],
      writtenAtMs: Date.now(),
    });
  }

  /** Checks some records that are due, and drops those whose paths have been gone for long. */
  async sweep(nowMs: number): Promise<void> {
    // With DISTINCT, SQLite ignores the index on checked_at, and each download would read every record.
    const due = this.sql<string>('SELECT path FROM destinations WHERE checked_at < ? LIMIT ?');
    const dueBeforeMs = nowMs - CHECK_INTERVAL_MS;
    for (const path of due.pluck().all(dueBeforeMs, CHECKS_MAX)) {
      const isThere = await exists(path);
      withoutFsync(this.db, () => {
        this.sql(`UPDATE destinations SET checked_at = ?, misses = iif(?, 0, misses + 1)
          WHERE path = ? AND checked_at < ?`).run(nowMs, Number(isThere), path, dueBeforeMs);
        this.sql('DELETE FROM destinations WHERE path = ? AND misses >= ?').run(path, MISSES_MAX);
      });
    }
  }
}

function keyOf({ groupId, fileName, path }: FileAt): DestinationKey {
  return { path, groupId, kind: 'file', source: fileName };
}
