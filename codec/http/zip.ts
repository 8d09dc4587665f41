// A directory of a `FileTree` as an uncompressed ZIP archive (APPNOTE 6.3.10), with a length that is known before its first byte.
//
//   for each entry: local header, bytes, data descriptor │ central directory │ ZIP64 end record and locator, if needed │ end record
//
// The tree is walked three times: to measure, to send the entries, and to send the central directory. So an archive takes four bytes of
// memory for each file, its CRC. Libraries keep a whole record for each, and need a copy of every byte to pass it through a stream.
import { createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { type ByteSink, type FileTree, pagesOf, type TreeNode, versionTagOf } from '../content/file-tree.ts';
import { MtError } from '../errors.ts';
import type { Servable } from './send-file.ts';

/** Links can multiply a tree without end, and nothing is sent while it is measured. */
export const ZIP_ENTRIES_MAX = 200_000;
const U16_MAX = 0xffff;
const U32_MAX = 0xffff_ffff;
/** Unix, and version 4.5, which has ZIP64. */
const MADE_BY = (3 << 8) | 45;
const HAS_DESCRIPTOR = 1 << 3;
const IS_UTF8 = 1 << 11;
/** Headers are sent together with the next bytes of content, or when there are this many. */
const PENDING_BYTES_MAX = 64 * 1024;

interface Entry {
  readonly node: TreeNode;
  readonly name: Buffer;
  readonly size: number;
  /** Of its local header. */
  readonly offset: number;
}

export interface ZipSource {
  /** It must show one revision. */
  readonly tree: FileTree;
  readonly directory: TreeNode;
  /** The name of the archive's one top directory. */
  readonly name: string;
}

/** A range that begins late still reads the files before it, for their CRCs. @throws MtError TOO_LARGE, or as the tree does. */
export async function zipOf(source: ZipSource, signal: AbortSignal): Promise<Servable> {
  const tag = createHash('sha256');
  const total = { count: 0, entryBytes: 0, directoryBytes: 0, changedAtMs: 0 };
  for await (const entry of entriesOf(source, signal)) {
    const { node } = entry;
    if (++total.count > ZIP_ENTRIES_MAX) {
      const message = `This directory has more than ${ZIP_ENTRIES_MAX} files, which is too many for one download`;
      throw new MtError('TOO_LARGE', message, 'Download the directories in it one by one.');
    }
    const record = centralRecord(entry, 0);
    tag.update(record).update(node.kind === 'file' ? versionTagOf(node) : '');
    total.entryBytes = endOf(entry);
    total.directoryBytes += record.length;
    total.changedAtMs = Math.max(total.changedAtMs, node.changed_at);
  }
  const end = endRecords(total);
  const size = total.entryBytes + total.directoryBytes + end.length;
  const read: Servable['read'] = async ({ first, length }, sink, reading) => {
    const output = new Output(first, first + length, sink);
    const crcs = new Uint32Array(total.count);
    let index = 0;
    for await (const entry of entriesOf(source, reading)) {
      const { node } = entry;
      let crc = 0;
      await output.add(localHeader(entry));
      if (node.kind === 'file' && node.size > 0) {
        const send: ByteSink = (bytes) => {
          crc = crc32(bytes, crc);
          return output.send(bytes);
        };
        await source.tree.read(node, { first: 0, length: Math.min(node.size, output.leftBytes) }, send, reading);
      }
      await output.add(descriptor(entry, crc));
      crcs[index++] = crc;
      if (output.leftBytes === 0) return await output.flush();
    }
    if (index !== total.count || output.position !== total.entryBytes) throw changed();
    index = 0;
    for await (const entry of entriesOf(source, reading)) await output.add(centralRecord(entry, crcs[index++]!));
    if (output.position !== size - end.length) throw changed();
    await output.add(end);
    await output.flush();
  };
  return { size, tag: tag.digest('hex'), changedAtMs: total.changedAtMs, read };
}

/** Passes on the bytes of one range. Holding headers back lets a first file that nobody can supply fail before anything is sent. */
class Output {
  position = 0;
  readonly #first: number;
  readonly #end: number;
  readonly #sink: ByteSink;
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;

  constructor(first: number, end: number, sink: ByteSink) {
    this.#first = first;
    this.#end = end;
    this.#sink = sink;
  }

  get leftBytes(): number {
    return Math.max(0, this.#end - this.position);
  }

  async add(header: Uint8Array): Promise<void> {
    const part = this.#advance(header);
    if (part.length > 0) this.#pending.push(part);
    this.#pendingBytes += part.length;
    if (this.#pendingBytes >= PENDING_BYTES_MAX) await this.flush();
  }

  async send(bytes: Uint8Array): Promise<void> {
    const part = this.#advance(bytes);
    await this.flush();
    if (part.length > 0) await this.#sink(part);
  }

  async flush(): Promise<void> {
    this.#pendingBytes = 0;
    if (this.#pending.length > 0) await this.#sink(Buffer.concat(this.#pending.splice(0)));
  }

  #advance(bytes: Uint8Array): Uint8Array {
    const part = bytes.subarray(Math.max(0, this.#first - this.position), this.leftBytes);
    this.position += bytes.length;
    return part;
  }
}

async function* entriesOf({ tree, directory, name }: ZipSource, signal: AbortSignal): AsyncGenerator<Entry> {
  let offset = 0;
  async function* walk(node: TreeNode, path: string): AsyncGenerator<Entry> {
    const isFile = node.kind === 'file';
    const entry = { node, name: Buffer.from(isFile ? path : `${path}/`), size: isFile ? node.size : 0, offset };
    offset = endOf(entry);
    yield entry;
    if (isFile) return;
    for await (const children of pagesOf(tree, node.path, signal)) {
      for (const child of children) yield* walk(child, `${path}/${child.path.slice(child.path.lastIndexOf('/') + 1)}`);
    }
  }
  // A colon could make the first name a drive on Windows.
  yield* walk(directory, name.replaceAll(':', '_'));
}

function endOf(entry: Entry): number {
  return entry.offset + localHeader(entry).length + entry.size + descriptor(entry, 0).length;
}

/** Little-endian fields, each as its size in bytes and its value. */
function pack(...fields: readonly (readonly [size: 1 | 2 | 4 | 8, value: number])[]): Buffer {
  const bytes = Buffer.alloc(fields.reduce((sum, [size]) => sum + size, 0));
  let at = 0;
  for (const [size, value] of fields) {
    at = size === 8 ? bytes.writeBigUInt64LE(BigInt(value), at) : bytes.writeUIntLE(value, at, size);
  }
  return bytes;
}

/** §4.3.7, from the version needed to the modification date. MS-DOS times have no zone and range from 1980 to 2107. */
function commonFields({ node, size, offset }: Entry): Buffer {
  const at = new Date(Math.min(Math.max(node.changed_at, Date.UTC(1980, 0)), Date.UTC(2107, 0)));
  const time = (at.getUTCHours() << 11) | (at.getUTCMinutes() << 5) | (at.getUTCSeconds() >> 1);
  const date = ((at.getUTCFullYear() - 1980) << 9) | ((at.getUTCMonth() + 1) << 5) | at.getUTCDate();
  const version = Math.max(size, offset) >= U32_MAX ? 45 : 20;
  return pack([2, version], [2, IS_UTF8 | (size > 0 ? HAS_DESCRIPTOR : 0)], [2, 0], [2, time], [2, date]);
}

/** The extra fields: Info-ZIP's Unix time, and these ZIP64 values (§4.5.3). */
function extraFields({ node }: Entry, large: readonly number[]): Buffer {
  const time = pack([2, 0x5455], [2, 5], [1, 1], [4, Math.min(Math.floor(node.changed_at / 1_000), 2 ** 31 - 1)]);
  if (large.length === 0) return time;
  return Buffer.concat([pack([2, 1], [2, 8 * large.length], ...large.map((value) => [8, value] as const)), time]);
}

function localHeader(entry: Entry): Buffer {
  const { name, size } = entry;
  const isLarge = size >= U32_MAX;
  const extra = extraFields(entry, isLarge ? [0, 0] : []);
  const sizes = pack(
    [4, 0],
    [4, isLarge ? U32_MAX : 0],
    [4, isLarge ? U32_MAX : 0],
    [2, name.length],
    [2, extra.length],
  );
  return Buffer.concat([pack([4, 0x0403_4b50]), commonFields(entry), sizes, name, extra]);
}

/** §4.3.9. */
function descriptor({ size }: Entry, crc: number): Buffer {
  const width = size >= U32_MAX ? 8 : 4;
  return size === 0 ? pack() : pack([4, 0x0807_4b50], [4, crc], [width, size], [width, size]);
}

/** §4.3.12. */
function centralRecord(entry: Entry, crc: number): Buffer {
  const { node, name, size, offset } = entry;
  const extra = extraFields(
    entry,
    [size, size, offset].filter((value) => value >= U32_MAX),
  );
  const mode = node.kind === 'directory' ? 0o40755 : node.executable ? 0o100755 : 0o100644;
  const short = Math.min(size, U32_MAX);
  const sizes = pack([4, crc], [4, short], [4, short], [2, name.length], [2, extra.length], [2, 0], [2, 0], [2, 0]);
  const place = pack([2, node.kind === 'directory' ? 0x10 : 0], [2, mode], [4, Math.min(offset, U32_MAX)]);
  return Buffer.concat([pack([4, 0x0201_4b50], [2, MADE_BY]), commonFields(entry), sizes, place, name, extra]);
}

/** §4.3.14 to §4.3.16. */
function endRecords(total: { count: number; entryBytes: number; directoryBytes: number }): Buffer {
  const { count, entryBytes, directoryBytes } = total;
  const [few, start] = [Math.min(count, U16_MAX), Math.min(entryBytes, U32_MAX)];
  const end = pack([4, 0x0605_4b50], [2, 0], [2, 0], [2, few], [2, few], [4, directoryBytes], [4, start], [2, 0]);
  if (count < U16_MAX && entryBytes < U32_MAX) return end;
  return Buffer.concat([
    pack([4, 0x0606_4b50], [8, 44], [2, MADE_BY], [2, 45], [4, 0], [4, 0]),
    pack([8, count], [8, count], [8, directoryBytes], [8, entryBytes]),
    pack([4, 0x0706_4b50], [4, 0], [8, entryBytes + directoryBytes], [4, 1]),
    end,
  ]);
}

/** A link into a directory that was shared as one item is left out while nobody has that. */
function changed(): MtError {
  return new MtError('NO_SEEDERS', 'A part of this directory is no longer available');
}
