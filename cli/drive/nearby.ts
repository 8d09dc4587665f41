// Orders the unread files of a tree by their distance from the one that was read last. It does no I/O.
import type { FileEntry } from '../../codec/control/drive-api.ts';
import { isBelow } from '../../codec/group-path.ts';
import { getOrInsert } from '../../codec/maps.ts';
import type { Entries, GroupDirectory } from './directories.ts';

/** Bounds the time of one search, in a tree of which most was read. */
const DIRECTORIES_MAX = 512;

export interface Place {
  readonly directory: GroupDirectory;
  readonly file: FileEntry;
}

export class Position {
  readonly #read = new WeakSet<FileEntry>();
  /** The listings that have no unread file. */
  readonly #exhausted = new WeakSet<Entries>();
  #last: Place;
  /** The lowest directory that contains all reads. While they are in one directory, nothing below it is near. */
  #top: GroupDirectory | null = null;
  #isBackward = { files: false, directories: false };

  constructor(first: Place) {
    this.#last = first;
  }

  moveTo(place: Place): void {
    const { directory, file } = place;
    const last = this.#last;
    this.#last = place;
    this.#read.add(file);
    if (directory === last.directory) {
      this.#isBackward.files = file.name < last.file.name;
      return;
    }

    const isOnOneBranch = isBelow(directory.path, last.directory.path) || isBelow(last.directory.path, directory.path);
    if (!isOnOneBranch) this.#isBackward.directories = directory.path < last.directory.path;
    let top = this.#top ?? last.directory;
    while (top.parent && top !== directory && !isBelow(directory.path, top.path)) top = top.parent;
    this.#top = top;
  }

  /** Yields the unread files, nearest first. A directory that is not listed is yielded without a file. */
  *nearby(): Generator<{ directory: GroupDirectory; file: FileEntry | null }> {
    let count = 0;
    for (const directory of this.#directories()) {
      if (++count > DIRECTORIES_MAX) return;
      const { listed } = directory;
      if (!listed) yield { directory, file: null };
      if (!listed || this.#exhausted.has(listed)) continue;

      const from = directory === this.#last.directory ? this.#last.file : null;
      let isExhausted = true;
      for (const file of rotate(filesOf(listed), from, this.#isBackward.files)) {
        if (this.#read.has(file)) continue;
        isExhausted = false;
        yield { directory, file };
      }
      if (isExhausted) this.#exhausted.add(listed);
    }
  }

  /** Yields the last read's directory and those below it, and then the rest of each directory above it. */
  *#directories(): Generator<GroupDirectory> {
    if (!this.#top) return yield this.#last.directory;
    yield* this.#descend(this.#last.directory, null);
    for (let at = this.#last.directory; at !== this.#top && at.parent; at = at.parent)
      yield* this.#descend(at.parent, at);
  }

  *#descend(directory: GroupDirectory, except: GroupDirectory | null): Generator<GroupDirectory> {
    yield directory;
    for (const child of rotate(directory.subdirectories, except, this.#isBackward.directories)) {
      if (child !== except) yield* this.#descend(child, null);
    }
  }
}

const files = new WeakMap<Entries, FileEntry[]>();

function filesOf(entries: Entries): FileEntry[] {
  return getOrInsert(files, entries, () => [...entries.values()].filter((entry) => entry.kind === 'file'));
}

/** Yields all items in one direction, beginning after `from` and wrapping around. */
function* rotate<T>(items: readonly T[], from: T | null, isBackward: boolean): Generator<T> {
  const found = items.indexOf(from!);
  const start = isBackward ? Math.max(0, found) : found;
  for (let step = 1; step <= items.length; step++)
    yield items.at((start + (isBackward ? -step : step)) % items.length)!;
}
