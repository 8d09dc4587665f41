// What is on the computers' disks. Every content has bytes of its own, so a hash says who wrote a file, and when.
import { hash as digest } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { SMALL_FILE_BYTES_MAX } from '../../../../codec/limits.ts';
import type { Computer } from './computer.ts';

export interface Content {
  readonly n: number;
  /** The groups to which a user has exposed it, by an upload or by putting it into a folder. */
  readonly groups: Set<string>;
  /** Its author, and everybody who was a member of one of those groups afterwards. */
  readonly readers: Set<string>;
  /** It was written under an ignore rule, so its folder does not expose it. */
  isPrivate: boolean;
  isPublished: boolean;
}

export interface DiskFile {
  readonly who: string;
  /** Relative to the home. */
  readonly path: string;
  /** The SHA-1, as the control API reports it. */
  readonly hash: string;
  /** Changes with each write, and not with a rename. */
  readonly stamp: string;
  readonly isUnplugged: boolean;
}

/** Reports whether a path is this directory or below it. '' is the root. */
export function isWithin(path: string, directory: string): boolean {
  return directory === '' || path === directory || path.startsWith(`${directory}/`);
}

/** Reports whether a path is one of the daemon's own: in an archive or a staging area, or a part file. */
export function isInternal(path: string): boolean {
  return /(^|\/)\.mt-|\.part(\/|$)/.test(path);
}

export class Disks {
  /** By hash. */
  readonly contents = new Map<string, Content>();
  /** The files of each directory that was shared as one item, by the item's hash. */
  readonly items = new Map<string, ReadonlyMap<string, string>>();
  /** As of the last scan, by `who/path`. */
  files: ReadonlyMap<string, DiskFile> = new Map();
  /** Each `inode hash` that a scan has seen. */
  readonly #seen = new Set<string>();
  readonly #dir: string;

  constructor(dir: string) {
    this.#dir = dir;
  }

  /** Returns where a directory of a home is while its disk is unplugged. */
  unpluggedAt(who: string, path: string): string {
    return join(this.#dir, 'unplugged', who, path);
  }

  /** Writes content number `n`. Several contents have the same size. */
  write(computer: Computer, path: string, options: { n: number; inPlace?: boolean; large?: boolean }): Content {
    const { bytes, content } = this.newContent(computer, options);
    mkdirSync(dirname(computer.at(path)), { recursive: true });
    const target = options.inPlace ? computer.at(path) : join(this.#dir, 'saving');
    writeFileSync(target, bytes);
    renameSync(target, computer.at(path));
    return content;
  }

  /** Makes the bytes that a user is about to save. */
  newContent(computer: Computer, options: { n: number; large?: boolean }): { bytes: Buffer; content: Content } {
    const text = `content ${options.n}\n`.padEnd(100 + 10 * (options.n % 3), '.');
    const bytes = Buffer.concat([Buffer.alloc(options.large ? SMALL_FILE_BYTES_MAX : 0), Buffer.from(text)]);
    const readers = new Set([computer.name]);
    const content: Content = { n: options.n, groups: new Set(), readers, isPrivate: false, isPublished: false };
    this.contents.set(digest('sha1', bytes), content);
    return { bytes, content };
  }

  scan(computers: Iterable<Computer>): void {
    const found = new Map<string, DiskFile>();
    for (const { name, home } of computers) {
      this.#scanBelow(found, { who: name, root: home, isUnplugged: false }, '');
      this.#scanBelow(found, { who: name, root: this.unpluggedAt(name, ''), isUnplugged: true }, '');
    }
    this.files = found;
    for (const file of found.values()) this.#seen.add(`${inodeOf(file)} ${file.hash}`);
  }

  /** Reports whether the file at this path has a content, or had it before an edit in place. */
  hasHad(who: string, path: string, hash: string): boolean {
    const file = this.at(who, path);
    return file !== undefined && this.#seen.has(`${inodeOf(file)} ${hash}`);
  }

  /** Returns the readable file at a path. */
  at(who: string, path: string): DiskFile | undefined {
    return this.files.get(`${who}/${path}`);
  }

  /** Returns the readable files at or below a path, without the daemon's own. */
  below(who: string, directory = ''): DiskFile[] {
    return [...this.files.values()].filter(
      (file) => file.who === who && !file.isUnplugged && isWithin(file.path, directory) && !isInternal(file.path),
    );
  }

  /** Returns the hash of each file in a directory, by its path there. */
  treeAt(who: string, directory: string): Map<string, string> {
    return new Map(this.below(who, directory).map(({ path, hash }) => [path.slice(directory.length + 1), hash]));
  }

  /** Returns the hashes of an item's files, or else the hash itself. */
  partsOf(hash: string): string[] {
    return [...(this.items.get(hash)?.values() ?? [hash])];
  }

  /** Reports whether this computer can read a content, or all files of an item. */
  has(who: string, hash: string): boolean {
    const own = [...this.files.values()].filter((file) => file.who === who && !file.isUnplugged);
    return this.partsOf(hash).every((part) => own.some((file) => file.hash === part));
  }

  isKnown(hash: string): boolean {
    return this.contents.has(hash) || this.items.has(hash);
  }

  nameOf(hash: string | undefined): string {
    if (hash === undefined) return 'nothing';
    if (this.items.has(hash)) return `item(${this.partsOf(hash).map((part) => this.nameOf(part))})`;
    return `#${this.contents.get(hash)?.n ?? hash.slice(0, 6)}`;
  }

  #scanBelow(
    found: Map<string, DiskFile>,
    disk: { who: string; root: string; isUnplugged: boolean },
    dir: string,
  ): void {
    const { who, root, isUnplugged } = disk;
    for (const entry of unlessGone(() => readdirSync(join(root, dir), { withFileTypes: true })) ?? []) {
      const path = dir ? `${dir}/${entry.name}` : entry.name;
      if (entry.isDirectory()) {
        this.#scanBelow(found, disk, path);
        continue;
      }
      const key = `${who}${isUnplugged ? ' unplugged' : ''}/${path}`;
      const file = unlessGone((): DiskFile => {
        const { ino, size, mtimeNs } = statSync(join(root, path), { bigint: true });
        const stamp = `${ino} ${size} ${mtimeNs}`;
        const known = this.files.get(key);
        const isCached = known?.stamp === stamp && size > SMALL_FILE_BYTES_MAX && this.contents.has(known.hash);
        const hash = isCached ? known.hash : digest('sha1', readFileSync(join(root, path)));
        return { who, path, hash, stamp, isUnplugged };
      });
      if (file && (this.contents.has(file.hash) || !isInternal(path))) found.set(key, file);
    }
  }
}

function inodeOf({ stamp }: DiskFile): string {
  return stamp.split(' ')[0]!;
}

/** Returns null if a daemon has just moved the entry. */
function unlessGone<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'EISDIR'].includes((error as NodeJS.ErrnoException).code!)) return null;
    throw error;
  }
}
