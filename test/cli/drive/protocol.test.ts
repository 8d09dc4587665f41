// The FUSE codec against the kernel's own header: a C program builds the requests and the expected replies from its
// structures, and prints them in hex.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import * as fuse from '../../../cli/drive/protocol.ts';
import { findTool } from '../../../codec/system/base/tools.ts';
import { testOrSkip } from '../../harness/skip.ts';

const skip =
  findTool('cc') && existsSync('/usr/include/linux/fuse.h') ? null : "needs a C compiler and Linux's headers";
const ID = 2 ** 51 + 5;
const times = { mtimeMs: 1_700_000_000_123, ctimeMs: 1_700_000_001_123, validS: 2 ** 31 };
const attributes = { id: ID, inode: ID + 1, size: 2 ** 33 + 1, mode: 0o100755, uid: 1_000, gid: 1_001, ...times };
const found = { attributes, validS: 1 };
let messages: Record<string, string>;

test.before(() => {
  if (skip) return;
  const directory = mkdtempSync(join(tmpdir(), 'mt-fuse-'));
  try {
    execFileSync('cc', ['-o', join(directory, 'messages'), join(import.meta.dirname, 'messages.c')]);
    const lines = execFileSync(join(directory, 'messages'), { encoding: 'utf8' }).trim().split('\n');
    messages = Object.fromEntries(lines.map((line) => line.split(' ')));
  } finally {
    rmSync(directory, { recursive: true });
  }
});

testOrSkip(test, 'every request is parsed as fuse.h lays it out', skip, () => {
  const range = { handle: 9, offset: 2 ** 40, size: 4_096 };
  const requests = {
    INIT: { readAheadMax: 131_072, features: 2 ** 32 - 1 },
    LOOKUP: { name: 'é.txt' },
    FORGET: { nodes: [{ id: ID, count: 3 }] },
    BATCH_FORGET: { op: 'FORGET', nodes: [2, ID].map((id) => ({ id, count: 3 })) },
    READ: range,
    READDIRPLUS: range,
    RELEASE: { handle: 9 },
    RELEASEDIR: { op: 'RELEASE', handle: 9 },
    INTERRUPT: { interrupted: 6 },
    GETATTR: { isOfOpenFile: true },
    READLINK: {},
    OPEN: { flags: 0o1001 },
    ACCESS: { mask: 2 },
    CREATE: { name: 'é.txt', flags: 0o1001, mode: 0o640 },
    MKDIR: { name: 'é.txt', mode: 0o750 },
    SYMLINK: { name: 'a', target: 'b' },
    UNLINK: { name: 'é.txt' },
    RMDIR: { name: 'é.txt' },
    RENAME: { name: 'a', to: { nodeId: 2, name: 'b' }, flags: 0 },
    RENAME2: { op: 'RENAME', name: 'a', to: { nodeId: 2, name: 'b' }, flags: 1 },
    WRITE: { handle: 9, offset: 2 ** 40, bytes: Buffer.from('1234567\0') },
    FSYNC: { handle: 9, isDataOnly: true },
    SETATTR: { attributes: { size: 2 ** 40, mode: 0o640, mtimeS: 7.5 + 5e-7, uid: undefined } },
    FSYNCDIR: {},
    OPENDIR: {},
    STATFS: {},
    FLUSH: { op: 'UNKNOWN' },
  };
  for (const [op, fields] of Object.entries(requests)) {
    const expected = { unique: 8, nodeId: ID, threadId: 77, op, ...fields };
    assert.equal(fuse.decodeRequest(Buffer.from(messages[op]!, 'hex')), expected);
  }
});

test('a time before 1970 has negative seconds and positive nanoseconds', () => {
  const entry = fuse.encodeEntry({ ...found, attributes: { ...attributes, mtimeMs: -1_250 } });
  const at = 40;
  assert.equal([entry.readBigInt64LE(at + 32), entry.readUInt32LE(at + 52)], [-2n, 750_000_000]);
});

testOrSkip(test, 'every reply has the bytes of its structure in fuse.h', skip, () => {
  const replies = {
    init: fuse.encodeInit({ readAheadMax: 131_072, features: 2 ** 32 - 1 }),
    entry: fuse.encodeEntry(found),
    attributes: fuse.encodeAttributes(attributes),
    open: fuse.encodeOpen({ handle: 9, keepsCache: true }),
    rows: fuse.encodeRows([{ name: 'é.txt', id: ID, mode: attributes.mode, found }], 4),
    statfs: fuse.encodeStatfs({ blocks: 5, bfree: 4, bavail: 3, files: 2, ffree: 1, bsize: 512 }),
    written: fuse.encodeWritten(8),
    invalidation: fuse.encodeInvalidation(ID),
    ...Object.fromEntries(Object.keys(fuse.ERRNO).map((errno) => [errno, fuse.encodeReply(8, errno)[0]])),
  };
  for (const [name, bytes] of Object.entries(replies)) assert.is(bytes.toString('hex'), messages[name], name);
});

test('a request that is shorter than it claims is refused', () => {
  const request = Buffer.alloc(48);
  request.writeUInt32LE(48, 0);
  request.writeUInt32LE(fuse.OPCODES.BATCH_FORGET, 4);
  request.writeUInt32LE(2 ** 32 - 1, 40);
  assert.throws(() => fuse.decodeRequest(request), /too short/);
  assert.throws(() => fuse.decodeRequest(request.subarray(0, 44)), /length is wrong/);
});

test.run();
