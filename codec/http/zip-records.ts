// The records of a ZIP archive (APPNOTE 6.3.10) whose content is not compressed.
//
//   1. for each entry: local header, blocks, data descriptor
//   2. central directory
//   3. ZIP64 end record and locator, if needed
//   4. end record
//
// A file's CRC is known only behind its bytes, in the descriptor. Streaming readers such as Java's accept a descriptor
// only after deflated data, so the bytes are framed as stored deflate blocks (RFC 1951 §3.2.4), whose length is known
// too.
import type { ExactNode } from '../content/file-tree.ts';

const U16_MAX = 0xffff;
const U32_MAX = 0xffff_ffff;
/** The size limit of a stored deflate block. */
export const BLOCK_BYTES_MAX = U16_MAX;
const BLOCK_HEADER_SIZE = 5;
/** Unix, and version 4.5, which has ZIP64. */
const MADE_BY = (3 << 8) | 45;
const HAS_DESCRIPTOR = 1 << 3;
const IS_UTF8 = 1 << 11;
const DEFLATED = 8;

export interface ZipEntry {
  readonly node: ExactNode;
  readonly name: string;
  readonly size: number;
  /** The offset of the entry's local header. */
  readonly offset: number;
}

/** Returns the offset that follows the entry's data descriptor. */
export function entryEndOffset(entry: ZipEntry): number {
  const { name, size, offset } = entry;
  const descriptorSize = size === 0 ? 0 : isLarge(entry) ? 24 : 16;
  return offset + 30 + Buffer.byteLength(name) + extraSize(isLarge(entry) ? 2 : 0) + framedSize(entry) + descriptorSize;
}

/** Returns the size in bytes of an entry's record in the ZIP central directory. */
export function centralRecordSize(entry: ZipEntry): number {
  return 46 + Buffer.byteLength(entry.name) + extraSize(largeValuesOf(entry).length);
}

/** Encodes a local file header (§4.3.7). */
export function localHeader(entry: ZipEntry): Buffer {
  const name = Buffer.from(entry.name);
  const extra = extraFields(entry, isLarge(entry) ? [0, 0] : []);
  const size = isLarge(entry) ? U32_MAX : 0;
  const sizes = pack([4, 0], [4, size], [4, size], [2, name.length], [2, extra.length]);
  return Buffer.concat([pack([4, 0x0403_4b50]), commonFields(entry), sizes, name, extra]);
}

/** Encodes the header of a stored deflate block. @param leftBytes the file's remaining bytes, including this block. */
export function blockHeader(leftBytes: number): Buffer {
  const length = Math.min(leftBytes, BLOCK_BYTES_MAX);
  return pack([1, Number(length === leftBytes)], [2, length], [2, U16_MAX - length]);
}

/** Encodes a data descriptor (§4.3.9). */
export function dataDescriptor(entry: ZipEntry, crc: number): Buffer {
  const width = isLarge(entry) ? 8 : 4;
  return entry.size === 0 ? pack() : pack([4, 0x0807_4b50], [4, crc], [width, framedSize(entry)], [width, entry.size]);
}

/** Encodes a central directory record (§4.3.12). */
export function centralRecord(entry: ZipEntry, crc: number): Buffer {
  const { node, size, offset } = entry;
  const name = Buffer.from(entry.name);
  const extra = extraFields(entry, largeValuesOf(entry));
  const mode = modeOf(node);
  const [framed, plain] = framedSize(entry) >= U32_MAX ? [U32_MAX, U32_MAX] : [framedSize(entry), size];
  const sizes = pack([4, crc], [4, framed], [4, plain], [2, name.length], [2, extra.length], [2, 0], [2, 0], [2, 0]);
  const place = pack([2, node.kind === 'directory' ? 0x10 : 0], [2, mode], [4, Math.min(offset, U32_MAX)]);
  return Buffer.concat([pack([4, 0x0201_4b50], [2, MADE_BY]), commonFields(entry), sizes, place, name, extra]);
}

/** Encodes the end record, after the ZIP64 end record and locator if those are needed (§4.3.14 to §4.3.16). */
export function endRecords(total: { count: number; entryBytes: number; directoryBytes: number }, comment = ''): Buffer {
  const { count, entryBytes, directoryBytes } = total;
  const few = Math.min(count, U16_MAX);
  const start = Math.min(entryBytes, U32_MAX);
  const fields = pack([4, 0x0605_4b50], [2, 0], [2, 0], [2, few], [2, few], [4, directoryBytes], [4, start]);
  const end = Buffer.concat([fields, pack([2, Buffer.byteLength(comment)]), Buffer.from(comment)]);
  if (count < U16_MAX && entryBytes < U32_MAX) return end;
  return Buffer.concat([
    pack([4, 0x0606_4b50], [8, 44], [2, MADE_BY], [2, 45], [4, 0], [4, 0]),
    pack([8, count], [8, count], [8, directoryBytes], [8, entryBytes]),
    pack([4, 0x0706_4b50], [4, 0], [8, entryBytes + directoryBytes], [4, 1]),
    end,
  ]);
}

function modeOf(node: ExactNode): number {
  if (node.kind === 'file') return node.executable ? 0o100755 : 0o100644;
  return node.kind === 'link' ? 0o120777 : 0o40755;
}

function framedSize({ size }: ZipEntry): number {
  return size + BLOCK_HEADER_SIZE * Math.ceil(size / BLOCK_BYTES_MAX);
}

/** Reports whether the entry's descriptor has eight-byte sizes. Java's reader uses the same comparison. */
function isLarge(entry: ZipEntry): boolean {
  return framedSize(entry) > U32_MAX;
}

/** Returns the central record's values that belong in the ZIP64 field, in the order of §4.5.3. */
function largeValuesOf(entry: ZipEntry): number[] {
  const sizes = framedSize(entry) >= U32_MAX ? [entry.size, framedSize(entry)] : [];
  return entry.offset >= U32_MAX ? [...sizes, entry.offset] : sizes;
}

/**
 * Encodes the fields from "version needed" to the modification date. MS-DOS times have no zone and range from 1980 to
 * 2107.
 */
function commonFields(entry: ZipEntry): Buffer {
  const at = new Date(Math.min(Math.max(entry.node.changed_at, Date.UTC(1980, 0)), Date.UTC(2107, 0)));
  const time = (at.getUTCHours() << 11) | (at.getUTCMinutes() << 5) | (at.getUTCSeconds() >> 1);
  const date = ((at.getUTCFullYear() - 1980) << 9) | ((at.getUTCMonth() + 1) << 5) | at.getUTCDate();
  const version = largeValuesOf(entry).length > 0 ? 45 : 20;
  const [flags, method] = entry.size > 0 ? [IS_UTF8 | HAS_DESCRIPTOR, DEFLATED] : [IS_UTF8, 0];
  return pack([2, version], [2, flags], [2, method], [2, time], [2, date]);
}

/** Encodes the extra fields: Info-ZIP's Unix time, and these ZIP64 values (§4.5.3). */
function extraFields({ node }: ZipEntry, large: readonly number[]): Buffer {
  // Readers disagree on the sign of this field.
  const seconds = Math.min(Math.max(0, Math.floor(node.changed_at / 1_000)), 2 ** 31 - 1);
  const time = pack([2, 0x5455], [2, 5], [1, 1], [4, seconds]);
  if (large.length === 0) return time;
  return Buffer.concat([pack([2, 1], [2, 8 * large.length], ...large.map((value) => [8, value] as const)), time]);
}

function extraSize(largeCount: number): number {
  return 9 + (largeCount > 0 ? 4 + 8 * largeCount : 0);
}

/** Packs little-endian fields, each given as its size in bytes and its value. */
function pack(...fields: readonly (readonly [size: 1 | 2 | 4 | 8, value: number])[]): Buffer {
  const bytes = Buffer.allocUnsafe(fields.reduce((sum, [size]) => sum + size, 0));
  let at = 0;
  for (const [size, value] of fields) {
    at = size === 8 ? bytes.writeBigUInt64LE(BigInt(value), at) : bytes.writeUIntLE(value, at, size);
  }
  return bytes;
}
