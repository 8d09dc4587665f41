// The drive's file system without a kernel: it calls the core as the kernel would, by paths, against a real daemon.
import { constants } from 'node:fs';
import { CallError } from '../../cli/drive/call-error.ts';
import { DaemonLink } from '../../cli/drive/daemon-link.ts';
import { type DriveView, FileSystem, type Name } from '../../cli/drive/file-system.ts';
import { HiddenFolders } from '../../cli/drive/hidden-folders.ts';
import { Programs } from '../../cli/drive/programs.ts';
import { type Attributes, ROOT_ID } from '../../cli/drive/protocol.ts';
import { leafName, parentOf } from '../../codec/group-path.ts';

const READ_SIZE = 128 * 1024;
const TYPE_MASK = 0o170000;

export class DirectDrive {
  readonly files: FileSystem;
  /** The program that opens files. */
  program = 'cat';
  args: readonly string[] = [];
  /** The methods that were called at the daemon, except for streams. */
  readonly calls: string[] = [];
  /** The inodes whose pages the kernel was asked to drop. */
  readonly invalidated: number[] = [];
  /** The reasons for refused changes, as the user would be shown them. */
  readonly refusals: string[] = [];
  readonly #links: DaemonLink[] = [];
  #lastThread = 0;

  /** Returns a drive of all groups that takes saves. */
  static saving(socket: string): DirectDrive {
    return new DirectDrive(socket, { kind: 'all' }, 60_000, { takesSaves: true });
  }

  constructor(socket: string, view: DriveView = { kind: 'all' }, timeoutMs = 60_000, { takesSaves = false } = {}) {
    const link = this.#connect(socket, timeoutMs);
    const onRefusal = ({ message }: Error) => this.refusals.push(message);
    const folders = takesSaves ? new HiddenFolders(this.#connect(socket, timeoutMs), onRefusal) : null;
    const threads = {
      programOf: () => this.program,
      commandLineOf: () => ({ text: [this.program, ...this.args, ''].join('\0'), directory: '/' }),
    };
    const programs = new Programs(threads, () => {});
    this.files = new FileSystem({ link, view, owner: { uid: 0, gid: 0 }, programs, folders });
    this.files.onOutdated = (nodeIds) => this.invalidated.push(...nodeIds);
  }

  async stat(path: string): Promise<Attributes> {
    let attributes = this.files.attributes(ROOT_ID);
    for (const name of path.split('/').filter(Boolean)) ({ attributes } = await this.files.lookup(attributes.id, name));
    return attributes;
  }

  /** Returns a directory's names, with a slash after each directory. */
  async list(path: string): Promise<string[]> {
    const handle = await this.files.openDirectory((await this.stat(path)).id);
    const names: string[] = [];
    try {
      for (;;) {
        const rows = await this.files.readDirectory(handle, { offset: names.length, size: 4_096 });
        if (rows.length === 0) return names.slice(2);
        names.push(...rows.map(({ name, mode }) => (isDirectory({ mode }) ? `${name}/` : name)));
      }
    } finally {
      this.files.release(handle);
    }
  }

  /** Returns the paths of all files and symlinks below a directory, relative to it. */
  async walk(path: string): Promise<string[]> {
    const paths: string[] = [];
    for (const name of await this.list(path)) {
      if (name.endsWith('/')) paths.push(...(await this.walk(`${path}/${name}`)).map((inner) => name + inner));
      else paths.push(name);
    }
    return paths;
  }

  async open(path: string, flags = constants.O_RDONLY): Promise<number> {
    return (await this.files.open((await this.stat(path)).id, ++this.#lastThread, flags)).handle;
  }

  async readHandle(handle: number): Promise<Buffer> {
    const parts: Uint8Array[] = [];
    while ((parts.at(-1)?.length ?? READ_SIZE) === READ_SIZE) {
      parts.push(Buffer.from(await this.files.read(handle, { first: parts.length * READ_SIZE, length: READ_SIZE })));
    }
    return Buffer.concat(parts);
  }

  async read(path: string): Promise<Buffer> {
    const handle = await this.open(path);
    return await this.readHandle(handle).finally(() => this.files.release(handle));
  }

  /** Creates or overwrites a file, as the shell's `>` does. */
  async write(path: string, content: string | Buffer): Promise<void> {
    const flags = constants.O_WRONLY | constants.O_TRUNC;
    const { at, found } = await this.#lookUp(path);
    const { handle } = found
      ? await this.files.open(found.id, ++this.#lastThread, flags)
      : await this.files.create(at, { mode: 0o644, flags });
    this.#writeAndClose(handle, 0, content);
  }

  async append(path: string, content: string): Promise<void> {
    const { id } = await this.stat(path);
    const { handle } = await this.files.open(id, ++this.#lastThread, constants.O_WRONLY | constants.O_APPEND);
    this.#writeAndClose(handle, this.files.attributes(id).size, content);
  }

  async makeDirectory(path: string): Promise<void> {
    const { at, found } = await this.#lookUp(path);
    if (found) throw new CallError('EEXIST');
    await this.files.makeDirectory(at, 0o755);
  }

  /** Removes a file or an empty directory. */
  async remove(path: string): Promise<void> {
    const { at, found } = await this.#lookUp(path);
    if (!found) throw new CallError('ENOENT');
    await this.files.remove(at, isDirectory(found));
  }

  async removeAll(path: string): Promise<void> {
    const names = isDirectory(await this.stat(path)) ? await this.list(path) : [];
    for (const name of names) await this.removeAll(`${path}/${name.replace(/\/$/, '')}`);
    await this.remove(path);
  }

  async rename(path: string, to: string): Promise<void> {
    const source = await this.#lookUp(path);
    const target = await this.#lookUp(to);
    if (!source.found) throw new CallError('ENOENT');
    if (path === to) return;
    if (to.startsWith(`${path}/`)) throw new CallError('EINVAL');
    if (path.startsWith(`${to}/`)) throw new CallError('ENOTEMPTY');
    if (target.found && isDirectory(target.found) !== isDirectory(source.found))
      throw new CallError(isDirectory(target.found) ? 'EISDIR' : 'ENOTDIR');
    await this.files.rename(source.at, target.at);
  }

  close(): void {
    this.files.close();
    for (const link of this.#links) link.close();
  }

  /** Looks up a name that need not exist, as the kernel does before a change. */
  async #lookUp(path: string): Promise<{ at: Name; found: Attributes | null }> {
    const parent = await this.stat(parentOf(path));
    if (!isDirectory(parent)) throw new CallError('ENOTDIR');
    const at = { nodeId: parent.id, name: leafName(path) };
    try {
      return { at, found: (await this.files.lookup(at.nodeId, at.name)).attributes };
    } catch (error) {
      if (error instanceof CallError && error.errno === 'ENOENT') return { at, found: null };
      throw error;
    }
  }

  #writeAndClose(handle: number, offset: number, content: string | Buffer): void {
    try {
      this.files.write(handle, offset, Buffer.from(content));
    } finally {
      this.files.release(handle);
    }
  }

  #connect(socket: string, timeoutMs: number): DaemonLink {
    const link = new DaemonLink(socket, timeoutMs);
    const call = link.call.bind(link);
    link.call = (method, ...rest) => {
      this.calls.push(method);
      return call(method, ...rest);
    };
    this.#links.push(link);
    return link;
  }
}

function isDirectory({ mode }: { mode: number }): boolean {
  return (mode & TYPE_MASK) === constants.S_IFDIR;
}

/** Returns the errno or the error code of a call that must fail, and 'success' if it does not. */
export function failureOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'success',
    (error) => (error instanceof CallError ? error.errno : error.code) ?? Promise.reject(error),
  );
}
