// The drive as a file system: lookups, listings and handles. It knows nothing of the kernel's device.
//
// A group with a hidden folder shows that folder's disk, and beside it the entries that the disk lacks. Every other
// group shows the trackers' tree, read-only. saves.ts has the calls that change something.
import * as fs from 'node:fs';
import { promisify } from 'node:util';
import * as v from 'valibot';
import type { ByteRange } from '../../codec/content/file-tree.ts';
import type { FileEntry } from '../../codec/control/drive-api.ts';
import { MtError } from '../../codec/errors.ts';
import { join } from '../../codec/group-path.ts';
import { idSchema } from '../../codec/ids.ts';
import { orNull } from '../../codec/or-null.ts';
import { CallError } from './call-error.ts';
import type { DaemonLink } from './daemon-link.ts';
import { AllGroups, type Directory, GroupDirectory } from './directories.ts';
import type { Feed } from './feed.ts';
import { type HiddenFolders, isPrivateName, type Place, placeOf } from './hidden-folders.ts';
import { type Listing, listFolder, listGroups, listTree } from './listings.ts';
import {
  type FileHandle,
  isOnDisk,
  MODES,
  modeOf,
  NAME_VALID_S,
  type Node,
  Nodes,
  type Owner,
  type Seen,
} from './nodes.ts';
import { OpenFile } from './open-file.ts';
import { Prefetcher } from './prefetcher.ts';
import { isIndexer, type Programs } from './programs.ts';
import { type Attributes, type DirectoryRow, type Found, type NewAttributes, rowSizeOf } from './protocol.ts';
import { isWriting, type Named, openFile, Saves } from './saves.ts';
import { isCopier, requireNoSelfCopy } from './self-copy.ts';

const { O_RDONLY, W_OK, X_OK } = fs.constants;

/** What a drive shows. A null `revision` is the newest. */
export type DriveView =
  { readonly kind: 'all' } | { readonly kind: 'group'; readonly groupId: string; readonly revision: number | null };

export interface FileSystemOptions {
  readonly link: DaemonLink;
  readonly view: DriveView;
  readonly owner: Owner;
  readonly programs: Programs;
  /** Null for a drive that takes no saves. Only a drive of all groups can. */
  readonly folders: HiddenFolders | null;
}

/** A name in a directory of the kernel. */
export interface Name {
  readonly nodeId: number;
  readonly name: string;
}

interface DirectoryHandle {
  readonly node: Node;
  /** One listing, as of the last read from the start. */
  listing: Listing;
  isRead: boolean;
}

export class FileSystem {
  /** Called with the inodes whose cached pages may no longer be shown. */
  onOutdated: (nodeIds: readonly number[]) => void = () => {};
  readonly #options: FileSystemOptions;
  readonly #root: Directory;
  readonly #nodes: Nodes;
  readonly #folders: HiddenFolders | null;
  readonly #savesIfAny: Saves | null;
  /** The versions of which the kernel may have pages. */
  readonly #cached = new Set<Node>();
  readonly #files = new Map<number, FileHandle>();
  readonly #listings = new Map<number, DirectoryHandle>();
  readonly #prefetcher = new Prefetcher();
  #lastHandle = 0;

  constructor(options: FileSystemOptions) {
    const { link, view, owner, folders } = options;
    const context = { link, isReadOnly: folders === null, onFeedEnd: (feed: Feed) => this.#onFeedEnd(feed) };
    this.#options = options;
    this.#nodes = new Nodes(owner);
    this.#folders = folders;
    this.#savesIfAny = folders && new Saves(folders, this.#nodes, owner, (place) => this.#isOpenInSnapshot(place));
    this.#root =
      view.kind === 'all' ? new AllGroups(context) : GroupDirectory.root(context, view.groupId, view.revision);
  }

  async lookup(parentId: number, name: string): Promise<Found> {
    const parent = this.#nodes.get(parentId);
    const place = this.#placeOf(parent, name);
    const seen = place && (await this.#findInFolder({ parent, name }, place));
    if (seen && isOnDisk(seen)) return this.#give(parent, name, seen);

    const directory = this.#treeOf(parent);
    const entry = seen ?? (await directory.find(name));
    if (!entry) throw new CallError('ENOENT');
    return this.#give(parent, name, entry, seen !== null || directory.isCurrent(entry));
  }

  forget(nodeId: number, count: number): void {
    const node = this.#nodes.forget(nodeId, count);
    if (!node) return;
    if (node.entry?.kind === 'directory') this.#treeOf(node).drop();
    this.#cached.delete(node);
  }

  attributes(nodeId: number): Attributes {
    const node = this.#nodes.get(nodeId);
    return this.#nodes.attributesOf(node, this.#stat(node));
  }

  /** Answers stat(2). `mv` deletes its destination after this call, and before it opens the file. */
  async stat(nodeId: number, threadId: number): Promise<Attributes> {
    await this.#requireNoSelfCopy(this.#nodes.get(nodeId), threadId);
    return this.attributes(nodeId);
  }

  target(nodeId: number): string {
    const node = this.#nodes.get(nodeId);
    if (!node.entry) return this.#folders!.atFile(node, (diskPath) => fs.readlinkSync(diskPath));
    if (node.entry.kind !== 'link') throw new CallError('EIO');
    return node.entry.target;
  }

  /** Answers access(2), which a mount that takes saves leaves to the file system. */
  async access(nodeId: number, mask: number): Promise<void> {
    const node = this.#nodes.get(nodeId);
    if (mask & W_OK) {
      const place = this.#folders && placeOf(node);
      if (!place || !(await this.#folders!.find(place))?.is_writable) throw new CallError('EROFS');
    }
    if (!node.entry) this.#folders!.atFile(node, (diskPath) => fs.accessSync(diskPath, mask));
    else if (mask & X_OK && !(modeOf(node.entry) & 0o100)) throw new CallError('EACCES');
  }

  /** Returns the space of the disk that takes a node's saves; null without one. */
  space(nodeId: number): fs.StatsFs | null {
    const directory = this.#folders?.diskOf(placeOf(this.#nodes.get(nodeId))?.groupId);
    return directory === undefined ? null : orNull(() => fs.statfsSync(directory));
  }

  async open(nodeId: number, threadId: number, flags = O_RDONLY): Promise<{ handle: number; keepsCache: boolean }> {
    const node = this.#nodes.get(nodeId);
    if (isWriting(flags)) {
      const source = await this.#saves.open(node, flags);
      return { handle: this.#register({ node, program: '', isWriter: true, source }), keepsCache: false };
    }

    if (node.entry) {
      const program = this.#options.programs.nameOf(threadId);
      if (isCopier(program)) await this.#requireNoSelfCopy(node, threadId);
      const source = await this.#readerOf(node, program);
      // A program may have opened the file for writing meanwhile.
      if (node.entry)
        return {
          handle: this.#register({ node, program, isWriter: false, source }),
          keepsCache: this.#cached.has(node),
        };
    }

    const source = openFile(this.#folders!, node, O_RDONLY);
    const { ctimeMs } = fs.fstatSync(source);
    const keepsCache = node.cachedAtMs === ctimeMs;
    node.cachedAtMs = ctimeMs;
    return { handle: this.#register({ node, program: '', isWriter: false, source }), keepsCache };
  }

  /** Returns the whole range, up to the end of the file. The kernel would take a shorter result for that end. */
  async read(handle: number, range: ByteRange): Promise<Uint8Array> {
    const opened = this.#opened(handle);
    const { node, source, program } = opened;
    if (typeof source === 'number') {
      const bytes = Buffer.allocUnsafe(range.length);
      return bytes.subarray(0, fs.readSync(source, bytes, 0, range.length, range.first));
    }

    const bytes = await source.read(range).catch((error: unknown) => {
      throw isIndexer(program) ? new CallError('EACCES') : error;
    });
    if (opened.source !== source) return await this.read(handle, range);
    this.#cached.add(node);
    this.#options.programs.onRead(program, { nodeId: node.id, size: bytes.length });
    return bytes;
  }

  /** @returns how many bytes were written. */
  write(handle: number, offset: number, bytes: Uint8Array): number {
    return this.#saves.write(this.#opened(handle), offset, bytes);
  }

  async flush(handle: number, isDataOnly: boolean): Promise<void> {
    const { source } = this.#opened(handle);
    if (typeof source === 'number') await promisify(isDataOnly ? fs.fdatasync : fs.fsync)(source);
  }

  async flushDirectory(nodeId: number): Promise<void> {
    const place = this.#placeOf(this.#nodes.get(nodeId));
    if (!this.#folders?.stat(place)?.isDirectory()) return;
    const fd = this.#folders.inDirectory(place!, (diskPath) => fs.openSync(diskPath, O_RDONLY));
    await promisify(fs.fsync)(fd).finally(() => fs.closeSync(fd));
  }

  async create(at: Name, options: { mode: number; flags: number }): Promise<{ found: Found; handle: number }> {
    const named = this.#named(at);
    const source = await this.#saves.create(named, options);
    const found = this.#give(named.parent, named.name, fs.fstatSync(source));
    const node = this.#nodes.get(found.attributes.id);
    return { found, handle: this.#register({ node, program: '', isWriter: true, source }) };
  }

  async makeDirectory(at: Name, mode: number): Promise<Found> {
    const named = this.#named(at);
    return this.#give(named.parent, named.name, await this.#saves.makeDirectory(named, mode));
  }

  async makeSymlink(at: Name, target: string): Promise<Found> {
    const named = this.#named(at);
    return this.#give(named.parent, named.name, await this.#saves.makeSymlink(named, target));
  }

  async remove(at: Name, isDirectory: boolean): Promise<void> {
    await this.#saves.remove(this.#named(at), isDirectory);
  }

  async rename(from: Name, to: Name, flags = 0): Promise<void> {
    await this.#saves.rename(this.#named(from), this.#named(to), flags);
  }

  async setAttributes(nodeId: number, attributes: NewAttributes): Promise<Attributes> {
    await this.#saves.setAttributes(this.#nodes.get(nodeId), attributes);
    return this.attributes(nodeId);
  }

  /** Lists the directory at once, because some programs take a failure of `readdir` for its end. */
  async openDirectory(nodeId: number): Promise<number> {
    const node = this.#nodes.get(nodeId);
    const listing = await this.#list(node);
    this.#listings.set(++this.#lastHandle, { node, listing, isRead: false });
    return this.#lastHandle;
  }

  /** Returns the rows from `offset` that fit into `size` bytes. The first two are `.` and `..`. */
  async readDirectory(handle: number, { offset, size }: { offset: number; size: number }): Promise<DirectoryRow[]> {
    const opened = this.#listings.get(handle);
    if (!opened) throw new CallError('ESTALE');
    const { node } = opened;
    if (offset === 0 && (opened.isRead || !opened.listing.isFresh())) opened.listing = await this.#list(node);
    opened.isRead = true;
    const { listing } = opened;
    if (offset > 0 && listing.isRevoked()) throw new CallError('ESTALE');

    const rows: DirectoryRow[] = [];
    for (let index = offset, free = size; index < listing.names.length + 2; index++) {
      const name = listing.names[index - 2] ?? '.'.repeat(index + 1);
      free -= rowSizeOf(name);
      if (free < 0) break;
      if (index < 2) rows.push({ name, id: node.inode, mode: MODES.directory, found: null });
      else rows.push(this.#rowOf(node, name, listing));
    }
    return rows;
  }

  release(handle: number): void {
    const opened = this.#files.get(handle);
    this.#files.delete(handle);
    this.#listings.delete(handle);
    if (!opened) return;
    opened.node.handles!.delete(opened);
    this.#savesIfAny?.onClosed(opened.node);
    if (typeof opened.source === 'number') fs.closeSync(opened.source);
    else opened.source.close();
  }

  close(): void {
    for (const handle of this.#files.keys()) orNull(() => this.release(handle));
    this.#prefetcher.clear();
  }

  /** @returns null if the trackers' tree is to be shown there. @throws CallError ENOENT */
  async #findInFolder(named: Named, place: Place): Promise<Seen | null> {
    const folders = this.#folders!;
    // A group's own name is always asked about, because that shows when its folder has moved or ended.
    const isGroup = place.path === '';
    if (isGroup && !v.is(idSchema, place.groupId)) return null;
    if (isPrivateName(named.name)) throw new CallError('ENOENT');
    const stats = isGroup ? null : folders.stat(place);
    if (stats) return stats;

    const answer = await folders.find(place);
    if (!answer) return null;
    // The file may have arrived meanwhile.
    const seen = folders.stat(place) ?? answer.entries[0];
    if (seen) return seen;
    if (isGroup) return null;
    this.#saves.freeName = answer.may_create ? named : null;
    throw new CallError('ENOENT');
  }

  async #list(node: Node): Promise<Listing> {
    const tree = this.#treeOf(node);
    const folders = this.#folders;
    if (folders && !node.parent) return await listGroups(folders, tree);
    const place = this.#placeOf(node);
    return (place && (await listFolder(folders!, this.#saves, place))) ?? (await listTree(tree));
  }

  #rowOf(parent: Node, name: string, listing: Listing): DirectoryRow {
    const { seen, isCurrent } = listing.find(name);
    const found = isCurrent ? this.#give(parent, name, seen) : null;
    return { name, id: found?.attributes.inode ?? this.#nodes.inodeOf(parent, name, seen), mode: modeOf(seen), found };
  }

  async #readerOf(node: Node, program: string): Promise<OpenFile> {
    const directory = this.#treeOf(node.parent!);
    if (node.entry?.kind !== 'file' || !(directory instanceof GroupDirectory)) throw new CallError('EIO');
    let entry: FileEntry = node.entry;

    const place = this.#placeOf(node.parent!, node.name);
    if (place && this.#folders!.has(place.groupId)) {
      // The kernel still has the name of a file that has been saved or fetched since.
      if (this.#folders!.stat(place)) throw new CallError('ESTALE');
      // The prefetcher knows the files by the entries of the trackers' listing.
      const listed = await directory.find(entry.name);
      if (listed?.kind === 'file' && listed.hash === entry.hash && listed.offset === entry.offset) entry = listed;
    }

    // Only `--at` promises the nearest older version.
    const { view } = this.#options;
    if (entry.thinned && (view.kind === 'all' || view.revision === null)) {
      const path = join(directory.path, entry.name);
      throw new MtError('NO_SUCH_FILE', `The history no longer has this version of "${path}"`);
    }
    return new OpenFile(directory, entry, isIndexer(program) ? null : this.#prefetcher);
  }

  async #requireNoSelfCopy({ parent, name, entry }: Node, threadId: number): Promise<void> {
    if (!parent || entry?.kind !== 'file') return;
    const destination = this.#options.programs.destinationOf(threadId);
    const directory = destination && this.#treeOf(parent);
    if (!destination || !(directory instanceof GroupDirectory)) return;
    const names = [name];
    for (let level = parent; level.parent; level = level.parent) names.unshift(level.name);
    await requireNoSelfCopy(destination, { directory, entry, names });
  }

  /** Reports whether a program has the file of this place open in one of the group's snapshots. */
  #isOpenInSnapshot({ groupId, path }: Place): boolean {
    return this.#files.values().some(({ node, source }) => {
      if (typeof source === 'number') return false;
      const { scope, path: directory } = source.directory;
      return scope.revision !== null && scope.groupId === groupId && join(directory, node.name) === path;
    });
  }

  #stat(node: Node): Seen {
    if (node.entry?.kind === 'directory') {
      const stats = this.#folders?.stat(placeOf(node));
      return stats?.isDirectory() ? stats : node.entry;
    }
    if (node.entry) return node.entry;
    // An open file may have lost its name.
    const [handle] = node.handles ?? [];
    return handle ? fs.fstatSync(handle.source as number) : this.#folders!.requireFile(node).stats;
  }

  #onFeedEnd(feed: Feed): void {
    this.#prefetcher.clear();
    const open: Node[] = [];
    for (const { node, source } of this.#files.values()) {
      if (typeof source === 'number' || source.directory.feed !== feed) continue;
      source.stopStream();
      open.push(node);
    }
    // Open files come first. Any other loses its pages at the latest when it is opened.
    const cached = [...this.#cached].filter((node) => this.#treeOf(node.parent!).feed === feed);
    for (const node of cached) this.#cached.delete(node);
    this.onOutdated([...new Set([...open, ...cached])].map(({ id }) => id));
  }

  #give(parent: Node, name: string, seen: Seen, isCurrent = true): Found {
    const attributes = this.#nodes.attributesOf(this.#nodes.give(parent, name, seen), seen);
    return { attributes, validS: isCurrent ? NAME_VALID_S : 0 };
  }

  #register(handle: FileHandle): number {
    handle.node.handles ??= new Set();
    handle.node.handles.add(handle);
    this.#files.set(++this.#lastHandle, handle);
    return this.#lastHandle;
  }

  #opened(handle: number): FileHandle {
    const opened = this.#files.get(handle);
    if (!opened) throw new CallError('ESTALE');
    return opened;
  }

  #named({ nodeId, name }: Name): Named {
    return { parent: this.#nodes.get(nodeId), name };
  }

  /** Returns the place of a node, or of a name in it, if a hidden folder may have it. */
  #placeOf(node: Node, name?: string): Place | null {
    const place = this.#folders && placeOf(node, name);
    return place && this.#folders!.mayHave(place.groupId) ? place : null;
  }

  /** Returns a directory as the trackers have it. */
  #treeOf({ parent, entry }: Node): Directory {
    return parent ? this.#treeOf(parent).enter(entry!) : this.#root;
  }

  get #saves(): Saves {
    if (!this.#savesIfAny) throw new CallError('EROFS');
    return this.#savesIfAny;
  }
}
