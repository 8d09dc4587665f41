// The part of Linux's FUSE protocol that the drive needs (fuse(4), and the structures of
// <linux/fuse.h>). It does no I/O. Numbers are little-endian, as on every processor that the packages are built for.
import { MtError } from '../../codec/errors.ts';
import { WRITE_BYTES_MAX } from '../../codec/system/desktop/fuse.ts';

/** Linux 5.2 has this version. An older kernel uses its own, whose structures are the same since Linux 3.14. */
const VERSION = { major: 7, minor: 31 };

export const OPCODES = {
  LOOKUP: 1,
  FORGET: 2,
  GETATTR: 3,
  SETATTR: 4,
  READLINK: 5,
  SYMLINK: 6,
  MKNOD: 8,
  MKDIR: 9,
  UNLINK: 10,
  RMDIR: 11,
  RENAME: 12,
  LINK: 13,
  OPEN: 14,
  READ: 15,
  WRITE: 16,
  STATFS: 17,
  RELEASE: 18,
  FSYNC: 20,
  INIT: 26,
  OPENDIR: 27,
  RELEASEDIR: 29,
  FSYNCDIR: 30,
  ACCESS: 34,
  CREATE: 35,
  INTERRUPT: 36,
  BATCH_FORGET: 42,
  READDIRPLUS: 44,
  RENAME2: 45,
} as const;

/** The requests whose body is not needed. */
const WITHOUT_BODY = ['READLINK', 'OPENDIR', 'STATFS', 'FSYNCDIR', 'MKNOD', 'LINK'] as const;

export const ERRNO = {
  EPERM: 1,
  ENOENT: 2,
  EINTR: 4,
  EIO: 5,
  EBADF: 9,
  EACCES: 13,
  EBUSY: 16,
  EEXIST: 17,
  EXDEV: 18,
  ENOTDIR: 20,
  EISDIR: 21,
  EINVAL: 22,
  ENFILE: 23,
  EMFILE: 24,
  ETXTBSY: 26,
  EFBIG: 27,
  ENOSPC: 28,
  EROFS: 30,
  ENAMETOOLONG: 36,
  ENOSYS: 38,
  ENOTEMPTY: 39,
  ESTALE: 116,
  EDQUOT: 122,
} as const;

/**
 * The requested features: ATOMIC_O_TRUNC, BIG_WRITES, DO_READDIRPLUS, PARALLEL_DIROPS and MAX_PAGES. ASYNC_READ is left
 * out, because only a fatal signal ends the wait for an asynchronous read. So is WRITEBACK_CACHE, with which a write
 * would return before the drive has it.
 */
const FEATURES = (1 << 3) | (1 << 5) | (1 << 13) | (1 << 18) | (1 << 22);
/** The kernel's own limit. The mount's `max_read` bounds a read in bytes. */
const PAGES_MAX = 256;
const FOPEN_KEEP_CACHE = 2;
const NOTIFY_INVAL_INODE = 2;
const HEADER_SIZE = 40;
const ENTRY_SIZE = 128;
const DIRENT_SIZE = 24;
/** The bits of fuse_setattr_in that say which of its fields are set. */
const FATTR = { MODE: 1, UID: 2, SIZE: 8, MTIME: 32 };
/** Node cuts a time to whole microseconds. Half of one keeps a rounded double from falling into the one before. */
const ROUNDING_S = 5e-7;
/** The size that programs use for their reads: that of the kernel's read-ahead. */
const IO_SIZE = 128 * 1024;

export const ROOT_ID = 1;

export interface Attributes {
  /** The protocol's node id. */
  readonly id: number;
  /** The inode number that programs see. */
  readonly inode: number;
  readonly size: number;
  readonly mtimeMs: number;
  readonly ctimeMs: number;
  /** The type and the permissions, as in stat(2). */
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** For how many seconds the kernel may keep them. */
  readonly validS: number;
}

/** The attributes that a program sets. The drive keeps neither a group nor an access time. */
export interface NewAttributes {
  readonly size?: number | undefined;
  readonly mode?: number | undefined;
  readonly mtimeS?: number | undefined;
  readonly uid?: number | undefined;
}

/** A disk's counts of blocks and inodes, as in statfs(2). */
export type Space = Readonly<Record<'blocks' | 'bfree' | 'bavail' | 'files' | 'ffree' | 'bsize', number>>;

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
  | { readonly op: (typeof WITHOUT_BODY)[number] | 'UNKNOWN' }
  | { readonly op: 'OPEN'; readonly flags: number }
  | { readonly op: 'ACCESS'; readonly mask: number }
  | { readonly op: 'SETATTR'; readonly attributes: NewAttributes }
  | { readonly op: 'CREATE'; readonly name: string; readonly flags: number; readonly mode: number }
  | { readonly op: 'MKDIR'; readonly name: string; readonly mode: number }
  | { readonly op: 'SYMLINK'; readonly name: string; readonly target: string }
  | {
      readonly op: 'RENAME';
      readonly name: string;
      readonly to: { nodeId: number; name: string };
      readonly flags: number;
    }
  | { readonly op: 'WRITE'; readonly handle: number; readonly offset: number; readonly bytes: Uint8Array }
  | { readonly op: 'FSYNC'; readonly handle: number; readonly isDataOnly: boolean }
  | { readonly op: 'INIT'; readonly readAheadMax: number; readonly features: number }
  | { readonly op: 'LOOKUP' | 'UNLINK' | 'RMDIR'; readonly name: string }
  | { readonly op: 'FORGET'; readonly nodes: readonly { id: number; count: number }[] }
  | { readonly op: 'READ' | 'READDIRPLUS'; readonly handle: number; readonly offset: number; readonly size: number }
  | { readonly op: 'GETATTR'; readonly isOfOpenFile: boolean }
  | { readonly op: 'RELEASE'; readonly handle: number }
  | { readonly op: 'INTERRUPT'; readonly interrupted: number };

export type Request = Operation & { readonly unique: number; readonly nodeId: number; readonly threadId: number };

/**
 * Parses a request. Only the content of a write refers to `bytes`.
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
      return { op: 'LOOKUP', name: namesIn(body, 0, 1)[0]! };
    case OPCODES.GETATTR: // 0 flags, of which 1 is FUSE_GETATTR_FH
      return { op: 'GETATTR', isOfOpenFile: (u32(body, 0) & 1) !== 0 };
    case OPCODES.OPEN: // 0 flags
      return { op: 'OPEN', flags: u32(body, 0) };
    case OPCODES.ACCESS: // 0 mask
      return { op: 'ACCESS', mask: u32(body, 0) };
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
      return decodeChange(opcode, body) ?? { op: WITHOUT_BODY.find((op) => OPCODES[op] === opcode) ?? 'UNKNOWN' };
  }
}

function decodeChange(opcode: number, body: Buffer): Operation | null {
  switch (opcode) {
    case OPCODES.WRITE: // 0 handle, 8 offset, 16 size, 40 content
      if (body.length !== 40 + u32(body, 16)) throw malformed('its size is wrong');
      return { op: 'WRITE', handle: u64(body, 0), offset: u64(body, 8), bytes: body.subarray(40) };
    case OPCODES.FSYNC: // 0 handle, 8 flags
      return { op: 'FSYNC', handle: u64(body, 0), isDataOnly: (u32(body, 8) & 1) === 1 };
    case OPCODES.CREATE: // 0 flags, 4 mode, 16 name
      return { op: 'CREATE', name: namesIn(body, 16, 1)[0]!, flags: u32(body, 0), mode: u32(body, 4) & 0o7777 };
    case OPCODES.MKDIR: // 0 mode, 8 name
      return { op: 'MKDIR', name: namesIn(body, 8, 1)[0]!, mode: u32(body, 0) & 0o7777 };
    case OPCODES.SYMLINK: {
      const [name, target] = namesIn(body, 0, 2);
      return { op: 'SYMLINK', name: name!, target: target! };
    }
    case OPCODES.UNLINK:
    case OPCODES.RMDIR:
      return { op: opcode === OPCODES.UNLINK ? 'UNLINK' : 'RMDIR', name: namesIn(body, 0, 1)[0]! };
    case OPCODES.RENAME: // 0 new directory, 8 both names
    case OPCODES.RENAME2: {
      // 0 new directory, 8 flags, 16 both names
      const hasFlags = opcode === OPCODES.RENAME2;
      const [name, toName] = namesIn(body, hasFlags ? 16 : 8, 2);
      const to = { nodeId: u64(body, 0), name: toName! };
      return { op: 'RENAME', name: name!, to, flags: hasFlags ? u32(body, 8) : 0 };
    }
    case OPCODES.SETATTR: {
      // 0 valid fields, 16 size, 40 mtime, 60 its ns, 68 mode, 76 uid. The kernel fills in the time for "now" too.
      const ifSet = (field: number, value: number): number | undefined => (u32(body, 0) & field ? value : undefined);
      const uid = ifSet(FATTR.UID, u32(body, 76));
      const mtimeS = ifSet(FATTR.MTIME, Number(body.readBigInt64LE(40)) + u32(body, 60) / 1e9 + ROUNDING_S);
      const size = ifSet(FATTR.SIZE, u64(body, 16));
      return { op: 'SETATTR', attributes: { size, mode: ifSet(FATTR.MODE, u32(body, 68) & 0o7777), mtimeS, uid } };
    }
    default:
      return null;
  }
}

/** Returns the names with which a body ends. Each ends with a zero byte. */
function namesIn(body: Buffer, at: number, count: number): string[] {
  const names = body.toString('utf8', at).split('\0');
  if (names.length !== count + 1 || names.pop() !== '') throw malformed('its name is not terminated');
  return names;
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
  const features = offer.features & FEATURES;
  const words = [VERSION.major, VERSION.minor, offer.readAheadMax, features, 0, WRITE_BYTES_MAX, 1, PAGES_MAX];
  for (const [index, word] of words.entries()) out.writeUInt32LE(word, 4 * index);
  return out;
}

/** fuse_entry_out: 0 node id, 8 generation, 16 the name's validity, 24 the attributes', 40 fuse_attr. */
export function encodeEntry({ attributes, validS }: Found, out = zeros(ENTRY_SIZE), at = 0): Buffer {
  put64(out, at, attributes.id);
  put64(out, at + 16, validS);
  put64(out, at + 24, attributes.validS);
  putAttributes(out, at + 40, attributes);
  return out;
}

/** fuse_attr_out: 0 validity, 16 fuse_attr. */
export function encodeAttributes(attributes: Attributes): Buffer {
  const out = zeros(104);
  put64(out, 0, attributes.validS);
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

/** fuse_write_out: 0 size. */
export function encodeWritten(size: number): Buffer {
  const out = zeros(8);
  out.writeUInt32LE(size, 0);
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

/**
 * fuse_kstatfs: 0 five counts, 40 block size, 44 name length, 48 block size.
 * @param space null for a drive without a hidden folder, which has no space of its own.
 */
export function encodeStatfs(space: Space | null): Buffer {
  const out = zeros(80);
  const counts = space ? [space.blocks, space.bfree, space.bavail, space.files, space.ffree] : [];
  for (const [index, count] of counts.entries()) put64(out, 8 * index, count);
  const blockBytes = space?.bsize ?? 4096;
  for (const [index, word] of [blockBytes, 255, blockBytes].entries()) out.writeUInt32LE(word, 40 + 4 * index);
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
function putAttributes(out: Buffer, at: number, { inode, size, mtimeMs, ctimeMs, mode, uid, gid }: Attributes): void {
  put64(out, at, inode);
  put64(out, at + 8, size);
  // `tar --sparse` stores zeros for a file without blocks.
  put64(out, at + 16, Math.ceil(size / 512));
  for (let time = 0; time < 3; time++) {
    // A double has a time of today only to a quarter of a microsecond.
    const microseconds = Math.round((time === 2 ? ctimeMs : mtimeMs) * 1_000);
    const seconds = Math.floor(microseconds / 1e6);
    out.writeBigInt64LE(BigInt(seconds), at + 24 + 8 * time);
    out.writeUInt32LE(Math.min(Math.max(0, microseconds - 1e6 * seconds), 999_999) * 1_000, at + 48 + 4 * time);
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
