// The inodes that the kernel knows, as a tree. It does no I/O.
//
// A node is a directory, a file of a hidden folder, or one version of a group's file. A version never changes, so the
// kernel may keep its pages, and an open file keeps its version.
import { hash } from 'node:crypto';
import type { Stats } from 'node:fs';
import { CallError } from './call-error.ts';
import { directoryEntry, type Entry } from './directories.ts';
import type { OpenFile } from './open-file.ts';
import { type Attributes, ROOT_ID } from './protocol.ts';

/**
 * The kernel looks a name up again after this time, which bounds how late a change shows. Invalidating names instead
 * would detach the working directories of programs.
 */
export const NAME_VALID_S = 1;
/**
 * How long the kernel keeps the attributes of a group's entry. It must ask about each stat(2) of a file, because that
 * is the only call that `mv` makes before it deletes its destination (self-copy.ts).
 */
const ATTRIBUTES_VALID_S = { directory: NAME_VALID_S, link: 2 ** 31, file: 0 };
export const MODES = { directory: 0o040755, link: 0o120777, file: 0o100644, executable: 0o100755 };

/** What a name leads to: an entry of the group, or what a hidden folder has on the disk. */
export type Seen = Entry | Stats;

export interface FileHandle {
  readonly node: Node;
  readonly program: string;
  readonly isWriter: boolean;
  /** The descriptor of a hidden folder's file, or the reader of a version. */
  source: number | OpenFile;
}

export interface Node {
  readonly id: number;
  /** The number that programs see. It lasts when the file is fetched, because vim compares it before it saves. */
  readonly inode: number;
  /** Null for the root. */
  parent: Node | null;
  name: string;
  /** Null for a file or symlink on the disk. */
  entry: Entry | null;
  /** Identifies that file or symlink. */
  diskId: string | null;
  /** How often the kernel was given the node, less what it has forgotten. */
  lookups: number;
  /** The nodes that the names of a directory have last led to. */
  children?: Map<string, Node>;
  handles?: Set<FileHandle>;
  /** A program has emptied the file, and still has it open to write its new content. */
  isBeingReplaced?: boolean;
  /** The ctime of the file on the disk, when the kernel's pages of it were last known to be right. */
  cachedAtMs?: number;
}

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

export class Nodes {
  readonly #all = new Map<number, Node>();
  readonly #owner: Owner;

  constructor(owner: Owner) {
    const entry = directoryEntry('', Date.now());
    this.#owner = owner;
    this.#all.set(ROOT_ID, { id: ROOT_ID, inode: ROOT_ID, parent: null, name: '', entry, diskId: null, lookups: 1 });
  }

  get(id: number): Node {
    const node = this.#all.get(id);
    if (!node) throw new CallError('ESTALE');
    return node;
  }

  /** Counts one more reference of the kernel to what a name leads to. */
  give(parent: Node, name: string, seen: Seen): Node {
    const node = this.#known(parent, name, seen) ?? this.#add(parent, name, seen);
    if (!isOnDisk(seen)) node.entry = seen;
    node.lookups++;
    parent.children ??= new Map();
    parent.children.set(name, node);
    return node;
  }

  /** Returns the inode number that `give` would give. */
  inodeOf(parent: Node, name: string, seen: Seen): number {
    return this.#known(parent, name, seen)?.inode ?? firstIdOf(parent, name, seen);
  }

  /** @returns the node, if the kernel no longer knows it. */
  forget(id: number, count: number): Node | null {
    const node = this.#all.get(id);
    if (!node || id === ROOT_ID) return null;
    node.lookups -= count;
    if (node.lookups > 0) return null;
    this.#all.delete(id);
    if (isAttached(node)) node.parent!.children!.delete(node.name);
    return node;
  }

  onRemoved(parent: Node, name: string): void {
    parent.children?.delete(name);
  }

  /** The kernel keeps the inode of a renamed entry, and of everything below it. */
  onRenamed(from: Node, name: string, to: Node, toName: string): void {
    const node = from.children?.get(name);
    this.onRemoved(from, name);
    this.onRemoved(to, toName);
    if (!node) return;
    Object.assign(node, { parent: to, name: toName, entry: node.entry && { ...node.entry, name: toName.normalize() } });
    to.children ??= new Map();
    to.children.set(toName, node);
  }

  attributesOf({ id, inode }: Node, seen: Seen): Attributes {
    const { uid, gid } = this.#owner;
    if (isOnDisk(seen)) {
      const { size, mtimeMs, ctimeMs, mode } = seen;
      return { id, inode, size, mtimeMs, ctimeMs, mode, uid, gid, validS: NAME_VALID_S };
    }
    const { size, changed_at: mtimeMs, kind } = seen;
    const validS = ATTRIBUTES_VALID_S[kind];
    return { id, inode, size, mtimeMs, ctimeMs: mtimeMs, mode: modeOf(seen), uid, gid, validS };
  }

  #known(parent: Node, name: string, seen: Seen): Node | undefined {
    const node = parent.children?.get(name);
    if (!node) return undefined;
    const identity = node.entry ? (node.entry === seen ? null : identityOf(node.entry)) : node.diskId;
    return identity === null || identity === identityOf(seen) ? node : undefined;
  }

  #add(parent: Node, name: string, seen: Seen): Node {
    let id = firstIdOf(parent, name, seen);
    while (this.#all.has(id)) id++;
    const before = parent.children?.get(name);
    const inode = before && isFetched(before, seen) ? before.inode : id;
    const isFile = isOnDisk(seen) && !seen.isDirectory();
    const entry = isOnDisk(seen) ? (isFile ? null : directoryEntry(name.normalize(), seen.mtimeMs)) : seen;
    const node = { id, inode, parent, name, entry, diskId: isFile ? identityOf(seen) : null, lookups: 0 };
    this.#all.set(id, node);
    return node;
  }
}

export function isOnDisk(seen: Seen): seen is Stats {
  return !('kind' in seen);
}

/** Reports whether the node's name still leads to it, as far as the drive knows. */
export function isAttached(node: Node): boolean {
  return node.parent === null || node.parent.children?.get(node.name) === node;
}

/** Returns what tells an entry from another one of the same name. */
export function identityOf(seen: Seen): string {
  if (isOnDisk(seen)) return seen.isDirectory() ? 'directory ' : `disk ${seen.ino} ${seen.birthtimeMs}`;
  const entry = seen;
  if (entry.kind === 'directory') return `directory ${entry.revision ?? ''}`;
  if (entry.kind === 'link') return `link ${entry.target}`;
  return `file ${entry.hash} ${entry.offset} ${entry.size} ${entry.changed_at} ${entry.executable}`;
}

export function modeOf(seen: Seen): number {
  if (isOnDisk(seen)) return seen.mode;
  return seen.kind === 'file' && seen.executable ? MODES.executable : MODES[seen.kind];
}

/** Returns 52 bits of a hash of an entry's place and identity, so that its number is the same in the next mount. */
function firstIdOf(parent: Node, name: string, seen: Seen): number {
  const digest = hash('sha1', `${parent.id}\0${name}\0${identityOf(seen)}`);
  return ROOT_ID + 1 + Number.parseInt(digest.slice(0, 13), 16);
}

function isFetched({ entry }: Node, seen: Seen): boolean {
  if (entry?.kind !== 'file' || !isOnDisk(seen)) return false;
  return seen.size === entry.size && Math.round(seen.mtimeMs) === entry.changed_at;
}
