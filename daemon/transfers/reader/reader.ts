// The verified range reader: given a content and a byte range, it passes on bytes whose piece has matched its SHA-256.
// `mt cat`, `mt mount` and previews all read through it. The trackers authorise a read first, so nobody gets cached
// bytes without being allowed to have them now.
//
//   read ──▶ read-ahead ──▶ slice-loader ──▶ local copy, else slice-cache, else open-content ──▶ seeders

import { LRUCache } from 'lru-cache';
import type { ByteRange, ByteSink } from '../../../codec/content/file-tree.ts';
import { decodeManifest, type Manifest } from '../../../codec/content/manifest.ts';
import { MtError } from '../../../codec/errors.ts';
import { lruLimit } from '../../../codec/maps.ts';
import { hexOf } from '../../base/system/hex.ts';
import { locate } from '../fetch/locating.ts';
import { KeptConnections } from '../fetch/ranges/kept-connections.ts';
import { Bundles } from './bundles.ts';
import { LocalFiles } from './local-files.ts';
import { OpenContent } from './open-content.ts';
import { type ContentRef, type ReadAccess, type ReadOptions, versionRefOf } from './ports.ts';
import { ReadAhead } from './read-ahead.ts';
import type { CachedContent, SliceCache } from './slice-cache.ts';
import { SliceLoader } from './slice-loader.ts';
import { sliceSizeOf, slicesOf } from './slices.ts';

/** An unused content keeps its manifest and connections this long, for the next range request. */
const LINGER_MS = 5_000;
/**
 * The maximum number of unused open contents. A program that reads thousands of small files must not leave a connection
 * open for each.
 */
const LINGERING_MAX = 8;
/**
 * The share of the timeout that a read waits for a seeder. The rest is for naming the holders, so that it fails within
 * the timeout.
 */
const SEEDER_WAIT_SHARE = 0.8;
/**
 * A range of more than half the cache would only evict everything else, and then itself. This much of its start is
 * cached.
 */
const SCAN_CACHED_BYTES = 16 * 1024 * 1024;
/** The cache of bans. A seeder's scrub may have repaired its copy by the time that one expires. */
const BANS = { ...lruLimit(10_000), ttl: 10 * 60_000 };
/** Starting the verifying thread costs as much as hashing this many bytes. */
const LONG_READ_BYTES_MIN = 64 * 1024 * 1024;

export interface ReadRange extends ByteRange {
  /** Nothing that is fetched for it is cached. */
  readonly skipsCache?: boolean;
  /** The read fails with FORBIDDEN instead of fetching. */
  readonly isLocalOnly?: boolean;
}

interface Opened {
  readonly content: OpenContent;
  readonly loader: SliceLoader;
  users: number;
  /** The value of `#checkEpoch` when the last check of a read began. */
  checkedIn: number;
  /** The last read has reached the end, so the next one is probably of another content. */
  isReadToEnd: boolean;
  linger: NodeJS.Timeout | null;
}

export class Reader {
  readonly cache: SliceCache;
  readonly bundles: Bundles = new Bundles(this);
  readonly #memory = new ReadAhead();
  /** A ban outlives the read, so that the next range request does not use that daemon again. */
  readonly #bans = new LRUCache<string, true>(BANS);
  readonly #kept = new KeptConnections();
  /** Least recently used first. */
  readonly #opened = new Set<Opened>();
  /** Reads that wait for the trackers' permission. */
  readonly #opening = new Set<{ readonly ref: ContentRef; refusal: MtError | null }>();
  #checkEpoch = 0;

  constructor(cache: SliceCache) {
    this.cache = cache;
  }

  /** Streams a verified range of a content to `sink`, like `FileTree.read` (codec/content/file-tree.ts). */
  read(access: ReadAccess, ref: ContentRef, range: ReadRange, sink: ByteSink, wait: ReadOptions): Promise<void> {
    return this.#using(access, ref, wait, async (opened) => {
      const restBytes = opened.content.manifest.size - range.first - range.length;
      if (restBytes < 0) throw new MtError('INVALID_ARGUMENT', 'The range is outside the file');
      if (range.length > 0) await this.#stream(opened, range, sink, wait);
      opened.isReadToEnd = restBytes === 0;
    });
  }

  /** Returns a verified range that is short enough to be held in memory. */
  async readBytes(
    access: ReadAccess,
    ref: ContentRef,
    range: ReadRange,
    wait: ReadOptions,
  ): Promise<Buffer<ArrayBuffer>> {
    const bytes = Buffer.allocUnsafe(range.length);
    let filled = 0;
    const copy = async (part: Uint8Array): Promise<void> => {
      bytes.set(part, filled);
      filled += part.length;
    };
    await this.read(access, ref, range, copy, wait);
    return bytes;
  }

  /** Returns a content's manifest. @throws MtError unless the session may read the content now. */
  manifest(access: ReadAccess, ref: ContentRef, wait: ReadOptions): Promise<Manifest> {
    return this.#using(access, ref, wait, async ({ content }) => content.manifest);
  }

  /**
   * Runs `work` if the session may read the content now. Its signal is aborted when that right ends, or the content is
   * dropped.
   */
  whileAllowed<T>(
    access: ReadAccess,
    ref: ContentRef,
    wait: ReadOptions,
    work: (allowed: AbortSignal) => Promise<T>,
  ): Promise<T> {
    return this.#using(access, ref, wait, ({ content }) => work(content.signal));
  }

  /** Ends the reads of the matching contents with `error`, in all sessions, and deletes their cached slices. */
  async drop(matches: (content: CachedContent) => boolean, error: MtError): Promise<void> {
    this.#end(matches, error);
    await this.cache.drop(matches);
  }

  /** Makes the next read of every content wait for the trackers' permission. */
  expireChecks(): void {
    this.#checkEpoch++;
  }

  /** Reports whether a read of a file is under way, of any of its versions. */
  isReading({ groupId, fileName }: Omit<ContentRef, 'hash'>): boolean {
    const isOfFile = (ref: ContentRef): boolean => ref.groupId === groupId && ref.fileName === fileName;
    return (
      this.#opening.values().some(({ ref }) => isOfFile(ref)) ||
      this.#opened.values().some(({ content, users }) => users > 0 && isOfFile(content.ref))
    );
  }

  /** Returns the hashes of the group's contents that are cached or being read. */
  hashesOf(groupId: string): string[] {
    const read = [...[...this.#opening].map(({ ref }) => ref), ...[...this.#opened].map(({ content }) => content.ref)];
    const ofGroup = [...this.cache.contents(), ...read].filter((content) => content.groupId === groupId);
    return [...new Set(ofGroup.map(({ hash }) => hash))];
  }

  close(): void {
    this.#end(() => true, new MtError('CLOSED', 'The daemon is stopping'));
  }

  #end(matches: (content: CachedContent) => boolean, error: MtError): void {
    for (const opening of this.#opening) if (matches(opening.ref)) opening.refusal = error;
    for (const { content } of this.#opened) if (matches(content.ref)) content.end(error);
    this.#kept.close(matches);
  }

  async #stream({ content, loader }: Opened, range: ReadRange, sink: ByteSink, wait: ReadOptions): Promise<void> {
    const { first, length, skipsCache, isLocalOnly = false } = range;
    const local = new LocalFiles(content.openLocal());
    const done = new AbortController();
    const signal = AbortSignal.any([wait.signal, content.signal, done.signal]);
    const sliceSize = sliceSizeOf(content.manifest);
    const halfCache = skipsCache ? 0 : this.cache.sizeBytesMax / 2;
    const cachedEnd = first + (length <= halfCache ? length : Math.min(halfCache, SCAN_CACHED_BYTES));
    const isCached = (index: number) => halfCache > 0 && index * sliceSize < cachedEnd;
    const plan = {
      local,
      stallTimeoutMs: SEEDER_WAIT_SHARE * wait.timeoutMs,
      signal,
      isCached,
      isLocalOnly,
      isLong: length >= LONG_READ_BYTES_MIN,
    };

    try {
      await this.#memory.run({
        ...slicesOf(content.manifest, { start: first, end: first + length }),
        sliceSize,
        signal,
        load: (index, demand) => loader.load(index, plan, demand),
        consume: (index, bytes) => {
          const start = first - index * sliceSize;
          return sink(bytes.subarray(Math.max(0, start), start + length));
        },
      });
    } finally {
      done.abort();
      await local.close();
    }
  }

  async #using<T>(
    access: ReadAccess,
    ref: ContentRef,
    wait: ReadOptions,
    use: (opened: Opened) => Promise<T>,
  ): Promise<T> {
    const opened = await this.#acquire(access, ref, wait);
    try {
      return await use(opened);
    } finally {
      if (--opened.users === 0) this.#linger(opened);
    }
  }

  /** Has the trackers authorise the session for the content, opens it if needed, and counts one more user of it. */
  async #acquire(access: ReadAccess, ref: ContentRef, wait: ReadOptions): Promise<Opened> {
    const open = this.#find(access, ref);
    const epoch = this.#checkEpoch;
    if (wait.reusesCheck && open?.checkedIn === epoch) return addUser(open);

    const { trackers } = access.fetching.ports;
    const opening = { ref, refusal: null };
    this.#opening.add(opening);
    try {
      const file = versionRefOf(ref);
      const known = open?.content.manifest;
      const { located, manifest } = known
        ? { located: await trackers.locateFile(file, wait), manifest: known }
        : await locate(trackers, file, wait.timeoutMs, wait.signal);
      if (opening.refusal) throw opening.refusal;
      if (hexOf(located.file.manifest_hash) !== ref.hash) {
        throw new MtError('NO_SUCH_FILE', `This version of "${ref.fileName}" is no longer in ${ref.groupId}`);
      }

      const decoded = manifest instanceof Uint8Array ? decodeManifest(manifest) : manifest;
      // Another read may have opened the content meanwhile.
      const opened =
        this.#find(access, ref) ??
        this.#add(new OpenContent({ access, ref, manifest: decoded, located, bans: this.#bans, kept: this.#kept }));
      opened.content.renew(located);
      opened.checkedIn = epoch;
      return addUser(opened);
    } finally {
      this.#opening.delete(opening);
    }
  }

  #find({ fetching }: ReadAccess, { groupId, fileName, hash }: ContentRef): Opened | undefined {
    return [...this.#opened].find(({ content: { access, ref } }) => {
      return access.fetching === fetching && ref.hash === hash && ref.groupId === groupId && ref.fileName === fileName;
    });
  }

  #add(content: OpenContent): Opened {
    const loader = new SliceLoader(content, { cache: this.cache, memory: this.#memory });
    const opened: Opened = { content, loader, users: 0, checkedIn: -1, isReadToEnd: false, linger: null };
    this.#opened.add(opened);
    content.signal.addEventListener('abort', () => {
      clearTimeout(opened.linger ?? undefined);
      this.#opened.delete(opened);
    });
    return opened;
  }

  #linger(opened: Opened): void {
    if (!this.#opened.delete(opened)) return;
    this.#opened.add(opened);
    if (opened.isReadToEnd) opened.content.releaseConnections();
    const end = ({ content }: Opened): void => {
      content.releaseConnections();
      content.end(new MtError('CANCELLED', 'Nobody reads this content any more'));
    };
    opened.linger = setTimeout(() => end(opened), LINGER_MS);
    const lingering = [...this.#opened].filter(({ users }) => users === 0);
    if (lingering.length > LINGERING_MAX) end(lingering[0]!);
  }
}

function addUser(opened: Opened): Opened {
  opened.users++;
  clearTimeout(opened.linger ?? undefined);
  return opened;
}
