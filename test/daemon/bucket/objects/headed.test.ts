// Format 2 of a store in a bucket, with its real sizes, over a bucket in memory.
import { createCipheriv, hkdfSync } from 'node:crypto';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Bucket } from '../../../../daemon/bucket/objects/bucket.ts';
import { isCompressible } from '../../../../daemon/bucket/objects/cutter.ts';
import { HEADED } from '../../../../daemon/bucket/objects/format.ts';
import type { PartedUpload } from '../../../../daemon/bucket/objects/headed.ts';
import { GEOMETRY, type PartedHead, pack, unpack } from '../../../../daemon/bucket/objects/part-format.ts';
import { BucketError } from '../../../../daemon/bucket/objects/storage.ts';
import { download } from '../../../../daemon/bucket/recovery/download.ts';
import { BucketReads } from '../../../../daemon/bucket/serve/bucket-reads.ts';
import { safety } from '../../../harness/safety.ts';
import { failsAs, LAB, MemoryStorage, MiB, noise, type Sample, sampleOf } from './contents.ts';
import { readPlainContents } from './plain-reader.ts';

const test = suite('format 2 of a bucket');
const ROOT = join(import.meta.dirname, '../../../..');
const KEY = Buffer.from(Array.from({ length: 32 }, (_, byte) => byte));
const FAMILY = '0f'.repeat(16);
const NOISE = sampleOf(noise(3 * MiB));

function empty(geometry = GEOMETRY) {
  const storage = new MemoryStorage();
  const objects = new Bucket(storage, KEY, geometry).group(LAB);
  let saltCount = 0;
  const put = async (sample: Sample, options: Partial<PartedUpload> = {}): Promise<PartedHead> => {
    const place = { family: FAMILY, isCoarse: false, salt: `0${++saltCount}`.repeat(8), mayHaveParts: true };
    const hooks = { requireOwner: async () => {}, beforeHead: () => {}, onUnanswered: () => {} };
    const upload = { ...sample, ...place, ...hooks, earlier: null, ...options };
    return (await objects.headed.putParts(sample.content, upload)).head as PartedHead;
  };
  const count = (request: string): number => storage.log.filter((logged) => logged === request).length;
  return { storage, objects, put, count };
}

test('the committed vectors are read by the product and by the plain reader, and are written under the same keys', async () => {
  const samples = [sampleOf(Buffer.from('hello\n')), sampleOf(Buffer.alloc(MiB + 6, 'hello\n'))] as const;
  const written = empty();
  await written.objects.headed.putInline(samples[0].content, samples[0]);
  const { parts } = await written.put(samples[1]);
  const path = join(ROOT, 'test/fixtures/bucket-format-2.json');
  const encoded = Object.fromEntries([...written.storage.objects].map(([key, body]) => [key, body.toString('base64')]));
  if (process.env.UPDATE) writeFileSync(path, `${JSON.stringify(encoded, null, 2)}\n`);

  const vectors: Record<string, string> = JSON.parse(readFileSync(path, 'utf8'));
  safety.equal(Object.keys(encoded).sort(), Object.keys(vectors).sort());
  const { storage, objects } = empty();
  for (const [key, base64] of Object.entries(vectors)) storage.objects.set(key, Buffer.from(base64, 'base64'));
  for (const [index, { content, bytes, trailer }] of samples.entries()) {
    const opened = await objects.open(content, HEADED);
    safety.ok(Buffer.concat(await Array.fromAsync(opened.chunks)).equals(bytes));
    safety.equal(opened.trailer, trailer);
    safety.ok(readPlainContents(KEY, storage.objects)[index]!.bytes.equals(bytes));
  }
  const manual = readFileSync(join(ROOT, 'docs/reference/formats.md'), 'utf8');
  for (const { name } of parts) assert.ok(manual.includes(name), name);
});

test('the cuts are those that the manual describes', async () => {
  const { objects, put } = empty();
  const key = hkdfSync('sha256', KEY, '', `mini-torrent bucket 1 cuts ${objects.directory} ${FAMILY}`, 32);
  const weights = createCipheriv('aes-256-ctr', Buffer.from(key), Buffer.alloc(16)).update(Buffer.alloc(1_024));
  const { parts } = await put(NOISE);
  let end = 0;
  for (const { size } of parts.slice(0, -1)) {
    end += size;
    const window = [...NOISE.bytes.subarray(end - 32, end)];
    const hash = window.reduce((sum, byte) => (2 * sum + weights.readUInt32BE(4 * byte)) % 2 ** 32, 0);
    assert.ok(size >= MiB / 4 && (hash < 2 ** 15 || size === MiB), `${size} bytes with the hash ${hash}`);
  }
  assert.ok(parts.length > 4 && parts.every(({ objectSize }) => objectSize % 4_096 === 0));
});

test('an insertion writes only the parts around it, also beyond the first 8 MiB', async () => {
  const { storage, put, count } = empty();
  const first = sampleOf(noise(9 * MiB));
  const second = sampleOf(Buffer.concat([first.bytes.subarray(0, 999), Buffer.from('new'), first.bytes.subarray(999)]));
  await put(first);
  storage.log.length = 0;
  await put(second, { earlier: first.content });
  assert.is(count('PUT p'), 1);
  safety.ok(readPlainContents(KEY, storage.objects)[1]!.bytes.equals(second.bytes));
});

test('a sparse image costs its data, and its zeros are downloaded once', async () => {
  const { storage, objects, put, count } = empty();
  const image = sampleOf(Buffer.concat([Buffer.alloc(12 * MiB), noise(100_000)]));
  await put(image);
  assert.ok(storage.objects.values().reduce((sum, { length }) => sum + length, 0) < 120_000);

  using directory = mkdtempDisposableSync(join(tmpdir(), 'mt-'));
  await download(objects, image.content, join(directory.path, 'image'));
  safety.ok(readFileSync(join(directory.path, 'image')).equals(image.bytes));
  assert.is(count('GET p'), 2);
});

test('a content is compressible if one sample is, and its first bytes do not count', async () => {
  const check = (bytes: Buffer) => isCompressible(bytes.length, sampleOf(bytes).read);
  const photo = noise(2 * MiB).fill(0, 0, 30_000);
  assert.equal([await check(photo), await check(Buffer.from(photo).fill(0, 1.75 * MiB))], [false, true]);
});

test('no head is sent for wrong bytes or after a failed part, and a retry sends only the rest', async () => {
  const { storage, objects, put, count } = empty();
  const salt = 'ab'.repeat(8);
  await failsAs('source', put(NOISE, { read: async (into) => void into.fill(0) }));
  await failsAs(
    'source',
    objects.headed.putInline(sampleOf(noise(9)).content, {
      ...sampleOf(noise(9)),
      read: sampleOf(noise(9, 'other')).read,
    }),
  );
  storage.before = (request) =>
    request === 'PUT p' && count(request) === 1 && Promise.reject(new BucketError('unavailable', 'down'));
  await failsAs('unavailable', put(NOISE, { salt }));
  safety.is(count('PUT h'), 0);

  const sentCount = count('PUT p');
  await put(NOISE, { salt });
  assert.is(count('PUT p'), sentCount + 1);
});

test('proof lists a large family in ranges, and fails for any part that is missing or short', async () => {
  const { storage, objects, put, count } = empty({ ...GEOMETRY, inlineMax: 9, partMin: 32, partMax: 32, padding: 1 });
  const sample = sampleOf(noise(32 * 1_200));
  await put(sample);
  storage.log.length = 0;
  await objects.confirm(sample.content);
  assert.equal({ lists: count('LIST'), reads: count('GET p') }, { lists: 17, reads: 16 });

  const key = [...storage.objects.keys()].sort().at(-2)!;
  storage.omits = (other) => other === key;
  await objects.confirm(sample.content);
  storage.omits = () => false;
  storage.objects.set(key, storage.objects.get(key)!.subarray(1));
  await failsAs('damaged', objects.confirm(sample.content));
  storage.objects.delete(key);
  await failsAs('missing', objects.confirm(sample.content));
});

test('a part in the place of another is damage, and so is a frame that unpacks to too much', async () => {
  const { storage, objects, put } = empty();
  const { parts } = await put(NOISE);
  const [first, second] = parts.map(({ name }) => objects.headed.partKeyOf(FAMILY, name));
  storage.objects.set(first!, storage.objects.get(second!)!);
  await failsAs('damaged', objects.readBack(NOISE.content));
  await failsAs('damaged', unpack(await pack(Buffer.alloc(101)), 100, 100));
});

test('a swarm reads any range of a content with parts, and requests each part once', async () => {
  const { storage, objects, put, count } = empty();
  const { parts } = await put(NOISE);
  const reads = new BucketReads();
  const copy = reads.copyOf(
    objects,
    { ...NOISE.content, format: HEADED },
    { attributes: () => null, onError: () => {} },
  );
  const file = await copy.open(() => assert.unreachable() as never);
  storage.log.length = 0;
  const cut = parts[0]!.size;
  for (const [position, size] of [
    [0, 1],
    [cut - 1, 2],
    [cut, 2 * MiB],
    [3 * MiB - 1, 1],
  ] as const) {
    const into = Buffer.alloc(size);
    assert.ok(await file.tryRead(into, position));
    safety.ok(into.equals(NOISE.bytes.subarray(position, position + size)), `${position}`);
  }
  assert.is(count('GET p'), parts.length);
  reads.close();
});

test.run();
