// What a piece is made of, for those who have an older copy.
import { randomBytes } from 'node:crypto';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  chunkSizeOf,
  decodeSignatures,
  encodeSignatures,
  findReused,
  isChunk,
  partsBetween,
  REUSED_MAX,
  SIGNATURES_SIZE_MAX,
} from '../../codec/chunk-signatures.ts';

const KIB = 1024;
const test = suite('chunk signatures');

test('each chunk is known again wherever it lies, and no other bytes are taken for it', () => {
  for (const [size, pieceSize] of [
    [64 * KIB, 64 * KIB],
    [3, 64 * KIB],
    [4 * KIB + 1, 64 * KIB],
    [16 * 1024 * KIB, 16 * 1024 * KIB],
  ] as const) {
    const bytes = randomBytes(size);
    const signatures = encodeSignatures(bytes, pieceSize);
    assert.ok(signatures.length <= SIGNATURES_SIZE_MAX);
    const chunks = decodeSignatures(signatures, size, pieceSize)!;
    assert.is(
      chunks.reduce((sum, chunk) => sum + chunk.size, 0),
      size,
    );
    for (const chunk of chunks) {
      const own = Buffer.from(bytes.subarray(chunk.offset, chunk.offset + chunk.size));
      assert.ok(isChunk(own, chunk));
      own[own.length - 1]! ^= 1;
      assert.not(isChunk(own, chunk));
      assert.not(isChunk(own.subarray(1), chunk));
    }
  }
});

test('signatures of the wrong size are rejected', () => {
  const size = 2 * chunkSizeOf(64 * KIB);
  const signatures = encodeSignatures(Buffer.alloc(size), 64 * KIB);
  for (const length of [0, 1, signatures.length - 1])
    assert.is(decodeSignatures(signatures.subarray(0, length), size, 64 * KIB), null);
  assert.is(decodeSignatures(signatures, size + 1, 64 * KIB), null);
});

test('of an edited file, what its older copy has is found, wherever it lies now', () => {
  const old = randomBytes(300 * KIB);
  const chunks = decodeSignatures(encodeSignatures(old, 64 * KIB), old.length, 64 * KIB)!;
  const edits: [string, Buffer, number][] = [
    ['nothing', Buffer.from(old), 0],
    [
      'in the middle',
      Buffer.concat([old.subarray(0, 150_000), Buffer.from('changed'), old.subarray(150_007)]),
      4 * KIB,
    ],
    ['at the start', Buffer.concat([Buffer.from('new'), old]), 3],
    ['cut', Buffer.concat([old.subarray(0, 50_000), old.subarray(90_000)]), 8 * KIB],
    ['shorter', Buffer.from(old.subarray(0, 100 * KIB)), 0],
    ['more', Buffer.concat([old, Buffer.alloc(5_000)]), 5_000],
    ['all of it', randomBytes(10_000), 10_000],
    ['emptied', Buffer.alloc(0), 0],
  ];
  for (const [what, bytes, newBytesMax] of edits) {
    const reused = findReused(chunks, bytes);
    const made = Buffer.alloc(bytes.length);
    let newBytes = 0;
    for (const { offset, size, from } of reused) old.copy(made, offset, from, from + size);
    for (const { offset, end } of partsBetween(reused, bytes.length)) newBytes += bytes.copy(made, offset, offset, end);
    assert.ok(made.equals(bytes), what);
    assert.ok(newBytes <= newBytesMax, `${what}: ${newBytes} bytes`);
  }
});

test('signatures that match everywhere cost little, and yield no more than is asked for', () => {
  const old = Buffer.from(Array.from({ length: 1024 * KIB }, (_, i) => (i % 2 ? 1 : 2)));
  const chunks = decodeSignatures(encodeSignatures(old, 64 * KIB), old.length, 64 * KIB)!;
  const bytes = Buffer.from(old);
  for (let at = 0; at < bytes.length; at += 3 * KIB) bytes[at]! ^= 4;
  const beganMs = performance.now();
  assert.ok(findReused(chunks, bytes).length <= REUSED_MAX);
  assert.ok(performance.now() - beganMs < 500);
});

test.run();
