// Fetches the files around those that a program reads, once it has read three. A file of its own costs several round
// trips, and many at once cost the same. They wait in memory until the kernel takes them.
//
// Programs read in any order: by name, by inode number, or in several threads. So a walk predicts no single file. It
// earns credit by reading, and spends it on the nearest unread files (nearby.ts).
import { LRUCache } from 'lru-cache';
import { type FileEntry, SMALL_READ } from '../../codec/control/drive-api.ts';
import { RemoteTree } from '../read/remote-tree.ts';
import type { GroupDirectory, Scope } from './directories.ts';
import { type Place, Position } from './nearby.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const SINGLE_READS_MAX = 3;
/** A walk earns this multiple of the bytes that it reads, and a fixed amount for each file. That bounds the waste. */
const CREDIT = { factor: 4, fileBytes: 256 * KIB };
/** How far a walk fetches ahead. Its memory also holds files that it has skipped. */
const WINDOW = { bytes: 32 * MIB, files: 1_024 };
const MEMORY_BYTES_MAX = 48 * MIB;
/** What a waiting file costs beyond its bytes. */
const OVERHEAD_BYTES = 512;
/** A directory that is not listed yet counts as this much. */
const LISTING = { bytes: 64 * KIB, files: 16 };
/** A larger file hides its round trips itself. */
const FILE_BYTES_MAX = 16 * MIB;
/** The limit while a program reads only parts of files. The kernel's first read takes this much anyway. */
const SKIMMED_BYTES_MAX = 128 * KIB;
const REQUESTS_MAX = 6;
const WALKS_MAX = 2;
/** A walk ends after this long without a read. Its requests are cancelled, and its memory is freed. */
const IDLE_MS = 2_000;
/** On a slow line, a read stops waiting for the read-ahead after this time, and requests its own range. */
const WAIT_MS = 1_000;

export class Prefetcher {
  readonly #walks = new LRUCache<Scope, Walk>({ max: WALKS_MAX, dispose: (walk) => walk.end() });

  /** Returns a file's bytes if they were fetched ahead, and otherwise null. Call it once for each file that is read. */
  async take(place: Place): Promise<Uint8Array | null> {
    const { scope } = place.directory;
    if (!this.#walks.has(scope)) this.#walks.set(scope, new Walk(place, () => this.#walks.delete(scope)));
    const bytes = this.#walks.get(scope)!.take(place);
    if (!bytes) return null;

    const late = Promise.withResolvers<null>();
    const timer = setTimeout(late.resolve, WAIT_MS, null);
    return await Promise.race([bytes, late.promise]).finally(() => clearTimeout(timer));
  }

  onRead({ directory }: Place, sizeBytes: number): void {
    this.#walks.get(directory.scope)?.onRead(sizeBytes);
  }

  onClose({ directory, file }: Place, readBytes: number): void {
    const walk = this.#walks.get(directory.scope);
    if (walk && readBytes > 0 && file.size > SKIMMED_BYTES_MAX) walk.isSkimming = readBytes < file.size / 2;
  }

  clear(): void {
    this.#walks.clear();
  }
}

/** The reads in one group or snapshot that follow each other without a pause. */
class Walk {
  isSkimming = false;
  readonly #scope: Scope;
  readonly #position: Position;
  readonly #ended = new AbortController();
  readonly #idleTimer: NodeJS.Timeout;
  readonly #fetched = new LRUCache<string, Promise<Uint8Array | null>>({ maxSize: MEMORY_BYTES_MAX });
  /** Nothing is requested twice. */
  readonly #requested = new WeakSet<FileEntry | GroupDirectory>();
  /** The files that are due, nearest first. */
  #queue: Place[] = [];
  #requestCount = 0;
  #fileCount = 0;
  #creditBytes = 0;
  /** The `#fileCount` at which the window moves next. Moving it in steps keeps the batches large. */
  #planAtCount = 0;
  #planning: NodeJS.Immediate | null = null;

  constructor(first: Place, onIdle: () => void) {
    this.#scope = first.directory.scope;
    this.#position = new Position(first);
    this.#idleTimer = setTimeout(onIdle, IDLE_MS).unref();
  }

  take(place: Place): Promise<Uint8Array | null> | undefined {
    const key = keyOf(place);
    this.#idleTimer.refresh();
    this.#position.moveTo(place);
    this.#earn(CREDIT.fileBytes);
    this.#fileCount++;

    const isMiss = !this.#fetched.has(key);
    const isWalk = this.#fileCount > SINGLE_READS_MAX;
    if (isWalk && isMiss) this.#plan(place);
    else if (this.#fileCount >= Math.max(SINGLE_READS_MAX, this.#planAtCount)) this.#plan();
    const bytes = this.#fetched.get(key);
    this.#fetched.delete(key);
    return bytes;
  }

  onRead(sizeBytes: number): void {
    this.#idleTimer.refresh();
    this.#earn(CREDIT.factor * sizeBytes);
  }

  end(): void {
    this.#ended.abort();
    clearTimeout(this.#idleTimer);
    this.#queue = [];
    this.#fetched.clear();
  }

  #earn(bytes: number): void {
    this.#creditBytes = Math.min(WINDOW.bytes, this.#creditBytes + bytes);
  }

  /** Queues what the window lacks, as far as the credit reaches. @param awaited is being read, and goes first. */
  #plan(awaited?: Place): void {
    if (this.#ended.signal.aborted) return;
    const isAffordable = awaited && this.#isWanted(awaited.file) && costOf(awaited.file) <= this.#creditBytes;
    this.#queue = isAffordable ? [awaited] : [];
    const window = { bytes: 0, files: 0, dueBytes: isAffordable ? costOf(awaited.file) : 0 };

    for (const { directory, file } of this.#position.nearby()) {
      if (file && !this.#isWanted(file)) continue;
      const { bytes, files } = file ? { bytes: costOf(file), files: 1 } : LISTING;
      window.bytes += bytes;
      window.files += files;
      if (window.bytes > WINDOW.bytes || window.files > WINDOW.files) break;
      if (this.#requested.has(file ?? directory) || (file && this.#fetched.has(keyOf({ directory, file })))) continue;
      if (window.dueBytes + bytes > this.#creditBytes) break;
      if (file) {
        window.dueBytes += bytes;
        this.#queue.push({ directory, file });
      } else this.#list(directory);
    }

    this.#planAtCount = this.#fileCount + Math.floor(window.files / 4);
    if (isAffordable) this.#requestNext();
    this.#requestDue();
  }

  /** A bundle's files have an offset. They share slices, which the daemon caches. */
  #isWanted({ size, offset }: FileEntry): boolean {
    return offset === 0 && size > 0 && size <= (this.isSkimming ? SKIMMED_BYTES_MAX : FILE_BYTES_MAX);
  }

  #list(directory: GroupDirectory): void {
    this.#requested.add(directory);
    this.#creditBytes -= LISTING.bytes;
    const plan = (): void => {
      this.#planning = null;
      this.#plan();
    };
    directory.find('').then(
      () => (this.#planning ??= setImmediate(plan)),
      () => {},
    );
  }

  #requestDue(): void {
    while (this.#queue.length > 0 && this.#requestCount < REQUESTS_MAX) this.#requestNext();
  }

  #requestNext(): void {
    const places = takeRequest(this.#queue);
    const request = isSmall(places[0]!) ? this.#fetchBatch(places) : this.#fetchFile(places[0]!);
    this.#requestCount++;
    // A file that is missing here is requested again by its reader, which reports the reason.
    const contents = request.catch(() => []);
    void contents.then(() => {
      this.#requestCount--;
      this.#requestDue();
    });

    for (const [index, place] of places.entries()) {
      const size = costOf(place.file);
      const bytes = contents.then((all) => all[index] ?? null);
      this.#requested.add(place.file);
      this.#creditBytes -= size;
      this.#fetched.set(keyOf(place), bytes, { size });
    }
  }

  async #fetchBatch(places: readonly Place[]): Promise<(Uint8Array | null)[]> {
    const { link, groupId } = this.#scope;
    const nodes = places.map(({ directory, file }) => directory.nodeOf(file));
    const files = nodes.map(({ file_name, hash, size }) => ({ file_name, hash, size }));
    return (await link.call('read_small_files', { group_id: groupId, files }, this.#ended.signal)).contents;
  }

  async #fetchFile({ directory, file }: Place): Promise<Uint8Array[]> {
    const { link, groupId } = this.#scope;
    const bytes = Buffer.allocUnsafeSlow(file.size);
    let filled = 0;
    const append = async (part: Uint8Array): Promise<void> => {
      bytes.set(part, filled);
      filled += part.length;
    };
    const tree = new RemoteTree(link.client, groupId, null);
    await tree.read(directory.nodeOf(file), { first: 0, length: file.size }, append, this.#ended.signal);
    return filled === file.size ? [bytes] : [];
  }
}

/** Removes and returns the files of the next request: the first, and if it is small, the small ones after it. */
function takeRequest(queue: Place[]): Place[] {
  if (!isSmall(queue[0]!)) return queue.splice(0, 1);
  const batch: Place[] = [];
  let bytes = 0;
  for (const place of queue.splice(0)) {
    if (isSmall(place)) bytes += place.file.size;
    const fits = isSmall(place) && bytes <= SMALL_READ.bytesMax && batch.length < SMALL_READ.filesMax;
    (fits ? batch : queue).push(place);
  }
  return batch;
}

function isSmall({ file }: Place): boolean {
  return file.size <= SMALL_READ.fileBytesMax;
}

function costOf({ size }: FileEntry): number {
  return size + OVERHEAD_BYTES;
}

function keyOf({ directory, file }: Place): string {
  return `${file.hash} ${file.name}/${directory.key}`;
}
