// What a piece is made of, for those who have an older copy.
import { randomBytes } from 'node:crypto';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  chunkSizeOf,
  decodeSignatures,
  encodeSignatures,
  findChunk,
  matchesChunk,
  SIGNATURES_SIZE_MAX,
} from '../../../codec/content/chunk-signatures.ts';

const KIB = 1024;
const test = suite('chunk signatures');

test("a chunk's signature matches its bytes, and not changed or shortened ones", () => {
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
      assert.ok(matchesChunk(own, chunk));
      own[own.length - 1]! ^= 1;
      assert.not(matchesChunk(own, chunk));
      assert.not(matchesChunk(own.subarray(1), chunk));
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

test('a chunk is found at any offset, unless its first bytes occur too often', () => {
  const old = randomBytes(4 * KIB);
  const [chunk] = decodeSignatures(encodeSignatures(old, 64 * KIB), old.length, 64 * KIB)!;
  const after = (decoys: number) => Buffer.concat([...Array(decoys).fill(old.subarray(0, 11)), old]);
  assert.is(findChunk(chunk!, after(3)), 33);
  assert.is(findChunk(chunk!, after(100)), null);
});

test.run();
