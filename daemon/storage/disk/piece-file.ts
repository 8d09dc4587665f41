// Piece-level access to a download's part file or to a complete share. It owns the file descriptor, the resume map and
// their background fsync. disk/piece-disk.ts does the hashing.
import assert from 'node:assert';
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { withCause } from '../../../codec/causes/causes.ts';
import { type Manifest, pieceSha256 } from '../../../codec/content/manifest.ts';
import { isMtError, MtError, nullOn } from '../../../codec/errors.ts';
import { isFailedFlush } from '../../../codec/system/files/durable.ts';
import { attributesOf, type FileAttributes } from '../../base/system/attributes.ts';
import { DirectoryHandle, openWithoutSymlinks } from '../../base/system/directory-handle.ts';
import { fileError } from '../../base/system/disk-error.ts';
import { identityOf, sameFile } from '../../base/system/file-identity.ts';
import type { PieceLocation, PieceTarget } from './piece-disk.ts';
import { ASYNC_IO } from './piece-io.ts';
import type { ReferencedContent } from './referenced-content.ts';
import { ResumeMap, type ResumeState } from './resume.ts';
import { readTreeIndex } from './tree/tree-index.ts';
import { TreeSource } from './tree/tree-source.ts';

/** The interval of background flushes. A power loss costs about what was verified in this time (resume.ts). */
export const SYNC_INTERVAL_MS = 2_000;
/**
 * A fast download begins no flush within this many intervals of its expected end, since the small flushes that end it
 * would wait for that one. A power cut may then cost those intervals' pieces too.
 */
const LAST_INTERVALS = 2;
/** With `writesBack`, a flush also begins after this many new bytes. An SSD writes them in less than 0.1 s. */
const WRITE_BACK_BYTES = 32 * 1024 * 1024;
const COPY_SIZE = 1024 * 1024;

/** The manifest and hash of the content that a `PieceFile` holds. */
export interface PieceFileContent {
  readonly manifest: Manifest;
  readonly manifestHash: Uint8Array;
}

/** What a swarm needs of a content that it only uploads. */
export interface ServedFile extends Pick<PieceFile, 'content' | 'readQuickly' | 'tryRead' | 'attributes' | 'close'> {
  locate(piece: number): Pick<PieceLocation, 'position' | 'size'>;
  /** Announces a range that a receiver has requested, so that remote storage loads it before its turn. */
  expect?(position: number, size: number): void;
}

export class PieceFile {
  readonly content: PieceFileContent;
  /** null for a complete share. */
  readonly map: ResumeMap | null;
  /** The I/O strategy for pieces that are received and served. */
  io = ASYNC_IO;
  /** Set if the caller waits for the last flush, which should then have little left to write. */
  writesBack = false;
  /** Called when a background flush has failed. The file must then be closed and opened again. */
  onFlushFailed: (error: unknown) => void = () => {};
  readonly #file: FileHandle;
  /** Set for a shared directory; `#file` is then the directory itself. */
  readonly #tree: TreeSource | null;
  /** Holds the pieces that are reused by reference. */
  #referencedContent: ReferencedContent | null = null;
  #syncTimer: NodeJS.Timeout | null = null;
  #syncing: Promise<void> | null = null;
  /** The bytes written since the latest flush began. */
  #newBytes = 0;
  /** The number of missing pieces, now and at the timer's last tick. */
  #missingCount = 0;
  #missingAtTick = 0;
  /** The error of a failed flush, which every later one repeats. */
  #flushError: unknown = null;
  #closed: Promise<void> | null = null;
  /** Pending reads and worker jobs. The descriptor stays open until they end. */
  #users = 0;
  #onUnused: (() => void) | null = null;

  private constructor(
    content: PieceFileContent,
    file: FileHandle,
    map: ResumeMap | null,
    tree: TreeSource | null = null,
  ) {
    this.content = content;
    this.#file = file;
    this.map = map;
    this.#tree = tree;
  }

  /**
   * Opens a `.part` file and its map. Neither is changed before `begin`, since the map may describe a different file.
   * @returns the map's state and the file's size. The `doubtful` pieces must verify, or it is a different file.
   * @throws MtError PATH_NOT_FOUND, PERMISSION …
   */
  static async openPart(
    partPath: string,
    mapPath: string,
    content: PieceFileContent,
    flags = 0,
  ): Promise<{ file: PieceFile; state: ResumeState; doubtful: number[]; sizeBytes: number }> {
    const { manifest, manifestHash } = content;
    await using opened = new AsyncDisposableStack();
    try {
      const handle = opened.use(await openWithoutSymlinks(partPath, constants.O_RDWR | flags, 0o666));
      const stat = await handle.stat({ bigint: true });
      if (!stat.isFile()) throw new MtError('PERMISSION', `"${partPath}" is in the way: it is not a regular file`);
      const { pieceCount } = manifest;
      const { map, state, doubtful } = await ResumeMap.open(mapPath, { manifestHash, pieceCount }, identityOf(stat));
      opened.move();
      return { file: new PieceFile(content, handle, map), state, doubtful, sizeBytes: Number(stat.size) };
    } catch (error) {
      if (isMtError(error)) throw error;
      throw (error as NodeJS.ErrnoException).code === 'ENOENT'
        ? partMissingError(partPath)
        : fileError(error, partPath);
    }
  }

  /**
   * Binds the resume map to this file.
   * @param verified the pieces that the map listed and that the file really contains.
   */
  async begin(verified: readonly number[]): Promise<void> {
    const { size } = this.content.manifest;
    if (Number((await this.stat()).size) !== size) await this.#file.truncate(size);
    await this.map?.begin(verified, identityOf(await this.stat()));
    this.#missingCount = this.content.manifest.pieceCount - verified.length;
    this.#missingAtTick = this.#missingCount;
    this.#syncTimer = setInterval(() => this.#onSyncTimer(), SYNC_INTERVAL_MS);
    this.#syncTimer.unref();
  }

  /**
   * Opens a complete file or directory for serving, if it is still the one that was hashed. A directory's files are
   * checked when they are read.
   * @param options with `followsSymlinks` false, its directory must not be reached through a symlink either.
   * @returns null if the file was replaced or changed.
   * @throws NodeJS.ErrnoException or MtError if it cannot be opened.
   */
  static async openShare(
    path: string,
    content: PieceFileContent,
    expected: { inode: bigint; sizeBytes: number; mtimeNs: bigint; tree?: Uint8Array | null },
    { followsSymlinks } = { followsSymlinks: true },
  ): Promise<PieceFile | null> {
    await using opened = new AsyncDisposableStack();
    if (expected.tree) {
      const inode = followsSymlinks ? expected.inode : null;
      const directory = opened.use(await DirectoryHandle.reopen({ path, inode }).catch(nullOn()));
      if (!directory) return null;
      if (!followsSymlinks && directory.inode !== expected.inode) return null;
      const source = new TreeSource(directory, readTreeIndex(expected.tree));
      opened.move();
      return new PieceFile(content, directory.handle, null, source);
    }

    // Does not follow a symlink, and does not block on a pipe that replaced the file.
    const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
    const handle = opened.use(await (followsSymlinks ? open : openWithoutSymlinks)(path, flags));
    const stat = await handle.stat({ bigint: true });
    if (!stat.isFile() || !sameFile(identityOf(stat), expected)) return null;
    opened.move();
    return new PieceFile(content, handle, null);
  }

  /** The descriptors for the disk workers. Only a `.part` file has them. */
  get target(): PieceTarget {
    assert(this.map);
    return { fd: this.#file.fd, map: this.map.fd, fileBytes: this.content.manifest.size };
  }

  get fd(): number {
    return this.#file.fd;
  }

  /** Returns a piece's position in the file and in the map. */
  locate(piece: number): PieceLocation {
    const { manifest } = this.content;
    const position = piece * manifest.pieceSize;
    const size = Math.min(manifest.pieceSize, manifest.size - position);
    return { position, size, mark: ResumeMap.position(piece) };
  }

  /** Returns a piece's expected hash. Copied, because posting a view would clone the whole manifest to the worker. */
  sha256(piece: number): Uint8Array {
    return new Uint8Array(pieceSha256(this.content.manifest, piece));
  }

  /** Records that a worker wrote and marked this piece. */
  noteWritten(piece: number): void {
    this.map?.noteWritten(piece);
    this.#missingCount--;
    this.#newBytes += this.content.manifest.pieceSize;
    if (this.writesBack && this.#newBytes >= WRITE_BACK_BYTES) this.#syncSoon();
  }

  /** Reads referenced pieces from this content from now on, instead of from an earlier one. */
  async useReferences(referencedContent: ReferencedContent): Promise<void> {
    const before = this.#referencedContent;
    this.#referencedContent = referencedContent;
    await before?.close();
  }

  isReferenced(piece: number): boolean {
    return this.#referencedContent?.has(piece) ?? false;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Keeps the descriptor open until `release`. */
  hold(): void {
    this.#users++;
  }

  release(): void {
    this.#users--;
    if (this.#users === 0) this.#onUnused?.();
  }

  /** Fills `into` from `position` on. */
  async read(into: Uint8Array, position: number): Promise<void> {
    if (this.#closed) throw new MtError('CLOSED', 'The file is closed');
    this.hold();
    const reading =
      this.#tree?.read(into, 0, into.length, position) ??
      (this.#referencedContent ? this.readAll(into, position) : this.#readOwn(into, position));
    await reading.finally(() => this.release());
  }

  /** Yields the bytes of these pieces in parts. Each part is overwritten by the next. */
  async *readPieces(pieces: readonly number[]): AsyncGenerator<{ bytes: Buffer; position: number }> {
    const buffer = Buffer.alloc(COPY_SIZE);
    for (const piece of pieces) {
      const { position, size } = this.locate(piece);
      for (let done = 0; done < size; done += COPY_SIZE) {
        const bytes = buffer.subarray(0, Math.min(COPY_SIZE, size - done));
        await this.read(bytes, position + done);
        yield { bytes, position: position + done };
      }
    }
  }

  /** Like `read`, but returns whether it succeeded instead of throwing. */
  async tryRead(into: Uint8Array, position: number): Promise<boolean> {
    return (await this.read(into, position).catch(() => false)) !== false;
  }

  /**
   * As `read`, but synchronous while the disk is quick.
   * @returns null if the bytes are there already. Errors reject the promise.
   */
  readQuickly(into: Buffer, at: number, size: number, position: number): Promise<void> | null {
    const readRest = (done: number) => this.read(into.subarray(at + done, at + size), position + done);
    if (this.#closed || this.#tree || this.#referencedContent) return readRest(0);
    try {
      const count = this.io.read(this.fd, into.subarray(at), size, position);
      if (count === size) return null;
      this.hold();
      return Promise.resolve(count)
        .then((done) => (done < size ? readRest(done) : undefined))
        .finally(() => this.release());
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Fills `into` from `position` on, of a file that is at its full size. @throws BasisChanged */
  async readAll(into: Uint8Array, position: number): Promise<void> {
    const { pieceSize } = this.content.manifest;
    for (let done = 0; done < into.length;) {
      const piece = Math.floor((position + done) / pieceSize);
      const part = into.subarray(done, (piece + 1) * pieceSize - position);
      if (this.isReferenced(piece)) await this.#referencedContent!.read(part, position + done);
      else {
        this.hold();
        await this.#readOwn(part, position + done).finally(() => this.release());
      }
      done += part.length;
    }
  }

  async #readOwn(into: Uint8Array, position: number): Promise<void> {
    for (let done = 0; done < into.length;) {
      const bytesRead = await ASYNC_IO.read(this.fd, into.subarray(done), into.length - done, position + done);
      if (bytesRead === 0) throw new MtError('CLOSED', 'The file is shorter than it was');
      done += bytesRead;
    }
  }

  /** Writes unverified bytes, and marks no piece. @throws NodeJS.ErrnoException */
  async writeAll(bytes: Uint8Array, position: number): Promise<void> {
    for (let done = 0; done < bytes.length;) {
      done += (await this.#file.write(bytes, done, bytes.length - done, position + done)).bytesWritten;
    }
  }

  async stat() {
    return await this.#inTurn(() => this.#file.stat({ bigint: true }));
  }

  /** Returns the file's attributes, or null if the file system does not report them or the file was just closed. */
  async attributes(): Promise<FileAttributes | null> {
    return await this.stat().then(attributesOf, () => null);
  }

  /** Flushes the file. Everything written so far survives a power loss when this returns. */
  async sync(): Promise<void> {
    while (this.#syncing) await this.#syncing;
    this.#syncing = this.#syncNow().finally(() => {
      this.#syncing = null;
    });
    await this.#syncing;
  }

  get hasFailedFlush(): boolean {
    return this.#flushError !== null;
  }

  async #syncNow(): Promise<void> {
    if (this.hasFailedFlush) throw this.#flushError;
    this.#newBytes = 0;
    this.hold();
    try {
      const datasync = (): Promise<void> => this.#inTurn(() => this.#file.datasync());
      if (!this.map) return await datasync();
      await this.map.sync(datasync);
      await this.#note();
    } catch (error) {
      if (!isFailedFlush(error)) throw error;
      this.#flushError = error;
      // `close` repeats this, also for the pieces that are being written now.
      await this.map?.dropUnflushed().catch(() => {});
      throw error;
    } finally {
      this.release();
    }
  }

  /** Records the file's current identity in the map. */
  async #note(): Promise<void> {
    await this.map?.recordIdentity(identityOf(await this.stat()));
  }

  #onSyncTimer(): void {
    const arrivedCount = this.#missingAtTick - this.#missingCount;
    this.#missingAtTick = this.#missingCount;
    const isFast = arrivedCount * this.content.manifest.pieceSize >= WRITE_BACK_BYTES;
    const isEnding = isFast && this.#missingCount < LAST_INTERVALS * arrivedCount;
    if (this.writesBack || !isEnding) this.#syncSoon();
  }

  #syncSoon(): void {
    if (this.#syncing || this.#closed || this.hasFailedFlush || !this.map?.hasUnsynced) return;
    this.sync().catch((error: unknown) => {
      if (this.hasFailedFlush && !this.#closed) this.onFlushFailed(error);
    });
  }

  /** Closes the file once pending reads and worker jobs have ended. Idempotent. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    const hasBegun = this.#syncTimer !== null;
    if (this.#syncTimer) clearInterval(this.#syncTimer);
    if (this.#users > 0) {
      await new Promise<void>((resolve) => {
        this.#onUnused = resolve;
      });
    }
    if (this.hasFailedFlush) await this.map?.dropUnflushed().catch(() => {});
    // If this fails, pieces are rehashed at the next start. A failing disk must not keep descriptors open.
    if (hasBegun) await this.#note().catch(() => {});
    try {
      await Promise.all([this.map?.close(), this.#tree?.close(), this.#referencedContent?.close()]);
    } finally {
      await this.#inTurn(() => this.#file.close());
    }
  }

  #inTurn<T>(call: () => Promise<T>): Promise<T> {
    return this.io.run?.(call) ?? call();
  }
}

/** Returns the error that pauses a download while its part file is missing. */
export function partMissingError(path: string): MtError {
  return new MtError(
    'PATH_NOT_FOUND',
    withCause(
      `The unfinished file is gone; is its disk mounted? The download goes on when "${path}" is back. To begin anew: mt resume_download`,
      'part_missing',
    ),
  );
}
