// The engine's `Disk` on the real file system. Every path is reached from the open root, one directory at a time and
// through no symlink.
//
// System calls are synchronous, and the engine yields every 15 ms: for a small file, a round trip through Node's thread
// pool costs more than the call. That also keeps a precondition and its step in one turn of the event loop. Flushes and
// the hashing of large files run in the background.

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { isDeepStrictEqual, promisify } from 'node:util';
import * as fastq from 'fastq';
import { encodeManifest } from '../../../codec/content/manifest.ts';
import { join, leafName, parentOf } from '../../../codec/group-path.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import { orNull } from '../../../codec/or-null.ts';
import { openDescriptor } from '../../../codec/system/base/descriptor.ts';
import { HAS_MODES } from '../../../codec/system/base/users.ts';
import { modeOfNewFileIn } from '../../../codec/system/files/default-acl.ts';
import { blockBytesOf, freeBytes } from '../../../codec/system/files/disks.ts';
import { isInKnownDrive, readDrivesInDirectories } from '../../../codec/system/files/drives.ts';
import {
  FSYNC_OPEN_FLAGS,
  HAS_DIRECTORY_SYNC,
  isFailedFlush,
  syncDirectorySync,
  syncFileSync,
} from '../../../codec/system/files/durable.ts';
import { HAS_RECURSIVE_WATCH, hideDirectory, type OpenFile, openFiles } from '../../../codec/system/files/folders.ts';
import {
  type Mount,
  mayWriteBack,
  readJudgedMounts,
  readMounts,
  unknownMountAt,
  writeBackProgramAt,
} from '../../../codec/system/files/mounts.ts';
import { silentDiskError } from '../../../codec/system/files/network-mounts.ts';
import { DIRECTORY_HANDLE_FLAGS, HAS_PROC_FD, pathThroughFd } from '../../../codec/system/files/open-files.ts';
import { otherSyncAt } from '../../../codec/system/files/other-syncs.ts';
import { isOpenToOthers } from '../../../codec/system/files/private.ts';
import { portableTarget } from '../../../codec/system/files/symlinks.ts';
import { serverReserveAt } from '../../../codec/system/network/own-server.ts';
import { type Acl, readAcl, writeAcl } from '../../../codec/system/process/acl.ts';
import {
  copyMacAcl,
  copyWindowsAcl,
  inheritAcl,
  makeAclPrivate,
  requireSameAclIn,
} from '../../../codec/system/process/copy-acl.ts';
import { syncWholeDisk } from '../../../codec/system/process/syncfs.ts';
import {
  findWritersWithoutProc,
  isLeaseRefused,
  listWriters,
  mayHaveHiddenWriter,
  type WriterSearch,
} from '../../../codec/system/process/writers.ts';
import { DirectoryHandle, type DirectoryIdentity, PathResolver } from '../../base/system/directory-handle.ts';
import { isDiskFull, isLinkRefusal, isUnknownError } from '../../base/system/disk-error.ts';
import { isOnLocalFileSystem, mayRenumberInodes } from '../../base/system/local-disks.ts';
import { type NetworkDisk, networkDisksOf } from '../../base/system/network-disks.ts';
import { mayBePlantedHardLink, plantedHardLinkError } from '../../base/system/other-users.ts';
import type { FileHasher } from '../../storage/disk/hash.ts';
import { setPermissions, setPermissionsOfOpen } from '../../storage/disk/permissions.ts';
import { readTreeIndex } from '../../storage/disk/tree/tree-index.ts';
import { TreeSource } from '../../storage/disk/tree/tree-source.ts';
import type { Mode } from '../core/steps.ts';
import type { DiskSpace, FlushListener, OpenHandles } from '../ports/disk.ts';
import { type Attributes, type Disk, DiskSilent, errnoOf, RootChanged, type Stat } from '../ports/disk.ts';
import { GIT_EXCLUSION, PRIVATE_DIRECTORY, TEMPORARY_PREFIX } from '../rules/ignore.ts';
import { hashNestedBundles } from './nested-bundles.ts';
import type { Watcher } from './watcher.ts';

const { O_RDONLY, O_WRONLY, O_CREAT, O_EXCL, O_NOFOLLOW, O_NONBLOCK } = fs.constants;
/** Open flags that follow no symlink, and keep a FIFO in a file's place from blocking the daemon. */
const SAFELY = O_NOFOLLOW | O_NONBLOCK;
const fsync = promisify(fs.fsync);
const read = promisify(fs.read);
const writeAll = promisify(fs.writeFile);
const CLONE_CHUNK_BYTES = 2 ** 20;
/** Beyond this many paths, one syncfs(2) is cheaper than an fsync for each. */
const FSYNCS_MAX = 64;
const FSYNCS_AT_ONCE = 16;
/** Without leases, one list of other programs' handles serves all the files that become quiet within this time. */
const WRITERS_AGE_MS_MAX = 1_000;
/** S_ISGID: new files in such a directory get its group. */
const SET_GROUP_ID = 0o2000n;
/** Errors that mean the path has gone, or the disk has nothing to flush there. */
const NOT_FLUSHABLE = new Set([
  'ENOENT',
  'ENOTDIR',
  'ELOOP',
  'EINVAL',
  'ENOTSUP',
  'EACCES',
  'EPERM',
  'EBUSY',
  'EISDIR',
  'ENXIO',
]);

/** Identifies a folder's root. A folder in the mode `send` has no marker that proves its root. */
type RootIdentity = DirectoryIdentity & { readonly mode?: Mode };

/** What a directory gives to a new file: `modeOfNewFileIn`, its default ACL, and its group if it is setgid. */
type NewFileDefaults = Readonly<Record<'mode' | 'gid', number | null> & { acl: Acl }>;

interface Handles {
  readonly fd: number;
  /**
   * There are two descents, so that a step can name its source and its target, and alternating between them opens
   * nothing twice.
   */
  readonly first: PathResolver;
  readonly second: PathResolver;
  /** Caches the mount table. */
  mounts: readonly Mount[] | null;
  judgedMounts?: readonly Mount[];
  /** A cache, by directory. */
  readonly defaults: Map<string, NewFileDefaults>;
}

/** Stands for a drive of `mt mount`. Like a socket, it neither syncs nor counts as the deletion of what it hides. */
const DRIVE_STAT: Stat = {
  kind: 'other',
  inode: '',
  size: 0,
  mtime: '0',
  ctime: '0',
  birth: '',
  mode: 0,
  executable: false,
  linkCount: 1,
  isDrive: true,
};

export class RealDisk implements Disk {
  /** Whether only this computer writes to the root's volume, so that the kernel reports every change. */
  #isLocal = false;
  /**
   * syncfs(2) has failed. It reports a failure once and names no file, so afterwards each file is flushed separately.
   */
  #hasFailedWhole = false;
  mayRenumber = false;
  otherSync: string | null = null;
  writeBackProgram: string | null = null;
  /** A scan has met a mount point below the root. */
  hasMounts = false;
  readonly #identity: () => RootIdentity;
  readonly #watcher: Watcher;
  /** The hashing queue. A file is opened only when its task starts, since thousands may wait. */
  readonly #hashing: fastq.queueAsPromised<() => Promise<Uint8Array>, Uint8Array>;
  readonly #hasher: Pick<FileHasher, 'hash'>;
  #root: (DirectoryIdentity & { readonly namedPath: string; readonly device: bigint }) | null = null;
  #handles: Handles | null = null;
  /** The network mounts at and below the root, at the last probe. */
  #networkDisks: readonly NetworkDisk[] = [];
  /** The devices below the root that are known to be no drives. */
  readonly #otherDevices = new Set<bigint>();
  /** The directories that could not be made private. */
  readonly #exposed = new Set<string>();
  #writers: { readonly search: WriterSearch | null; readonly atMs: number } | null = null;

  constructor(identity: () => RootIdentity, watcher: Watcher, hasher: Pick<FileHasher, 'hash'>) {
    this.#identity = identity;
    this.#watcher = watcher;
    this.#hasher = hasher;
    this.#hashing = fastq.promise((work: () => Promise<Uint8Array>) => work(), 2);
  }

  /** The root's absolute path, without symlinks. */
  get root(): string {
    return this.#root?.path ?? this.#identity().path;
  }

  get events(): Disk['events'] {
    if (this.isAtWatchLimit) return 'none';
    if (this.hasMounts) return 'coarse';
    if (HAS_RECURSIVE_WATCH) return this.#isLocal ? 'lossy' : 'coarse';
    return this.#isLocal ? 'exact' : 'none';
  }

  get isAtWatchLimit(): boolean {
    return this.#watcher.isAtLimit;
  }

  probe(): Promise<unknown> | null {
    const { path } = this.#identity();
    // They differ if a symlink has taken the root's place.
    this.#networkDisks = networkDisksOf(path === this.#root?.namedPath ? this.#root.path : path);
    const probes = this.#networkDisks.flatMap((disk) => disk.probe() ?? []);
    return probes.length === 0 ? null : Promise.all(probes);
  }

  async open(): Promise<void> {
    const probing = this.probe();
    if (probing) await probing;
    if (this.#silentDisk) throw silentDiskError(this.#silentDisk.path);

    this.release();
    const identity = this.#identity();
    if (this.#root?.path === identity.path && orNull(() => this.#open())) return;
    await using held = await DirectoryHandle.reopen(identity, identity.mode === 'send');
    const { dev } = await held.handle.stat({ bigint: true });
    this.#isLocal = await isOnLocalFileSystem(held.root);
    this.otherSync = otherSyncAt(held.path);
    this.writeBackProgram = writeBackProgramAt(held.path);
    readDrivesInDirectories();
    this.mayRenumber = await mayRenumberInodes(held.root);
    this.release();
    if (this.#root) this.#watcher.onRootReplaced();
    this.#root = { path: held.path, namedPath: identity.path, inode: held.inode, device: dev };
  }

  release(): void {
    if (!this.#handles) return;
    const { fd, first, second } = this.#handles;
    this.#handles = null;
    first.close();
    second.close();
    fs.closeSync(fd);
  }

  /**
   * Returns the argument by which node:fs reaches a path. It is valid until the next call or the end of this turn of
   * the event loop.
   */
  locate(path: string): string {
    return this.#descentFor(path).at(path);
  }

  stat(path: string): Stat | null {
    if (this.#isInDrive(path)) return this.#isInDrive(parentOf(path)) ? null : this.#driveStat();
    const stats = this.#lstat(path);
    return stats && (this.#isNewDrive(path, stats.dev) ? this.#driveStat() : statOf(stats));
  }

  list(path: string): string[] {
    return fs.readdirSync(this.#descentFor(path).directory(path));
  }

  listedName(path: string): string | null {
    // On macOS and Windows, the native realpath has the stored case. Linux repeats the given one; shares may cache.
    if (HAS_PROC_FD || !this.#isLocal || this.hasMounts) return null;
    return orNull(() => basename(fs.realpathSync.native(this.locate(path))));
  }

  read(path: string): Uint8Array {
    return this.#withFile(path, O_RDONLY, (fd) => {
      const size = this.#requireOwn(path, fd);
      if (size > SMALL_FILE_BYTES_MAX) return fs.readFileSync(fd);
      // The extra byte shows a file that has grown.
      const bytes = Buffer.allocUnsafe(size + 1);
      return fs.readSync(fd, bytes, 0, bytes.length, 0) === size ? bytes.subarray(0, size) : fs.readFileSync(fd);
    });
  }

  readSymlink(path: string): string {
    return portableTarget(fs.readlinkSync(this.locate(path)));
  }

  space(): DiskSpace {
    this.#requireNotSilent();
    const stats = fs.statfsSync(this.root);
    const free = freeBytes(stats);
    const blockBytes = blockBytesOf(stats);
    if (free === null) return { capacityBytes: null, freeBytes: Number.MAX_SAFE_INTEGER, blockBytes: 1 };
    const capacityBytes = stats.blocks * blockBytes;
    return {
      capacityBytes,
      freeBytes: free,
      blockBytes,
      serverBytes: serverReserveAt(this.root, capacityBytes, process.env),
    };
  }

  filesBelow(path: string): { name: string; bytes: number }[] {
    this.#requireNotSilent();
    const entries = fs.readdirSync(`${this.root}/${path}`, { withFileTypes: true, recursive: true });
    return entries.flatMap((entry) => {
      const stats = entry.isFile() && fs.lstatSync(`${entry.parentPath}/${entry.name}`, { throwIfNoEntry: false });
      return stats ? { name: entry.name, bytes: Math.min(stats.size, stats.blocks * 512) } : [];
    });
  }

  volumeOf(path: string): string {
    const handles = this.#open();
    handles.mounts ??= readMounts();
    const absolute = `${this.root}/${path}`;
    const stats = this.#lstat(path);
    const above = fs.statSync(handles.first.directory(parentOf(path)), { bigint: true });
    if (!stats || (stats.dev === above.dev && !handles.mounts.some((mount) => mount.path === absolute))) return '';
    this.hasMounts = true;
    // Device numbers change between boots. A volume's root keeps its inode, and on most file systems its birth time,
    // which some fake.
    const hasBirth = stats.birthtimeNs !== stats.ctimeNs || this.#hasRealBirths();
    return `${stats.ino}:${hasBirth ? stats.birthtimeNs : 0}`;
  }

  isWriteBack(path: string): boolean {
    const handles = this.#open();
    handles.judgedMounts ??= readJudgedMounts();
    return mayWriteBack(`${this.root}/${path}`, handles.judgedMounts);
  }

  get unknownMount(): Mount | null {
    return this.#isLocal ? null : orNull(() => unknownMountAt(this.root));
  }

  hash(path: string, size: number, signal: AbortSignal): Promise<Uint8Array> {
    return this.#hashing.push(async () => {
      signal.throwIfAborted();
      const fd = fs.openSync(this.locate(path), O_RDONLY | SAFELY);
      const reads = new Set<Promise<unknown>>();
      const handle = {
        read: (into: Uint8Array, at: number, length: number, position: number) => {
          const reading = this.#inTurn(() => read(fd, into, at, length, position));
          reads.add(reading);
          return reading.finally(() => reads.delete(reading));
        },
      };
      try {
        this.#requireOwn(path, fd);
        return encodeManifest(await this.#hasher.hash({ handle, sizeBytes: size, signal, onProgress: () => {} }));
      } finally {
        await Promise.allSettled(reads);
        fs.closeSync(fd);
      }
    });
  }

  hashBundle(path: string, tree: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    return this.#hashing.push(async () => {
      signal.throwIfAborted();
      await using directory = await DirectoryHandle.reopen({ path: resolve(this.root, path), inode: null });
      const index = readTreeIndex(tree);
      const handle = new TreeSource(directory, index);
      const treeSize = index.document.length;
      const hashing = this.#hasher.hash({ handle, sizeBytes: index.sizeBytes, treeSize, signal, onProgress: () => {} });
      return encodeManifest({ ...(await hashing.finally(() => handle.close())), treeSize });
    });
  }

  async hashNestedBundles(path: string, tree: Uint8Array, signal: AbortSignal): Promise<Map<string, Uint8Array>> {
    await using directory = await DirectoryHandle.reopen({ path: resolve(this.root, path), inode: null });
    const index = readTreeIndex(tree);
    const source = new TreeSource(directory, index);
    return await hashNestedBundles(source, index, signal).finally(() => source.close());
  }

  readHead(path: string, size: number): Uint8Array {
    const head = Buffer.alloc(size);
    return this.#withFile(path, O_RDONLY, (fd) => head.subarray(0, fs.readSync(fd, head)));
  }

  statsBelow(path: string): Stat[] {
    const found: Stat[] = [];
    const visit = (directory: Buffer, relative: string, isWanted: (name: Buffer) => boolean): void => {
      ifSupported(() => {
        for (const name of fs.readdirSync(directory, 'buffer').filter(isWanted)) {
          const at = Buffer.concat([directory, Buffer.from('/'), name]);
          const below = join(relative, name.toString());
          const stats = this.#isInDrive(below) ? null : fs.lstatSync(at, { bigint: true, throwIfNoEntry: false });
          if (stats) found.push(statOf(stats));
          if (stats?.isDirectory()) visit(at, below, () => true);
        }
      });
    };
    // A name that is not UTF-8 can be reached only through the listing.
    const parent = this.#descentFor(path).directory(parentOf(path));
    visit(Buffer.from(parent), parentOf(path), (name) => name.toString() === leafName(path));
    return found;
  }

  openHandles(): OpenHandles | null {
    const files = openFiles();
    if (!files) return null;
    const find = (path: string): OpenFile | null => {
      const stats = this.#lstat(path);
      return stats && files.find(stats);
    };
    return { find, isComplete: files.isComplete };
  }

  hasWriter(path: string, mayBeLate = false): boolean | 'hidden' | null {
    const byLease = (fd: number): boolean | null => {
      const isRefused = isLeaseRefused(fd);
      if (!isRefused) return isRefused;
      // A network disk may refuse every lease.
      return (
        (this.#isLocal && (!this.hasMounts || fs.fstatSync(fd, { bigint: true }).dev === this.#root!.device)) || null
      );
    };
    if (!HAS_PROC_FD) return null;
    return orNull(() => this.#withFile(path, O_RDONLY, byLease)) ?? orNull(() => this.#searchWriter(path, mayBeLate));
  }

  findWriters(): Promise<(path: string) => boolean> | null {
    return findWritersWithoutProc(this.root);
  }

  #searchWriter(path: string, mayBeLate: boolean): boolean | 'hidden' | null {
    const atMs = performance.now();
    if (!mayBeLate || !this.#writers || atMs - this.#writers.atMs > WRITERS_AGE_MS_MAX)
      this.#writers = { search: listWriters(), atMs };
    const stats = this.#lstat(path);
    if (!stats || !this.#writers.search) return null;
    return this.#writers.search(leafName(path), stats) || (mayHaveHiddenWriter(stats) && 'hidden');
  }

  keepsName(directory: string, name: string): boolean {
    // Linux's own file systems store a name as it is, or refuse it.
    if (HAS_PROC_FD && this.#isLocal && !this.hasMounts) return true;

    const trial = this.locate(join(directory, `${TEMPORARY_PREFIX}name`));
    fs.rmSync(trial, { recursive: true, force: true });
    fs.mkdirSync(trial);
    try {
      fs.mkdirSync(`${trial}/${name}`);
      return fs.readdirSync(trial).some((listed) => listed.normalize() === name.normalize());
    } catch (error) {
      // exfat-fuse reports ENOENT for a name that it refuses.
      if (errnoOf(error) === 'ENOENT') return false;
      throw error;
    } finally {
      fs.rmSync(trial, { recursive: true, force: true });
    }
  }

  makeDirectory(path: string, modeMax = 0o777): void {
    fs.mkdirSync(this.locate(path), modeMax);
    if (path !== PRIVATE_DIRECTORY) return;
    hideDirectory(`${this.root}/${path}`);
    // In a git work tree, `git add -A` would commit the archive and `git clean` would delete it.
    ifSupported(() => this.write(GIT_EXCLUSION, Buffer.from('*\n')));
  }

  makeSymlink(path: string, target: string): void {
    fs.symlinkSync(target, this.locate(path));
  }

  write(path: string, bytes: Uint8Array, attributes?: Attributes): void {
    try {
      this.#withFile(path, O_WRONLY | O_CREAT | O_EXCL, (fd) => {
        fs.writeFileSync(fd, bytes);
        if (attributes) applyAttributes(fd, attributes);
      });
    } catch (error) {
      if (errnoOf(error) === 'ENOSPC' || errnoOf(error) === 'EDQUOT') fs.rmSync(this.locate(path), { force: true });
      throw error;
    }
  }

  setAttributes(path: string, attributes: Attributes): void {
    this.#withFile(path, FSYNC_OPEN_FLAGS, (fd) => applyAttributes(fd, attributes));
  }

  setMode(path: string, mode: number): void {
    this.#withFile(path, O_RDONLY, (fd) => fs.fchmodSync(fd, mode));
  }

  inheritAccess(staged: string, path: string, role: 'new' | 'update' | 'replacement'): void {
    if (HAS_MODES) this.#inheritAcl(staged, path, role === 'update');
    if (role === 'update') this.#carryAccess(staged, path);
    else if (!HAS_PROC_FD) inheritAcl(this.locate(staged), dirname(this.locate(path)));
    if (!HAS_MODES) return;
    const old = role === 'new' ? null : this.#lstat(path);
    const model = role === 'update' || old?.isFile() ? old : null;
    const uid = model?.isFile() ? Number(model.uid) : -1;
    const gid = model ? Number(model.gid) : this.#defaultsIn(parentOf(path)).gid;
    if (gid !== null) ifSupported(() => this.#withFile(staged, O_RDONLY, (fd) => takeOwner(fd, uid, gid)));
  }

  makePrivate(path: string): void {
    this.#exposed.delete(path);
    ifSupported(() => makeAclPrivate(this.locate(path)) || this.#exposed.add(path));
    if (!HAS_MODES) return;
    const restrict = (fd: number): void => {
      const { mode } = fs.fstatSync(fd);
      if ((mode & 0o077) !== 0) fs.fchmodSync(fd, mode & 0o7700);
    };
    ifSupported(() => this.#withFile(path, O_RDONLY, restrict));
  }

  requireSafeStaging(path: string): void {
    for (const exposed of this.#exposed) requireSameAclIn(`${this.root}/${exposed}`, `${this.root}/${path}`);
  }

  rename(from: string, to: string): void {
    const [source, target] = this.#both(from, to);
    try {
      fs.renameSync(source, target);
    } catch (error) {
      if (errnoOf(error) !== 'EXDEV' || !fs.lstatSync(source).isFile()) throw error;
      // On another volume, the source is deleted only once the copy is durable.
      copyDurably(source, target);
      fs.unlinkSync(source);
    }
    if (![from, to].some((path) => path.startsWith(`${PRIVATE_DIRECTORY}/`))) this.#leaveDirectories();
  }

  copy(from: string, to: string): void {
    this.requireSafeStaging(from);
    // Opening it refuses a symlink, which copyfile would follow.
    this.#withFile(from, O_RDONLY, () => copyDurably(...this.#both(from, to)));
  }

  async clone(from: string, to: string, signal: AbortSignal): Promise<void> {
    using source = openDescriptor(this.locate(from), O_RDONLY | SAFELY);
    this.#requireOwn(from, source.fd);
    this.requireSafeStaging(from);
    if (reflink(...this.#both(from, to))) return;
    using target = openDescriptor(this.locate(to), O_WRONLY | O_CREAT | O_EXCL | SAFELY, 0o600);
    const chunk = Buffer.allocUnsafe(Math.min(CLONE_CHUNK_BYTES, fs.fstatSync(source.fd).size + 1));
    for (;;) {
      signal.throwIfAborted();
      const { bytesRead } = await read(source.fd, chunk, 0, chunk.length, null);
      if (bytesRead === 0) return;
      await writeAll(target.fd, chunk.subarray(0, bytesRead));
    }
  }

  hardLink(from: string, to: string, isSilent = false): boolean {
    try {
      fs.linkSync(...this.#both(from, to));
      if (isSilent && this.events === 'exact') this.#watcher.skipCreation(to);
      return true;
    } catch (error) {
      if (isLinkRefusal(error)) return false;
      throw error;
    }
  }

  unlink(path: string): void {
    fs.unlinkSync(this.locate(path));
  }

  removeDirectory(path: string): void {
    fs.rmdirSync(this.locate(path));
    this.#handles?.defaults.delete(path);
  }

  removeTree(path: string): void {
    fs.rmSync(this.locate(path), { recursive: true, force: true });
  }

  async flush(files: Iterable<string>, directories: Iterable<string>, listener?: FlushListener): Promise<void> {
    const paths = [...files].map((path) => ({ path, flags: FSYNC_OPEN_FLAGS }));
    if (HAS_DIRECTORY_SYNC) for (const path of directories) paths.push({ path, flags: O_RDONLY });
    this.release();
    const isWhole = paths.length > FSYNCS_MAX && this.#isLocal && !this.hasMounts && !this.#hasFailedWhole;
    try {
      if (isWhole && (await syncWholeDisk(this.root))) return listener?.onWhole();
    } catch (error) {
      this.#hasFailedWhole = true;
      await this.#flushEach(paths, listener);
      throw error;
    }
    await this.#flushEach(paths, listener);
  }

  async #flushEach(paths: readonly { path: string; flags: number }[], listener?: FlushListener): Promise<void> {
    const queue = fastq.promise(async ({ path, flags }: (typeof paths)[number]) => {
      const at = path === '' ? this.#open().first.directory('') : this.locate(path);
      using file = openDescriptor(at, path === '' ? flags : flags | SAFELY);
      try {
        await this.#inTurn(() => fsync(file.fd));
      } catch (error) {
        const stat = isFailedFlush(error) ? statOf(fs.fstatSync(file.fd, { bigint: true })) : null;
        if (stat?.kind === 'file') listener?.onFailed(stat);
        throw error;
      }
    }, FSYNCS_AT_ONCE);

    const outcomes = await Promise.allSettled(paths.map((entry) => queue.push(entry)));
    this.release();
    for (const outcome of outcomes) {
      if (outcome.status === 'fulfilled' || NOT_FLUSHABLE.has(errnoOf(outcome.reason))) continue;
      // Like a busy file, a user's file that cannot be opened must not stop every checkpoint. A cloud's placeholder has
      // nothing to flush.
      const isUnopened = listener && isUnknownError(outcome.reason) && !isFailedFlush(outcome.reason);
      if (!isUnopened) throw outcome.reason;
    }
  }

  async overwrite(path: string, bytes: Uint8Array): Promise<void> {
    using file = openDescriptor(this.locate(path), O_WRONLY | O_CREAT | SAFELY, 0o666);
    fs.writeSync(file.fd, bytes, 0, bytes.length, 0);
    await this.#inTurn(() => fsync(file.fd));
  }

  watch(path: string): void {
    this.#watcher.add(path, () => this.#open().first.directory(path));
  }

  unwatch(path: string, withDescendants = false): void {
    this.#watcher.remove(path, withDescendants);
  }

  get #silentDisk(): NetworkDisk | undefined {
    return this.#networkDisks.find(({ isSilent }) => isSilent);
  }

  #requireNotSilent(): void {
    const disk = this.#silentDisk;
    if (disk) throw new DiskSilent(disk.path);
  }

  /** Makes an asynchronous call within the threads that a network mount may hold. */
  #inTurn<T>(call: () => Promise<T>): Promise<T> {
    return this.#networkDisks[0]?.run(call) ?? call();
  }

  #open(): Handles {
    if (this.#handles) return this.#handles;
    this.#requireNotSilent();
    const root = this.#root;
    // `open` reports the cause of a failure.
    const fd = root && orNull(() => fs.openSync(root.path, DIRECTORY_HANDLE_FLAGS | O_NOFOLLOW));
    const stats = fd === null ? null : fs.fstatSync(fd, { bigint: true });
    if (fd === null || stats?.ino !== root!.inode || stats.dev !== root!.device) {
      if (fd !== null) fs.closeSync(fd);
      throw new RootChanged('the root has changed');
    }

    const at = pathThroughFd(fd, root!.path);
    this.#handles = {
      fd,
      first: new PathResolver(at),
      second: new PathResolver(at),
      mounts: null,
      defaults: new Map(),
    };
    // The caller might not release the handles before it awaits.
    setImmediate(() => this.release());
    return this.#handles;
  }

  /**
   * Closes the open directories and forgets their attributes, since a rename may have moved one. A rename into the
   * archive needs no call: it leaves the descent at its source's parent.
   */
  #leaveDirectories(): void {
    this.#handles?.first.close();
    this.#handles?.defaults.clear();
  }

  #isInDrive(path: string): boolean {
    return isInKnownDrive(`${this.root}/${path}`);
  }

  /** Consults the mount table about an unknown device, which may be a drive that is newer than the root's handle. */
  #isNewDrive(path: string, device: bigint): boolean {
    if (device === this.#root?.device || this.#otherDevices.has(device)) return false;
    readDrivesInDirectories();
    if (this.#isInDrive(path)) return true;
    this.#otherDevices.add(device);
    return false;
  }

  #driveStat(): Stat {
    this.hasMounts = true;
    return DRIVE_STAT;
  }

  /** Every call on a path passes here. @throws NodeJS.ErrnoException ENOTDIR for a path in a drive. */
  #descentFor(path: string): PathResolver {
    if (this.#isInDrive(path)) throw Object.assign(new Error('it is a drive'), { code: 'ENOTDIR' });
    const { first, second } = this.#open();
    return path.startsWith(PRIVATE_DIRECTORY) ? second : first;
  }

  #both(from: string, to: string): [string, string] {
    const { first, second } = this.#open();
    const source = this.#descentFor(from);
    const target = source === first ? second : first;
    if (target === second && !to.startsWith(PRIVATE_DIRECTORY)) second.close();
    return [source.at(from), target.at(to)];
  }

  #lstat(path: string): fs.BigIntStats | null {
    try {
      const at = path === '' ? join(this.#open().first.directory(''), '.') : this.locate(path);
      return fs.lstatSync(at, { bigint: true, throwIfNoEntry: false }) ?? null;
    } catch (error) {
      if (['ENOENT', 'ENOTDIR', 'ELOOP'].includes(errnoOf(error))) return null;
      throw error;
    }
  }

  /**
   * Refuses a pipe or device that has taken a file's place, and a hard link that another user may have made to a
   * private file.
   * @returns its size.
   */
  #requireOwn(path: string, fd: number): number {
    const stats = fs.fstatSync(fd, { bigint: true });
    if (!stats.isFile()) throw Object.assign(new Error('the file was replaced'), { code: 'ENOENT' });
    if (stats.nlink > 1n && mayBePlantedHardLink(stats, this.#lstat(parentOf(path))!)) throw plantedHardLinkError(path);
    return Number(stats.size);
  }

  /** Gives a staged file, or each entry of a staged bundle, the access of the one that it replaces. */
  #carryAccess(staged: string, path: string): void {
    const stat = this.stat(staged);
    const isDirectory = stat?.kind === 'directory';
    if (!isDirectory && stat?.kind !== 'file') return;
    if (this.stat(path)?.kind !== stat.kind) return inheritAcl(this.locate(staged));
    const [target, replaced] = this.#both(staged, path);
    setPermissions(target, { bits: null, executable: stat.executable, replaced });
    if (isDirectory) for (const name of this.list(staged)) this.#carryAccess(join(staged, name), join(path, name));
  }

  /**
   * Gives a staged file the default ACL of its destination, if that differs from the staging area's. Where an ACL
   * cannot be written, a copy that is created there gets it. The files of a bundle do not get it.
   */
  #inheritAcl(staged: string, path: string, isUpdate: boolean): void {
    const { mode: here, acl: stagingAcl } = this.#defaultsIn(parentOf(staged));
    const { mode: there, acl } = this.#defaultsIn(parentOf(path));
    const isSame = here === there && isDeepStrictEqual(stagingAcl, acl);
    const stats = here === null || there === null || isSame ? null : this.#lstat(staged);
    if (!stats) return;
    const before = Number(stats.mode) & 0o777;
    // Without the ACL's entries, its mask must not become the rights of the file's group.
    const narrowed = before & there! & (0o707 | ((there! & 0o007) << 3));
    if (!stats.isFile()) return this.setMode(staged, narrowed);
    const hasAcl = this.#withFile(staged, O_RDONLY, (fd) => writeAcl(fd, 'access', acl));
    this.setMode(staged, isUpdate ? before : there! & (before & 0o100 ? 0o777 : 0o666));
    // On another volume, the rename is such a copy.
    if (hasAcl || stats.dev !== this.#lstat(parentOf(path))?.dev) return;
    const copy = join(parentOf(path), `${TEMPORARY_PREFIX}acl`);
    try {
      this.copy(staged, copy);
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      return this.setMode(staged, isUpdate ? before : narrowed);
    }
    this.rename(copy, staged);
  }

  #defaultsIn(directory: string): NewFileDefaults {
    return getOrInsert(this.#open().defaults, directory, () => {
      const held = this.#descentFor(directory).directory(directory);
      const mode = modeOfNewFileIn(held);
      const acl = readAcl(`${held}/.`, 'default');
      // By its own name, the descent would leave the directory and enter it again.
      const stats = this.#lstat(join(directory, '.'));
      return { mode, acl, gid: stats && (stats.mode & SET_GROUP_ID) !== 0n ? Number(stats.gid) : null };
    });
  }

  #hasRealBirths(): boolean {
    const { birthtimeNs, ctimeNs } = this.#lstat('')!;
    return birthtimeNs !== ctimeNs;
  }

  #withFile<T>(path: string, flags: number, use: (fd: number) => T): T {
    using file = openDescriptor(this.locate(path), flags | SAFELY);
    return use(file.fd);
  }
}

const KINDS: Readonly<Record<number, Stat['kind']>> = {
  [fs.constants.S_IFREG]: 'file',
  [fs.constants.S_IFDIR]: 'directory',
  [fs.constants.S_IFLNK]: 'link',
};

/** Makes a copy-on-write clone of a file. @returns false if the disk cannot share blocks between these files. */
function reflink(source: string, target: string): boolean {
  const flags = fs.constants.COPYFILE_EXCL | fs.constants.COPYFILE_FICLONE_FORCE;
  return orNull(() => fs.copyFileSync(source, target, flags)) !== null;
}

/**
 * Reports whether a clone in `directory` would admit nobody whom the source does not. A clone has the source's mode
 * from the start, but neither its group nor its ACL.
 */
function isSafeToClone(source: string, directory: string): boolean {
  if (!isOpenToOthers(directory)) return true;
  const { mode } = fs.lstatSync(source);
  const isGroupIrrelevant = (mode & 0o070) >> 3 === (mode & 0o007);
  const acl = readAcl(source, 'access');
  return isGroupIrrelevant && (acl === 'none' || acl === 'unsupported');
}

/**
 * Copies to a new file that only its owner can open. copyfile would give it the source's mode from the start, without
 * the group and the ACL that this mode is meant for.
 */
function copyPrivately(source: string, target: string): void {
  using input = openDescriptor(source, O_RDONLY | SAFELY);
  using output = openDescriptor(target, O_WRONLY | O_CREAT | O_EXCL | SAFELY, 0o600);
  // On macOS, an inherited ACL admits others whatever the mode is.
  if (!makeAclPrivate(target)) copyMacAcl(source, output.fd);
  const chunk = Buffer.allocUnsafe(Math.min(CLONE_CHUNK_BYTES, fs.fstatSync(input.fd).size + 1));
  for (let size = fs.readSync(input.fd, chunk); size > 0; size = fs.readSync(input.fd, chunk))
    fs.writeFileSync(output.fd, chunk.subarray(0, size));
}

/**
 * Copies to a new file that is private, or has the source's ACL, before its first byte. Windows keeps the ACL of a file
 * that a copy overwrites. @throws NodeJS.ErrnoException if neither ACL can be set.
 */
function copyPrivatelyOnWindows(source: string, target: string): void {
  fs.writeFileSync(target, '', { flag: 'wx' });
  if (!makeAclPrivate(target)) copyWindowsAcl(source, target);
  fs.copyFileSync(source, target);
}

function statOf(stats: fs.BigIntStats): Stat {
  const mode = Number(stats.mode);
  const kind = KINDS[mode & fs.constants.S_IFMT] ?? 'other';
  return {
    kind,
    inode: String(stats.ino),
    size: Number(stats.size),
    mtime: String(stats.mtimeNs),
    ctime: String(stats.ctimeNs),
    birth: kind === 'directory' || stats.birthtimeNs > 0n ? String(stats.birthtimeNs) : '',
    mode: mode & 0o7777,
    executable: HAS_MODES && (mode & 0o100) !== 0,
    linkCount: Number(stats.nlink),
    // `blocks` counts units of 512 bytes on every file system.
    allocatedBytes: Number(stats.blocks) * 512,
  };
}

/** Sets an open file's date and mode, as far as its disk allows. */
export function applyAttributes(fd: number, { mtimeMs, executable, mode }: Attributes): void {
  // Half a microsecond keeps the conversion from seconds from rounding down to the millisecond before.
  const seconds = mtimeMs === null ? null : (mtimeMs + (mtimeMs % 1000 === 0 ? 0 : 0.0005)) / 1000;
  if (seconds !== null) ifSupported(() => fs.futimesSync(fd, Date.now() / 1000, timeArgument(seconds)));
  if (!HAS_MODES) return;
  const current = fs.fstatSync(fd).mode & 0o777;
  const bits = (mode ?? current) & 0o777;
  const isRight = ((bits & 0o100) !== 0) === executable;
  const wanted = isRight ? bits : executable ? bits | 0o100 | ((bits & 0o444) >> 2) : bits & ~0o111;
  if (wanted !== current) ifSupported(() => fs.fchmodSync(fd, wanted));
}

/** Formats a time for utimes. Node reads a negative number as the current time, but takes a string literally. */
function timeArgument(seconds: number): string {
  return String(seconds);
}

/**
 * Sets a file's owner and group as far as permitted. Only root may give a file away, and a user only to a group of
 * their own. A file that has to stay in another group gives that group no more rights than everybody has.
 * @param uid -1: unchanged.
 */
function takeOwner(fd: number, uid: number, gid: number): void {
  const before = fs.fstatSync(fd);
  if (before.gid !== gid) ifSupported(() => fs.fchownSync(fd, -1, gid));
  const isOtherGroup = before.gid !== gid && fs.fstatSync(fd).gid !== gid;
  if (isOtherGroup) ifSupported(() => fs.fchmodSync(fd, before.mode & (0o707 | ((before.mode & 0o007) << 3))));
  if (uid !== -1 && before.uid !== uid) ifSupported(() => fs.fchownSync(fd, uid, -1));
}

/** Runs an operation and ignores its failure. FAT has no modes, and only a file's owner may set its times. */
function ifSupported(change: () => void): void {
  // The base records what the disk has.
  orNull(change);
}

/** Copies a file through a flushed temporary file. Fails if another program writes to either path meanwhile. */
function copyDurably(source: string, target: string): void {
  const directory = parentOf(target);
  const temporary = `${directory}/${TEMPORARY_PREFIX}${randomBytes(8).toString('hex')}`;
  const before = fs.lstatSync(source, { bigint: true });
  const changedAt = (): bigint | undefined => fs.lstatSync(target, { bigint: true, throwIfNoEntry: false })?.ctimeNs;
  const targetBefore = changedAt();

  try {
    if (!HAS_MODES) copyPrivatelyOnWindows(source, temporary);
    else if (isSafeToClone(source, directory) && reflink(source, temporary))
      ifSupported(() => fs.chmodSync(temporary, 0o600));
    else copyPrivately(source, temporary);
    ifSupported(() =>
      fs.utimesSync(temporary, Date.now() / 1000, timeArgument((Number(before.mtimeNs / 1000n) + 0.5) / 1e6)),
    );
    if (HAS_MODES) {
      using file = openDescriptor(temporary, O_RDONLY | SAFELY);
      setPermissionsOfOpen(file.fd, { bits: null, executable: null, replaced: source, directory });
      takeOwner(file.fd, Number(before.uid), Number(before.gid));
    } else setPermissions(temporary, { bits: null, executable: null, replaced: source });
    syncFileSync(temporary);

    const after = fs.lstatSync(source, { bigint: true });
    if (after.ctimeNs !== before.ctimeNs || after.ino !== before.ino || changedAt() !== targetBefore) {
      throw Object.assign(new Error('the file changed while it was copied'), { code: 'EBUSY' });
    }
    fs.renameSync(temporary, target);
  } catch (error) {
    fs.rmSync(temporary, { force: true });
    throw error;
  }
  syncDirectorySync(directory);
}
