// A bucket's keys, names and sealing, and the layout of format 1, without any request. part-format.ts adds format 2.
// docs/reference/formats.md specifies both.
//
//   owner               sealed JSON: the format, the owning store, and its token
//   GROUP/xx/NAME.N     8 MiB of a content. NAME is its hash and size under AES key wrap, so a listing is an index
//   log/TIMELINE/NAME   a segment of the trackers' log, sealed whole
//
//   object N            ┌ segment ┬ segment ┬ … ┐          the last object   ┌ segment ┬ … ┬ trailer ┐
//   segment, trailer    nonce 12 │ AES-256-GCM of 64 KiB, or of the trailer │ tag 16
//   trailer             JSON │ line feed │ manifest
import { createCipheriv, createDecipheriv, createHmac, hkdfSync, randomFillSync } from 'node:crypto';
import * as v from 'valibot';
import { manifestHash } from '../../../codec/content/manifest.ts';
import { orNull } from '../../../codec/or-null.ts';
import type { FileAttributes } from '../../base/system/attributes.ts';
import { hexOf } from '../../base/system/hex.ts';
import { FILE_SIZE_MAX } from '../../pieces/geometry.ts';
import { BucketError } from './storage.ts';

/** The latest format, which `owner` names. A bucket has contents of both. */
const FORMAT = 2;
/** The formats of a content. Each is also its bit in a set of formats. */
export const SEGMENTED = 1;
export const HEADED = 2;
export type Format = typeof SEGMENTED | typeof HEADED;
export const BOTH_FORMATS = SEGMENTED | HEADED;
/** What a head's key has in place of an object's number. */
export const HEAD = 'h';
/** Begins the label of every derived key. It stays the same in later formats, or no existing object would open. */
const KEY_LABEL = 'mini-torrent bucket 1';
/** The bytes of a content in each of its objects but the last. */
export const OBJECT_SIZE = 8 * 2 ** 20;
/** The unit of encryption, and so of a ranged read. */
export const SEGMENT_SIZE = 64 * 1024;
const NONCE_SIZE = 12;
const TAG_SIZE = 16;
export const SEAL_SIZE = NONCE_SIZE + TAG_SIZE;
/** The segment number of a trailer, of `owner`, and of an object that is sealed whole. */
const TRAILER = -1;
/** RFC 3394 §2.2.3.1. */
const WRAP_IV = Buffer.alloc(8, 0xa6);
const OBJECT_KEY = /^[0-9a-f]{32}\/([0-9a-f]{2})\/(\1[0-9a-f]{94})\.(h|0|[1-9]\d{0,6})$/;

export interface StoredContent {
  /** Manifest hash, in hex. */
  readonly hash: string;
  readonly size: number;
}

/** A group's name may be used again, so its creation time (Unix ms) is part of its identity. */
export interface GroupIdentity {
  readonly groupId: string;
  readonly createdAtMs: number;
}

/** What a content was when it was first stored. Later renames and changes of mode are not recorded. */
export interface Trailer {
  /** Encoded. */
  readonly manifest: Uint8Array;
  readonly group: GroupIdentity;
  readonly path: string;
  readonly attributes: FileAttributes;
  /** When the trackers recorded the version, in Unix ms. */
  readonly versionAtMs: number;
}

export interface Owner {
  /** The fingerprint of the store that may write to the bucket. */
  readonly fingerprint: string;
  readonly token: string;
  /** The prefixes of the hashes of the contents for which a DELETE may be on its way; absent if there is none. */
  readonly deleting?: readonly string[] | undefined;
}

const integer = v.pipe(v.number(), v.safeInteger());
const trailerSchema = v.object({
  group: v.string(),
  group_created_at: integer,
  path: v.string(),
  mtime_ms: integer,
  executable: v.boolean(),
  version_at: integer,
});
const formatSchema = v.object({ format: integer });
const ownerSchema = v.object({ fingerprint: v.string(), token: v.string(), deleting: v.optional(v.array(v.string())) });

export function lastObjectOf({ size }: StoredContent): number {
  return Math.max(0, Math.ceil(size / OBJECT_SIZE) - 1);
}

/** Returns the size of this many bytes of a content once they are sealed. */
export function sealedSize(size: number): number {
  return size + Math.ceil(size / SEGMENT_SIZE) * SEAL_SIZE;
}

/** Returns the offset of the trailer in the last object. */
export function trailerOffsetOf(content: StoredContent): number {
  return sealedSize(content.size - lastObjectOf(content) * OBJECT_SIZE);
}

/** Returns the bytes of all objects of a content in format 1. */
export function segmentedSizeOf({ size }: StoredContent, trailer: Trailer): number {
  return sealedSize(size) + encodeTrailer(trailer).length + SEAL_SIZE;
}

export function hasRightSize(content: StoredContent, object: number, size: number): boolean {
  const last = lastObjectOf(content);
  return object < last ? size === sealedSize(OBJECT_SIZE) : object === last && size > trailerOffsetOf(content);
}

/** Returns `GROUP`. */
export function directoryOf(storeKey: Uint8Array, { groupId, createdAtMs }: GroupIdentity): string {
  const hmac = createHmac('sha256', deriveKey(storeKey, 'groups'));
  return hmac.update(`${createdAtMs} ${groupId}`).digest().toString('hex', 0, 16);
}

export function isGroupDirectory(name: string): boolean {
  return /^[0-9a-f]{32}$/.test(name);
}

/** The names of one group's objects. */
export class ObjectNames {
  readonly #directory: string;
  readonly #key: Buffer;

  constructor(storeKey: Uint8Array, directory: string) {
    this.#directory = directory;
    this.#key = deriveKey(storeKey, 'names', directory);
  }

  /** Returns `NAME`. */
  nameOf({ hash, size }: StoredContent): string {
    const plain = Buffer.from(hash + size.toString(16).padStart(16, '0'), 'hex');
    return createCipheriv('id-aes256-wrap', this.#key, WRAP_IV).update(plain).toString('hex');
  }

  /** Returns null for a name that this store did not make. */
  contentOf(name: string): StoredContent | null {
    const plain = orNull(() => createDecipheriv('id-aes256-wrap', this.#key, WRAP_IV).update(name, 'hex'));
    if (plain?.length !== 40) return null;
    const content = { hash: plain.toString('hex', 0, 32), size: Number(plain.readBigUInt64BE(32)) };
    return content.size > FILE_SIZE_MAX ? null : content;
  }

  /** Returns what the keys of a content's objects have before their number, and its head's before `HEAD`. */
  prefixOf(content: StoredContent): string {
    const name = this.nameOf(content);
    return `${this.#directory}/${name.slice(0, 2)}/${name}.`;
  }

  /** Returns null for a key that this store did not make for a content's object or head. */
  parse(key: string): { content: StoredContent; object: number | typeof HEAD } | null {
    const [, , name, object] = OBJECT_KEY.exec(key) ?? [];
    const content = name === undefined ? null : this.contentOf(name);
    if (content === null) return null;
    if (object === HEAD) return { content, object };
    return Number(object) > lastObjectOf(content) ? null : { content, object: Number(object) };
  }
}

/** Seals and opens the segments of one content. What does not open throws a BucketError of the kind `damaged`. */
export class ContentCipher {
  readonly #hash: string;
  readonly #key: Buffer;

  constructor(storeKey: Uint8Array, directory: string, hash: string) {
    this.#hash = hash;
    this.#key = deriveKey(storeKey, 'content', directory, hash);
  }

  /** Returns an object's body. @param start the position of `plain` in the content. */
  sealObject(plain: Buffer, start: number, trailer: Trailer | null): Buffer {
    const parts: Buffer[] = [];
    for (let at = 0; at < plain.length; at += SEGMENT_SIZE)
      parts.push(...seal(this.#key, (start + at) / SEGMENT_SIZE, plain.subarray(at, at + SEGMENT_SIZE)));
    if (trailer) parts.push(...seal(this.#key, TRAILER, encodeTrailer(trailer)));
    return Buffer.concat(parts);
  }

  /** Opens the segments that hold `start` to `end` of the content, from the beginning of `sealed`. */
  openSegments(sealed: Buffer, start: number, end: number): Buffer {
    const segments: Buffer[] = [];
    for (let at = 0; at < end - start; at += SEGMENT_SIZE) {
      const size = Math.min(SEGMENT_SIZE, end - start - at);
      const segment = open(
        this.#key,
        (start + at) / SEGMENT_SIZE,
        sealed.subarray(sealedSize(at), sealedSize(at + size)),
      );
      if (segment?.length !== size) throw damaged();
      segments.push(segment);
    }
    return segments.length === 1 ? segments[0]! : Buffer.concat(segments);
  }

  openTrailer(sealed: Buffer): Trailer {
    const plain = open(this.#key, TRAILER, sealed);
    const trailer = plain && decodeTrailer(plain);
    if (!trailer || hexOf(manifestHash(trailer.manifest)) !== this.#hash) throw damaged();
    return trailer;
  }
}

export function damaged(): BucketError {
  return new BucketError('damaged', 'An object in the bucket is damaged');
}

export function encodeTrailer({ manifest, group, path, attributes, versionAtMs }: Trailer): Buffer {
  // Validated here too, because a trailer that cannot be read would make the content count as damaged.
  const fields = v.parse(trailerSchema, {
    group: group.groupId,
    group_created_at: group.createdAtMs,
    path,
    mtime_ms: attributes.modifiedAtMs,
    executable: attributes.isExecutable,
    version_at: versionAtMs,
  });
  return Buffer.concat([Buffer.from(`${JSON.stringify(fields)}\n`), manifest]);
}

export function decodeTrailer(plain: Buffer): Trailer | null {
  const lineEnd = plain.indexOf('\n');
  const fields = parseJson(trailerSchema, plain.subarray(0, Math.max(0, lineEnd)));
  if (!fields) return null;
  return {
    manifest: plain.subarray(lineEnd + 1),
    group: { groupId: fields.group, createdAtMs: fields.group_created_at },
    path: fields.path,
    attributes: { modifiedAtMs: fields.mtime_ms, isExecutable: fields.executable },
    versionAtMs: fields.version_at,
  };
}

/** Later formats must seal `owner` in this way too, so that this release can tell them from a wrong key. */
export function sealOwner(storeKey: Uint8Array, { fingerprint, token, deleting }: Owner, format = FORMAT): Buffer {
  const plain = Buffer.from(JSON.stringify({ format, fingerprint, token, deleting }));
  return Buffer.concat(seal(deriveKey(storeKey, 'owner'), TRAILER, plain));
}

/** @throws BucketError `store_key`, `later_format` or `damaged` */
export function openOwner(storeKey: Uint8Array, sealed: Buffer): Owner {
  const plain = open(deriveKey(storeKey, 'owner'), TRAILER, sealed);
  if (!plain) {
    const advice = "Restore the server from that store's recovery file, or choose another bucket or prefix.";
    throw new BucketError('store_key', 'The bucket holds a store that was encrypted with another key', { advice });
  }
  const format = parseJson(formatSchema, plain)?.format ?? FORMAT;
  if (format > FORMAT) {
    const message = `The store in the bucket has format ${format}, and this release reads up to format ${FORMAT}`;
    throw new BucketError('later_format', message, { advice: 'Upgrade mini-torrent.' });
  }
  const owner = parseJson(ownerSchema, plain);
  if (!owner) throw damaged();
  return owner;
}

/** Returns `TIMELINE`. @param clusterId in hex. */
export function timelineOf(storeKey: Uint8Array, clusterId: string): string {
  return createHmac('sha256', deriveKey(storeKey, 'timelines')).update(clusterId).digest().toString('hex', 0, 16);
}

/** @param key the object's key, so that the object opens under no other. */
export function sealWhole(storeKey: Uint8Array, key: string, plain: Uint8Array): Buffer {
  return Buffer.concat(seal(deriveKey(storeKey, key), TRAILER, plain));
}

/** Returns null for a damaged object. */
export function openWhole(storeKey: Uint8Array, key: string, sealed: Buffer): Buffer | null {
  return open(deriveKey(storeKey, key), TRAILER, sealed);
}

function parseJson<Schema extends v.GenericSchema>(schema: Schema, bytes: Buffer): v.InferOutput<Schema> | null {
  return orNull(() => v.parse(schema, JSON.parse(bytes.toString())));
}

export function deriveKey(storeKey: Uint8Array, ...labels: string[]): Buffer {
  return Buffer.from(hkdfSync('sha256', storeKey, '', `${KEY_LABEL} ${labels.join(' ')}`, 32));
}

function associatedDataOf(segment: number): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigInt64BE(BigInt(segment));
  return bytes;
}

function seal(key: Buffer, segment: number, plain: Uint8Array): Buffer[] {
  const nonce = randomFillSync(Buffer.allocUnsafe(NONCE_SIZE));
  const cipher = createCipheriv('aes-256-gcm', key, nonce).setAAD(associatedDataOf(segment));
  return [nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()];
}

function open(key: Buffer, segment: number, sealed: Buffer): Buffer | null {
  if (sealed.length < NONCE_SIZE + TAG_SIZE) return null;
  const cipher = createDecipheriv('aes-256-gcm', key, sealed.subarray(0, NONCE_SIZE), { authTagLength: TAG_SIZE });
  cipher.setAAD(associatedDataOf(segment)).setAuthTag(sealed.subarray(-TAG_SIZE));
  const plain = cipher.update(sealed.subarray(NONCE_SIZE, -TAG_SIZE));
  return orNull(() => cipher.final()) && plain;
}
