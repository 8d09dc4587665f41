// One group's contents, in whichever format each has. It keeps no state. `isLoss` tells from a method's error whether
// the content is harmed.
import {
  type Format,
  HEAD,
  HEADED,
  hasRightSize,
  lastObjectOf,
  OBJECT_SIZE,
  ObjectNames,
  SEGMENTED,
  type StoredContent,
  segmentedSizeOf,
  type Trailer,
} from './format.ts';
import { emptyListing, type FamilyListing, HeadedObjects, type StoredHead } from './headed.ts';
import { distinctPartsOf, type Geometry, hasParts, type PartedHead } from './part-format.ts';
import { SegmentedObjects } from './segmented.ts';
import { isBucketError, isLoss, type ObjectStorage } from './storage.ts';

/** How far a reading of a whole content runs ahead of its consumer. */
const AHEAD = { size: 4 * OBJECT_SIZE, requests: 32 };

/** A content whose format may be known. Without one, both are tried. */
export interface LocatedContent extends StoredContent {
  readonly format?: Format | null;
}

/** How the bucket has a content. */
export interface Placement {
  readonly format: Format;
  /** The bytes of its own objects, without any parts. */
  readonly objectsSize: number;
  /** null unless it has parts. */
  readonly head: PartedHead | null;
}

export interface ListedContent extends StoredContent {
  /** The set of formats of which an object is listed. */
  readonly formats: number;
  /** The set of formats that the listing shows whole. It cannot show that for a head with parts. */
  readonly completeFormats: number;
  readonly objectsSize: number;
}

export interface OpenContent {
  readonly trailer: Trailer;
  /** All bytes in order, with bounded memory. Each buffer is authenticated. */
  readonly chunks: Iterable<Buffer> | AsyncIterable<Buffer>;
}

/** The keys of the parts that one check has read already. */
export interface ReadParts {
  has(key: string): boolean;
  set(key: string, isRead: true): unknown;
}

interface Read {
  readonly size: number;
  start(): Promise<Buffer>;
}

export class GroupObjects {
  /** `GROUP` in the objects' keys. */
  readonly directory: string;
  readonly geometry: Geometry;
  readonly segmented: SegmentedObjects;
  readonly headed: HeadedObjects;
  readonly #storage: ObjectStorage;
  readonly #names: ObjectNames;

  constructor(storage: ObjectStorage, storeKey: Uint8Array, directory: string, geometry: Geometry) {
    this.directory = directory;
    this.geometry = geometry;
    this.segmented = new SegmentedObjects(storage, storeKey, directory);
    this.headed = new HeadedObjects(storage, storeKey, directory, geometry);
    this.#storage = storage;
    this.#names = new ObjectNames(storeKey, directory);
  }

  /** The bytes that have arrived from the bucket, for any group: all reads share one line. */
  get receivedBytes(): number {
    return this.#storage.receivedBytes?.() ?? 0;
  }

  /** Reports whether a content of this size has parts in format 2. */
  isParted({ size }: StoredContent): boolean {
    return size > this.geometry.inlineMax && size <= this.geometry.partedMax;
  }

  trailer(content: LocatedContent, signal?: AbortSignal): Promise<Trailer> {
    return inAnyFormat(content, async (format) =>
      format === SEGMENTED
        ? this.segmented.trailer(content, signal)
        : (await this.headed.head(content, signal)).trailer,
    );
  }

  /** Fresh proof: resolves only if the trailer decrypts now, and every object exists with its size. */
  confirm(content: LocatedContent, signal?: AbortSignal): Promise<Placement> {
    return inAnyFormat(content, async (format) => {
      if (format === SEGMENTED) return segmentedPlacementOf(content, await this.segmented.confirm(content, signal));
      const head = await this.headed.head(content, signal);
      if (hasParts(head)) await this.headed.confirmParts(head, signal);
      return placementOf(head);
    });
  }

  /** Reads all of a content. What decrypts is what its upload has verified. */
  readBack(content: LocatedContent, signal?: AbortSignal, readParts?: ReadParts): Promise<Placement> {
    return inAnyFormat(content, async (format) => {
      if (format === SEGMENTED) return segmentedPlacementOf(content, await this.segmented.readBack(content, signal));
      const head = await this.headed.head(content, signal);
      if (!hasParts(head)) return placementOf(head);

      // The proof finds a missing part without a download, and also one that was lost since it was read.
      await this.headed.confirmParts(head, signal);
      const unread = distinctPartsOf(head).filter(({ name }) => !readParts?.has(name));
      await this.headed.readBack(head.family, unread, signal);
      for (const { name } of unread) readParts?.set(name, true);
      return placementOf(head);
    });
  }

  /** Begins to read a whole content in one format. */
  async open(content: StoredContent, format: Format, signal?: AbortSignal): Promise<OpenContent> {
    if (format === HEADED) {
      const head = await this.headed.head(content, signal);
      return { trailer: head.trailer, chunks: hasParts(head) ? inOrder(this.#readsOf(head, signal)) : [head.bytes] };
    }
    if (content.size <= OBJECT_SIZE) {
      const { trailer, bytes } = await this.segmented.readWhole(content, signal);
      return { trailer, chunks: [bytes] };
    }
    const reads = Array.from({ length: lastObjectOf(content) + 1 }, (_, object): Read => {
      const end = Math.min(content.size, (object + 1) * OBJECT_SIZE);
      return { size: OBJECT_SIZE, start: () => this.segmented.read(content, object * OBJECT_SIZE, end, signal) };
    });
    return { trailer: await this.segmented.trailer(content, signal), chunks: inOrder(reads) };
  }

  /**
   * Deletes a content's own objects in a set of formats. Only a sweep deletes parts and markers.
   * @throws BucketError, which `isUnanswered` if any of the requests was.
   */
  async delete(content: StoredContent, formats: number, signal?: AbortSignal): Promise<void> {
    if (formats & HEADED) await this.deleteObject(this.headed.headKeyOf(content), signal);
    if (formats & SEGMENTED) await this.segmented.delete(content, signal);
  }

  deleteObject(key: string, signal?: AbortSignal): Promise<void> {
    return this.#storage.delete(key, signal);
  }

  /** Lists every content that has an object of its own, and then every family. Other keys are skipped. */
  async *list(signal?: AbortSignal): AsyncGenerator<ListedContent | FamilyListing, undefined> {
    let content: ContentObjects | null = null;
    let listing: FamilyListing | null = null;
    for await (const object of this.#storage.list(`${this.directory}/`, signal)) {
      const family = this.headed.familyOf(object.key);
      const parsed = family === null ? this.#names.parse(object.key) : null;
      if (family === null && parsed === null) continue;
      if (content && (parsed?.content.hash !== content.hash || parsed.content.size !== content.size)) {
        yield this.#listedOf(content);
        content = null;
      }
      if (listing && listing.family !== family) {
        yield listing;
        listing = null;
      }

      if (parsed) {
        content ??= { ...parsed.content, sizes: new Map() };
        content.sizes.set(parsed.object, object.size);
      } else {
        listing ??= emptyListing(family!);
        this.headed.addTo(listing, object);
      }
    }
    if (content) yield this.#listedOf(content);
    if (listing) yield listing;
  }

  #listedOf({ sizes, ...content }: ContentObjects): ListedContent {
    let formats = 0;
    let objectsSize = 0;
    let intactCount = 0;
    for (const [object, size] of sizes) {
      formats |= object === HEAD ? HEADED : SEGMENTED;
      objectsSize += size;
      if (object !== HEAD && hasRightSize(content, object, size)) intactCount++;
    }
    const completeHead = this.isParted(content) ? 0 : formats & HEADED;
    const completeFormats = completeHead | (intactCount > lastObjectOf(content) ? SEGMENTED : 0);
    return { ...content, formats, completeFormats, objectsSize };
  }

  /** A run of equal parts, such as the zeros of a disk image, takes one request. */
  *#readsOf({ family, parts }: PartedHead, signal?: AbortSignal): Generator<Read> {
    let last: Promise<Buffer>;
    for (const [index, part] of parts.entries()) {
      const start = (): Promise<Buffer> => {
        if (part.name !== parts[index - 1]?.name) last = this.headed.readPart(family, part, signal);
        return last;
      };
      yield { size: part.size, start };
    }
  }
}

/** The listed objects of one content, with the size of each. */
interface ContentObjects extends StoredContent {
  readonly sizes: Map<number | typeof HEAD, number>;
}

export function isFamily(listed: ListedContent | FamilyListing): listed is FamilyListing {
  return 'family' in listed;
}

export function placementOf(head: StoredHead): Placement {
  return { format: HEADED, objectsSize: head.objectSize, head: hasParts(head) ? head : null };
}

export function segmentedPlacementOf(content: StoredContent, trailer: Trailer): Placement {
  return { format: SEGMENTED, objectsSize: segmentedSizeOf(content, trailer), head: null };
}

/** Runs `work` in the content's format. If that is unknown, format 1 is tried after a loss in format 2. */
export async function inAnyFormat<T>(content: LocatedContent, work: (format: Format) => Promise<T>): Promise<T> {
  try {
    return await work(content.format ?? HEADED);
  } catch (first) {
    if (content.format || !isLoss(first)) throw first;
    return await work(SEGMENTED).catch((second: unknown) => {
      throw isBucketError(second, 'missing') ? first : second;
    });
  }
}

async function* inOrder(reads: Iterable<Read>): AsyncGenerator<Buffer> {
  const running: { size: number; bytes: Promise<Buffer> }[] = [];
  let runningSize = 0;
  for (const { size, start } of reads) {
    const bytes = start();
    bytes.catch(() => {});
    running.push({ size, bytes });
    runningSize += size;
    while (runningSize >= AHEAD.size || running.length >= AHEAD.requests) {
      const first = running.shift()!;
      runningSize -= first.size;
      yield await first.bytes;
    }
  }
  for (const { bytes } of running) yield await bytes;
}
