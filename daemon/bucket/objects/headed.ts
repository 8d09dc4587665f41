// One group's contents in format 2: heads, and the markers and parts of families. It keeps no state. Whether a part may
// be reused or deleted is decided by the keeper.
import { createHmac } from 'node:crypto';
import { allSettled, forEachConcurrently } from '../../base/system/concurrently.ts';
import { Cutter } from './cutter.ts';
import {
  damaged,
  deriveKey,
  HEAD,
  ObjectNames,
  openWhole,
  SEAL_SIZE,
  type StoredContent,
  sealWhole,
} from './format.ts';
import {
  decodeHead,
  distinctPartsOf,
  encodeHead,
  type Geometry,
  HEAD_SIZE_MAX,
  type Head,
  ID_SIZE,
  idOf,
  type Part,
  type PartedHead,
  type Place,
  pack,
  partNameOf,
  unpack,
} from './part-format.ts';
import { getAndOpen, REQUESTS_AT_ONCE, requireSize } from './requests.ts';
import {
  BucketError,
  isUnusable,
  type ListedObject,
  mayStillArrive,
  nullIfUnusable,
  type ObjectStorage,
} from './storage.ts';
import { manifestOf, pieceVerifier, type Upload } from './upload.ts';

/** The parts of one upload that are in memory and under way. */
const PUTS_AT_ONCE = { fine: 32, coarse: 8 };
/** A proof lists this many keys of a family in one go, which is one page, and the rest in parallel ranges. */
const FIRST_RANGE_KEYS = 1_000;
const FAMILY_KEY = /\/parts\/([0-9a-f]{32})\/(p-[0-9a-f]{16}-[0-9a-f]{32}|m-([0-9a-f]{96}))$/;

/** A head, with the size of its object. */
export type StoredHead = Head & { readonly objectSize: number };

export interface FamilyListing {
  readonly family: string;
  /** The contents that have a marker. */
  readonly members: StoredContent[];
  /** The size of each part's object, by its name. */
  readonly parts: Map<string, number>;
}

export interface PartedUpload extends Upload, Place {
  /** The content whose head names the parts to reuse or, in a repair, to overwrite. */
  readonly earlier: StoredContent | null;
  /** False for a family that has no object yet. */
  readonly mayHaveParts: boolean;
  /** Awaited before each PUT. */
  requireOwner(): Promise<void>;
  /** Called once every part is acknowledged, before the head is sent. */
  beforeHead(): void;
  /** Called for each PUT that may still arrive after the upload has ended. */
  onUnanswered(): void;
}

/** A part is lost or refused, which harms every version that uses it. */
export class PartError extends BucketError {
  readonly family: string;
  readonly part: Part;

  constructor({ kind, message, suggestion }: BucketError, family: string, part: Part) {
    super(kind, message, suggestion === undefined ? {} : { advice: suggestion });
    this.family = family;
    this.part = part;
  }
}

export class HeadedObjects {
  readonly #storage: ObjectStorage;
  readonly #storeKey: Uint8Array;
  readonly #directory: string;
  readonly #names: ObjectNames;
  readonly #geometry: Geometry;

  constructor(storage: ObjectStorage, storeKey: Uint8Array, directory: string, geometry: Geometry) {
    this.#storage = storage;
    this.#storeKey = storeKey;
    this.#directory = directory;
    this.#names = new ObjectNames(storeKey, directory);
    this.#geometry = geometry;
  }

  headKeyOf(content: StoredContent): string {
    return this.#names.prefixOf(content) + HEAD;
  }

  markerKeyOf(family: string, content: StoredContent): string {
    return this.partKeyOf(family, `m-${this.#names.nameOf(content)}`);
  }

  partKeyOf(family: string, name: string): string {
    return `${this.#directory}/parts/${family}/${name}`;
  }

  /** Verifies and uploads a small content within its head. @throws BucketError `source`, among others. */
  async putInline(content: StoredContent, { trailer, read }: Upload, signal?: AbortSignal): Promise<StoredHead> {
    const verify = pieceVerifier(manifestOf(content, trailer));
    const bytes = Buffer.allocUnsafe(content.size);
    if (bytes.length > 0) await read(bytes, 0);
    verify(bytes, 0);

    const key = this.headKeyOf(content);
    const body = sealWhole(this.#storeKey, key, await pack(encodeHead({ trailer, bytes })));
    await this.#storage.put(key, body, signal);
    return { trailer, bytes, objectSize: body.length };
  }

  /**
   * Verifies a content, and uploads its marker, the parts that the family lacks, and last its head. No request is under
   * way when this returns or throws.
   * @returns the head, and the family's objects as far as they are known.
   * @throws BucketError `source` if the manifest or the bytes are not the content's.
   */
  async putParts(
    content: StoredContent,
    upload: PartedUpload,
    signal?: AbortSignal,
  ): Promise<{ head: StoredHead; listing: FamilyListing }> {
    const { trailer, family, isCoarse, salt, earlier } = upload;
    const verify = pieceVerifier(manifestOf(content, trailer));
    const read: Upload['read'] = async (into, position) => {
      await upload.read(into, position);
      verify(into, position);
    };

    const [earlierHead, listing] = await Promise.all([
      earlier && this.head(earlier, signal).catch(nullIfUnusable),
      upload.mayHaveParts ? this.listFamily(family, signal) : emptyListing(family),
    ]);
    const isRelated = earlierHead !== null && 'parts' in earlierHead && earlierHead.family === family;
    const earlierParts = new Map(isRelated ? earlierHead.parts.map((part) => [idOf(part.name), part]) : []);
    await this.#put(this.markerKeyOf(family, content), Buffer.alloc(0), upload, signal);

    const parts = await this.#storeEach(content, { ...upload, read }, (plain, id) =>
      this.#storePart({ plain, id, earlier: earlierParts.get(id), listing }, upload, signal),
    );
    const head = { trailer, family, isCoarse, salt, parts };
    const key = this.headKeyOf(content);
    const body = sealWhole(this.#storeKey, key, await pack(encodeHead(head)));
    upload.beforeHead();
    await this.#put(key, body, upload, signal);
    return { head: { ...head, objectSize: body.length }, listing };
  }

  head(content: StoredContent, signal?: AbortSignal): Promise<StoredHead> {
    const key = this.headKeyOf(content);
    const open = async (sealed: Buffer): Promise<StoredHead> => {
      const expectedSize = sealed.length + (content.size <= this.#geometry.inlineMax ? content.size : 0);
      const plain = await unpack(this.#unseal(key, sealed), expectedSize, HEAD_SIZE_MAX);
      return { ...decodeHead(content, plain), objectSize: sealed.length };
    };
    return getAndOpen(this.#storage, { key }, open, signal);
  }

  /** @throws PartError, among others. */
  readPart(family: string, part: Part, signal?: AbortSignal): Promise<Buffer> {
    const key = this.partKeyOf(family, part.name);
    const open = async (sealed: Buffer): Promise<Buffer> => {
      const plain = await unpack(this.#unseal(key, sealed), part.size, part.size);
      if (plain.length !== part.size) throw damaged();
      return plain;
    };
    return blamingPart(family, part, getAndOpen(this.#storage, { key }, open, signal));
  }

  /** Reads and decrypts parts, and keeps none. @throws PartError, among others. */
  readBack(family: string, parts: readonly Part[], signal?: AbortSignal): Promise<void> {
    return forEachConcurrently(
      parts,
      PUTS_AT_ONCE.coarse,
      async (part) => void (await this.readPart(family, part, signal)),
    );
  }

  /**
   * Resolves only if every part of a head exists with its size, and a sample of them can be read. A listing also has
   * the objects in an archive class.
   * @throws PartError, among others.
   */
  async confirmParts(head: PartedHead, signal?: AbortSignal): Promise<void> {
    const { family } = head;
    const request = (parts: readonly Part[]): Promise<void> =>
      forEachConcurrently(parts, REQUESTS_AT_ONCE, (part) =>
        blamingPart(
          family,
          part,
          requireSize(this.#storage, this.partKeyOf(family, part.name), part.objectSize, signal),
        ),
      );
    const all = distinctPartsOf(head);
    const spacing = Math.ceil(all.length / REQUESTS_AT_ONCE);
    const { sample = [], others = [] } = Object.groupBy(all, (_, index) => (index % spacing ? 'others' : 'sample'));
    // Absence from a listing proves nothing, so such a part is requested too.
    await allSettled([request(sample), this.#unlistedOf(family, others, signal).then(request)]);
  }

  async listFamily(family: string, signal?: AbortSignal): Promise<FamilyListing> {
    const listing = emptyListing(family);
    for await (const object of this.#storage.list(this.partKeyOf(family, ''), signal)) this.addTo(listing, object);
    return listing;
  }

  /** Returns the family to which a key belongs; null if it is neither a marker's nor a part's. */
  familyOf(key: string): string | null {
    return FAMILY_KEY.exec(key)?.[1] ?? null;
  }

  /** Adds one of a family's objects to its listing. Other keys are skipped. */
  addTo(listing: FamilyListing, { key, size }: ListedObject): void {
    const [, , name, markedName] = FAMILY_KEY.exec(key) ?? [];
    const member = markedName === undefined ? null : this.#names.contentOf(markedName);
    if (member) listing.members.push(member);
    else if (name !== undefined && markedName === undefined) listing.parts.set(name, size);
  }

  /** Cuts a content, and calls `store` once for each distinct part. @returns the parts in the content's order. */
  async #storeEach(
    content: StoredContent,
    { family, isCoarse, read }: PartedUpload,
    store: (plain: Buffer, id: string) => Promise<Part>,
  ): Promise<Part[]> {
    const cutter = new Cutter(deriveKey(this.#storeKey, 'cuts', this.#directory, family), this.#geometry, isCoarse);
    const idKey = deriveKey(this.#storeKey, 'parts', this.#directory, family);
    const byId = new Map<string, Promise<Part>>();
    const parts: Promise<Part>[] = [];
    const running: Promise<Part>[] = [];
    try {
      for await (const plain of cutter.parts(content.size, read)) {
        const id = createHmac('sha256', idKey).update(plain).digest().toString('hex', 0, ID_SIZE);
        if (!byId.has(id)) {
          if (running.length === PUTS_AT_ONCE[isCoarse ? 'coarse' : 'fine']) await running.shift();
          const stored = store(plain, id);
          stored.catch(() => {});
          byId.set(id, stored);
          running.push(stored);
        }
        parts.push(byId.get(id)!);
      }
      return await Promise.all(parts);
    } finally {
      await Promise.allSettled(running);
    }
  }

  async #storePart(
    { plain, id, earlier, listing }: { plain: Buffer; id: string; earlier: Part | undefined; listing: FamilyListing },
    upload: PartedUpload,
    signal?: AbortSignal,
  ): Promise<Part> {
    const isPresent = ({ name, objectSize }: Part): boolean =>
      !upload.isRepair && listing.parts.get(name) === objectSize;
    if (earlier && isPresent(earlier)) return earlier;

    const packed = await pack(plain, this.#geometry.padding);
    const own = { name: partNameOf(upload.salt, id), size: plain.length, objectSize: packed.length + SEAL_SIZE };
    // Writing under the earlier name heals the other versions too. Their heads have its size, so that must stay.
    const part = upload.isRepair && earlier?.objectSize === own.objectSize ? earlier : own;
    if (isPresent(part)) return part;

    const key = this.partKeyOf(upload.family, part.name);
    await this.#put(key, sealWhole(this.#storeKey, key, packed), upload, signal);
    listing.parts.set(part.name, part.objectSize);
    return part;
  }

  async #put(key: string, body: Buffer, upload: PartedUpload, signal?: AbortSignal): Promise<void> {
    await upload.requireOwner();
    signal?.throwIfAborted();
    await this.#storage.put(key, body, signal, upload.onUnanswered).catch((error: unknown) => {
      if (mayStillArrive(error)) upload.onUnanswered();
      throw error;
    });
  }

  /** Returns those of some parts that no listing shows with their size. */
  async #unlistedOf(family: string, parts: readonly Part[], signal?: AbortSignal): Promise<Part[]> {
    if (parts.length === 0) return [];
    const prefix = this.partKeyOf(family, '');
    const unlisted = new Map(parts.map((part) => [prefix + part.name, part]));
    /** @returns the key at which the listing has stopped early, or null. */
    const listRange = async (after: string, isLast: (key: string) => boolean): Promise<string | null> => {
      for await (const { key, size } of this.#storage.list(prefix, signal, after)) {
        if (unlisted.get(key)?.objectSize === size) unlisted.delete(key);
        if (isLast(key)) return key;
      }
      return null;
    };

    let keyCount = 0;
    const reached = await listRange('', () => ++keyCount === FIRST_RANGE_KEYS);
    const rest = reached === null ? [] : [...unlisted.keys()].filter((key) => key > reached).sort();
    const step = Math.ceil(rest.length / REQUESTS_AT_ONCE);
    const ranges: Promise<unknown>[] = [];
    for (let first = 0; first < rest.length; first += step) {
      const lastKey = rest[Math.min(first + step, rest.length) - 1]!;
      // A key without its last digit sorts just before that key.
      ranges.push(listRange(rest[first]!.slice(0, -1), (key) => key >= lastKey));
    }
    await Promise.all(ranges);
    return [...unlisted.values()];
  }

  #unseal(key: string, sealed: Buffer): Buffer {
    const packed = openWhole(this.#storeKey, key, sealed);
    if (!packed) throw damaged();
    return packed;
  }
}

export function emptyListing(family: string): FamilyListing {
  return { family, members: [], parts: new Map() };
}

function blamingPart<T>(family: string, part: Part, request: Promise<T>): Promise<T> {
  return request.catch((error: unknown) => {
    throw isUnusable(error) ? new PartError(error as BucketError, family, part) : error;
  });
}
