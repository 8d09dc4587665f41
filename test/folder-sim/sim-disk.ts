// The engine's `Disk` on the simulated file system. The process may die before any call that changes something.
import type { Attributes, Disk, Stat } from '../../daemon/folder/disk.ts';
import { errno, type FileSystem, type Node } from './file-system.ts';

export interface Process {
  /** Throws if the process has died, or dies now. */
  step(what: string | null): void;
  /** Lets the scheduler run others. */
  gate(): Promise<void>;
}

const ns = (ms: number) => `${Math.floor(ms)}000001`;

export class SimDisk implements Disk {
  /** The paths under which directories are watched. A watch follows its directory and keeps its old path, as inotify's does. */
  readonly watched = new Map<string, Node>();
  readonly #fs: FileSystem;
  readonly #process: Process;

  constructor(fs: FileSystem, process: Process) {
    this.#fs = fs;
    this.#process = process;
  }

  async open() {}
  release() {}

  stat(path: string): Stat | null {
    this.#process.step(null);
    const node = this.#fs.find(path);
    if (!node) return null;
    const { kind, executable } = node;
    const times = { mtime: ns(node.mtimeMs), ctime: ns(node.ctimeMs), birth: ns(node.birthMs) };
    const linkCount = path.startsWith('.mt-kept/') && kind === 'file' ? this.#fs.linkCount(node) : 1;
    return {
      kind,
      inode: String(node.inode),
      size: node.text.length,
      ...times,
      mode: node.isReadOnly ? 0o444 : 0o644,
      executable,
      linkCount,
    };
  }

  list(path: string) {
    return [...this.#require(path, 'directory').children.keys()];
  }

  read(path: string) {
    return Buffer.from(this.#require(path, 'file').text, 'latin1');
  }

  readLink(path: string) {
    return this.#require(path, 'link').text;
  }

  volumeOf() {
    return '';
  }

  hash(): Promise<Uint8Array> {
    throw new Error('the simulator has no large files');
  }

  isDatabaseInUse() {
    return false;
  }

  makeDirectory(path: string) {
    this.#process.step(`mkdir ${path}`);
    this.#fs.add(path, this.#fs.newNode('directory', ''));
  }

  makeLink(path: string, target: string) {
    this.#process.step(`symlink ${path}`);
    this.#fs.add(path, this.#fs.newNode('link', target));
  }

  write(path: string, bytes: Uint8Array, attributes?: Attributes) {
    this.#process.step(`write ${path}`);
    this.#fs.add(path, this.#fs.newNode('file', Buffer.from(bytes).toString('latin1')));
    if (attributes) this.setAttributes(path, attributes);
  }

  setAttributes(path: string, { mtimeMs, executable, mode }: Attributes) {
    this.#process.step(`attributes ${path}`);
    this.#fs.modify(this.#require(path, 'file'), {
      executable,
      ...(mode !== undefined && { isReadOnly: (mode & 0o222) === 0 }),
      ...(mtimeMs !== null && { mtimeMs }),
    });
  }

  setMode(path: string, mode: number) {
    this.#process.step(`chmod ${mode.toString(8)} ${path}`);
    this.#fs.modify(this.#require(path, 'file'), { isReadOnly: (mode & 0o222) === 0 });
  }

  rename(from: string, to: string) {
    this.#process.step(`rename ${from} ${to}`);
    this.#fs.rename(from, to);
  }

  hardLink(from: string, to: string) {
    if (!this.#fs.hasHardLinks) return false;
    this.#process.step(`link ${from} ${to}`);
    this.#fs.add(to, this.#require(from, 'file'));
    return true;
  }

  unlink(path: string) {
    this.#process.step(`unlink ${path}`);
    this.#fs.remove(path);
  }

  removeDirectory(path: string) {
    this.#process.step(`rmdir ${path}`);
    if (this.#require(path, 'directory').children.size > 0) throw errno('ENOTEMPTY', path);
    this.#fs.remove(path);
  }

  removeTree(path: string) {
    this.#process.step(`rm -r ${path}`);
    if (this.#fs.find(path)) this.#fs.remove(path);
  }

  async flush(files: Iterable<string>, directories: Iterable<string>) {
    // The files are opened at once, and the wait comes after that.
    const nodes = [...files].flatMap((path) => this.#fs.find(path) ?? []);
    const hasDirectories = [...directories].length > 0;
    await this.#process.gate();
    for (const node of nodes) node.durableText = node.text;
    if (hasDirectories) this.#fs.flushNames();
  }

  async overwrite(path: string, bytes: Uint8Array) {
    this.#process.step(`marker ${Buffer.from(bytes).toString().trim().slice(-3)}`);
    if (!this.#fs.find(path)) this.#fs.add(path, this.#fs.newNode('file', ''));
    const node = this.#require(path, 'file');
    const text = Buffer.from(bytes).toString('latin1');
    this.#fs.modify(node, { text });
    await this.#process.gate();
    node.durableText = text;
  }

  watch(path: string) {
    this.watched.set(path, this.#require(path, 'directory'));
  }

  unwatch(path: string, withDescendants = false) {
    for (const other of this.watched.keys()) {
      if (other === path || (withDescendants && other.startsWith(`${path}/`))) this.watched.delete(other);
    }
  }

  #require(path: string, kind: Node['kind']): Node {
    this.#process.step(null);
    const node = this.#fs.find(path);
    if (!node) throw errno('ENOENT', path);
    if (node.kind !== kind) throw errno(kind === 'directory' ? 'ENOTDIR' : 'EINVAL', path);
    return node;
  }
}
