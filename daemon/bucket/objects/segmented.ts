// One group's contents in format 1: objects of 8 MiB, which are sealed in segments. It keeps no state.

import { forEachConcurrently } from '../../base/system/concurrently.ts';
import {
  ContentCipher,
  hasRightSize,
  lastObjectOf,
  OBJECT_SIZE,
  ObjectNames,
  SEGMENT_SIZE,
  type StoredContent,
  sealedSize,
  type Trailer,
  trailerOffsetOf,
} from './format.ts';
import { deleteEach, getAndOpen, REQUESTS_AT_ONCE, requireSize } from './requests.ts';
import type { ObjectStorage } from './storage.ts';
import { manifestOf, pieceVerifier, type Upload } from './upload.ts';

/** The objects of one upload that are in memory and under way. */
const PUTS_AT_ONCE = 4;

export class SegmentedObjects {
  readonly #storage: ObjectStorage;
  readonly #storeKey: Uint8Array;
  readonly #directory: string;
  readonly #names: ObjectNames;

  constructor(storage: ObjectStorage, storeKey: Uint8Array, directory: string) {
    this.#storage = storage;
    this.#storeKey = storeKey;
    this.#directory = directory;
    this.#names = new ObjectNames(storeKey, directory);
  }

  /**
   * Verifies, encrypts and uploads a content. The last object is sent once all others are acknowledged. No request is
   * under way when this returns or throws.
   * @throws BucketError `source` if the manifest or the bytes are not the content's.
   */
  async put(content: StoredContent, { trailer, read, isRepair }: Upload, signal?: AbortSignal): Promise<void> {
    const manifest = manifestOf(content, trailer);
    const last = lastObjectOf(content);
    const present = last === 0 || isRepair ? new Set<number>() : await this.#listObjects(content, signal);
    const prefix = this.#names.prefixOf(content);
    const cipher = this.#cipherOf(content);
    const verify = pieceVerifier(manifest);
    const buffer = Buffer.allocUnsafe(Math.min(OBJECT_SIZE, content.size));

    // A piece may span several objects, and is verified only at its end. Its final object waits for the others, so a
    // piece whose objects all exist has the right bytes.
    const span = Math.max(1, manifest.pieceSize / OBJECT_SIZE);
    const puts: Promise<void>[] = [];
    try {
      for (let first = 0; first <= last; first += span) {
        const objects = Array.from({ length: Math.min(span, last + 1 - first) }, (_, index) => first + index);
        if (objects.every((object) => object < last && present.has(object))) continue;
        for (const object of objects) {
          if (puts.length === PUTS_AT_ONCE) await puts.shift();
          const start = object * OBJECT_SIZE;
          const plain = buffer.subarray(0, content.size - start);
          if (plain.length > 0) await read(plain, start);
          verify(plain, start);

          const body = cipher.sealObject(plain, start, object === last ? trailer : null);
          const isFinal = object === last || (span > 1 && object === objects.at(-1));
          const put = Promise.all(isFinal ? puts : []).then(() => this.#storage.put(prefix + object, body, signal));
          put.catch(() => {});
          puts.push(put);
        }
      }
      await Promise.all(puts);
    } finally {
      await Promise.allSettled(puts);
    }
  }

  /** Reads a range within the content, with one request for each object that it touches. @param end exclusive. */
  async read(content: StoredContent, start: number, end: number, signal?: AbortSignal): Promise<Buffer> {
    const cipher = this.#cipherOf(content);
    const ranges: Buffer[] = [];
    for (let position = start; position < end; position += ranges.at(-1)!.length) {
      const object = Math.floor(position / OBJECT_SIZE);
      const base = object * OBJECT_SIZE;
      const from = position - (position % SEGMENT_SIZE);
      const to = Math.min(Math.ceil(end / SEGMENT_SIZE) * SEGMENT_SIZE, base + OBJECT_SIZE, content.size);
      if (to <= position) throw new RangeError(`cannot read up to ${end} of ${content.size} bytes`);
      const range = { object, start: sealedSize(from - base), end: sealedSize(to - base) };
      const plain = await this.#get(content, range, (sealed) => cipher.openSegments(sealed, from, to), signal);
      ranges.push(plain.subarray(position - from, end - from));
    }
    return ranges.length === 1 ? ranges[0]! : Buffer.concat(ranges);
  }

  /** Reads a content of at most 8 MiB and its trailer, with one request. */
  readWhole(content: StoredContent, signal?: AbortSignal): Promise<{ bytes: Buffer; trailer: Trailer }> {
    if (content.size > OBJECT_SIZE) throw new RangeError(`${content.size} bytes are more than one object`);
    const cipher = this.#cipherOf(content);
    const open = (sealed: Buffer) => ({
      bytes: cipher.openSegments(sealed, 0, content.size),
      trailer: cipher.openTrailer(sealed.subarray(trailerOffsetOf(content))),
    });
    return this.#get(content, { object: 0, start: 0 }, open, signal);
  }

  trailer(content: StoredContent, signal?: AbortSignal): Promise<Trailer> {
    const range = { object: lastObjectOf(content), start: trailerOffsetOf(content) };
    return this.#get(content, range, (sealed) => this.#cipherOf(content).openTrailer(sealed), signal);
  }

  /**
   * Fresh proof: resolves only if the trailer decrypts now, the first objects can be read, and every other object
   * exists with its size. A listing also has the objects in an archive class, which a small last object never enters.
   */
  async confirm(content: StoredContent, signal?: AbortSignal): Promise<Trailer> {
    const trailer = await this.trailer(content, signal);
    const last = lastObjectOf(content);

    // Absence from a listing proves nothing, so such an object is read too, at its last byte and one beyond.
    const listed = last > REQUESTS_AT_ONCE ? await this.#listObjects(content, signal) : new Set();
    const toRead = [...Array(last).keys()].filter((object) => object < REQUESTS_AT_ONCE || !listed.has(object));
    const size = sealedSize(OBJECT_SIZE);
    await forEachConcurrently(toRead, REQUESTS_AT_ONCE, (object) =>
      requireSize(this.#storage, this.#names.prefixOf(content) + object, size, signal),
    );
    return trailer;
  }

  /** Reads all of a content, one object at a time. What decrypts is what `put` has verified. */
  async readBack(content: StoredContent, signal?: AbortSignal): Promise<Trailer> {
    if (content.size <= OBJECT_SIZE) return (await this.readWhole(content, signal)).trailer;
    const trailer = await this.trailer(content, signal);
    for (let start = 0; start < content.size; start += OBJECT_SIZE)
      await this.read(content, start, Math.min(content.size, start + OBJECT_SIZE), signal);
    return trailer;
  }

  /**
   * Deletes every object of a content, also of an unfinished one. The last goes first, so that an interrupted deletion
   * leaves nothing that looks complete.
   * @throws BucketError, which `isUnanswered` if any of the requests was.
   */
  async delete(content: StoredContent, signal?: AbortSignal): Promise<void> {
    const prefix = this.#names.prefixOf(content);
    const last = lastObjectOf(content);
    await this.#storage.delete(prefix + last, signal);
    const others = Array.from({ length: last }, (_, object) => prefix + object);
    await deleteEach(others, (key) => this.#storage.delete(key, signal));
  }

  /** Returns the numbers of the content's objects that are listed with the right size. */
  async #listObjects(content: StoredContent, signal?: AbortSignal): Promise<Set<number>> {
    const prefix = this.#names.prefixOf(content);
    const objects = new Set<number>();
    for await (const { key, size } of this.#storage.list(prefix, signal)) {
      const object = Number.parseInt(key.slice(prefix.length), 10);
      if (key === prefix + object && hasRightSize(content, object, size)) objects.add(object);
    }
    return objects;
  }

  #get<T>(
    content: StoredContent,
    { object, ...range }: { object: number; start: number; end?: number },
    open: (sealed: Buffer) => T,
    signal?: AbortSignal,
  ): Promise<T> {
    return getAndOpen(this.#storage, { key: this.#names.prefixOf(content) + object, ...range }, open, signal);
  }

  #cipherOf({ hash }: StoredContent): ContentCipher {
    return new ContentCipher(this.#storeKey, this.#directory, hash);
  }
}
