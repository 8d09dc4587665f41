// The drive's file system without a kernel: it calls the core as the kernel would, by paths, against a real daemon.
import { DaemonLink } from '../../cli/drive/daemon-link.ts';
import { type DriveView, FileSystem } from '../../cli/drive/file-system.ts';
import { Programs } from '../../cli/drive/programs.ts';
import { type Attributes, ROOT_ID } from '../../cli/drive/protocol.ts';

const READ_SIZE = 128 * 1024;
const TYPE_MASK = 0o170000;

export class DirectDrive {
  readonly files: FileSystem;
  /** The program that opens files. */
  program = 'cat';
  /** The methods that were called at the daemon, except for streams. */
  readonly calls: string[] = [];
  /** The inodes whose pages the kernel was asked to drop. */
  readonly invalidated: number[] = [];
  readonly #link: DaemonLink;
  #lastThread = 0;

  constructor(socket: string, view: DriveView = { kind: 'all' }, timeoutMs = 60_000) {
    const link = new DaemonLink(socket, timeoutMs);
    const call = link.call.bind(link);
    link.call = (method, ...rest) => {
      this.calls.push(method);
      return call(method, ...rest);
    };
    const programs = new Programs(
      () => this.program,
      () => {},
    );
    this.#link = link;
    this.files = new FileSystem({ link, view, owner: { uid: 0, gid: 0 }, programs });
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
        names.push(...rows.map(({ name, mode }) => ((mode & TYPE_MASK) === 0o040000 ? `${name}/` : name)));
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

  async open(path: string): Promise<number> {
    return this.files.open((await this.stat(path)).id, ++this.#lastThread).handle;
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

  close(): void {
    this.files.close();
    this.#link.close();
  }
}

/** Returns the errno or the error code of a call that must fail, and 'success' if it does not. */
export function failureOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'success',
    (error) => error.errno ?? error.code ?? Promise.reject(error),
  );
}
