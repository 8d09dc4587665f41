// Compressed frames from the encoder to the reader, and hostile ones.
import { randomBytes } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { zstdCompressSync } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isMtError, type MtError } from '../../../../../codec/errors.ts';
import { BLOCK_SIZE } from '../../../../../codec/limits.ts';
import { BLOCK_FRAME_HEADER_SIZE, peerPayloadMax } from '../../../../../codec/peer/peer-messages.ts';
import { Limiter } from '../../../../../daemon/network/flow/limiter.ts';
import {
  BlockEncoder,
  COMPRESSED_BYTES_PER_S_MAX,
} from '../../../../../daemon/network/peer/connection/block-encoder.ts';
import { FrameReader } from '../../../../../daemon/network/peer/connection/frame-reader.ts';
import { fc } from '../../../../harness/fast-check.ts';
import { bombFrame, tableText, zblockFrame, zstdOfZeros } from '../../../../harness/zblocks.ts';

const FAR = { takesZstd: true, isLocal: false };
const LOCAL = { takesZstd: true, isLocal: true };
const TEXT = tableText(BLOCK_SIZE);
const NOISE = randomBytes(BLOCK_SIZE);
const BLOCK = { piece: 3, offset: 0, size: 10_000 };

/** Encodes content from a buffer that still holds an earlier, longer block. */
function encode(content: Buffer, { encoder = new BlockEncoder(), receiver = FAR } = {}) {
  const buffer = Buffer.concat([Buffer.alloc(BLOCK_FRAME_HEADER_SIZE), content, NOISE.subarray(0, 100)]);
  return encoder.encode(receiver, buffer, { ...BLOCK, size: content.length });
}

function openReader(wish: 'keep' | 'discard' | 'wait' = 'keep') {
  const bodies: Buffer[] = [];
  const ends: boolean[] = [];
  const newBody = (size: number): Buffer => bodies[bodies.push(Buffer.alloc(size, 0xff)) - 1]!;
  const reader = new FrameReader({
    payloadMax: (type) => peerPayloadMax(type, 'acceptor', true),
    onFrame: () => {},
    onBlock: ({ size }) => (wish === 'keep' ? newBody(size) : wish === 'wait' ? wish : null),
    onBlockEnd: (_header, kept) => ends.push(kept),
  });
  return { reader, bodies, ends, newBody };
}

/** Returns the error for a frame, after checking that none of it has reached a destination. */
function refusalOf(frame: Buffer): MtError {
  const { reader, bodies, ends } = openReader();
  try {
    reader.feed(frame);
  } catch (error) {
    assert.equal(ends, []);
    assert.ok(bodies.every((body) => body.every((byte) => byte === 0xff)));
    if (isMtError(error)) return error;
    throw error;
  }
  throw new Error('The frame was accepted');
}

const test = suite('compressed frames');

test('mixed frames arrive whole with both counts, however reads are split and buffers are delayed (property)', async () => {
  const content = fc
    .tuple(fc.constantFrom(TEXT, NOISE, Buffer.alloc(5_000)), fc.integer({ min: 1, max: 5_000 }))
    .map(([source, size]) => source.subarray(0, size));
  const contents = fc.array(content, { minLength: 1, maxLength: 6 });
  const property = fc.property(contents, fc.integer({ min: 1, max: 3_000 }), fc.boolean(), (sent, readSize, waits) => {
    const encoded = sent.map((bytes) => encode(bytes));
    const wire = Buffer.concat(encoded.map(({ frame }) => frame));
    const { reader, bodies, newBody } = openReader(waits ? 'wait' : 'keep');
    let countedBytes = 0;
    for (let at = 0; at < wire.length; at += readSize) countedBytes += reader.feed(wire.subarray(at, at + readSize));
    while (reader.isWaiting) reader.place(newBody(reader.block!.size));

    const plain = Buffer.concat(sent);
    const wireBytes = encoded.reduce((sum, block) => sum + block.wireBytes, 0);
    assert.ok(Buffer.concat(bodies).equals(plain));
    assert.is(reader.savedBytes, plain.length - wireBytes);
    if (!waits) assert.is(countedBytes, wireBytes);
  });
  await fc.assert(property, { numRuns: 150 });
});

test('a frame that expands beyond its declared size is refused before the rest is decompressed', () => {
  const error = refusalOf(bombFrame(BLOCK));
  assert.is(error.code, 'PROTOCOL');
  assert.is((error.cause as NodeJS.ErrnoException | undefined)?.code, 'ERR_BUFFER_TOO_LARGE');
});

test('a frame that requests a window above 1 MiB is refused', () => {
  const { reader, ends } = openReader();
  reader.feed(zblockFrame(BLOCK, zstdOfZeros(BLOCK.size, { windowLog: 20 })));
  assert.equal(ends, [true]);
  assert.is(refusalOf(zblockFrame(BLOCK, zstdOfZeros(BLOCK.size, { windowLog: 21 }))).code, 'PROTOCOL');
});

test('a frame whose output differs from its declared size is refused', () => {
  const whole = zstdCompressSync(TEXT.subarray(0, BLOCK.size));
  const payloads = {
    'a byte too few': zstdOfZeros(BLOCK.size - 1),
    'a byte too many': zstdOfZeros(BLOCK.size + 1),
    truncated: whole.subarray(0, -1),
    'followed by other bytes': Buffer.concat([whole, Buffer.from('more')]),
    'followed by a second frame': Buffer.concat([whole, zstdOfZeros(1)]),
    'no zstd': NOISE.subarray(0, 100),
    empty: Buffer.alloc(0),
    'as long as its content': NOISE.subarray(0, BLOCK.size),
  };
  for (const [what, payload] of Object.entries(payloads))
    assert.is(refusalOf(zblockFrame(BLOCK, payload)).code, 'PROTOCOL', what);
});

test('a declared size must fit a plain block frame', () => {
  const size = BLOCK_SIZE + 1;
  assert.is(refusalOf(zblockFrame({ ...BLOCK, size }, zstdOfZeros(size))).code, 'TOO_LARGE');
  assert.is(refusalOf(zblockFrame({ ...BLOCK, offset: BLOCK_SIZE - 1 }, zstdOfZeros(BLOCK.size))).code, 'PROTOCOL');
});

test('a frame that nobody wants is neither decompressed nor counted at its declared size', () => {
  const { reader, ends } = openReader('discard');
  reader.feed(bombFrame(BLOCK));
  assert.equal({ ends, savedBytes: reader.savedBytes }, { ends: [false], savedBytes: 0 });
});

test('a compressed frame that is dropped midway is not written to its slot', () => {
  const { reader, bodies, ends } = openReader();
  const { frame } = encode(TEXT);
  reader.feed(frame.subarray(0, 2_000));
  reader.drop();
  reader.feed(frame.subarray(2_000));
  assert.equal(ends, [false]);
  assert.ok(bodies[0]!.equals(Buffer.alloc(BLOCK_SIZE, 0xff)));
});

test('content is sent plain to a local peer, to a peer that has not offered zstd, and if it saves under a tenth', () => {
  assert.ok(encode(TEXT).wireBytes < BLOCK_SIZE / 3);
  assert.is(encode(TEXT, { receiver: LOCAL }).wireBytes, BLOCK_SIZE);
  assert.is(encode(TEXT, { receiver: { ...FAR, takesZstd: false } }).wireBytes, BLOCK_SIZE);
  const withZeros = (count: number) => Buffer.concat([NOISE.subarray(0, 100_000 - count), Buffer.alloc(count)]);
  assert.is(encode(withZeros(7_000)).wireBytes, 100_000);
  assert.ok(encode(withZeros(13_000)).wireBytes < 90_000);
});

test('a batch of source files is compressed further than a piece, and arrives whole', () => {
  const paths = globSync(join(import.meta.dirname, '../../../../../codec/**/*.ts')).sort();
  const sources = Buffer.concat(
    paths.map((path) => readFileSync(path)),
    BLOCK_SIZE,
  );
  const buffer = Buffer.concat([Buffer.alloc(BLOCK_FRAME_HEADER_SIZE), sources]);
  const batch = new BlockEncoder().encode(FAR, buffer, { ...BLOCK, size: BLOCK_SIZE }, 'batch');
  assert.ok(batch.wireBytes < 0.96 * encode(sources).wireBytes);

  const { reader, bodies } = openReader();
  reader.feed(batch.frame);
  assert.ok(bodies[0]!.equals(sources));
});

test('compression pauses while the daemon sends 15 MB/s, not counting local peers', () => {
  for (const isLocal of [true, false]) {
    const encoder = new BlockEncoder();
    const buffer = Buffer.alloc(BLOCK_FRAME_HEADER_SIZE + BLOCK_SIZE);
    // More than the meter's whole window holds at that rate.
    for (let sent = 0; sent < 4 * COMPRESSED_BYTES_PER_S_MAX; sent += BLOCK_SIZE)
      encoder.encode({ takesZstd: false, isLocal }, buffer, { ...BLOCK, size: BLOCK_SIZE });
    assert.is(encode(TEXT, { encoder }).wireBytes < BLOCK_SIZE, isLocal);
  }
});

test('under a limit, frames grow by the last ratio, up to four times', () => {
  const encoder = new BlockEncoder();
  const limiter = new Limiter(200_000);
  const sizeAfter = (content: Buffer): number => {
    encode(content, { encoder });
    return encoder.contentSizeFor(FAR, limiter, BLOCK_SIZE);
  };
  assert.equal([sizeAfter(Buffer.alloc(10_000)), sizeAfter(NOISE)], [40_000, 10_000]);
});

test.run();
