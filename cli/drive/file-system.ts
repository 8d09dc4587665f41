// The drive as a file system: inodes and handles over its directories. It knows nothing of the kernel's device.
//
// An inode is one version of one path, and never changes. So the kernel may keep its attributes and pages, and an open
// file keeps its version. Only names expire.
import { hash } from 'node:crypto';
import type { ByteRange } from '../../codec/content/file-tree.ts';
import { MtError } from '../../codec/errors.ts';
import { join } from '../../codec/group-path.ts';
import type { DaemonLink } from './daemon-link.ts';
import { AllGroups, type Directory, directoryEntry, type Entry, GroupDirectory } from './directories.ts';
import type { Feed } from './feed.ts';
import { OpenFile } from './open-file.ts';
import { Prefetcher } from './prefetcher.ts';
import { isIndexer, type Programs } from './programs.ts';
import { type Attributes, type DirectoryRow, type ERRNO, type Found, ROOT_ID, rowSizeOf } from './protocol.ts';

/**
 * The kernel looks a name up again after this time, which bounds how late a change shows. That costs no request to the
 * daemon. Invalidating names instead would detach the working directories of programs.
 */
const NAME_VALID_S = 1;
const MODES = { directory: 0o040755, link: 0o120777, file: 0o100644, executable: 0o100755 };

/** What a drive shows. A null `revision` is the newest. */
export type DriveView =
  { readonly kind: 'all' } | { readonly kind: 'group'; readonly groupId: string; readonly revision: number | null };

/** An ordinary failure of a system call, which needs no explanation. */
export class CallError extends Error {
  readonly errno: keyof typeof ERRNO;

  constructor(errno: keyof typeof ERRNO) {
    super(errno);
    this.errno = errno;
  }
}

export interface FileSystemOptions {
  readonly link: DaemonLink;
  readonly view: DriveView;
  readonly owner: { readonly uid: number; readonly gid: number };
  readonly programs: Programs;
}

interface Inode {
  readonly parent: Directory;
  entry: Entry;
  /** How often the kernel was given the inode, less what it has forgotten. */
  lookups: number;
}

interface FileHandle {
  readonly nodeId: number;
  readonly file: OpenFile;
  readonly program: string;
}

interface DirectoryHandle {
  readonly nodeId: number;
  readonly directory: Directory;
  /** One listing, as of the last read from the start. */
  entries: readonly Entry[];
  epoch: number;
}

export class FileSystem {
  /** Called with the inodes whose cached pages may no longer be shown. */
  onOutdated: (nodeIds: readonly number[]) => void = () => {};
  readonly #options: FileSystemOptions;
  readonly #root: Directory;
  readonly #mountedAt = directoryEntry('', Date.now());
  readonly #inodes = new Map<number, Inode>();
  /** The inodes of which the kernel may have pages. */
  readonly #cached = new Set<number>();
  readonly #files = new Map<number, FileHandle>();
  readonly #listings = new Map<number, DirectoryHandle>();
  readonly #prefetcher = new Prefetcher();
  #lastHandle = 0;

  constructor(options: FileSystemOptions) {
    const { link, view } = options;
    const context = { link, onFeedEnd: (feed: Feed) => this.#onFeedEnd(feed) };
    this.#options = options;
    this.#root =
      view.kind === 'all' ? new AllGroups(context) : GroupDirectory.root(context, view.groupId, view.revision);
  }

  async lookup(parentId: number, name: string): Promise<Found> {
    const parent = this.#directory(parentId);
    const entry = await parent.find(name);
    if (!entry) throw new CallError('ENOENT');
    return this.#give(parent, entry);
  }

  forget(nodeId: number, count: number): void {
    const inode = this.#inodes.get(nodeId);
    if (!inode) return;
    inode.lookups -= count;
    if (inode.lookups > 0) return;
    if (inode.entry.kind === 'directory') this.#directory(nodeId).drop();
    this.#inodes.delete(nodeId);
    this.#cached.delete(nodeId);
  }

  attributes(nodeId: number): Attributes {
    return this.#attributesOf(nodeId, nodeId === ROOT_ID ? this.#mountedAt : this.#inode(nodeId).entry);
  }

  target(nodeId: number): string {
    const { entry } = this.#inode(nodeId);
    if (entry.kind !== 'link') throw new CallError('EIO');
    return entry.target;
  }

  open(nodeId: number, threadId: number): { handle: number; keepsCache: boolean } {
    const { parent, entry } = this.#inode(nodeId);
    if (entry.kind !== 'file' || !(parent instanceof GroupDirectory)) throw new CallError('EIO');
    const { view, programs } = this.#options;
    // Only `--at` promises the nearest older version.
    if (entry.thinned && (view.kind === 'all' || view.revision === null)) {
      throw new MtError('NO_SUCH_FILE', `The history no longer has this version of "${join(parent.path, entry.name)}"`);
    }
    const program = programs.nameOf(threadId);
    const file = new OpenFile(parent, entry, isIndexer(program) ? null : this.#prefetcher);
    this.#files.set(++this.#lastHandle, { nodeId, file, program });
    return { handle: this.#lastHandle, keepsCache: this.#cached.has(nodeId) };
  }

  /** Returns the whole range, up to the end of the file. The kernel would take a shorter result for that end. */
  async read(handle: number, range: ByteRange): Promise<Uint8Array> {
    const opened = this.#files.get(handle);
    if (!opened) throw new CallError('ESTALE');
    const { nodeId, file, program } = opened;
    const bytes = await file.read(range).catch((error: unknown) => {
      throw isIndexer(program) ? new CallError('EACCES') : error;
    });
    this.#cached.add(nodeId);
    this.#options.programs.onRead(program, { nodeId, size: bytes.length });
    return bytes;
  }

  /** Lists the directory at once, because some programs take a failure of `readdir` for its end. */
  async openDirectory(nodeId: number): Promise<number> {
    const directory = this.#directory(nodeId);
    const listing = await listingOf(directory);
    this.#listings.set(++this.#lastHandle, { nodeId, directory, ...listing });
    return this.#lastHandle;
  }

  /** Returns the rows from `offset` that fit into `size` bytes. The first two are `.` and `..`. */
  async readDirectory(handle: number, { offset, size }: { offset: number; size: number }): Promise<DirectoryRow[]> {
    const opened = this.#listings.get(handle);
    if (!opened) throw new CallError('ESTALE');
    const { nodeId, directory } = opened;
    if (offset === 0) Object.assign(opened, await listingOf(directory));
    if (opened.epoch !== directory.feed.epoch && offset > 0) throw new CallError('ESTALE');

    const rows: DirectoryRow[] = [];
    for (let index = offset, free = size; index < opened.entries.length + 2; index++) {
      const entry = opened.entries[index - 2];
      const name = entry?.name ?? '.'.repeat(index + 1);
      free -= rowSizeOf(name);
      if (free < 0) break;
      rows.push(entry ? this.#rowOf(directory, entry) : { name, id: nodeId, mode: MODES.directory, found: null });
    }
    return rows;
  }

  release(handle: number): void {
    this.#files.get(handle)?.file.close();
    this.#files.delete(handle);
    this.#listings.delete(handle);
  }

  close(): void {
    for (const handle of this.#files.keys()) this.release(handle);
    this.#prefetcher.clear();
  }

  #onFeedEnd(feed: Feed): void {
    this.#prefetcher.clear();
    const open = [...this.#files.values()].filter(({ file }) => file.directory.feed === feed);
    for (const { file } of open) file.stopStream();
    // Open files come first. Any other loses its pages at the latest when it is opened.
    const cached = [...this.#cached].filter((id) => this.#inodes.get(id)?.parent.feed === feed);
    for (const id of cached) this.#cached.delete(id);
    this.onOutdated([...new Set([...open.map(({ nodeId }) => nodeId), ...cached])]);
  }

  #rowOf(parent: Directory, entry: Entry): DirectoryRow {
    const found = parent.isCurrent(entry) ? this.#give(parent, entry) : null;
    return { name: entry.name, id: found?.attributes.id ?? this.#idOf(parent, entry), mode: modeOf(entry), found };
  }

  /** Counts one more reference of the kernel to an entry's inode. */
  #give(parent: Directory, entry: Entry): Found {
    const id = this.#idOf(parent, entry);
    const inode = this.#inodes.get(id);
    if (inode) Object.assign(inode, { entry, lookups: inode.lookups + 1 });
    else this.#inodes.set(id, { parent, entry, lookups: 1 });
    return { attributes: this.#attributesOf(id, entry), validS: parent.isCurrent(entry) ? NAME_VALID_S : 0 };
  }

  /** Returns an entry's inode number: 52 bits of a hash of its identity, or after a collision the next free number. */
  #idOf(parent: Directory, entry: Entry): number {
    const identity = identityOf(parent, entry);
    for (let id = ROOT_ID + 1 + Number.parseInt(hash('sha1', identity).slice(0, 13), 16); ; id++) {
      const known = this.#inodes.get(id);
      if (!known || known.entry === entry || identityOf(known.parent, known.entry) === identity) return id;
    }
  }

  #attributesOf(id: number, entry: Entry): Attributes {
    const { uid, gid } = this.#options.owner;
    return { id, size: entry.size, mtimeMs: entry.changed_at, mode: modeOf(entry), uid, gid };
  }

  #inode(nodeId: number): Inode {
    const inode = this.#inodes.get(nodeId);
    if (!inode) throw new CallError('ESTALE');
    return inode;
  }

  #directory(nodeId: number): Directory {
    if (nodeId === ROOT_ID) return this.#root;
    const { parent, entry } = this.#inode(nodeId);
    return parent.enter(entry);
  }
}

async function listingOf(directory: Directory): Promise<{ entries: Entry[]; epoch: number }> {
  const entries = [...(await directory.list()).values()];
  return { entries, epoch: directory.feed.epoch };
}

function identityOf(parent: Directory, entry: Entry): string {
  const place = `${parent.key}\0${entry.name}\0${entry.kind}\0`;
  if (entry.kind === 'directory') return `${place}${entry.revision ?? ''}`;
  if (entry.kind === 'link') return `${place}${entry.target}`;
  return `${place}${entry.hash} ${entry.offset} ${entry.size} ${entry.changed_at} ${entry.executable}`;
}

function modeOf(entry: Entry): number {
  return entry.kind === 'file' && entry.executable ? MODES.executable : MODES[entry.kind];
}
