// The spool: uploads on the gateway's disk, until another computer has them (drain.ts).
//
//   reserve ──▶ incoming/<id> ──fsync, hash──▶ row ──rename──▶ <id> ──publish──▶ acknowledged
//
// Uploads that are complete at the same time share the flushes of `row` and `rename`. Their commands then reach the
// trackers together, and share the log's flush. Each remains a command of its own, with its own checks and outcome.
//
// A start empties incoming/. An upload outside it is deleted only by `destroy`, for a stated reason, and never because
// it has no row. A file that takes more than one request is staged first (staging.ts), and joins at `row`.

import { randomBytes } from 'node:crypto';
import { realpathSync, renameSync, rmSync, statfsSync, statSync } from 'node:fs';
import { open, rm, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { encodeManifest, manifestHash } from '../../../codec/content/manifest.ts';
import { isMtError } from '../../../codec/errors.ts';
import type { Quota } from '../../../codec/http/propfind.ts';
import { addCount } from '../../../codec/maps.ts';
import { errnoOf } from '../../../codec/system/base/errno.ts';
import { freeBytes } from '../../../codec/system/files/disks.ts';
import { syncDirectory, syncDirectorySync } from '../../../codec/system/files/durable.ts';
import { makePrivateDirectory } from '../../../codec/system/files/private.ts';
import type { RequestId } from '../../../codec/tracker/tracker-rpc.ts';
import { isDiskFull } from '../../base/system/disk-error.ts';
import { type FileIdentity, identityOf } from '../../base/system/file-identity.ts';
import { hexOf } from '../../base/system/hex.ts';
import { type DestroyReason, diskReserveOf } from '../../folder/core/retention.ts';
import { isPermanentDialError, isRetryable } from '../../network/trackers/errors.ts';
import { type Sqlite, syncDatabase, Table, withoutFsync } from '../../storage/database/database.ts';
import { FileHasher, type HashRequest, type HashSource } from '../../storage/disk/hash.ts';
import { HashPool } from '../../storage/disk/hash-pool.ts';
import { type PieceIo, pieceIoFor } from '../../storage/disk/piece-io.ts';
import type { ContentKey, Holder, LocalCopy } from '../../storage/local-content/holder.ts';
import { GroupCommit } from './group-commit.ts';
import { IncrementalHasher } from './incremental-hasher.ts';
import {
  diskFullError,
  FILE_BYTES_MIN,
  RESERVATION_STEP_BYTES,
  spoolFullError,
  UNSYNCED_SHARE,
  unsyncedQuotaError,
} from './quota.ts';
import { type IncomingBody, type Sender, type StagedFile, Staging } from './staging.ts';
import { allocateRequestId, type Registrar } from './stored-requests.ts';
import { SyncedGroups } from './synced-groups.ts';
import { UploadWriter } from './upload-writer.ts';

const COLUMNS = 'id, user_id, group_id, path, hash, size_bytes, stored_at, is_published';

/** The database row of a complete file in the gateway's spool. */
export interface Upload {
  readonly id: string;
  readonly user_id: string;
  readonly group_id: string;
  /** The target path in the group. */
  readonly path: string;
  readonly hash: string;
  readonly size_bytes: number;
  readonly stored_at: number;
  readonly is_published: number;
}

/** An upload for the spool to receive, store and publish within one request. */
export interface IncomingUpload extends IncomingBody {
  readonly userId: string;
  readonly groupId: string;
  readonly path: string;
  /** Stops the hashing, and prevents the publication. */
  readonly signal: AbortSignal;
  /**
   * Publishes the upload.
   * @throws MtError OUTCOME_UNKNOWN, CANCELLED or CLOSED if the trackers may have applied it, and anything else if they
   * have not.
   */
  readonly publish: (manifest: Uint8Array<ArrayBuffer>) => Promise<unknown>;
  /** Decides which partial uploads this upload may displace. The default is a member who has none. */
  readonly sender?: Sender;
}

/** How the spool publishes a staged file to the trackers. */
export interface PublishOptions {
  /** The tracker client that `publish` uses. */
  readonly client: Registrar;
  /** Sends the command under this request id. */
  readonly publish: (manifest: Uint8Array<ArrayBuffer>, request: RequestId) => Promise<unknown>;
  /** The target path, if it differs from the staged path. */
  readonly path?: string;
  readonly signal: AbortSignal;
}

interface Active {
  readonly userId: string;
  readonly groupId: string;
  reservedBytes: number;
  writtenBytes: number;
}

/** An upload whose bytes are durable in incoming/. */
interface Received {
  readonly file: NewUpload;
  readonly manifest: Uint8Array;
  /** Set once its row exists. */
  upload?: Upload;
  /** Set if its file could not be moved, which fails no other upload. */
  moveError?: unknown;
}

type NewUpload = Omit<Upload, 'hash' | 'stored_at' | 'is_published'>;

export class Spool extends Table implements Holder {
  readonly sizeBytesMax: number;
  readonly staging: Staging;
  readonly synced = new SyncedGroups();
  fileCount: number;
  receivedBytes = 0;
  readonly #directory: string;
  readonly #log: Logger;
  readonly #io: Promise<PieceIo>;
  readonly #pool = new HashPool();
  readonly #hasher = new IncrementalHasher(new FileHasher(this.#pool, { atOnce: 1 }));
  /** The bytes charged for stored uploads, by group. */
  readonly #storedBytes: Map<string, number>;
  /** The uploads that are under way. */
  readonly #active = new Map<string, Active>();
  readonly #received = new GroupCommit<Received>((received) => this.#store(received));
  /** Blocks publishing while the drain releases contents. */
  #draining: Promise<unknown> = Promise.resolve();

  constructor(parts: { db: Sqlite; directory: string; sizeBytesMax: number; log: Logger }) {
    const { db, directory } = parts;
    super(db);
    this.#log = parts.log;
    this.sizeBytesMax = parts.sizeBytesMax;
    rmSync(join(directory, 'incoming'), { recursive: true, force: true });
    makePrivateDirectory(join(directory, 'incoming'));
    syncDirectorySync(join(directory, '..'));
    // Resolve the path: files are never served through a symlink, and systemd makes a dynamic user's state directory a
    // symlink.
    this.#directory = realpathSync.native(directory);
    this.#io = pieceIoFor(this.#directory);
    const totals = db.prepare('SELECT group_id, total(max(size_bytes, ?)) FROM uploads GROUP BY group_id');
    this.#storedBytes = new Map(totals.raw().all(FILE_BYTES_MIN) as [string, number][]);
    this.fileCount = db.prepare('SELECT count(*) FROM uploads').pluck().get() as number;
    this.staging = new Staging({
      db,
      directory: this.#directory,
      hashes: this.#hasher,
      io: this.#io,
      ensureSpace: (sizeBytes, file) => this.#ensureSpace(sizeBytes, file, file.group_id),
      onReceived: (bytes) => (this.receivedBytes += bytes),
    });
  }

  get usedBytes(): number {
    return this.#usage().usedBytes;
  }

  /**
   * Checks that this many more bytes fit the spool and its disk, and selects staged files to displace if needed.
   *
   * Disposable files go first. Then a link's upload displaces that link's idle partial uploads. A member's upload
   * displaces that browser's, and then those of any link, because a visitor can reserve space without sending anything.
   * An unsynced group displaces nothing of a synced group.
   * @param groupId if absent, the limit of unsynced groups is left to the reservation that follows.
   * @returns the staged files to discard.
   * @throws MtError DISK_FULL
   */
  requireSpace(sizeBytes: number, sender?: Sender, groupId?: string): StagedFile[] {
    const isLimited = groupId !== undefined && this.synced.isUnsynced(groupId);
    let { onDisk, inSpool, inShare } = this.#lacking(sizeBytes);
    const fits = () => onDisk <= 0 && inSpool <= 0 && (inShare <= 0 || !isLimited);
    if (fits()) return [];
    const own =
      sender?.kind === 'member' || sender?.kind === 'link' ? this.staging.idle(sender.kind, sender.owner) : [];
    const idle = [
      ...this.staging.idle('disposable'),
      ...own,
      ...(sender?.kind === 'link' ? [] : this.staging.idle('link')),
    ].filter(({ group_id }) => !isLimited || this.synced.isUnsynced(group_id));
    for (const [at, { size_bytes }] of idle.entries()) {
      onDisk -= size_bytes;
      inSpool -= Math.max(size_bytes, FILE_BYTES_MIN);
      inShare -= Math.max(size_bytes, FILE_BYTES_MIN);
      if (fits()) return idle.slice(0, at + 1);
    }
    throw inSpool > 0 ? spoolFullError() : onDisk > 0 ? diskFullError() : unsyncedQuotaError();
  }

  /** Returns the space that the group's uploads use, and the largest file that fits without displacing anything. */
  quotaOf(groupId: string): Quota {
    const { onDisk, inSpool, inShare } = this.#lacking(FILE_BYTES_MIN);
    const lacking = Math.max(onDisk, inSpool, this.synced.isUnsynced(groupId) ? inShare : -Infinity);
    const availableBytes = lacking > 0 ? 0 : Math.floor(FILE_BYTES_MIN - lacking);
    return { usedBytes: this.#storedBytes.get(groupId) ?? 0, availableBytes };
  }

  /**
   * Refreshes the list of synced groups if this file would exceed the unsynced quota. Call it before a reservation, so
   * that a group whose sync has just begun is not refused.
   */
  async refreshSyncedGroups(groupId: string, sizeBytes: number): Promise<void> {
    if (this.synced.isUnsynced(groupId) && this.#lacking(sizeBytes).inShare > 0) await this.synced.refresh();
  }

  /**
   * Returns by how many bytes a file of this size would exceed the disk, the spool, and the unsynced groups' share of
   * both.
   */
  #lacking(sizeBytes: number): { onDisk: number; inSpool: number; inShare: number } {
    const disk = statfsSync(this.#directory);
    const free = (freeBytes(disk) ?? Infinity) - diskReserveOf(disk.blocks * (disk.frsize || disk.bsize));
    const promised = [...this.#active.values()].reduce(
      (sum, upload) => sum + upload.reservedBytes - upload.writtenBytes,
      0,
    );
    const spare = free - promised - this.staging.totals().unwrittenBytes;
    const { usedBytes, unsyncedBytes } = this.#usage();
    const counted = Math.max(sizeBytes, FILE_BYTES_MIN);
    return {
      onDisk: sizeBytes - spare,
      inSpool: usedBytes + counted - this.sizeBytesMax,
      inShare: unsyncedBytes + counted - Math.min(this.sizeBytesMax, usedBytes + spare) * UNSYNCED_SHARE,
    };
  }

  /** Returns the bytes stored or reserved by all groups, and by the unsynced groups. */
  #usage(): { usedBytes: number; unsyncedBytes: number } {
    const active = [...this.#active.values()].map(({ groupId, reservedBytes }) => [groupId, reservedBytes] as const);
    const usage = { usedBytes: 0, unsyncedBytes: 0 };
    for (const [groupId, bytes] of [...this.#storedBytes, ...active, ...this.staging.reservedByGroup()]) {
      usage.usedBytes += bytes;
      if (this.synced.isUnsynced(groupId)) usage.unsyncedBytes += bytes;
    }
    return usage;
  }

  /**
   * Receives a file in one request, and resolves once it is durable and published.
   * @returns its size.
   * @throws MtError DISK_FULL, CANCELLED; as `publish`.
   */
  async accept(incoming: IncomingUpload): Promise<number> {
    const { userId, groupId, path, sizeBytes, signal, sender } = incoming;
    await this.refreshSyncedGroups(groupId, sizeBytes ?? 0);
    this.#ensureSpace(sizeBytes ?? 0, sender, groupId);

    const id = randomBytes(12).toString('hex');
    const temporary = join(this.#directory, 'incoming', id);
    const active = { userId, groupId, reservedBytes: Math.max(sizeBytes ?? 0, FILE_BYTES_MIN), writtenBytes: 0 };
    this.#active.set(id, active);

    let received: Received | undefined;
    let mayBePublished = false;
    try {
      const manifest = await this.#receive(incoming, { id, path: temporary });
      const size = active.writtenBytes;
      received = { file: { id, user_id: userId, group_id: groupId, path, size_bytes: size }, manifest };
      await this.#received.add(received);
      if (received.moveError) throw received.moveError;

      // A drain under way may be releasing the same content at the trackers, which must come first.
      await this.#draining;
      signal.throwIfAborted();
      mayBePublished = true;
      await incoming.publish(manifest).catch((error: unknown) => {
        mayBePublished = mayHaveApplied(error);
        throw error;
      });
      this.markPublished({ id });
      return size;
    } catch (error) {
      this.#hasher.forget(id);
      await rm(temporary, { force: true });
      // If the outcome is unknown, this may be the only copy of a published file. The drain finds out.
      if (received?.upload && !mayBePublished) await this.destroy(received.upload, 'refused');
      throw isDiskFull(error) ? diskFullError() : error;
    } finally {
      this.#active.delete(id);
    }
  }

  /** Gives received uploads their rows, and then their places in the spool. Each step has one flush. */
  async #store(group: readonly Received[]): Promise<void> {
    const uploads = this.db.transaction(() => group.map(({ file, manifest }) => this.#insert(file, manifest)))();
    for (const [at, received] of group.entries()) {
      const upload = uploads[at]!;
      received.upload = upload;
      this.#count(upload, 1);
      Object.assign(this.#active.get(upload.id)!, { reservedBytes: 0, writtenBytes: 0 });
      try {
        // The transaction has just waited for the same disk, and a round trip to a thread costs more than the call.
        renameSync(join(this.#directory, 'incoming', upload.id), this.fileOf(upload));
      } catch (error) {
        received.moveError = error;
      }
    }
    await syncDirectory(this.#directory);
  }

  /** Writes an active upload's body to a new file, durably. @returns its manifest. */
  async #receive(
    incoming: IncomingUpload,
    { id, path }: { id: string; path: string },
  ): Promise<Uint8Array<ArrayBuffer>> {
    const { groupId, sizeBytes, signal, sender } = incoming;
    const active = this.#active.get(id)!;
    await using file = await open(path, 'wx+', 0o600);
    let isFirst = true;
    const flushTo = async (offsetBytes: number): Promise<void> => {
      await file.sync();
      if (sizeBytes !== null) this.#hasher.onFlushed(id, { path, sizeBytes, offsetBytes, isFirst });
      isFirst = false;
    };
    const io = await this.#io;
    await using writer = new UploadWriter({ file, io, offsetBytes: 0, flushTo });

    for await (const chunk of incoming.body()) {
      const lacking = active.writtenBytes + chunk.length - active.reservedBytes;
      if (lacking > 0) {
        this.#ensureSpace(Math.max(lacking, RESERVATION_STEP_BYTES), sender, groupId);
        active.reservedBytes += Math.max(lacking, RESERVATION_STEP_BYTES);
      }
      await writer.write(chunk);
      active.writtenBytes += chunk.length;
      this.receivedBytes += chunk.length;
    }

    await writer.flush();
    // A small file is still in the page cache, and needs no thread to be read back.
    const cached: HashSource = {
      read: async (into, at, size, position) => ({
        bytesRead: await io.read(file.fd, into.subarray(at), size, position),
      }),
    };
    const handle = active.writtenBytes <= io.readSize ? cached : file;
    return await this.#manifestOf(id, { handle, sizeBytes: active.writtenBytes, signal });
  }

  /**
   * Publishes a complete staged file exactly once. The caller must hold the file. After an unknown outcome, a later
   * call gets the trackers' first response, across restarts too. A refused file stays staged.
   * @throws MtError NO_SUCH_FILE, DISK_FULL; as `publish`.
   */
  async publishStaged(id: string, publishing: PublishOptions): Promise<void> {
    const staged = this.staging.get(id)!;
    try {
      if (staged.state === 'sent') await this.#sendAgain(staged, publishing);
      if (staged.state === 'open') await this.#send(staged, publishing);
    } catch (error) {
      throw isDiskFull(error) ? diskFullError() : error;
    }
  }

  async #send(staged: StagedFile, publishing: PublishOptions): Promise<void> {
    const { client, publish, path = staged.path, signal } = publishing;
    const { id, user_id, group_id, size_bytes } = staged;
    const manifest = await this.#stagedManifestOf(staged, signal);
    const { request, release, keep } = await allocateRequestId(client);

    let upload: Upload | undefined;
    let mayBePublished = false;
    try {
      upload = this.#changeTogether(() => {
        this.staging.update(id, { state: 'sent', request: JSON.stringify(request) });
        return this.#insert({ id, user_id, group_id, path, size_bytes }, manifest);
      });
      this.#count(upload, 1);
      await syncDatabase(this.db);

      await this.#draining;
      signal.throwIfAborted();
      mayBePublished = true;
      await publish(manifest, request).catch((error: unknown) => {
        mayBePublished = mayHaveApplied(error);
        throw error;
      });
      this.#settle(upload, 'published');
      void syncDatabase(this.db).then(release, keep);
    } catch (error) {
      const isExpired = isMtError(error, 'CLIENT_EXPIRED');
      if (mayBePublished || isExpired) keep();
      else release();
      if (upload && !mayBePublished) this.#settle(upload, 'open');
      if (!isExpired) throw error;
      await this.#send(staged, publishing);
    }
  }

  async #sendAgain(staged: StagedFile, { publish }: PublishOptions): Promise<void> {
    const row = this.sql(`SELECT ${COLUMNS}, manifest FROM uploads WHERE id = ?`).get(staged.id);
    const upload = row as Upload & { manifest: Buffer };
    await this.#draining;
    try {
      await publish(Uint8Array.from(upload.manifest), JSON.parse(staged.request!));
    } catch (error) {
      // The trackers have forgotten the request, as after a restore. The drain finds out whether they list the file.
      if (isMtError(error, 'CLIENT_EXPIRED', 'PROTOCOL')) throw this.staging.discardLost(staged);
      if (!mayHaveApplied(error) && !isRetryable(error) && !isPermanentDialError(error)) this.#settle(upload, 'open');
      throw error;
    }
    this.#settle(upload, 'published');
  }

  /** Records whether the trackers accepted a staged file. */
  #settle(upload: Upload, state: 'published' | 'open'): void {
    const sql = state === 'open' ? 'DELETE FROM uploads' : 'UPDATE uploads SET is_published = 1';
    this.#changeTogether(() => {
      this.staging.update(upload.id, {
        state,
        request: null,
        ...(state === 'published' && { touched_at: Date.now() }),
      });
      this.sql(`${sql} WHERE id = ?`).run(upload.id);
    });
    if (state === 'open') this.#count(upload, -1);
  }

  /** Discards the staged files without progress for a day. A WebDAV file that may be published stays as an upload. */
  expireStaged(nowMs: number): void {
    for (const staged of this.staging.expired(nowMs)) {
      if (staged.kind === 'dav') this.markPublished(staged);
      this.staging.discard(staged);
    }
  }

  /** Returns a page of the uploads, ordered by group and content. */
  list(after: Upload | undefined, limit: number): Upload[] {
    const sql = `SELECT ${COLUMNS} FROM uploads WHERE (group_id, hash, id) > (?, ?, ?) ORDER BY group_id, hash, id LIMIT ?`;
    return this.sql<Upload>(sql).all(after?.group_id ?? '', after?.hash ?? '', after?.id ?? '', limit);
  }

  withContent(groupId: string, hash: string): Upload[] {
    return this.sql<Upload>(`SELECT ${COLUMNS} FROM uploads WHERE group_id = ? AND hash = ?`).all(groupId, hash);
  }

  /**
   * Reports whether an upload is in progress, so that the drain must skip it. An upload with an unknown outcome may be
   * resent, and then needs its file.
   */
  isUnderWay({ id, is_published }: Upload): boolean {
    return this.#active.has(id) || (!is_published && this.staging.get(id)?.state === 'sent');
  }

  isPresent(upload: Pick<Upload, 'id'>): boolean {
    return this.#identityOf(upload) !== null;
  }

  hasAnyOf(userId: string): boolean {
    const isActive = [...this.#active.values()].some((upload) => upload.userId === userId);
    return isActive || this.sql('SELECT 1 FROM uploads WHERE user_id = ? LIMIT 1').get(userId) !== undefined;
  }

  /** Records that an upload is published. The write is not flushed: the drain repeats it if it is lost. */
  markPublished({ id }: Pick<Upload, 'id'>): void {
    try {
      withoutFsync(this.db, () => this.sql('UPDATE uploads SET is_published = 1 WHERE id = ?').run(id));
    } catch (error) {
      if (!isDiskFull(error)) throw error;
    }
  }

  /**
   * Records that the trackers now list an upload under this user's spool. The write is not flushed: the drain repeats
   * it if it is lost.
   */
  reassign({ id }: Upload, userId: string): void {
    withoutFsync(this.db, () => this.sql('UPDATE uploads SET user_id = ? WHERE id = ?').run(userId, id));
  }

  fileOf({ id }: Pick<Upload, 'id'>): string {
    return join(this.#directory, id);
  }

  /** Runs `work`, and holds back uploads that have not begun publishing until it is done. */
  exclusively<T>(work: () => Promise<T>): Promise<T> {
    const running = work();
    this.#draining = running.catch(() => {});
    return running;
  }

  /**
   * Deletes an upload. This is the only place that does. `refused`: it was never acknowledged or published. `missing`:
   * its file is gone already.
   */
  async destroy(upload: Upload, reason: DestroyReason | 'refused' | 'missing'): Promise<void> {
    await unlink(this.fileOf(upload)).catch((error: unknown) => {
      if (errnoOf(error) !== 'ENOENT') throw error;
    });
    const { changes } = withoutFsync(this.db, () => this.sql('DELETE FROM uploads WHERE id = ?').run(upload.id));
    if (changes > 0) this.#count(upload, -1);
    this.#log.debug({ group: upload.group_id, upload: upload.id, reason }, 'an upload left the spool');
  }

  close(): Promise<void> {
    return this.#pool.close();
  }

  #ensureSpace(sizeBytes: number, sender: Sender | undefined, groupId: string): void {
    for (const staged of this.requireSpace(sizeBytes, sender, groupId)) this.staging.discard(staged);
  }

  async #manifestOf(id: string, request: Omit<HashRequest, 'onProgress'>): Promise<Uint8Array<ArrayBuffer>> {
    return Uint8Array.from(encodeManifest(await this.#hasher.finish(id, { ...request, onProgress: () => {} })));
  }

  async #stagedManifestOf(staged: StagedFile, signal: AbortSignal): Promise<Uint8Array<ArrayBuffer>> {
    if ((this.#identityOf(staged)?.sizeBytes ?? -1) < staged.offset_bytes) throw this.staging.discardLost(staged);
    await using file = await open(this.staging.fileOf(staged), 'r');
    return await this.#manifestOf(staged.id, { handle: file, sizeBytes: staged.offset_bytes, signal });
  }

  /** Runs `work` in one transaction, without fsync. */
  #changeTogether<T>(work: () => T): T {
    return withoutFsync(this.db, this.db.transaction(work));
  }

  #insert(file: NewUpload, manifest: Uint8Array): Upload {
    const upload = { ...file, hash: hexOf(manifestHash(manifest)), stored_at: Date.now(), is_published: 0 };
    const values = `${COLUMNS}, manifest`.replaceAll(/\w+/g, '@$&');
    this.sql(`INSERT INTO uploads (${COLUMNS}, manifest) VALUES (${values})`).run({ ...upload, manifest });
    return upload;
  }

  #count({ group_id, size_bytes }: Upload, by: 1 | -1): void {
    this.fileCount += by;
    addCount(this.#storedBytes, group_id, by * Math.max(size_bytes, FILE_BYTES_MIN));
  }

  /**
   * Returns the identity of an upload's file. It is read at each use, so that a data directory can be moved. Receivers
   * verify every piece.
   */
  #identityOf({ id }: Pick<Upload, 'id'>): FileIdentity | null {
    const stats = statSync(join(this.#directory, id), { bigint: true, throwIfNoEntry: false });
    return stats ? identityOf(stats) : null;
  }

  /**
   * Yields the spool's copies of a content, for the reader and for peers. They never serve as proof, since the spool is
   * about to evict them.
   */
  *find({ groupId, manifestHash }: ContentKey): Generator<LocalCopy> {
    const root = this.#directory;
    for (const upload of this.withContent(groupId, hexOf(manifestHash))) {
      const identity = this.#identityOf(upload);
      if (identity?.sizeBytes !== upload.size_bytes) continue;
      const manifest = () =>
        this.sql<Buffer>('SELECT manifest FROM uploads WHERE id = ?').pluck().get(upload.id) ?? null;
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

/** Reports whether the trackers may have applied a command that failed with this error. */
function mayHaveApplied(error: unknown): boolean {
  return isMtError(error, 'OUTCOME_UNKNOWN', 'CANCELLED', 'CLOSED', 'INTERNAL') || !isMtError(error);
}
