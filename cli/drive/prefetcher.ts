// Fetches a directory's small files in batches, once a program has read three of them one by one. A file of its own
// costs several round trips, and a batch costs the same. The files wait in memory until the kernel takes them.
import { LRUCache } from 'lru-cache';
import { type FileEntry, SMALL_READ } from '../../codec/control/drive-api.ts';
import { fileNameOfPath, join } from '../../codec/group-path.ts';
import { getOrInsert } from '../../codec/maps.ts';
import type { Entries, GroupDirectory } from './directories.ts';

const SINGLE_READS_MAX = 3;
const MEMORY_BYTES_MAX = 16 * 1024 * 1024;
/** What a waiting file costs beyond its bytes. */
const OVERHEAD_BYTES = 512;
/** On a slow line, a read stops waiting for its batch after this time, and requests its own file. */
const BATCH_WAIT_MS = 1_000;

/** What has been read of one listing. */
interface Progress {
  /** The small files that were neither read nor requested, in the listing's order. */
  readonly remaining: Set<FileEntry>;
  singleReads: number;
  /** The first file of the last batch. Reading it requests the next batch, so that one is always under way. */
  trigger: FileEntry | null;
}

export class SmallFiles {
  #progress = new WeakMap<Entries, Progress>();
  readonly #fetched = new LRUCache<string, { batch: Promise<(Uint8Array | null)[]>; index: number }>({
    maxSize: MEMORY_BYTES_MAX,
  });

  /** Returns a file's bytes if a batch has them, and otherwise null. Call it once for each file that is read. */
  async take(directory: GroupDirectory, file: FileEntry): Promise<Uint8Array | null> {
    if (!isSmall(file)) return null;
    const key = keyOf(directory, file);
    const fetched = this.#fetched.get(key);
    this.#fetched.delete(key);
    if (directory.listed) this.#onRead(directory, directory.listed, { file, isSingle: !fetched });
    if (!fetched) return null;

    const late = Promise.withResolvers<null>();
    const timer = setTimeout(late.resolve, BATCH_WAIT_MS, null);
    const contents = await Promise.race([fetched.batch, late.promise]);
    clearTimeout(timer);
    return contents?.[fetched.index] ?? null;
  }

  clear(): void {
    this.#progress = new WeakMap();
    this.#fetched.clear();
  }

  #onRead(
    directory: GroupDirectory,
    entries: Entries,
    { file, isSingle }: { file: FileEntry; isSingle: boolean },
  ): void {
    const progress = getOrInsert(this.#progress, entries, () => {
      const small = [...entries.values()].filter(
        (entry): entry is FileEntry => entry.kind === 'file' && isSmall(entry),
      );
      return { remaining: new Set(small), singleReads: 0, trigger: null };
    });
    progress.remaining.delete(file);
    if (isSingle) progress.singleReads++;
    if (progress.singleReads < SINGLE_READS_MAX && file !== progress.trigger) return;

    const files = takeBatch(progress.remaining, file);
    progress.singleReads = 0;
    progress.trigger = files[0] ?? null;
    if (files.length > 0) this.#fetch(directory, files);
  }

  #fetch(directory: GroupDirectory, files: readonly FileEntry[]): void {
    const { link, groupId } = directory.scope;
    const described = files.map(({ name, source, hash, size }) => {
      return { file_name: source ?? fileNameOfPath(join(directory.path, name)), hash, size };
    });
    // A file that is missing here is requested alone, which reports the reason.
    const batch = link.call('read_small_files', { group_id: groupId, files: described }).then(
      ({ contents }) => contents,
      () => [],
    );
    for (const [index, file] of files.entries()) {
      this.#fetched.set(keyOf(directory, file), { batch, index }, { size: file.size + OVERHEAD_BYTES });
    }
  }
}

/** Removes and returns one batch: the files whose names follow `last`, or else those at the start. */
function takeBatch(remaining: Set<FileEntry>, last: FileEntry): FileEntry[] {
  const batch: FileEntry[] = [];
  let bytes = 0;
  for (const isWanted of [({ name }: FileEntry) => name > last.name, () => true]) {
    for (const file of remaining) {
      if (!isWanted(file)) continue;
      bytes += file.size;
      if (bytes > SMALL_READ.bytesMax || batch.length === SMALL_READ.filesMax) return batch;
      batch.push(file);
      remaining.delete(file);
    }
  }
  return batch;
}

/** A bundle's files have an offset. They share slices, which the daemon caches. */
function isSmall({ size, offset }: FileEntry): boolean {
  return offset === 0 && size > 0 && size <= SMALL_READ.fileBytesMax;
}

function keyOf({ key }: GroupDirectory, { name, hash }: FileEntry): string {
  return `${hash} ${name}/${key}`;
}
