// Multi-buffer hashing and its fallback compute the hashes of node:crypto, and a faulty OpenSSL is not used.
import { createHash, hash } from 'node:crypto';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeManifest } from '../../../../codec/content/manifest.ts';
import { loadFfi } from '../../../../codec/system/process/addons.ts';
import { FileHasher, type HashSource } from '../../../../daemon/storage/disk/hash.ts';
import { HashPool } from '../../../../daemon/storage/disk/hash-pool.ts';
import {
  loadMultiBuffer,
  MULTI_BUFFER_FILE_SIZE_MIN,
  MultiBuffer,
} from '../../../../daemon/storage/disk/multi-buffer.ts';
import { bindCompress, type Compress } from '../../../../daemon/storage/disk/openssl-blocks.ts';
import { PieceChecker } from '../../../../daemon/transfers/shares/integrity/check-pieces.ts';
import { fc } from '../../../harness/fast-check.ts';
import { manifestOf } from '../../../harness/files.ts';
import { chooseHashing, HASHINGS, WITHOUT_MULTI_BUFFER } from '../../../harness/hashing.ts';
import { SEED } from '../../../harness/seed.ts';
import { testOrSkip } from '../../../harness/skip.ts';

const EXTRA_SIZE_MAX = 1024 * 1024;
const memory = createHash('shake128', { outputLength: MULTI_BUFFER_FILE_SIZE_MIN + EXTRA_SIZE_MAX })
  .update(String(SEED))
  .digest();
const test = suite('multi-buffer hashing');
test.before.each(() => chooseHashing('multi-buffer'));

function sourceOf(bytes: Buffer): HashSource {
  return { read: async (into, at, size, position) => ({ bytesRead: bytes.copy(into, at, position, position + size) }) };
}

for (const algorithm of ['sha1', 'sha256'] as const) {
  testOrSkip(test, `${algorithm}: any number of messages, each cut at any block`, WITHOUT_MULTI_BUFFER, async () => {
    const hasher = loadMultiBuffer()!;
    const message = fc.record({
      at: fc.nat(9_999),
      headBlocks: fc.nat(4),
      restSize: fc.oneof(fc.nat(130), fc.nat(9_999)),
    });
    const messages = fc.array(message, { maxLength: 19, size: 'max' });
    const property = fc.asyncProperty(messages, fc.constantFrom('hash', 'hashInPool'), async (all, method) => {
      const wholes = all.map(({ at, headBlocks, restSize }) => memory.subarray(at, at + 64 * headBlocks + restSize));
      const heads = wholes.map((whole, i) => whole.subarray(0, 64 * all[i]!.headBlocks));
      const states = await hasher[method](
        algorithm,
        heads.map((bytes) => ({ bytes, stateBefore: null, messageSize: null })),
      );
      const rests = wholes.map((whole, i) => ({
        bytes: whole.subarray(heads[i]!.length),
        stateBefore: states[i]!,
        messageSize: whole.length,
      }));
      const digests = await hasher[method](algorithm, rests);
      assert.equal(
        digests.map((digest) => digest.toString('hex')),
        wholes.map((whole) => hash(algorithm, whole)),
      );
    });
    await fc.assert(property, { numRuns: 300 });
  });

  testOrSkip(test, `${algorithm}: the self-test finds one wrong lane`, WITHOUT_MULTI_BUFFER, () => {
    const compress = bindCompress();
    const faulty: Compress = (used, lanes) => compress(used, used === algorithm ? lanes.slice(0, 7) : lanes);
    assert.is(
      MultiBuffer.open(() => faulty),
      'its self-test failed',
    );
  });
}

testOrSkip(test, 'a program without the symbols gives a reason', WITHOUT_MULTI_BUFFER, () => {
  const ffi = loadFfi();
  const reason = MultiBuffer.open(() => bindCompress(() => ({ ...ffi, load: () => ffi.load('libc.so.6') })));
  assert.match(reason as string, 'OPENSSL_info');
});

for (const hashing of HASHINGS) {
  test(`${hashing}: a file of any size, hashed in two steps after another version, has the right manifest`, async () => {
    chooseHashing(hashing);
    const pool = new HashPool(2);
    const hasher = new FileHasher(pool);
    const before = manifestOf(Buffer.from(memory).fill(0, 100_000, 3_000_000));
    const property = fc.asyncProperty(
      fc.nat(EXTRA_SIZE_MAX),
      fc.nat(MULTI_BUFFER_FILE_SIZE_MIN),
      async (extra, cut) => {
        const bytes = memory.subarray(0, MULTI_BUFFER_FILE_SIZE_MIN + extra);
        const { signal } = new AbortController();
        const request = { handle: sourceOf(bytes), sizeBytes: bytes.length, before, signal, onProgress: () => {} };
        const partial = hasher.begin();
        await hasher.advance(partial, request, cut);
        assert.equal(encodeManifest(await hasher.finish(partial, request)), encodeManifest(manifestOf(bytes)));
      },
    );
    await fc
      .assert(property, { numRuns: 3, examples: [[0, MULTI_BUFFER_FILE_SIZE_MIN]], endOnFailure: true })
      .finally(() => pool.close());
  });

  test(`${hashing}: a scrub finds the corrupt and unreadable pieces, and reads a suspect again`, async () => {
    chooseHashing(hashing);
    const pool = new HashPool(1);
    const bytes = Buffer.from(memory.subarray(7));
    const pieceSize = 512 * 1024;
    const manifest = manifestOf(bytes, pieceSize);
    for (const piece of [4, 9, 33]) bytes[piece * pieceSize]! ^= 1;
    const read: HashSource['read'] = (into, at, size, position) =>
      position === 12 * pieceSize ? Promise.reject({ code: 'EIO' }) : sourceOf(bytes).read(into, at, size, position);
    const matches = new PieceChecker(pool).startPass({ read }, manifest, () => {});
    const corrupt: number[] = [];
    for (let piece = 3; piece < manifest.pieceCount; piece++) {
      if (await matches(piece)) continue;
      if (piece === 9) bytes[piece * pieceSize]! ^= 1;
      if (!(await matches(piece))) corrupt.push(piece);
    }
    await pool.close();
    assert.equal(corrupt, [4, 12, 33]);
  });
}

testOrSkip(
  test,
  'closing a thread at any moment of loading Koffi does not abort the process',
  WITHOUT_MULTI_BUFFER,
  async () => {
    const size = 2 ** 20;
    const job = { op: 'pieces', task: 1, memory: new SharedArrayBuffer(size), at: 0, size, pieceSize: size / 8 };
    for (let delayMs = 0; delayMs < 10; delayMs += 0.4) {
      const pool = new HashPool(1);
      const [thread] = pool.threads();
      await thread.run({ op: 'forget', task: 1 });
      const outcome = thread.run({ ...job, fileBytes: MULTI_BUFFER_FILE_SIZE_MIN, known: null }).catch(String);
      Atomics.wait(new Int32Array(job.memory), 0, 0, delayMs);
      await pool.close();
      assert.match(await outcome, 'closed');
    }
  },
);

test.run();
