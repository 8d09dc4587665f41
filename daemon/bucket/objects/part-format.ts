// Format 2 of a bucket: compressed contents, whose versions share equal parts. It sends no request.
//
//   GROUP/xx/NAME.h                a content's head
//   GROUP/parts/FAMILY/m-NAME      an empty marker: that content may use the family's parts
//   GROUP/parts/FAMILY/p-SALT-ID   a part
//
//   head, part   sealed whole:  frame size 4 │ zstd frame │ zeros, which pad a part
//   head         trailer size 4 │ trailer │ 0 │ the content
//                trailer size 4 │ trailer │ 1 for fine, or 2 for coarse │ FAMILY 16 │ SALT 8 │ rows
//   row          the part's size 4 │ its object's size 4 │ SALT 8 │ ID 16
import { promisify } from 'node:util';
import { constants, zstdCompress, zstdCompressSync, zstdDecompress, zstdDecompressSync } from 'node:zlib';
import { manifestHash } from '../../../codec/content/manifest.ts';
import { hexOf } from '../../base/system/hex.ts';
import { damaged, decodeTrailer, encodeTrailer, SEAL_SIZE, type StoredContent, type Trailer } from './format.ts';

const KIB = 2 ** 10;
const MIB = 2 ** 20;
const GIB = 2 ** 30;

/** The sizes by which a writer chooses a format and cuts parts. A reader needs only `inlineMax`. */
export const GEOMETRY = {
  /** The largest content that is stored in its head. */
  inlineMax: MIB,
  /** The largest incompressible first version that gets format 1. Most such files, like photos, never change. */
  loneMax: 8 * MIB,
  /** A larger content needs a coarse family, which keeps its head small. */
  fineMax: GIB,
  /** A larger content gets format 1. */
  partedMax: 32 * GIB,
  /** A part of a fine family, and the leading zeros of the hash at a cut. */
  partMin: 256 * KIB,
  partMax: MIB,
  cutBits: 17,
  /** A part's object is padded to a multiple of this, so that its size says less about its bytes. */
  padding: 4 * KIB,
  /** A family with this many objects takes no further content, so that a proof and a sweep can list it. */
  familyObjectsMax: 50_000,
};
export type Geometry = Readonly<typeof GEOMETRY>;

/** A coarse family's parts are larger by this many bits. */
export const COARSE_BITS = 2;
export const FAMILY_SIZE = 16;
export const SALT_SIZE = 8;
export const ID_SIZE = 16;
const LENGTH_SIZE = 4;
const ROW_SIZE = 2 * LENGTH_SIZE + SALT_SIZE + ID_SIZE;
const KIND = { inline: 0, fine: 1, coarse: 2 } as const;
/** More than the largest manifest with the most rows, or with an inline content. */
export const HEAD_SIZE_MAX = 8 * MIB;
const ZSTD_LEVEL = 3;
/** Up to this size, handing the work to the thread pool costs more than doing it. */
const SYNC_SIZE_MAX = 32 * KIB;

/** Where an upload puts its parts. Both names are in hex. */
export interface Place {
  readonly family: string;
  readonly isCoarse: boolean;
  /** In the names of the parts that this upload writes. */
  readonly salt: string;
}

export interface Part {
  /** `p-SALT-ID`. */
  readonly name: string;
  readonly size: number;
  readonly objectSize: number;
}

export interface InlineHead {
  readonly trailer: Trailer;
  readonly bytes: Buffer;
}

export interface PartedHead extends Place {
  readonly trailer: Trailer;
  /** In the order of the content. A part may occur many times. */
  readonly parts: readonly Part[];
}

export type Head = InlineHead | PartedHead;

export function hasParts(head: Head | null): head is PartedHead {
  return head !== null && 'parts' in head;
}

export function partNameOf(salt: string, id: string): string {
  return `p-${salt}-${id}`;
}

export function saltOf(partName: string): string {
  return partName.split('-')[1]!;
}

export function idOf(partName: string): string {
  return partName.split('-')[2]!;
}

/** Returns each part of a head once. */
export function distinctPartsOf({ parts }: PartedHead): Part[] {
  return [...new Map(parts.map((part) => [part.name, part])).values()];
}

export function encodeHead(head: Head): Buffer {
  const trailer = encodeTrailer(head.trailer);
  const start = [lengthOf(trailer.length), trailer];
  if (!hasParts(head)) return Buffer.concat([...start, Buffer.of(KIND.inline), head.bytes]);

  const rows = Buffer.alloc(head.parts.length * ROW_SIZE);
  for (const [index, { name, size, objectSize }] of head.parts.entries()) {
    const nameAt = rows.writeUInt32BE(objectSize, rows.writeUInt32BE(size, index * ROW_SIZE));
    rows.write(saltOf(name) + idOf(name), nameAt, 'hex');
  }
  const kind = Buffer.of(head.isCoarse ? KIND.coarse : KIND.fine);
  return Buffer.concat([...start, kind, Buffer.from(head.family + head.salt, 'hex'), rows]);
}

/** @throws BucketError `damaged` unless the head describes this content. */
export function decodeHead(content: StoredContent, plain: Buffer): Head {
  const encoded = afterLength(plain);
  const trailer = decodeTrailer(encoded);
  if (!trailer || hexOf(manifestHash(trailer.manifest)) !== content.hash) throw damaged();
  const kind = plain[LENGTH_SIZE + encoded.length];
  const body = plain.subarray(LENGTH_SIZE + encoded.length + 1);
  if (kind === KIND.inline && body.length === content.size) return { trailer, bytes: body };

  const rows = body.subarray(FAMILY_SIZE + SALT_SIZE);
  if ((kind !== KIND.fine && kind !== KIND.coarse) || rows.length === 0 || rows.length % ROW_SIZE !== 0)
    throw damaged();
  const parts: Part[] = [];
  for (let at = 0; at < rows.length; at += ROW_SIZE) parts.push(decodeRow(rows, at));
  if (parts.reduce((sum, { size }) => sum + size, 0) !== content.size) throw damaged();
  const family = body.toString('hex', 0, FAMILY_SIZE);
  const salt = body.toString('hex', FAMILY_SIZE, FAMILY_SIZE + SALT_SIZE);
  return { trailer, family, isCoarse: kind === KIND.coarse, salt, parts };
}

function decodeRow(rows: Buffer, at: number): Part {
  const size = rows.readUInt32BE(at);
  const objectSize = rows.readUInt32BE(at + LENGTH_SIZE);
  if (size === 0 || size > GEOMETRY.partMax << COARSE_BITS || objectSize <= SEAL_SIZE) throw damaged();
  const idAt = at + ROW_SIZE - ID_SIZE;
  const name = partNameOf(rows.toString('hex', idAt - SALT_SIZE, idAt), rows.toString('hex', idAt, at + ROW_SIZE));
  return { name, size, objectSize };
}

/** Compresses a head or a part. @param padding the sealed object's size becomes a multiple of it. */
export async function pack(plain: Buffer, padding = 1): Promise<Buffer> {
  const frame = await compress(plain);
  const objectSize = Math.ceil((SEAL_SIZE + LENGTH_SIZE + frame.length) / padding) * padding;
  return Buffer.concat([lengthOf(frame.length), frame], objectSize - SEAL_SIZE);
}

/**
 * @param expectedSize about the size of the result.
 * @throws BucketError `damaged`, also if the result would exceed `sizeMax`.
 */
export async function unpack(packed: Buffer, expectedSize: number, sizeMax: number): Promise<Buffer> {
  const frame = afterLength(packed);
  const options = { maxOutputLength: sizeMax, chunkSize: expectedSize + KIB };
  try {
    if (expectedSize <= SYNC_SIZE_MAX) return zstdDecompressSync(frame, options);
    return await promisify(zstdDecompress)(frame, options);
  } catch {
    throw damaged();
  }
}

export async function compress(plain: Buffer): Promise<Buffer> {
  const params = { [constants.ZSTD_c_compressionLevel]: ZSTD_LEVEL };
  // With the size, zstd allocates only the tables that it needs. One output buffer saves trips to the thread pool.
  const options = { params, pledgedSrcSize: plain.length, chunkSize: plain.length + KIB };
  if (plain.length <= SYNC_SIZE_MAX) return zstdCompressSync(plain, options);
  return await promisify(zstdCompress)(plain, options);
}

function lengthOf(size: number): Buffer {
  const bytes = Buffer.alloc(LENGTH_SIZE);
  bytes.writeUInt32BE(size);
  return bytes;
}

/** Returns the field whose length the first bytes give. */
function afterLength(bytes: Buffer): Buffer {
  if (bytes.length < LENGTH_SIZE || LENGTH_SIZE + bytes.readUInt32BE() > bytes.length) throw damaged();
  return bytes.subarray(LENGTH_SIZE, LENGTH_SIZE + bytes.readUInt32BE());
}
