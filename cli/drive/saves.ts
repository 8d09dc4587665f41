// The calls that change the drive. The daemon allows each one, and it is then made on the hidden folder's disk. So a
// write that has returned is in the folder's file, and only the folder's engine publishes it.
import * as fs from 'node:fs';
import { dirname, extname, join } from 'node:path';
import { MtError } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';
import { CallError } from './call-error.ts';
import { isDirectoryMissing, withEntry } from './disk-paths.ts';
import { type HiddenFolders, isPrivateName, type Place, placeOf } from './hidden-folders.ts';
import { type FileHandle, identityOf, isAttached, type Node, type Nodes, type Owner } from './nodes.ts';
import type { NewAttributes } from './protocol.ts';

const { O_APPEND, O_CREAT, O_EXCL, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_RDWR, O_SYNC, O_TRUNC, O_WRONLY } = fs.constants;
const O_ACCMODE = 3;
const PERMISSION_BITS = 0o777;
const RENAME_NOREPLACE = 1;
const SQLITE = { header: 'SQLite format 3\0', pageBytesMin: 512, sidecar: /-(?:journal|wal|shm)$/ };

/** A name in a directory. */
export interface Named {
  readonly parent: Node;
  readonly name: string;
}

export class Saves {
  /** Rises with each change of a name, so that a listing from before it is known to be outdated. */
  changeCount = 0;
  /** The name that the last lookup has found free, if the daemon needs no second call about it. */
  freeName: Named | null = null;
  readonly #folders: HiddenFolders;
  readonly #nodes: Nodes;
  readonly #owner: Owner;
  readonly #isOpenInSnapshot: (place: Place) => boolean;

  constructor(folders: HiddenFolders, nodes: Nodes, owner: Owner, isOpenInSnapshot: (place: Place) => boolean) {
    this.#folders = folders;
    this.#nodes = nodes;
    this.#owner = owner;
    this.#isOpenInSnapshot = isOpenInSnapshot;
  }

  /** Opens a file for writing. An absent one is fetched first, unless it is emptied. @returns the descriptor. */
  async open(node: Node, flags: number): Promise<number> {
    const isEmptied = (flags & O_TRUNC) !== 0;
    const place = requirePlace(node);
    const created = await this.#makePresent(node, isEmptied ? 'truncate' : 'write', flags);
    if (isEmptied) node.isBeingReplaced = true;
    if (created !== null) return created;

    if (!isEmptied && this.#isDatabase(node)) throw this.#databaseRefusal(place);
    const fd = openFile(this.#folders, node, (flags & O_ACCMODE || O_RDWR) | (flags & O_SYNC));
    try {
      if (isEmptied) fs.ftruncateSync(fd, 0);
      return fd;
    } catch (error) {
      fs.closeSync(fd);
      throw error;
    }
  }

  /** @returns how many bytes were written. */
  write({ node, source }: FileHandle, offset: number, bytes: Uint8Array): number {
    try {
      // A disk that becomes full takes a part without an error, and a program may give up after that short write.
      let written = 0;
      do written += fs.writeSync(source as number, bytes, written, bytes.length - written, offset + written);
      while (node.isBeingReplaced && written < bytes.length);
      return written;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (node.isBeingReplaced && (code === 'ENOSPC' || code === 'EDQUOT')) this.#setAside(node);
      throw error;
    }
  }

  onClosed(node: Node): void {
    if (writerOf(node) === undefined) node.isBeingReplaced = false;
  }

  /**
   * Renames an overwrite that has filled the disk, so that its first part does not replace a good version. The daemon
   * is not notified. Its folder then finds the file gone, which makes the group's version absent again.
   */
  #setAside(node: Node): void {
    const place = placeOf(node);
    const stats = this.#folders.stat(place);
    if (!place || !stats || identityOf(stats) !== node.diskId) return;
    const parent = node.parent!;
    const name = incompleteNameOf(node.name, stats);
    let advice = 'Make room, and save again.';
    try {
      this.#folders.at(place, (diskPath) => fs.renameSync(diskPath, join(dirname(diskPath), name)));
      this.#nodes.onRenamed(parent, node.name, parent, name);
      advice += ` What was written is beside it as ${name}, which you may delete.`;
    } catch {
      // The disk has no room even for a name, or the name is too long. The program's save has failed in any case.
      this.#folders.at(place, fs.unlinkSync);
      this.#nodes.onRemoved(parent, node.name);
    }
    node.isBeingReplaced = false;
    this.changeCount++;

    const message = `${place.path} was not replaced, because the disk became full during the save`;
    this.#folders.report(new MtError('DISK_FULL', message, advice));
  }

  /** Creates a file. @returns the descriptor. */
  async create(named: Named, { mode, flags }: { mode: number; flags: number }): Promise<number> {
    const { parent, name } = named;
    const database = SQLITE.sidecar.test(name) && parent.children?.get(name.replace(SQLITE.sidecar, ''));
    if (database && writerOf(database)) throw this.#databaseRefusal(requirePlace(database));

    try {
      const fd = await this.#make(named, (diskPath) => createFile(diskPath, mode, flags));
      // This process has a umask of its own, and the kernel has applied the caller's.
      if ((fs.fstatSync(fd).mode & PERMISSION_BITS) !== (mode & PERMISSION_BITS)) fs.fchmodSync(fd, mode);
      return fd;
    } catch (error) {
      // The name was taken since its lookup. The kernel repeats both.
      const { code, errno } = error as { code?: unknown; errno?: unknown };
      throw [code, errno].includes('EEXIST') && !(flags & O_EXCL) ? new CallError('ESTALE') : error;
    }
  }

  makeDirectory(named: Named, mode: number): Promise<fs.Stats> {
    return this.#make(named, (diskPath) => {
      fs.mkdirSync(diskPath, mode);
      const stats = fs.lstatSync(diskPath);
      if ((stats.mode & PERMISSION_BITS) === (mode & PERMISSION_BITS)) return stats;
      withEntry(diskPath, (entry) => fs.chmodSync(entry, mode));
      return fs.lstatSync(diskPath);
    });
  }

  makeSymlink(named: Named, target: string): Promise<fs.Stats> {
    return this.#make(named, (diskPath) => {
      fs.symlinkSync(target, diskPath);
      return fs.lstatSync(diskPath);
    });
  }

  async remove({ parent, name }: Named, isDirectory: boolean): Promise<void> {
    const place = requirePlace(parent, name);
    const change = { op: 'remove', path: place.path, is_directory: isDirectory } as const;
    await this.#folders.change(place.groupId, change, { isReadElsewhere: this.#isOpenInSnapshot(place) });
    this.#nodes.onRemoved(parent, name);
    this.changeCount++;
  }

  async rename(from: Named, to: Named, flags: number): Promise<void> {
    if (flags & ~RENAME_NOREPLACE) throw new CallError('EINVAL');
    const source = requirePlace(from.parent, from.name);
    const target = requirePlace(to.parent, to.name);
    // `mv` then copies and deletes.
    if (source.groupId !== target.groupId) throw new CallError('EXDEV');
    const change = { op: 'rename', path: source.path, to: target.path, may_replace: flags === 0 } as const;
    await this.#folders.change(source.groupId, change);
    this.#nodes.onRenamed(from.parent, from.name, to.parent, to.name);
    this.changeCount++;
  }

  async setAttributes(node: Node, attributes: NewAttributes): Promise<void> {
    const { size, uid = this.#owner.uid } = attributes;
    if (uid !== this.#owner.uid) throw new CallError('EPERM');
    if (!changesAnything(node, attributes)) return;

    // A program that has the file open for writing has been allowed to change it.
    const writer = writerOf(node);
    if (writer !== undefined && size === 0) node.isBeingReplaced = true;
    if (writer !== undefined) return setOnDescriptor(writer, attributes);
    const created = await this.#makePresent(node, size === 0 ? 'truncate' : 'write', O_RDWR);
    if (created !== null) fs.closeSync(created);

    // The group has no attributes of a directory or a symlink, so an absent one need not come to this disk.
    const place = requirePlace(node);
    if (node.entry && !this.#folders.stat(place)?.isDirectory()) return;
    if (!node.entry) this.#folders.requireFile(node);
    this.#folders.at(place, (diskPath) => setOnPath(diskPath, attributes));
  }

  /** Makes a new entry on the disk, with one call to the daemon at most. */
  async #make<T>({ parent, name }: Named, make: (diskPath: string) => T): Promise<T> {
    const place = requirePlace(parent, name);
    const isAllowed = this.freeName?.parent === parent && this.freeName.name === name;
    this.freeName = null;
    this.changeCount++;
    try {
      if (isAllowed && this.#folders.has(place.groupId)) return this.#folders.at(place, make);
    } catch (error) {
      // The daemon creates a directory that has left this disk.
      if (!isDirectoryMissing(error)) throw error;
    }
    await this.#folders.change(place.groupId, { op: 'create', path: place.path });
    return this.#folders.at(place, make);
  }

  /**
   * Has the daemon allow a change, and turns the node of an absent file into that of the folder's file.
   * @returns the descriptor of the file, if it has been created in the place of an absent one.
   */
  async #makePresent(node: Node, op: 'write' | 'truncate', flags: number): Promise<number | null> {
    const place = requirePlace(node);
    const { groupId, path } = place;
    const isOverwrite = (flags & (O_ACCMODE | O_APPEND)) === O_WRONLY;
    const change = op === 'write' ? { op, path, is_overwrite: isOverwrite } : { op, path };
    const content = await this.#folders.change(groupId, change, { isReadElsewhere: this.#isOpenInSnapshot(place) });
    const { entry } = node;
    if (entry?.kind !== 'file') return null;
    // The program may have read this version, so no other one may take its inode unless it is emptied.
    if (!isAttached(node) || (op === 'write' && content !== entry.hash)) throw new CallError('ESTALE');

    const mode = entry.executable ? 0o777 : 0o666;
    const isMissing = op === 'truncate' && !this.#folders.stat(place);
    const created = isMissing ? this.#folders.at(place, (diskPath) => createFile(diskPath, mode, flags)) : null;
    const stats = this.#folders.stat(place);
    if (!stats?.isFile()) throw new CallError('ESTALE');
    Object.assign(node, { entry: null, diskId: identityOf(stats) });
    this.changeCount++;
    for (const handle of node.handles ?? []) {
      if (typeof handle.source !== 'number') handle.source.close();
      handle.source = openFile(this.#folders, node, O_RDONLY);
    }
    return created;
  }

  /** The kernel keeps a program's locks to itself, so the engine could publish a database within a transaction. */
  #isDatabase(node: Node): boolean {
    const { size } = this.#folders.requireFile(node).stats;
    const fd = size > 0 && size % SQLITE.pageBytesMin === 0 && orNull(() => openFile(this.#folders, node, O_RDONLY));
    if (typeof fd !== 'number') return false;
    const head = Buffer.alloc(SQLITE.header.length);
    orNull(() => fs.readSync(fd, head));
    fs.closeSync(fd);
    return head.toString('latin1') === SQLITE.header;
  }

  #databaseRefusal({ groupId, path }: Place): CallError {
    const message = `${path} is a SQLite database, which is read-only in the drive`;
    const advice = 'To change it, copy it to another place, and copy it back afterwards.';
    return this.#folders.refuse(groupId, 'EACCES', new MtError('INVALID_ARGUMENT', message, advice));
  }
}

/** Opens a node's file on the disk. @throws CallError ESTALE if its path leads to another file now. */
export function openFile(folders: HiddenFolders, node: Node, flags: number): number {
  const fd = folders.atFile(node, (diskPath) => fs.openSync(diskPath, flags | O_NOFOLLOW | O_NONBLOCK));
  if (identityOf(fs.fstatSync(fd)) === node.diskId) return fd;
  fs.closeSync(fd);
  throw new CallError('ESTALE');
}

/** Reports whether the flags of `open` allow or make a change. */
export function isWriting(flags: number): boolean {
  return (flags & O_ACCMODE) !== O_RDONLY || (flags & O_TRUNC) !== 0;
}

/** Returns a name that no folder publishes, since the file may be a private one. The inode makes it unique. */
function incompleteNameOf(fileName: string, { ino }: fs.Stats): string {
  return `.mt-tmp-incomplete-${ino}${extname(fileName)}`;
}

function createFile(diskPath: string, mode: number, flags: number): number {
  return fs.openSync(diskPath, O_RDWR | O_CREAT | O_EXCL | (flags & O_SYNC), mode);
}

function requirePlace(node: Node, name?: string): Place {
  if (name !== undefined && isPrivateName(name)) throw new CallError('EINVAL');
  const place = placeOf(node, name);
  if (!place) throw new CallError(isAttached(node) ? 'EROFS' : 'ESTALE');
  // Groups come and go only by commands.
  if (place.path === '' && name !== undefined) throw new CallError('EROFS');
  return place;
}

function writerOf({ handles = new Set() }: Node): number | undefined {
  return handles.values().find(({ isWriter }) => isWriter)?.source as number | undefined;
}

/** Reports whether new attributes need a change. rsync sets those that an absent file has already. */
function changesAnything({ entry }: Node, { size, mode, mtimeS }: NewAttributes): boolean {
  const file = entry?.kind === 'file' ? entry : null;
  const keepsMode = mode === undefined || file?.executable === ((mode & 0o100) !== 0);
  const keepsTime = mtimeS === undefined || Math.floor(mtimeS * 1_000) === file?.changed_at;
  return size !== undefined || !keepsMode || !keepsTime;
}

function setOnPath(diskPath: string, { size, mode, mtimeS }: NewAttributes): void {
  if (size !== undefined) withEntry(diskPath, (entry) => fs.truncateSync(entry, size));
  if (mode !== undefined) withEntry(diskPath, (entry) => fs.chmodSync(entry, mode));
  if (mtimeS !== undefined) fs.lutimesSync(diskPath, mtimeS, mtimeS);
}

function setOnDescriptor(fd: number, { size, mode, mtimeS }: NewAttributes): void {
  if (size !== undefined) fs.ftruncateSync(fd, size);
  if (mode !== undefined) fs.fchmodSync(fd, mode);
  if (mtimeS !== undefined) fs.futimesSync(fd, mtimeS, mtimeS);
}
