// Serves stored contents to peers, as copies without a path. A peer learns only that a read has failed, never why.
import assert from 'node:assert';
import { setMaxListeners } from 'node:events';
import { decodeManifest, manifestHash, treeSizeIn } from '../../../codec/content/manifest.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import type { FileAttributes } from '../../base/system/attributes.ts';
import { hexOf } from '../../base/system/hex.ts';
import { unavailableNow } from '../../storage/local-content/copies.ts';
import type { RemoteCopy, RemoteFile, SmallRead } from '../../storage/local-content/holder.ts';
import { damaged, HEADED, type Trailer } from '../objects/format.ts';
import { type GroupObjects, inAnyFormat, type LocatedContent } from '../objects/group-objects.ts';
import { hasParts, type PartedHead } from '../objects/part-format.ts';
import { isLoss } from '../objects/storage.ts';
import { BucketFile, type BucketFileParts, type PlacedBlock, READ_SIZE } from './bucket-file.ts';
import { type Block, READ_CACHE_BYTES, ReadCache } from './read-cache.ts';

assert(SMALL_FILE_BYTES_MAX <= READ_SIZE, 'a file of a batch is one block');

export interface CopyPorts {
  /** The present attributes. With null, peers get the trailer's, which miss a later `chmod`. */
  attributes(): FileAttributes | null;
  /** Called for each failed read, until `close`. `isLoss` tells whether the content is harmed. */
  onError(error: unknown): void;
}

export class BucketReads {
  readonly #cache = new ReadCache(READ_CACHE_BYTES);
  readonly #closing = new AbortController();

  constructor() {
    setMaxListeners(0, this.#closing.signal);
  }

  /** Sends no request, and is cheap enough for each lookup. */
  copyOf(objects: GroupObjects, content: LocatedContent, ports: CopyPorts): RemoteCopy {
    return new BucketCopy({ objects, content, ports, cache: this.#cache, signal: this.#closing.signal });
  }

  close(): void {
    this.#closing.abort();
    this.#cache.clear();
  }
}

interface CopyParts {
  readonly objects: GroupObjects;
  readonly content: LocatedContent;
  readonly ports: CopyPorts;
  readonly cache: ReadCache;
  readonly signal: AbortSignal;
}

/** How a content is read. Without a trailer, the manifest comes from the trackers. */
interface Layout extends Pick<BucketFileParts, 'blocksIn'> {
  readonly trailer: Trailer | undefined;
}

class BucketCopy implements RemoteCopy {
  readonly sizeBytes: number;
  readonly #parts: CopyParts;

  constructor(parts: CopyParts) {
    this.sizeBytes = parts.content.size;
    this.#parts = parts;
  }

  async open(fetchManifest: () => Promise<Uint8Array>): Promise<RemoteFile> {
    const { objects, content, cache, ports } = this.#parts;
    const { trailer, blocksIn } = await this.#readLayout().catch(() => Promise.reject(unavailableNow()));
    const manifest = trailer?.manifest ?? (await fetchManifest().catch(() => null));
    const hash = manifest && manifestHash(manifest);
    if (!manifest || !hash || hexOf(hash) !== content.hash) throw unavailableNow();

    return new BucketFile({
      content: { manifest: decodeManifest(manifest), manifestHash: hash },
      cache,
      blocksIn,
      receivedBytes: () => objects.receivedBytes,
      attributes: () => ports.attributes() ?? trailer?.attributes ?? null,
    });
  }

  readSmall(): SmallRead | Promise<SmallRead> {
    // A bundle's bytes would fail the receiver's check of a file.
    const toRead = ({ bytes, trailer }: Block): SmallRead =>
      trailer && treeSizeIn(trailer.manifest) === null
        ? { bytes, attributes: this.#parts.ports.attributes() ?? trailer.attributes }
        : 'absent';
    const block = this.#parts.cache.get(this.#wholeBlock());
    if (!(block instanceof Promise)) return toRead(block);
    return block.then(toRead).catch((error: unknown) => (isLoss(error) ? 'absent' : 'unavailable'));
  }

  readAhead(): boolean {
    return this.#parts.cache.readAhead(this.#wholeBlock());
  }

  async #readLayout(): Promise<Layout> {
    const { objects, content, cache, signal } = this.#parts;
    if (content.size <= READ_SIZE) {
      const whole = this.#wholeBlock();
      const { trailer } = await cache.get(whole);
      return { trailer, blocksIn: (start, end) => (start < Math.min(end, content.size) ? [whole] : []) };
    }
    if (content.format === HEADED) {
      const head = await this.#reporting(objects.headed.head(content, signal));
      if (!hasParts(head)) throw damaged();
      return { trailer: head.trailer, blocksIn: this.#partsOf(head) };
    }

    // The other objects of format 1 may have survived the trailer.
    const trailer = await this.#reporting(objects.segmented.trailer(content, signal)).catch((error: unknown) => {
      if (!isLoss(error)) throw error;
      return undefined;
    });
    return { trailer, blocksIn: (start, end) => this.#rangesIn(start, end) };
  }

  /** Returns a small content with its trailer, which take one request. */
  #wholeBlock(): PlacedBlock {
    const { objects, content, signal } = this.#parts;
    const load = (): Promise<Block> =>
      inAnyFormat(content, async (format) => {
        if (format !== HEADED) return await objects.segmented.readWhole(content, signal);
        const head = await objects.headed.head(content, signal);
        if (hasParts(head)) throw damaged();
        return head;
      });
    return {
      key: `${objects.directory} ${content.hash}`,
      start: 0,
      size: content.size,
      load: () => this.#reporting(load()),
    };
  }

  *#rangesIn(from: number, end: number): Generator<PlacedBlock> {
    const { objects, content, signal } = this.#parts;
    if (from >= Math.min(end, content.size)) return;
    for (let start = from - (from % READ_SIZE); start < Math.min(end, content.size); start += READ_SIZE) {
      const size = Math.min(READ_SIZE, content.size - start);
      const load = async (): Promise<Block> => ({
        bytes: await this.#reporting(objects.segmented.read(content, start, start + size, signal)),
      });
      yield { key: `${objects.directory} ${content.hash} ${start}`, start, size, load };
    }
  }

  /** A part's block has the same key in every version, so they share it in the cache too. */
  #partsOf({ family, parts }: PartedHead): Layout['blocksIn'] {
    const { objects, signal } = this.#parts;
    let position = 0;
    const blocks = parts.map((part): PlacedBlock => {
      const start = position;
      position += part.size;
      const load = async (): Promise<Block> => ({
        bytes: await this.#reporting(objects.headed.readPart(family, part, signal)),
      });
      return {
        key: objects.headed.partKeyOf(family, part.name),
        start,
        size: part.size,
        sentSize: part.objectSize,
        load,
      };
    });
    const endingAfter = (offset: number): number => countWhile(blocks, ({ start, size }) => start + size <= offset);
    return (start, end) => (start < end ? blocks.slice(endingAfter(start), endingAfter(end - 1) + 1) : []);
  }

  #reporting<T>(reading: Promise<T>): Promise<T> {
    return reading.catch((error: unknown) => {
      if (!this.#parts.signal.aborted) this.#parts.ports.onError(error);
      throw error;
    });
  }
}

/** Returns the length of the prefix whose items satisfy a condition, by a binary search. No later item may. */
function countWhile<T>(items: readonly T[], isBefore: (item: T) => boolean): number {
  let low = 0;
  for (let high = items.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}
