// The engine's interface to a file system. disk/real-disk.ts implements it with system calls, and the simulator in
// memory.
//
// Paths are relative to the folder's root, spelled as on the disk, with `/` between the names. No call follows a
// symlink. Calls are synchronous where possible, so that a check and the step that depends on it are adjacent. Failures
// are NodeJS.ErrnoException.

import { orNull } from '../../../codec/or-null.ts';
import type { Mount } from '../../../codec/system/files/mounts.ts';
import { type Local, NO_LOCAL } from '../core/entries.ts';

export interface Stat {
  readonly kind: 'file' | 'directory' | 'link' | 'other';
  /** A decimal string, like the times, which are Unix ns. */
  readonly inode: string;
  readonly size: number;
  readonly mtime: string;
  readonly ctime: string;
  /** The birth time; '' if the file system has none. */
  readonly birth: string;
  /** Permission bits. */
  readonly mode: number;
  readonly executable: boolean;
  readonly linkCount: number;
  /** The bytes of its blocks, which a sparse file has only for its data. Absent or 0 if the disk does not say. */
  readonly allocatedBytes?: number;
  /** The entry is a drive of `mt mount`. Its kind is `other`, and its numbers mean nothing. */
  readonly isDrive?: true;
}

/** The modification time and permissions to set on a file. */
export interface Attributes {
  /** null: unchanged. */
  readonly mtimeMs: number | null;
  readonly executable: boolean;
  /** Permission bits to start from, instead of the file's own. */
  readonly mode?: number | undefined;
}

/** A snapshot of which of a folder's files other programs have open. */
export interface OpenHandles {
  /** Returns how other programs have the file at this path open. `isLocked`: one holds a write lock on it. */
  find(path: string): { readonly isWriting: boolean; readonly isLocked: boolean } | null;
  /** False: the handles of some processes are hidden, such as another user's. */
  readonly isComplete: boolean;
}

export interface DiskSpace {
  /** null: the file system does not report it. */
  readonly capacityBytes: number | null;
  readonly freeBytes: number;
  /** What a folder leaves free beyond its own reserve, because `mt server` uses this disk too. */
  readonly serverBytes?: number;
  /** A file takes a multiple of this. */
  readonly blockBytes: number;
}

export interface FlushListener {
  /** Called when the whole disk was flushed instead of each path. */
  onWhole(): void;
  /** Called when this file's bytes could not be written. The flush then throws. */
  onFailed(file: Stat): void;
}

/** The engine's interface to the file system. Paths are relative to the folder's root. */
export interface Disk {
  /** Absolute, without symlinks. */
  readonly root: string;
  /**
   * `exact`: events report every change. `lossy`: they may drop some. `coarse`: a part of the folder may have none.
   * `none`: only scans find changes.
   */
  readonly events: 'exact' | 'lossy' | 'coarse' | 'none';
  /** The kernel has refused a watch. */
  readonly isAtWatchLimit: boolean;
  /** The disk's entries may have other inodes after a restart. */
  readonly mayRenumber: boolean;

  /** The name of another product that seems to sync the root too. */
  readonly otherSync?: string | null;
  /** The name of the program, if the root is on a write-back mount. */
  readonly writeBackProgram?: string | null;
  /** The root's FUSE mount, if it is not known to write through. */
  readonly unknownMount?: Mount | null;

  /**
   * Checks that the network mounts at and below the root answer. While one does not, calls throw DiskSilent.
   * @returns null if there is nothing to wait for.
   */
  probe?(): Promise<unknown> | null;
  /** Opens the root. Later calls throw RootChanged if another directory takes its place. @throws MtError */
  open(): Promise<void>;
  /**
   * Closes all handles, which would keep a volume busy or lead into a directory that was moved. The next call opens
   * them again.
   */
  release(): void;

  /** Returns an entry's metadata, or null if nothing is there. */
  stat(path: string): Stat | null;
  list(path: string): string[];
  /**
   * Returns the name under which a directory is listed, in whatever case the path has it. null: only a listing of its
   * parent shows that. It never fails.
   */
  listedName(path: string): string | null;
  read(path: string): Uint8Array;
  readSymlink(path: string): string;
  space(): DiskSpace;
  /** Returns the files at any depth below a directory, with the disk space that each takes. */
  filesBelow(path: string): { name: string; bytes: number }[];
  /** Returns the identity of the volume mounted at this directory; '' unless it is a mount point. */
  volumeOf(path: string): string;
  /** Reports whether a path is on a mount whose flushes may return before the data has reached its storage. */
  isWriteBack(path: string): boolean;
  /** Returns the encoded manifest of a large file, computed in other threads. */
  hash(path: string, size: number, signal: AbortSignal): Promise<Uint8Array>;
  /** Returns the encoded manifest of a bundle. @param tree the directory's index (disk/tree/tree-index.ts). */
  hashBundle(path: string, tree: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
  /** As `hashBundle`, for the directory ('') and each one below it that has a file, by relative path in NFC. */
  hashNestedBundles(path: string, tree: Uint8Array, signal: AbortSignal): Promise<Map<string, Uint8Array>>;
  /** Reads at most the first `size` bytes of a file. */
  readHead(path: string, size: number): Uint8Array;
  /** Stats the entry and everything below it, whatever their names. What cannot be read is left out. */
  statsBelow(path: string): Stat[];
  /** Returns the files that other programs have open now; null if this system does not show them. */
  openHandles(): OpenHandles | null;
  /**
   * Reports whether a program has the file open for writing; null if this system does not show that. Cheaper than
   * `openHandles`, and never fails.
   * @param mayBeLate a program that has opened it within the last second may be missed.
   * @returns `hidden` if none is seen, but the file belongs to another user, whose programs this one cannot see.
   */
  hasWriter(path: string, mayBeLate?: boolean): boolean | 'hidden' | null;
  /** Returns a costly test for writers, on a system without `openHandles`. */
  findWriters?(): Promise<(path: string) => boolean> | null;

  /**
   * Reports whether a new entry in this directory would be listed under that name, in any Unicode form. It leaves
   * nothing there.
   */
  keepsName(directory: string, name: string): boolean;
  /** Creates a directory. @param modeMax it gets no permission bit beyond these. */
  makeDirectory(path: string, modeMax?: number): void;
  makeSymlink(path: string, target: string): void;
  /** Creates a new file. */
  write(path: string, bytes: Uint8Array, attributes?: Attributes): void;
  /** Sets a file's mtime and mode, as far as the disk supports them. */
  setAttributes(path: string, attributes: Attributes): void;
  /** Sets a file's permission bits. Windows takes only whether it is writable. */
  setMode(path: string, mode: number): void;
  /**
   * Gives a staged file the owner and group of the file at `path`, or else the group that a new file would get there,
   * and the default ACL of that directory. It may get another inode.
   * @param role `update`: it gets the mode and the ACL of the entry at `path`, and keeps its executable bit.
   * `new`: the path was just found free. `replacement`: any other case.
   */
  inheritAccess(staged: string, path: string, role: 'new' | 'update' | 'replacement'): void;
  /** Removes other users' access to a directory, as far as the disk supports that. */
  makePrivate(path: string): void;
  /** @throws MtError if `makePrivate` has failed for a directory, where a file would not have the ACL of `path`. */
  requireSafeStaging(path: string): void;
  /** Renames an entry, replacing any file at `to`. */
  rename(from: string, to: string): void;
  /** Creates a durable copy of a file, with its mode and mtime. @throws MtError as `requireSafeStaging(from)` */
  copy(from: string, to: string): void;
  /** Creates a private copy of a file's bytes in the background, as a reflink where the disk can. It is not durable. */
  clone(from: string, to: string, signal: AbortSignal): Promise<void>;
  /**
   * Creates a hard link; EEXIST if the name is taken.
   * @param isSilent the caller needs no event for the new name.
   * @returns false if this disk cannot.
   */
  hardLink(from: string, to: string, isSilent?: boolean): boolean;
  unlink(path: string): void;
  removeDirectory(path: string): void;
  removeTree(path: string): void;

  /**
   * Makes the content of these files and the entries of these directories durable. Paths that have gone are skipped.
   */
  flush(files: Iterable<string>, directories: Iterable<string>, listener?: FlushListener): Promise<void>;
  /** Creates or overwrites a short file in place, durably. */
  overwrite(path: string, bytes: Uint8Array): Promise<void>;

  /** Subscribes to events about the entries of the directory that is at this path now. */
  watch(path: string): void;
  unwatch(path: string, withDescendants?: boolean): void;
}

/**
 * Thrown when the folder's root or marker is not the expected one. The round ends, and the next one finds out what is
 * there.
 */
export class RootChanged extends Error {}

/** Thrown instead of a call that would block the daemon, because a network mount does not answer. */
export class DiskSilent extends RootChanged {
  readonly mountPath: string;

  constructor(mountPath: string) {
    super(`${mountPath} does not answer`);
    this.mountPath = mountPath;
  }
}

/** Thrown when the disk is not as the last scan saw it at `path`. */
export class StaleScan extends Error {
  readonly path: string;

  constructor(path: string) {
    super(`${path} has changed since it was scanned`);
    this.path = path;
  }
}

/** Builds a file's entry in the local tree. */
export function fileEntry({ inode, size, mtime, ctime, executable, birth }: Stat, hash: string): Local {
  return { kind: 'file', content: hash, inode, size, mtime, ctime, executable, note: '', birth };
}

/** Builds a directory's entry in the local tree. Its `ctime` holds the birth time, and its `note` the volume. */
export function directoryEntry({ inode, birth }: Stat, volume: string): Local {
  return { ...NO_LOCAL, kind: 'directory', inode, ctime: birth, note: volume };
}

/** Builds a symlink's entry in the local tree. Its `content` is the target. */
export function symlinkEntry({ inode }: Stat, target: string): Local {
  return { ...NO_LOCAL, kind: 'link', inode, content: target };
}

type Stamp = Pick<Stat, 'inode' | 'size' | 'mtime' | 'ctime' | 'executable'> & { readonly kind: string };

/** Reports whether two observations are of the same unmodified file. */
export function hasStamp(a: Stamp | null | undefined, b: Stamp): boolean {
  if (a?.kind !== 'file' || b.kind !== 'file') return false;
  return (
    a.ctime === b.ctime &&
    a.mtime === b.mtime &&
    a.size === b.size &&
    a.inode === b.inode &&
    a.executable === b.executable
  );
}

/**
 * Stats a file that the engine has just linked, and whose other name it has removed. FUSE mounts such as bindfs cache
 * attributes for each name, so they show the former link count and ctime until the file is read.
 */
export function statAfterLink(disk: Pick<Disk, 'stat' | 'readHead'>, path: string): Stat | null {
  const stat = disk.stat(path);
  if (stat?.kind !== 'file' || stat.linkCount === 1) return stat;
  orNull(() => disk.readHead(path, 1));
  return disk.stat(path);
}

export { errnoOf } from '../../../codec/system/base/errno.ts';
