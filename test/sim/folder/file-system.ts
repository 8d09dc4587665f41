// A file system in memory, with the durability of a journalling one: after a power cut a random prefix of the unflushed
// name changes remains, and unflushed content is gone. It may ignore case, and it reuses inode numbers as ext4 does.
import type { Prng } from '../cluster/prng.ts';

export interface Node {
  readonly kind: 'file' | 'directory' | 'link';
  inode: number;
  /** A file's content, or a link's target. */
  text: string;
  durableText: string;
  mtimeMs: number;
  ctimeMs: number;
  readonly birthMs: number;
  executable: boolean;
  isReadOnly?: boolean;
  /** Reading it fails with EACCES. */
  isUnreadable?: boolean;
  /** Its next flush fails with EIO. */
  failsFlush?: boolean;
  /** When the daemon took it out of the folder. */
  archivedAtMs?: number | undefined;
  readonly children: Map<string, Node>;
}

export function errno(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code });
}

export class FileSystem {
  root: Node;
  /** A file that a program keeps open for writing. */
  handle: Node | null = null;
  /** As on macOS and Windows. */
  hidesHandles = false;
  /** The files belong to another user, as those that Samba writes do. */
  hidesWriters = false;
  mayRenumber = false;
  /** How many files fit. */
  capacity = Number.POSITIVE_INFINITY;
  /** The capacity that it reports. */
  sizeBytes = 2 ** 41;
  /** It reports free space whatever `capacity` is. */
  hasHiddenQuota = false;
  /** The name under which it stores an entry. */
  stored = (name: string): string => name;
  /**
   * A rename between two spellings of one name succeeds and changes nothing, as POSIX demands for two names of one
   * file.
   */
  skipsRespelling = false;
  /** Told of every change, with the directory in which it happened. */
  onEvent: (directory: Node, name: string) => void = () => {};
  ignoresCase: boolean;
  readonly hasHardLinks: boolean;
  readonly #nowMs: () => number;
  #undo: (() => void)[] = [];
  lastInode = 0;
  #freeInodes: number[] = [];

  constructor(nowMs: () => number, { ignoresCase, hasHardLinks }: Pick<FileSystem, 'ignoresCase' | 'hasHardLinks'>) {
    this.#nowMs = nowMs;
    this.ignoresCase = ignoresCase;
    this.hasHardLinks = hasHardLinks;
    this.root = this.newNode('directory', '');
    // By this the engine knows that birth times are real.
    this.root.ctimeMs++;
  }

  newNode(kind: Node['kind'], text: string): Node {
    const now = this.#nowMs();
    const inode = this.#freeInodes.pop() ?? ++this.lastInode;
    const durableText = kind === 'file' ? '' : text;
    return {
      kind,
      inode,
      text,
      durableText,
      mtimeMs: now,
      ctimeMs: now,
      birthMs: now,
      executable: false,
      children: new Map(),
    };
  }

  /** Follows no link. */
  find(path: string): Node | undefined {
    let node: Node | undefined = this.root;
    for (const name of path === '' ? [] : path.split('/')) node = node?.children.get(this.#spelling(node, name));
    return node;
  }

  /** Every entry below the root, parents first. */
  entries(directory = this.root, prefix = ''): [path: string, node: Node][] {
    const all: [string, Node][] = [];
    const visit = ({ children }: Node, above: string) => {
      for (const [name, node] of children) {
        all.push([above + name, node]);
        if (node.children.size > 0) visit(node, `${above + name}/`);
      }
    };
    visit(directory, prefix);
    return all;
  }

  linkCount(node: Node, directory = this.root): number {
    let count = 0;
    for (const child of directory.children.values())
      count += child === node ? 1 : child.children.size > 0 ? this.linkCount(node, child) : 0;
    return count;
  }

  get freeFiles(): number {
    if (this.capacity === Number.POSITIVE_INFINITY) return 2 ** 28;
    return Math.max(
      0,
      this.capacity - new Set(this.entries().flatMap(([, node]) => (node.kind === 'file' ? node : []))).size,
    );
  }

  nowMs(): number {
    return this.#nowMs();
  }

  add(path: string, node: Node): void {
    const [directory, name] = this.#place(path);
    if (this.find(path)) throw errno('EEXIST', path);
    node.ctimeMs = this.#nowMs();
    this.#change([[directory, name, node]]);
  }

  remove(path: string): void {
    const node = this.find(path);
    if (!node) throw errno('ENOENT', path);
    const [directory, name] = this.#place(path);
    node.ctimeMs = this.#nowMs();
    this.#change([[directory, this.#spelling(directory, name), undefined]]);
  }

  /** The next new file gets the number of one that a user has deleted durably. */
  recycle(node: Node): void {
    if (this.linkCount(node) === 0) this.#freeInodes.push(node.inode);
  }

  rename(from: string, to: string): void {
    const node = this.find(from);
    const replaced = this.find(to);
    if (!node) throw errno('ENOENT', from);
    if (replaced && replaced !== node && (replaced.kind === 'directory' || node.kind === 'directory'))
      throw errno('EISDIR', to);
    if (replaced === node && this.skipsRespelling) return;
    const [source, oldName] = this.#place(from);
    const [target, newName] = this.#place(to);
    if (target === node || this.entries(node).some(([, inner]) => inner === target)) throw errno('EINVAL', to);
    for (const changed of [node, replaced]) if (changed) changed.ctimeMs = this.#nowMs();
    this.#change([
      [source, this.#spelling(source, oldName), undefined],
      ...(replaced && replaced !== node ? [[target, this.#spelling(target, newName), undefined] as Edit] : []),
      [target, newName, node],
    ]);
  }

  /** A write, a chmod or a utimes. */
  modify(
    node: Node,
    change: Partial<Pick<Node, 'text' | 'mtimeMs' | 'executable' | 'isReadOnly' | 'isUnreadable'>>,
  ): void {
    Object.assign(node, change, { ctimeMs: this.#nowMs() });
    for (const directory of [this.root, ...this.entries().map(([, other]) => other)]) {
      for (const [name, child] of directory.children) if (child === node) this.onEvent(directory, name);
    }
  }

  flushNames(): void {
    this.#undo = [];
  }

  /** @returns the files whose content went back, with what they held. */
  cutPower(prng: Prng): [node: Node, lostText: string][] {
    for (const undo of this.#undo.slice(prng.int(0, this.#undo.length)).reverse()) undo();
    this.#undo = [];
    const lost = [...new Set(this.entries().map(([, node]) => node))].filter((node) => node.text !== node.durableText);
    return lost.map((node) => {
      const { text } = node;
      node.text = node.durableText;
      node.ctimeMs = this.#nowMs();
      return [node, text];
    });
  }

  /** As `cp -a`: the same names, contents and modification times in new inodes. */
  copy(node: Node): Node {
    const copy = {
      ...this.newNode(node.kind, node.text),
      durableText: node.text,
      mtimeMs: node.mtimeMs,
      executable: node.executable,
    };
    for (const [name, child] of node.children) copy.children.set(name, this.copy(child));
    return copy;
  }

  /** As FAT does when it is mounted again. */
  renumber(prng: Prng): void {
    this.mayRenumber = true;
    const nodes = [...new Set(this.entries().map(([, node]) => node))];
    const numbers = prng.shuffle(nodes.map(({ inode }) => inode));
    for (const [index, node] of nodes.entries()) node.inode = numbers[index]!;
  }

  /** Returns the last name of a path as its directory lists it. */
  listedName(path: string): string | null {
    return this.find(path) ? this.#spelling(...this.#place(path)) : null;
  }

  #spelling(directory: Node, typed: string): string {
    const name = this.stored(typed);
    if (!this.ignoresCase || directory.children.has(name)) return name;
    return [...directory.children.keys()].find((other) => other.toLowerCase() === name.toLowerCase()) ?? name;
  }

  #place(path: string): [directory: Node, name: string] {
    const cut = path.lastIndexOf('/');
    const directory = this.find(path.slice(0, Math.max(0, cut)));
    if (directory?.kind !== 'directory') throw errno(directory ? 'ENOTDIR' : 'ENOENT', path);
    return [directory, this.stored(path.slice(cut + 1))];
  }

  /** One atomic entry of the journal. */
  #change(edits: Edit[]): void {
    const set = ([directory, name, node]: Edit) =>
      node ? directory.children.set(name, node) : directory.children.delete(name);
    const undo: Edit[] = [];
    for (const edit of edits) {
      undo.unshift([edit[0], edit[1], edit[0].children.get(edit[1])]);
      set(edit);
    }
    this.#undo.push(() => undo.forEach(set));
    for (const [directory, name] of edits) this.onEvent(directory, name);
  }
}

type Edit = [directory: Node, name: string, node: Node | undefined];
