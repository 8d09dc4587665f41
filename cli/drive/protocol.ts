// The part of Linux's FUSE protocol that a read-only file system needs (fuse(4), and the structures of
// <linux/fuse.h>). It does no I/O. Numbers are little-endian, as on every processor that the packages are built for.
import { MtError } from '../../codec/errors.ts';

/** Linux 5.2 has this version. An older kernel uses its own, whose structures are the same since Linux 3.14. */
const VERSION = { major: 7, minor: 31 };

export const OPCODES = {
  LOOKUP: 1,
  FORGET: 2,
  GETATTR: 3,
  READLINK: 5,
  OPEN: 14,
  READ: 15,
  STATFS: 17,
  RELEASE: 18,
  INIT: 26,
  OPENDIR: 27,
  RELEASEDIR: 29,
  INTERRUPT: 36,
  BATCH_FORGET: 42,
  READDIRPLUS: 44,
} as const;

/** The requests whose body is not needed. */
const WITHOUT_BODY = ['GETATTR', 'READLINK', 'OPEN', 'OPENDIR', 'STATFS'] as const;

export const ERRNO = { ENOENT: 2, EINTR: 4, EIO: 5, EACCES: 13, ENOSPC: 28, ENOSYS: 38, ESTALE: 116 } as const;

/**
 * The requested features: DO_READDIRPLUS, PARALLEL_DIROPS and MAX_PAGES. ASYNC_READ is left out, because only a fatal
 * signal ends the wait for an asynchronous read.
 */
const FEATURES = (1 << 13) | (1 << 18) | (1 << 22);
/** The kernel's own limit. The mount's `max_read` bounds a read in bytes. */
const PAGES_MAX = 256;
const FOPEN_KEEP_CACHE = 2;
const NOTIFY_INVAL_INODE = 2;
const HEADER_SIZE = 40;
const ENTRY_SIZE = 128;
const DIRENT_SIZE = 24;
/** Another version of a file is another inode, so attributes never expire. */
const ATTRIBUTES_VALID_S = 2 ** 31;
/** The size that programs use for their reads: that of the kernel's read-ahead. */
const IO_SIZE = 128 * 1024;

export const ROOT_ID = 1;

export interface Attributes {
  /** Both the inode number and the protocol's node id. */
  readonly id: number;
  readonly size: number;
  readonly mtimeMs: number;
  /** The type and the permissions, as in stat(2). */
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}

/** A name's inode, and for how many seconds the kernel may use it without another lookup. */
export interface Found {
  readonly attributes: Attributes;
  readonly validS: number;
}

export interface DirectoryRow {
  readonly name: string;
  readonly id: number;
  readonly mode: number;
  /** Null makes the kernel look the name up when it needs it. */
  readonly found: Found | null;
}

type Operation =
  | { readonly op: 'GETATTR' | 'READLINK' | 'OPEN' | 'OPENDIR' | 'STATFS' | 'UNKNOWN' }
  | { readonly op: 'INIT'; readonly readAheadMax: number; readonly features: number }
  | { readonly op: 'LOOKUP'; readonly name: string }
  | { readonly op: 'FORGET'; readonly nodes: readonly { id: number; count: number }[] }
  | { readonly op: 'READ' | 'READDIRPLUS'; readonly handle: number; readonly offset: number; readonly size: number }
  | { readonly op: 'RELEASE'; readonly handle: number }
  | { readonly op: 'INTERRUPT'; readonly interrupted: number };

export type Request = Operation & { readonly unique: number; readonly nodeId: number; readonly threadId: number };

/**
 * Parses a request. The result does not refer to `bytes`.
 *
 *   fuse_in_header: 0 length, 4 opcode, 8 unique, 16 node id, 24 uid, 28 gid, 32 thread id, 36 padding
 * @throws MtError PROTOCOL
 */
export function decodeRequest(bytes: Uint8Array): Request {
  const message = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (u32(message, 0) !== message.length) throw malformed('its length is wrong');
  const header = { unique: u64(message, 8), nodeId: u64(message, 16), threadId: u32(message, 32) };
  return Object.assign(header, decodeOperation(u32(message, 4), header.nodeId, message.subarray(HEADER_SIZE)));
}

function decodeOperation(opcode: number, nodeId: number, body: Buffer): Operation {
  switch (opcode) {
    case OPCODES.INIT: // 0 major, 4 minor, 8 read-ahead, 12 flags
      return { op: 'INIT', readAheadMax: u32(body, 8), features: u32(body, 12) };
    case OPCODES.LOOKUP:
      if (body.length === 0 || body.indexOf(0) !== body.length - 1) throw malformed('its name is not terminated');
      return { op: 'LOOKUP', name: body.toString('utf8', 0, body.length - 1) };
    case OPCODES.READ: // 0 handle, 8 offset, 16 size
    case OPCODES.READDIRPLUS: {
      const op = opcode === OPCODES.READ ? 'READ' : 'READDIRPLUS';
      return { op, handle: u64(body, 0), offset: u64(body, 8), size: u32(body, 16) };
    }
    case OPCODES.RELEASE:
    case OPCODES.RELEASEDIR:
      return { op: 'RELEASE', handle: u64(body, 0) };
    case OPCODES.INTERRUPT:
      return { op: 'INTERRUPT', interrupted: u64(body, 0) };
    case OPCODES.FORGET: // 0 count
      return { op: 'FORGET', nodes: [{ id: nodeId, count: u64(body, 0) }] };
    case OPCODES.BATCH_FORGET: {
      // 0 number of nodes, 8 each: id, count
      const nodes = [];
      for (let at = 8; nodes.length < u32(body, 0); at += 16)
        nodes.push({ id: u64(body, at), count: u64(body, at + 8) });
      return { op: 'FORGET', nodes };
    }
    default:
      return { op: WITHOUT_BODY.find((op) => OPCODES[op] === opcode) ?? 'UNKNOWN' };
  }
}

/** fuse_out_header: 0 length, 4 negative errno, 8 unique. */
export function encodeReply(unique: number, result: Uint8Array | keyof typeof ERRNO): Uint8Array[] {
  const isError = typeof result === 'string';
  const header = zeros(16);
  header.writeUInt32LE(16 + (isError ? 0 : result.length), 0);
  header.writeInt32LE(isError ? -ERRNO[result] : 0, 4);
  put64(header, 8, unique);
  return isError || result.length === 0 ? [header] : [header, result];
}

/** fuse_init_out: 0 major, 4 minor, 8 read-ahead, 12 flags, 20 largest write, 24 time granularity, 28 most pages. */
export function encodeInit(offer: { readAheadMax: number; features: number }): Buffer {
  const out = zeros(64);
  const words = [VERSION.major, VERSION.minor, offer.readAheadMax, offer.features & FEATURES, 0, 4096, 1, PAGES_MAX];
  for (const [index, word] of words.entries()) out.writeUInt32LE(word, 4 * index);
  return out;
}

/** fuse_entry_out: 0 node id, 8 generation, 16 the name's validity, 24 the attributes', 40 fuse_attr. */
export function encodeEntry({ attributes, validS }: Found, out = zeros(ENTRY_SIZE), at = 0): Buffer {
  put64(out, at, attributes.id);
  put64(out, at + 16, validS);
  put64(out, at + 24, ATTRIBUTES_VALID_S);
  putAttributes(out, at + 40, attributes);
  return out;
}

/** fuse_attr_out: 0 validity, 16 fuse_attr. */
export function encodeAttributes(attributes: Attributes): Buffer {
  const out = zeros(104);
  put64(out, 0, ATTRIBUTES_VALID_S);
  putAttributes(out, 16, attributes);
  return out;
}

/** fuse_open_out: 0 handle, 8 flags. */
export function encodeOpen({ handle, keepsCache }: { handle: number; keepsCache: boolean }): Buffer {
  const out = zeros(16);
  put64(out, 0, handle);
  out.writeUInt32LE(keepsCache ? FOPEN_KEEP_CACHE : 0, 8);
  return out;
}

/** Returns the size of a name's row in a reply to READDIRPLUS. */
export function rowSizeOf(name: string): number {
  return ENTRY_SIZE + DIRENT_SIZE + 8 * Math.ceil(Buffer.byteLength(name) / 8);
}

/**
 * fuse_direntplus: fuse_entry_out, then 0 inode, 8 the next row's offset, 16 name length, 20 type, 24 name.
 * @param offset that of the first row.
 */
export function encodeRows(rows: readonly DirectoryRow[], offset: number): Buffer {
  const out = zeros(rows.reduce((sum, { name }) => sum + rowSizeOf(name), 0));
  let at = 0;
  for (const [index, { name, id, mode, found }] of rows.entries()) {
    if (found) encodeEntry(found, out, at);
    const dirent = at + ENTRY_SIZE;
    put64(out, dirent, id);
    put64(out, dirent + 8, offset + index + 1);
    out.writeUInt32LE(out.write(name, dirent + DIRENT_SIZE), dirent + 16);
    out.writeUInt32LE(mode >> 12, dirent + 20);
    at += rowSizeOf(name);
  }
  return out;
}

/** fuse_kstatfs: 0 five counts, all 0 because the drive has no space of its own, 40 block size, 44 name length, 48. */
export function encodeStatfs(): Buffer {
  const out = zeros(80);
  for (const [index, word] of [4096, 255, 4096].entries()) out.writeUInt32LE(word, 40 + 4 * index);
  return out;
}

/** Drops all cached pages of an inode. A header with the notification's code, then 16 node id, 24 offset, 32 length. */
export function encodeInvalidation(nodeId: number): Buffer {
  const out = zeros(40);
  out.writeUInt32LE(out.length, 0);
  out.writeInt32LE(NOTIFY_INVAL_INODE, 4);
  put64(out, 16, nodeId);
  return out;
}

/**
 * fuse_attr: 0 inode, 8 size, 16 blocks, 24 three times, 48 their ns, 60 mode, 64 links, 68 uid, 72 gid, 80 I/O size.
 */
function putAttributes(out: Buffer, at: number, { id, size, mtimeMs, mode, uid, gid }: Attributes): void {
  const seconds = Math.floor(mtimeMs / 1_000);
  put64(out, at, id);
  put64(out, at + 8, size);
  // `tar --sparse` stores zeros for a file without blocks.
  put64(out, at + 16, Math.ceil(size / 512));
  for (let time = 0; time < 3; time++) {
    out.writeBigInt64LE(BigInt(seconds), at + 24 + 8 * time);
    out.writeUInt32LE((mtimeMs - 1_000 * seconds) * 1_000_000, at + 48 + 4 * time);
  }
  out.writeUInt32LE(mode, at + 60);
  // For a directory, one link means that the number of subdirectories is unknown.
  out.writeUInt32LE(1, at + 64);
  out.writeUInt32LE(uid, at + 68);
  out.writeUInt32LE(gid, at + 72);
  out.writeUInt32LE(IO_SIZE, at + 80);
}

/** Unlike `Buffer.alloc`, it takes small buffers from Node's pool. */
function zeros(size: number): Buffer {
  return Buffer.allocUnsafe(size).fill(0);
}

function u32(bytes: Buffer, at: number): number {
  if (at + 4 > bytes.length) throw malformed('it is too short');
  return bytes.readUInt32LE(at);
}

function u64(bytes: Buffer, at: number): number {
  return u32(bytes, at) + u32(bytes, at + 4) * 2 ** 32;
}

function put64(out: Buffer, at: number, value: number): void {
  out.writeUInt32LE(value % 2 ** 32, at);
  out.writeUInt32LE(Math.floor(value / 2 ** 32) % 2 ** 32, at + 4);
}

function malformed(why: string): MtError {
  return new MtError('PROTOCOL', `A request of the kernel is malformed: ${why}`);
}
