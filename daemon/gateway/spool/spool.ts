// The spool: uploads on the gateway's disk, until another computer has them (drain.ts).
//
//   reserve ──▶ incoming/<id> ──fsync, hash──▶ row ──rename──▶ <id> ──publish──▶ acknowledged
//
// A start empties incoming/. A file outside it is deleted only by `destroy`, for a stated reason, and never because it has no row.

import { randomBytes } from 'node:crypto';
import { realpathSync, rmSync, statfsSync, statSync } from 'node:fs';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { encodeManifest, manifestHash } from '../../../codec/content/manifest.ts';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { freeBytes } from '../../../codec/system/disks.ts';
import { syncDirectory, syncDirectorySync } from '../../../codec/system/durable.ts';
import { makePrivateDirectory } from '../../../codec/system/private.ts';
import type { ContentKey, Holder, LocalCopy } from '../../copies/holder.ts';
import { FileHasher } from '../../disk/hash.ts';
import { HashPool } from '../../disk/hash-pool.ts';
import { type DestroyReason, reserveOf } from '../../folder/core/retention.ts';
import { type Sqlite, withoutFsync } from '../../store/store.ts';
import { isDiskFull } from '../../system/disk-error.ts';
import { type FileIdentity, identityOf } from '../../system/file-identity.ts';
import { hexOf } from '../../system/hex.ts';

/** What a file counts at least, so that empty ones are bounded too. */
const FILE_BYTES_MIN = 64 * 1024;
/** An upload of unknown length reserves space in these steps. */
const STEP_BYTES = 1024 * 1024;
const COLUMNS = 'id, user_id, group_id, path, hash, size_bytes, stored_at, is_published';

export interface Upload {
  readonly id: string;
  readonly user_id: string;
  readonly group_id: string;
  /** Where it was sent to. */
  readonly path: string;
  readonly hash: string;
  readonly size_bytes: number;
  readonly stored_at: number;
  readonly is_published: number;
}

export interface Incoming {
  readonly userId: string;
  readonly groupId: string;
  readonly path: string;
  /** null: not known before the end. */
  readonly sizeBytes: number | null;
  /** Called once there is room. It must throw if the body is cut short. */
  readonly body: () => AsyncIterable<Buffer>;
  /** @throws MtError OUTCOME_UNKNOWN, CANCELLED or CLOSED if the trackers may have taken it, and anything else if they have not. */
  readonly publish: (manifest: Uint8Array<ArrayBuffer>) => Promise<unknown>;
  readonly signal: AbortSignal;
}

export class Spool implements Holder {
  readonly sizeBytesMax: number;
  fileCount: number;
  receivedBytes = 0;
  readonly #db: Sqlite;
  readonly #directory: string;
  readonly #log: Logger;
  readonly #pool = new HashPool();
  readonly #hasher = new FileHasher(this.#pool, 1);
  #storedBytes: number;
  /** The uploads that are under way. */
  readonly #active = new Map<string, { readonly userId: string; reservedBytes: number; writtenBytes: number }>();
  /** While the drain gives contents up, nothing is published. */
  #draining: Promise<unknown> = Promise.resolve();

  constructor(parts: { db: Sqlite; directory: string; sizeBytesMax: number; log: Logger }) {
    const { db, directory } = parts;
    this.#db = db;
    this.#log = parts.log;
    this.sizeBytesMax = parts.sizeBytesMax;
    rmSync(join(directory, 'incoming'), { recursive: true, force: true });
    makePrivateDirectory(join(directory, 'incoming'));
    syncDirectorySync(join(directory, '..'));
    // Files are served through no symbolic link, and systemd makes the state directory of a dynamic user one.
    this.#directory = realpathSync.native(directory);
    const totals = db.prepare('SELECT count(*), total(max(size_bytes, ?)) FROM uploads').raw().get(FILE_BYTES_MIN);
    [this.fileCount, this.#storedBytes] = totals as [number, number];
  }

  get usedBytes(): number {
    return [...this.#active.values()].reduce((sum, { reservedBytes }) => sum + reservedBytes, this.#storedBytes);
  }

  /** @throws MtError DISK_FULL unless this many more bytes fit both the spool and its disk. */
  requireRoom(sizeBytes: number): void {
    const disk = statfsSync(this.#directory);
    const free = freeBytes(disk) ?? Infinity;
    const promised = [...this.#active.values()].reduce((sum, one) => sum + one.reservedBytes - one.writtenBytes, 0);
    const fitsDisk = sizeBytes + promised + reserveOf(disk.blocks * (disk.frsize || disk.bsize)) <= free;
    if (!fitsDisk || this.usedBytes + Math.max(sizeBytes, FILE_BYTES_MIN) > this.sizeBytesMax) throw full();
  }

  /** Resolves once the file is durable and published. @returns its size. @throws MtError DISK_FULL, CANCELLED; as `publish`. */
  async accept(incoming: Incoming): Promise<number> {
    const { userId, groupId, path, sizeBytes, signal } = incoming;
    this.requireRoom(sizeBytes ?? 0);
    const id = randomBytes(12).toString('hex');
    const temporary = join(this.#directory, 'incoming', id);
    const active = { userId, reservedBytes: Math.max(sizeBytes ?? 0, FILE_BYTES_MIN), writtenBytes: 0 };
    this.#active.set(id, active);
    let file: FileHandle | undefined;
    let upload: Upload | undefined;
    let mayBePublished = false;
    try {
      file = await open(temporary, 'wx+', 0o600);
      for await (const chunk of incoming.body()) {
        const lacking = active.writtenBytes + chunk.length - active.reservedBytes;
        if (lacking > 0) {
          this.requireRoom(Math.max(lacking, STEP_BYTES));
          active.reservedBytes += Math.max(lacking, STEP_BYTES);
        }
        await file.writeFile(chunk);
        active.writtenBytes += chunk.length;
        this.receivedBytes += chunk.length;
      }
      const size = active.writtenBytes;
      const hashing = this.#hasher.hash({ handle: file, sizeBytes: size, signal, onProgress: () => {} });
      const manifest = Uint8Array.from(encodeManifest((await Promise.all([hashing, file.sync()]))[0]));
      await file.close();
      const row = {
        id,
        user_id: userId,
        group_id: groupId,
        path,
        hash: hexOf(manifestHash(manifest)),
        size_bytes: size,
      };
      upload = this.#insert({ ...row, stored_at: Date.now(), is_published: 0 }, manifest);
      active.reservedBytes = active.writtenBytes = 0;
      await rename(temporary, join(this.#directory, id));
      await syncDirectory(this.#directory);
      await this.#draining;
      signal.throwIfAborted();
      mayBePublished = true;
      await incoming.publish(manifest).catch((error: unknown) => {
        mayBePublished = isMtError(error, 'OUTCOME_UNKNOWN', 'CANCELLED', 'CLOSED', 'INTERNAL') || !isMtError(error);
        throw error;
      });
      this.markPublished(upload);
      return size;
    } catch (error) {
      await file?.close();
      await rm(temporary, { force: true });
      if (upload && !mayBePublished) await this.destroy(upload, 'refused');
      throw isDiskFull(error) ? full() : error;
    } finally {
      this.#active.delete(id);
    }
  }

  /** A page of the uploads, by group and content. */
  list(after: Upload | undefined, limit: number): Upload[] {
    const sql = `SELECT ${COLUMNS} FROM uploads WHERE (group_id, hash, id) > (?, ?, ?) ORDER BY group_id, hash, id LIMIT ?`;
    return this.#db.prepare(sql).all(after?.group_id ?? '', after?.hash ?? '', after?.id ?? '', limit) as Upload[];
  }

  withContent(groupId: string, hash: string): Upload[] {
    return this.#db
      .prepare(`SELECT ${COLUMNS} FROM uploads WHERE group_id = ? AND hash = ?`)
      .all(groupId, hash) as Upload[];
  }

  isUnderWay({ id }: Upload): boolean {
    return this.#active.has(id);
  }

  isPresent(upload: Upload): boolean {
    return this.#identityOf(upload) !== null;
  }

  hasAnyOf(userId: string): boolean {
    const isActive = [...this.#active.values()].some((one) => one.userId === userId);
    return isActive || this.#db.prepare('SELECT 1 FROM uploads WHERE user_id = ? LIMIT 1').get(userId) !== undefined;
  }

  /** The drain repeats it if it is lost. */
  markPublished({ id }: Upload): void {
    try {
      withoutFsync(this.#db, () => this.#db.prepare('UPDATE uploads SET is_published = 1 WHERE id = ?').run(id));
    } catch (error) {
      if (!isDiskFull(error)) throw error;
    }
  }

  /** The trackers list it under this user's spool now. The drain repeats it if it is lost. */
  passTo({ id }: Upload, userId: string): void {
    withoutFsync(this.#db, () => this.#db.prepare('UPDATE uploads SET user_id = ? WHERE id = ?').run(userId, id));
  }

  fileOf({ id }: Upload): string {
    return join(this.#directory, id);
  }

  /** Runs `work` before any upload that is not yet being published. */
  exclusively<T>(work: () => Promise<T>): Promise<T> {
    const running = work();
    this.#draining = running.catch(() => {});
    return running;
  }

  /** The one place that deletes an upload. `refused`: it was never acknowledged or published. `missing`: its file is gone already. */
  async destroy(upload: Upload, reason: DestroyReason | 'refused' | 'missing'): Promise<void> {
    await rm(join(this.#directory, upload.id), { force: true });
    const { changes } = withoutFsync(this.#db, () =>
      this.#db.prepare('DELETE FROM uploads WHERE id = ?').run(upload.id),
    );
    if (changes > 0) this.#count(upload, -1);
    this.#log.debug({ group: upload.group_id, upload: upload.id, reason }, 'an upload left the spool');
  }

  close(): Promise<void> {
    return this.#pool.close();
  }

  #insert(upload: Upload, manifest: Uint8Array): Upload {
    const values = `${COLUMNS}, manifest`.replaceAll(/\w+/g, '@$&');
    this.#db.prepare(`INSERT INTO uploads (${COLUMNS}, manifest) VALUES (${values})`).run({ ...upload, manifest });
    this.#count(upload, 1);
    return upload;
  }

  #count({ size_bytes }: Upload, by: 1 | -1): void {
    this.fileCount += by;
    this.#storedBytes += by * Math.max(size_bytes, FILE_BYTES_MIN);
  }

  /** Read at each use, so that a data directory can be moved. Receivers verify every piece. */
  #identityOf({ id }: Upload): FileIdentity | null {
    const stats = statSync(join(this.#directory, id), { bigint: true, throwIfNoEntry: false });
    return stats ? identityOf(stats) : null;
  }

  /** For the reader, and for peers. The spool confirms nothing, since it is about to give up its own copy. */
  *find({ groupId, manifestHash }: ContentKey): Generator<LocalCopy> {
    const root = this.#directory;
    for (const upload of this.withContent(groupId, hexOf(manifestHash))) {
      const identity = this.#identityOf(upload);
      if (identity?.sizeBytes !== upload.size_bytes) continue;
      const manifest = () =>
        (this.#db.prepare('SELECT manifest FROM uploads WHERE id = ?').pluck().get(upload.id) as Buffer | undefined) ??
        null;
      yield {
        ...identity,
        path: join(root, upload.id),
        within: { root, relative: upload.id },
        manifest,
        report: () => {},
      };
    }
  }
}

function full(): MtError {
  return new MtError(
    'DISK_FULL',
    'The gateway has no room for this file',
    "Room is freed when a member's computer has fetched the earlier uploads.",
  );
}
