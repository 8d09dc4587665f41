// One member's random work in the folder soak. No action destroys text unseen: edits append, and a deletion moves the
// entry to a trash directory outside the folder, where the final check finds what was deleted on purpose.
import {
  appendFileSync,
  chmodSync,
  closeSync,
  type Dirent,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { contentOf, type Folder } from '../../harness/folders.ts';
import type { Prng } from '../../sim/cluster/prng.ts';
import { markOf } from './checks.ts';

/** Of the files that secrets.ts writes. A worker leaves them alone, since another name would publish them. */
export const SECRET_PREFIX = 'secret-';

/** Frequent ones are listed more than once. */
const ACTIONS = [
  'create',
  'create',
  'create',
  'edit',
  'edit',
  'edit',
  'replace',
  'mkdir',
  'rename',
  'rename',
  'delete',
  'chmod',
  'open',
] as const;
/** Few, so that members often create the same name. */
const COMMON_NAMES = ['a', 'b', 'c.txt', 'd.txt'];
/** For each action and open file: a file stays open for several seconds. */
const CLOSE_CHANCE = 0.02;
/** What a daemon's concurrent change of the same path can cause. */
const RACES = new Set(['ENOENT', 'ENOTDIR', 'EISDIR', 'EEXIST', 'ENOTEMPTY', 'EINVAL']);

/** Paths relative to the directory that is worked in. */
interface Action {
  readonly kind: (typeof ACTIONS)[number];
  readonly path: string;
  readonly to: string;
  readonly mark: string;
}

export class Worker {
  /** Each mark, with the path that it was written to. */
  readonly written = new Map<string, string>();
  actions = 0;
  readonly #name: string;
  readonly #shared: string;
  /** Only this member works here. */
  readonly #own: string;
  /** Outside the folder. It gets the same actions as `#own`. */
  readonly #model: string;
  readonly #trash: string;
  readonly #random: Prng;
  /** Files that a program has open, oldest first. Each gets its mark when it is closed, wherever it is by then. */
  readonly #open: { fd: number; mark: string; path: string }[] = [];
  #trashed = 0;
  #hasOwn = true;

  constructor(folder: Folder, trash: string, random: Prng) {
    this.#name = folder.member.name;
    this.#shared = folder.path('shared');
    this.#own = folder.path(`only-${this.#name}`);
    this.#model = folder.member.path('model');
    this.#trash = trash;
    this.#random = random;
    for (const directory of [this.#own, this.#model]) mkdirSync(directory);
  }

  act(): void {
    this.actions++;
    if (this.#open.length > 0 && this.#random.chance(CLOSE_CHANCE * this.#open.length)) this.#closeOldest();
    if (this.#hasOwn && this.#random.chance(0.3)) {
      const action = this.#draw(this.#model);
      if (action.kind === 'open') return;
      for (const root of [this.#model, this.#own]) this.#apply(root, action);
    } else {
      // Another member may have emptied it.
      mkdirSync(this.#shared, { recursive: true });
      this.#apply(this.#shared, this.#draw(this.#shared));
    }
  }

  closeFiles(): void {
    while (this.#open.length > 0) this.#closeOldest();
  }

  /** Before the folder is lost with whatever was not published, or a restore brings deleted files back. */
  giveUpOwnDirectory(): void {
    this.#hasOwn = false;
  }

  #closeOldest(): void {
    const { fd, mark, path } = this.#open.shift()!;
    appendFileSync(fd, mark);
    closeSync(fd);
    this.written.set(mark, `${path}, through an open handle`);
  }

  /** A member who works alone sees no conflict copy, no deleted file return, and no old name return. */
  checkOwnDirectory(): string[] {
    if (!this.#hasOwn) return [];
    const found = contentOf(this.#own);
    const expected = contentOf(this.#model);
    return [...new Set([...Object.keys(found), ...Object.keys(expected)])]
      .filter((path) => !isDeepStrictEqual(found[path], expected[path]))
      .map((path) => `${join(this.#own, path)} is ${found[path]}, but was left as ${expected[path]}`);
  }

  #draw(root: string): Action {
    const id = `${this.#name}-${this.actions}`;
    const mark = markOf(id);
    const kind = this.#random.pick(ACTIONS);
    const directory = someDirectory(root, this.#random);
    const takesDirectory = kind === 'rename' || kind === 'delete';
    const entries = entriesOf(join(root, directory)).filter(
      (entry) => (entry.isFile() && !entry.name.startsWith(SECRET_PREFIX)) || (takesDirectory && entry.isDirectory()),
    );
    if (kind === 'create' || kind === 'mkdir' || entries.length === 0) {
      const name = this.#random.chance(0.5) ? this.#random.pick(COMMON_NAMES) : id;
      return { kind: kind === 'mkdir' ? kind : 'create', path: join(directory, name), to: '', mark };
    }
    const path = join(directory, this.#random.pick(entries).name);
    const parent = this.#random.chance(0.5) ? dirname(path) : someDirectory(root, this.#random);
    return { kind, path, to: join(parent, id), mark };
  }

  #apply(root: string, { kind, path: relative, to, mark }: Action): void {
    const path = join(root, relative);
    unlessRaced(() => {
      if (kind === 'delete' || kind === 'replace')
        renameSync(path, join(this.#trash, `${this.#name}-${this.#trashed++}`));
      if (kind === 'mkdir') mkdirSync(path);
      if (kind === 'rename') renameSync(path, join(root, to));
      if (kind === 'chmod') chmodSync(path, 0o755);
      if (kind === 'open') this.#open.push({ fd: openSync(path, 'a'), mark, path });
      if (kind === 'edit') appendFileSync(path, mark);
      if (kind === 'create' || kind === 'replace') writeFileSync(path, mark, { flag: 'wx' });
      if (kind === 'edit' || kind === 'create' || kind === 'replace') this.written.set(mark, path);
    });
  }
}

/** Relative to `root`. */
export function someDirectory(root: string, random: Prng): string {
  let directory = '';
  while (random.chance(0.6)) {
    const children = entriesOf(join(root, directory)).filter((entry) => entry.isDirectory());
    if (children.length === 0) break;
    directory = join(directory, random.pick(children).name);
  }
  return directory;
}

export function unlessRaced<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch (error) {
    if (RACES.has((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}

function entriesOf(directory: string): Dirent[] {
  return unlessRaced(() => readdirSync(directory, { withFileTypes: true })) ?? [];
}
