// Opens the file or directory to be shared. It is opened once and checked again after hashing, so that a swap or an
// edit is detected.

import { constants } from 'node:fs';
import { type FileHandle, lstat, open, realpath } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import type { Manifest } from '../../../codec/content/manifest.ts';
import { decodeTree } from '../../../codec/content/tree.ts';
import { MtError } from '../../../codec/errors.ts';
import { requireNoDriveBelow } from '../../../codec/system/files/drives.ts';
import { isKeyBackup, KEY_BACKUP_HEAD_SIZE } from '../../../codec/system/files/key-backups.ts';
import { isRefusedName } from '../../../codec/system/files/names.ts';
import { currentPathOfFd, HAS_PROC_FD } from '../../../codec/system/files/open-files.ts';
import { DirectoryHandle } from '../../base/system/directory-handle.ts';
import { transientError } from '../../base/system/disk-error.ts';
import { type FileIdentity, identityOf, sameFile } from '../../base/system/file-identity.ts';
import {
  findInsecureAncestor,
  followOwnSymlinks,
  mayBePlantedHardLink,
  plantedHardLinkError,
  writableByOthersError,
} from '../../base/system/other-users.ts';
import { FILE_SIZE_MAX } from '../../pieces/geometry.ts';
import type { FileHasher, HashRequest, HashSource } from '../../storage/disk/hash.ts';
import { isOsMetadata } from '../../storage/disk/tree/metadata.ts';
import { type Skips, scanTree } from '../../storage/disk/tree/scan.ts';
import { SET_ASIDE_DIRECTORY } from '../../storage/disk/tree/system-files.ts';
import { findChangedFile, readTreeIndex } from '../../storage/disk/tree/tree-index.ts';
import { TreeSource } from '../../storage/disk/tree/tree-source.ts';

/** An open file or directory that is about to be hashed and shared. */
export interface UploadSource {
  /** Absolute, without symlinks. */
  readonly path: string;
  /** For a directory: its inode and the size of its content. */
  readonly identity: FileIdentity;
  /** A directory's index (disk/tree/tree-index.ts), or null. */
  readonly tree: Uint8Array | null;
  /** The size of a directory's tree document. */
  readonly treeSize?: number;
  readonly content: HashSource;
  /** Checks that the source has not changed since it was opened. @throws MtError INVALID_ARGUMENT */
  requireUnchanged(): Promise<void>;
  close(): Promise<void>;
}

/**
 * Opens the path, following symlinks. A FIFO or device never blocks the call.
 * @param typed absolute.
 * @throws MtError PATH_NOT_FOUND, PERMISSION, INVALID_ARGUMENT, INVALID_NAME, TOO_LARGE, CANCELLED
 */
export async function openUpload(
  typed: string,
  signal: AbortSignal,
  skips: Skips = (directory, name) => name === SET_ASIDE_DIRECTORY || isOsMetadata(directory, name),
): Promise<UploadSource> {
  if (isRefusedName(basename(typed))) throw noFilesName(typed);

  await using opened = new AsyncDisposableStack();
  try {
    const path = (await realpath(typed)) === typed ? typed : await followOwnSymlinks(typed);
    // Without /proc, the opened path cannot be verified below, so no other user may be able to change it.
    const insecure = HAS_PROC_FD ? null : await findInsecureAncestor(path);
    if (insecure !== null) throw writableByOthersError(insecure);
    const handle = opened.use(await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK));
    // An ancestor may have become a symlink meanwhile. A case-insensitive file system may report either spelling.
    if (HAS_PROC_FD && (await currentPathOfFd(handle.fd)).toLowerCase() !== path.toLowerCase()) throw changed(typed);

    const stats = await handle.stat({ bigint: true });
    if (!stats.isFile() && !stats.isDirectory()) throw neitherFileNorDirectory(typed);
    if (stats.isFile()) {
      if (mayBePlantedHardLink(stats, await lstat(dirname(path), { bigint: true }))) throw plantedHardLinkError(path);
      const head = await handle.read(Buffer.alloc(KEY_BACKUP_HEAD_SIZE), { position: 0 });
      if (isKeyBackup(head.buffer)) throw containsKey(path);
      const source = openedFile(path, handle, identityOf(stats));
      opened.move();
      return source;
    }

    requireNoDriveBelow(path);
    const directory = opened.use(await DirectoryHandle.reopen({ path, inode: stats.ino }));
    await handle.close();
    const source = await openedDirectory(typed, directory, signal, skips);
    opened.move();
    return source;
  } catch (error) {
    throw error instanceof MtError ? error : pathError(typed, error as NodeJS.ErrnoException);
  }
}

/** Hashes a source into its manifest. @throws MtError as `FileHasher.hash` */
export async function hashUpload(
  { content, identity, treeSize }: UploadSource,
  hasher: FileHasher,
  request: Omit<HashRequest, 'handle' | 'sizeBytes' | 'treeSize'>,
): Promise<Manifest> {
  const manifest = await hasher.hash({ ...request, handle: content, sizeBytes: identity.sizeBytes, treeSize });
  return treeSize === undefined ? manifest : { ...manifest, treeSize };
}

/** Selects exactly the entries of a known bundle. Up to release 0.9.0, those included OS metadata. */
export function skipsLike({ tree }: { readonly tree?: Uint8Array | null }): Skips | undefined {
  if (!tree) return undefined;
  const listed = new Set(decodeTree(readTreeIndex(tree).document).entries.map(({ path }) => path));
  return (_directory, _name, path) => !listed.has(path);
}

function containsKey(path: string): MtError {
  const advice = 'Whoever has it can pose as your trackers. To share it anyway, encrypt it first.';
  return new MtError('INVALID_ARGUMENT', `${path} is a backup with the cluster key`, advice);
}

function noFilesName(path: string): MtError {
  return new MtError('INVALID_NAME', `${path} is not a file on this system, but a device or a part of another file`);
}

function requireSize(path: string, sizeBytes: number): void {
  if (sizeBytes > FILE_SIZE_MAX) throw new MtError('TOO_LARGE', `${path} is larger than 8 TiB`);
}

function openedFile(path: string, handle: FileHandle, identity: FileIdentity): UploadSource {
  requireSize(path, identity.sizeBytes);
  return {
    path,
    identity,
    tree: null,
    content: handle,
    requireUnchanged: async () => {
      const opened = identityOf(await handle.stat({ bigint: true }));
      const atPath = await lstat(path, { bigint: true }).catch(() => null);
      if (!sameFile(opened, identity) || !atPath || !sameFile(identityOf(atPath), identity)) throw changed(path);
    },
    close: () => handle.close(),
  };
}

async function openedDirectory(
  typed: string,
  directory: DirectoryHandle,
  signal: AbortSignal,
  skips: Skips,
): Promise<UploadSource> {
  const { path, inode } = directory;
  const tree = await scanTree(directory, signal, skips);
  const index = readTreeIndex(tree);
  requireSize(typed, index.sizeBytes);

  const content = new TreeSource(directory, index);
  return {
    path,
    identity: { inode, sizeBytes: index.sizeBytes, mtimeNs: 0n },
    tree,
    treeSize: index.document.length,
    content,
    requireUnchanged: async () => {
      // Entries may have been added or removed meanwhile, so scan again.
      if (Buffer.compare(await scanTree(directory, signal, skips), tree) === 0) return;
      const other = await findChangedFile(path, index);
      throw changed(other ? `${path}/${other.path}` : path);
    },
    close: async () => {
      await content.close();
      await directory.close();
    },
  };
}

function pathError(path: string, cause: NodeJS.ErrnoException): MtError {
  switch (cause.code) {
    case 'ENOENT':
    case 'ENOTDIR':
      return new MtError(
        'PATH_NOT_FOUND',
        `The file ${path} does not exist`,
        'Check the path. A name with spaces needs quotes.',
      );
    case 'EACCES':
    case 'EPERM':
      return new MtError('PERMISSION', `You are not allowed to read ${path}`);
    // open() returns this for a socket.
    case 'ENXIO':
      return neitherFileNorDirectory(path);
    default:
      return (
        transientError(cause, path) ??
        new MtError('INVALID_ARGUMENT', `${path} cannot be opened as a file (${cause.code ?? 'unknown error'})`)
      );
  }
}

function neitherFileNorDirectory(path: string): MtError {
  return new MtError(
    'INVALID_ARGUMENT',
    `${path} is neither a file nor a directory`,
    'Only regular files and directories can be shared.',
  );
}

function changed(path: string): MtError {
  return new MtError(
    'INVALID_ARGUMENT',
    `${path} changed while it was read`,
    'Share it again when nothing writes to it any more.',
  );
}
