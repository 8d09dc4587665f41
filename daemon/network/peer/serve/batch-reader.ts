// Reads the files of one batch into its record stream (codec/tracker/batch.ts). It uses synchronous system calls,
// because a trip through the thread pool costs more than reading a small file, and returns to the event loop after each
// time slice.

import { closeSync, constants, fstatSync, openSync, readSync, realpathSync } from 'node:fs';
import { isMtError } from '../../../../codec/errors.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../../codec/limits.ts';
import { DIRECTORY_HANDLE_FLAGS, HAS_PROC_FD, pathThroughFd } from '../../../../codec/system/files/open-files.ts';
import { RECORD_HEADER_SIZE, type RecordHeader, writeRecordHeader } from '../../../../codec/tracker/batch.ts';
import { attributesOf } from '../../../base/system/attributes.ts';
import { PathResolver } from '../../../base/system/directory-handle.ts';
import { isErrno, transientError } from '../../../base/system/disk-error.ts';
import { type FileIdentity, identityOf, sameFile } from '../../../base/system/file-identity.ts';
import type { LocalCopies } from '../../../storage/local-content/copies.ts';
import type { LocalCopy } from '../../../storage/local-content/holder.ts';

/** The time slice. Commands and other transfers wait at most this long, plus one file. */
const SLICE_MS = 4;
const ABSENT: RecordHeader = { sizeBytes: 0, modifiedAtMs: 0, isExecutable: false };

interface OpenFile {
  readonly fd: number;
  readonly header: RecordHeader;
  position: number;
}

export class BatchReader {
  readonly #copies: LocalCopies;
  readonly #groupId: string;
  readonly #hashes: readonly Uint8Array[];
  #next = 0;
  /** The file whose header was written and whose content is not complete. */
  #file: OpenFile | null = null;
  /**
   * The folder's root. It is open during one slice only, so that reading stops when a directory is moved out of the
   * folder.
   */
  #root: { readonly path: string; readonly fd: number; readonly descent: PathResolver } | null = null;

  constructor(copies: LocalCopies, groupId: string, hashes: readonly Uint8Array[]) {
    this.#copies = copies;
    this.#groupId = groupId;
    this.#hashes = hashes;
  }

  get isDone(): boolean {
    return this.#file === null && this.#next === this.#hashes.length;
  }

  /** Writes the next part of the stream. @returns its size, at least 1 unless the batch is done. */
  fill(into: Buffer): number {
    const endMs = performance.now() + SLICE_MS;
    let at = 0;
    try {
      do {
        if (!this.#file) {
          if (this.isDone || at + RECORD_HEADER_SIZE > into.length) break;
          this.#file = this.#open(this.#hashes[this.#next++]!);
          writeRecordHeader(into, at, this.#file?.header ?? ABSENT);
          at += RECORD_HEADER_SIZE;
        }
        if (this.#file) at += this.#read(this.#file, into.subarray(at));
      } while (at < into.length && performance.now() < endMs);
    } finally {
      this.#closeRoot();
    }
    return at;
  }

  close(): void {
    this.#next = this.#hashes.length;
    this.#closeFile();
  }

  #read(file: OpenFile, into: Buffer): number {
    const size = Math.min(into.length, file.header.sizeBytes - file.position);
    let done = 0;
    try {
      for (let count = 1; done < size && count > 0; done += count) {
        count = readSync(file.fd, into, done, size - done, file.position + done);
      }
    } catch (error) {
      if (!isErrno(error)) throw error;
    }
    // The header has announced the size. Zeros fail the receiver's hash check, and overwrite the pooled buffer's old
    // content.
    if (done < size) into.fill(0, done, size);
    file.position += size;
    if (file.position === file.header.sizeBytes) this.#closeFile();
    return size;
  }

  #open(manifestHash: Uint8Array): OpenFile | null {
    for (const copy of this.#copies.find({ groupId: this.#groupId, manifestHash }, 'peer')) {
      const opened = copy.tree || copy.corrupt ? 'skipped' : openSmall(() => this.#pathOf(copy), copy);
      if (typeof opened === 'object') return opened;
      if (opened !== 'skipped') copy.report(opened);
    }
    return null;
  }

  /**
   * Returns a path to a copy that follows no symlink, or null if a symlink leads to the root.
   * @throws as DirectoryHandle.openFile
   */
  #pathOf({ path, within }: LocalCopy): string | null {
    if (!within) return path;
    const { root, relative } = within;
    if (this.#root?.path !== root) {
      this.#closeRoot();
      const fd = openSync(root, DIRECTORY_HANDLE_FLAGS);
      const held = pathThroughFd(fd, root);
      this.#root = { path: root, fd, descent: new PathResolver(held) };
      if ((HAS_PROC_FD ? realpathSync.native(held) : realpathSync(held)) !== root) {
        this.#closeRoot();
        return null;
      }
    }
    return this.#root.descent.at(relative);
  }

  #closeRoot(): void {
    if (!this.#root) return;
    this.#root.descent.close();
    closeSync(this.#root.fd);
    this.#root = null;
  }

  #closeFile(): void {
    if (this.#file) closeSync(this.#file.fd);
    this.#file = null;
  }
}

/**
 * Opens a small file and checks its identity.
 * @returns `skipped` if the file is not sent, but is not known to be missing or changed either.
 */
function openSmall(pathOf: () => string | null, expected: FileIdentity): OpenFile | 'missing' | 'changed' | 'skipped' {
  const { sizeBytes } = expected;
  if (sizeBytes === 0 || sizeBytes > SMALL_FILE_BYTES_MAX) return 'skipped';
  let fd: number | null = null;
  try {
    const path = pathOf();
    if (path === null) return 'missing';
    // O_NONBLOCK: a named pipe may have taken the file's place.
    fd = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const stats = fstatSync(fd, { bigint: true });
    if (!stats.isFile() || !sameFile(identityOf(stats), expected)) return 'changed';
    const opened = { fd, header: { sizeBytes, ...attributesOf(stats) }, position: 0 };
    fd = null;
    return opened;
  } catch (error) {
    if (!isErrno(error) && !isMtError(error)) throw error;
    return isMtError(error) || transientError(error, '') ? 'skipped' : 'missing';
  } finally {
    if (fd !== null) closeSync(fd);
  }
}
