// A directory of a `FileTree` as a ZIP archive (zip-records.ts), with a length that is known before its first byte.
//
// The tree is walked three times: to measure, to send the entries, and to send the central directory. So an archive
// takes four bytes of memory for each file, its CRC. Libraries keep a whole record for each.
import { createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import {
  type ByteSink,
  describeLeftOut,
  type ExactNode,
  type FileNode,
  type FileTree,
  type LeftOut,
  type ListCursor,
  type PageOf,
  type TreeNode,
  versionTagOf,
} from '../content/file-tree.ts';
import { MtError } from '../errors.ts';
import { leafName } from '../group-path.ts';
import { pagesOf } from '../pages.ts';
import { maskBidi } from '../text/bidi.ts';
import { timeSliced } from '../time-slices.ts';
import type { Servable } from './send-file.ts';
import { type BatchReader, prefetch } from './zip-prefetch.ts';
import {
  BLOCK_BYTES_MAX,
  blockHeader,
  centralRecord,
  centralRecordSize,
  dataDescriptor,
  endRecords,
  entryEndOffset,
  localHeader,
  type ZipEntry,
} from './zip-records.ts';

/**
 * The most entries in an archive. Symlinks can multiply a tree without end, and nothing is sent while it is measured.
 */
export const ZIP_ENTRIES_MAX = 200_000;
const MISSING_LISTED_MAX = 50;
const OUTPUT_BYTES = 256 * 1024;
/** The limits of a run of entries, whose small files are fetched together and stay in memory until they are sent. */
const RUN = { entriesMax: 250, bytesMax: 768 * 1024, fileBytesMax: 256 * 1024 } as const;
/** The entries between two checks of the time slice: about 0.5 ms of work. */
const ENTRIES_PER_TURN_CHECK = 32;

export type ExactListing = (path: string, cursor: ListCursor | null, signal: AbortSignal) => Promise<PageOf<ExactNode>>;

export interface ZipSource {
  /** Must be fixed at one revision. */
  readonly tree: FileTree;
  readonly directory: TreeNode;
  /** The name of the archive's one top directory. */
  readonly name: string;
  /** The tree lacks files that it cannot name. */
  readonly isPartial?: boolean | undefined;
  /** Replaces `tree.list` for an exact copy, which stores symlinks as such and changes no name below the top. */
  readonly listExactly?: ExactListing | undefined;
  /** Without it, each small file outside a bundle is read from the tree by itself. */
  readonly readBatch?: BatchReader;
}

/** The files and bundles that are left out, because no holder was online when the archive was measured. */
export interface MissingFiles {
  readonly count: number;
  /** The first MISSING_LISTED_MAX paths. */
  readonly paths: readonly string[];
  /** No computer has any of them. */
  readonly isGone: boolean;
  /** Further files are missing, whose names are unknown. */
  readonly hasUnknown: boolean;
}

/** A directory as a streamed ZIP file whose size is known in advance. */
export interface Archive extends Servable {
  readonly missing: MissingFiles | null;
  /** What a link withholds. The archive's comment says so. */
  readonly withheld: LeftOut;
}

/** Reports whether a walk includes a node. `visit` is the node's sequence number in the walk. */
type Filter = (node: TreeNode, visit: number) => boolean;

/**
 * Measures a directory, and returns it as a servable archive. Reading a range also reads the files before it, for their
 * CRCs.
 * @throws MtError TOO_LARGE, or the tree's errors.
 */
export async function zipOf(source: ZipSource, signal: AbortSignal): Promise<Archive> {
  const missing = { count: 0, paths: [] as string[], isGone: true, hasUnknown: source.isPartial ?? false };
  // Holders come and go, and every walk must leave out the same nodes.
  const leftOut = new Uint8Array(ZIP_ENTRIES_MAX / 8);
  const wasAvailable: Filter = (_node, visit) => (leftOut[visit >> 3]! & (1 << (visit & 7))) === 0;
  const isAvailable: Filter = (node, visit) => {
    if ((node.availability ?? 'online') === 'online' || (node.kind === 'file' && node.size === 0)) return true;
    leftOut[visit >> 3]! |= 1 << (visit & 7);
    if (missing.count++ < MISSING_LISTED_MAX) missing.paths.push(node.path);
    missing.isGone &&= node.availability === 'gone';
    return false;
  };

  const tag = createHash('sha256');
  const total = { count: 0, entryBytes: 0, directoryBytes: 0, changedAtMs: 0 };
  const withheld = { hidden: 0, deleted: 0 };
  for await (const entry of entriesOf(source, isAvailable, signal, withheld)) {
    const { node, name } = entry;
    tag.update(`${name}\0${node.changed_at} ${contentTagOf(node)}\0`);
    total.count++;
    total.entryBytes = entryEndOffset(entry);
    total.directoryBytes += centralRecordSize(entry);
    total.changedAtMs = Math.max(total.changedAtMs, node.changed_at);
  }
  const comment = describeLeftOut(withheld);
  tag.update(comment);
  const end = endRecords(total, comment);
  const size = total.entryBytes + total.directoryBytes + end.length;

  const read: Servable['read'] = async ({ first, length }, sink, reading) => {
    const output = new Output(first, first + length, sink);
    const crcs = new Uint32Array(total.count);
    let index = 0;
    for await (const run of runsOf(entriesOf(source, wasAvailable, reading))) {
      const fetched = await prefetch(source, run.map(({ node }) => node).filter(isSmall), reading);
      for (const entry of run) {
        crcs[index++] = await sendEntry(entry, output, (file, send) => {
          const bytes = fetched.get(file);
          const range = { first: 0, length: Math.min(file.size, output.leftBytes) };
          return bytes ? send(bytes) : source.tree.read(file, range, send, reading);
        });
        if (output.leftBytes === 0) return await output.flush();
      }
    }
    if (index !== total.count || output.position !== total.entryBytes) throw changed();
    index = 0;
    for await (const entry of entriesOf(source, wasAvailable, reading)) {
      await output.add(centralRecord(entry, crcs[index++]!));
    }
    if (output.position !== size - end.length) throw changed();
    await output.add(end);
    await output.flush();
  };
  return {
    size,
    tag: tag.digest('hex'),
    changedAtMs: total.changedAtMs,
    read,
    withheld,
    missing: missing.count > 0 || missing.hasUnknown ? missing : null,
  };
}

function contentTagOf(node: ExactNode): string {
  if (node.kind === 'file') return `${versionTagOf(node)} ${node.executable}`;
  return node.kind === 'link' ? `-> ${node.target}` : '';
}

function sizeOf(node: ExactNode): number {
  if (node.kind === 'file') return node.size;
  return node.kind === 'link' ? Buffer.byteLength(node.target) : 0;
}

/** Sends one entry's header, data and descriptor. @returns the CRC of its bytes. */
async function sendEntry(
  entry: ZipEntry,
  output: Output,
  read: (file: FileNode, send: ByteSink) => Promise<void>,
): Promise<number> {
  const { node, size } = entry;
  let crc = 0;
  let position = 0;
  const send: ByteSink = async (bytes) => {
    crc = await timeSliced(() => crc32(bytes, crc));
    for (let at = 0; at < bytes.length;) {
      const inBlock = position % BLOCK_BYTES_MAX;
      if (inBlock === 0) await output.add(blockHeader(size - position));
      const part = bytes.subarray(at, at + BLOCK_BYTES_MAX - inBlock);
      await output.add(part);
      at += part.length;
      position += part.length;
    }
  };

  await output.add(localHeader(entry));
  if (node.kind === 'file' && size > 0 && output.leftBytes > 0) await read(node, send);
  // Info-ZIP stores a symlink's target as its content.
  if (node.kind === 'link') await send(Buffer.from(node.target));
  await output.add(dataDescriptor(entry, crc));
  return crc;
}

/**
 * Buffers the bytes of one range into large writes, so a failure among the first files occurs before anything is sent.
 */
class Output {
  position = 0;
  readonly #first: number;
  readonly #end: number;
  readonly #sink: ByteSink;
  readonly #buffer: Buffer;
  #filled = 0;

  constructor(first: number, end: number, sink: ByteSink) {
    this.#first = first;
    this.#end = end;
    this.#sink = sink;
    this.#buffer = Buffer.allocUnsafeSlow(Math.min(OUTPUT_BYTES, end - first));
  }

  get leftBytes(): number {
    return Math.max(0, this.#end - this.position);
  }

  async add(bytes: Uint8Array): Promise<void> {
    let rest = bytes.subarray(Math.max(0, this.#first - this.position), this.leftBytes);
    this.position += bytes.length;
    while (rest.length > 0) {
      const part = rest.subarray(0, this.#buffer.length - this.#filled);
      this.#buffer.set(part, this.#filled);
      this.#filled += part.length;
      rest = rest.subarray(part.length);
      if (this.#filled === this.#buffer.length) await this.flush();
    }
  }

  async flush(): Promise<void> {
    if (this.#filled > 0) await this.#sink(this.#buffer.subarray(0, this.#filled));
    this.#filled = 0;
  }
}

/** Walks the tree. @param withheld gets the sums of the listings' `left_out`. */
async function* entriesOf(
  source: ZipSource,
  isIncluded: Filter,
  signal: AbortSignal,
  withheld: LeftOut = { hidden: 0, deleted: 0 },
): AsyncGenerator<ZipEntry> {
  let offset = 0;
  let visitCount = 0;
  const list: ExactListing = source.listExactly ?? ((...request) => source.tree.list(...request));
  const entryOf = (node: ExactNode, name: string): ZipEntry => {
    const entry = { node, name, size: sizeOf(node), offset };
    offset = entryEndOffset(entry);
    return entry;
  };

  async function* walk(directory: TreeNode, prefix: string): AsyncGenerator<ZipEntry> {
    yield entryOf(directory, prefix);
    const pages = pagesOf<PageOf<ExactNode>, ListCursor>((cursor) => list(directory.path, cursor, signal));
    for await (const { nodes: children, left_out } of pages) {
      withheld.hidden += left_out?.hidden ?? 0;
      withheld.deleted += left_out?.deleted ?? 0;
      for (const child of children) {
        if (++visitCount >= ZIP_ENTRIES_MAX) throw tooMany();
        if (visitCount % ENTRIES_PER_TURN_CHECK === 0) await timeSliced(() => {});
        if (child.kind !== 'link' && !isIncluded(child, visitCount)) continue;
        const leaf = leafName(child.path);
        const name = prefix + (source.listExactly ? leaf : withoutBidi(leaf));
        if (child.kind !== 'directory') yield entryOf(child, name);
        else yield* walk(child, `${name}/`);
      }
    }
  }

  // A colon could make the first name a drive on Windows.
  yield* walk(source.directory, `${withoutBidi(source.name).replaceAll(':', '_')}/`);
}

async function* runsOf(entries: AsyncIterable<ZipEntry>): AsyncGenerator<readonly ZipEntry[]> {
  let run = [] as ZipEntry[];
  let bytes = 0;
  for await (const entry of entries) {
    // The names must fit one request to the trackers.
    if (isSmall(entry.node)) bytes += entry.size + 3 * Buffer.byteLength(entry.node.file_name);
    if (run.push(entry) < RUN.entriesMax && bytes < RUN.bytesMax) continue;
    yield run;
    [run, bytes] = [[], 0];
  }
  yield run;
}

function isSmall(node: ExactNode): node is FileNode {
  return node.kind === 'file' && node.size > 0 && node.size <= RUN.fileBytesMax;
}

/**
 * Percent-encodes bidirectional control characters. A `?` in their place is invalid on Windows, and could give two
 * files one name.
 */
function withoutBidi(name: string): string {
  return name.replaceAll(/\p{Cf}/gu, (sign) => (maskBidi(sign) === sign ? sign : encodeURIComponent(sign)));
}

function tooMany(): MtError {
  const message = `This directory has more than ${ZIP_ENTRIES_MAX} files, which is too many for one download`;
  return new MtError('TOO_LARGE', message, 'Download the directories in it one by one.');
}

/**
 * Returns the error for walks that disagree: a listing may omit a symlink into a bundle while nobody has that bundle,
 * and a link withholds a file from the moment of its deletion.
 */
function changed(): MtError {
  return new MtError('NO_SEEDERS', 'A part of this directory is no longer available');
}
