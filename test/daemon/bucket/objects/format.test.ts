// Format 1 of a store in a bucket, over a bucket in memory.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decodeSegment } from '../../../../codec/archive/segment.ts';
import { Bucket } from '../../../../daemon/bucket/objects/bucket.ts';
import { SEGMENT_SIZE, sealedSize, sealOwner } from '../../../../daemon/bucket/objects/format.ts';
import { BucketError } from '../../../../daemon/bucket/objects/storage.ts';
import { fc } from '../../../harness/fast-check.ts';
import { safety } from '../../../harness/safety.ts';
import { completeness, failsAs, LAB, listAll, MemoryStorage, MiB, noise, type Sample, sampleOf } from './contents.ts';
import { readPlainContents, readPlainLog, readPlainOwner } from './plain-reader.ts';

const test = suite("the bucket's format");
const read = (path: string): string => readFileSync(join(import.meta.dirname, '../../../..', path), 'utf8');
const VECTORS: { key: string; files: { text: string; hash: string }[]; objects: Record<string, string> } = JSON.parse(
  read('test/fixtures/bucket-format-1.json'),
);
const KEY = Buffer.from(VECTORS.key, 'hex');
/** Three objects. */
const LARGE = sampleOf(noise(16 * MiB + 70_000));
const OUTAGE = new BucketError('unavailable', 'down');

function empty() {
  const storage = new MemoryStorage();
  const bucket = new Bucket(storage, KEY);
  return { storage, bucket, objects: bucket.group(LAB) };
}

async function holding(sample: Sample) {
  const world = empty();
  await world.objects.segmented.put(sample.content, sample);
  world.storage.log.length = 0;
  return world;
}

function failAt(storage: MemoryStorage, errors: Record<string, Error>): void {
  storage.before = (request) => errors[request] && Promise.reject(errors[request]);
}

test('the committed vectors are read by the product and by the plain reader, and the manual quotes them', async () => {
  const { storage, bucket, objects } = empty();
  for (const [key, base64] of Object.entries(VECTORS.objects)) storage.objects.set(key, Buffer.from(base64, 'base64'));
  const owner = { fingerprint: 'ab'.repeat(32), token: 'cd'.repeat(16) };
  assert.equal(await bucket.readOwner(), owner);
  assert.equal(readPlainOwner(KEY, storage.objects), { format: 1, ...owner });
  for (const { text, hash } of VECTORS.files) {
    const { bytes, trailer } = await objects.segmented.readWhole({ hash, size: text.length });
    safety.equal({ text: bytes.toString(), trailer }, { text, trailer: sampleOf(Buffer.from(text)).trailer });
  }
  const plain = readPlainContents(KEY, storage.objects);
  safety.equal(
    plain.map(({ bytes, hash }) => ({ text: bytes.toString(), hash })),
    VECTORS.files,
  );

  const clusterId = KEY.toString('hex', 0, 16);
  const [name, segment] = [...readPlainLog(KEY, storage.objects, clusterId)][0]!;
  safety.equal(await bucket.log(clusterId).get(name), segment);
  assert.is(decodeSegment(name, segment).clusterId, clusterId);

  const [key, object] = [...storage.objects][1]!;
  const timeline = [...storage.objects.keys()].at(-1)!.split('/')[1]!;
  const quoted = [timeline, plain[0]!.hash, ...key.slice(0, -2).split('/'), object.toString('hex', 0, sealedSize(6))];
  const manual = read('docs/reference/formats.md');
  for (const value of [...quoted, ...Object.keys(plain[0]!.about)]) assert.ok(manual.includes(value), value);
});

test('the plain reader reads contents that end at and around the boundaries of segments and objects', async () => {
  for (const size of [0, 1, SEGMENT_SIZE, SEGMENT_SIZE + 1, 8 * MiB, 8 * MiB + 1]) {
    const sample = sampleOf(LARGE.bytes.subarray(0, size));
    const { storage, objects } = await holding(sample);
    safety.ok(readPlainContents(KEY, storage.objects)[0]!.bytes.equals(sample.bytes), `${size} bytes`);
    const objectsSize = [...storage.objects.values()].reduce((sum, { length }) => sum + length, 0);
    assert.is((await objects.confirm(sample.content)).objectsSize, objectsSize);
    assert.equal(await listAll(objects.list()), [{ ...sample.content, formats: 1, completeFormats: 1, objectsSize }]);
    await objects.readBack(sample.content);
  }
});

test('any range reads the bytes that were stored', async () => {
  const { objects } = await holding(LARGE);
  const boundary = fc.constantFrom(0, SEGMENT_SIZE, 8 * MiB, 16 * MiB, LARGE.content.size);
  const offset = fc.oneof(fc.integer({ min: -2, max: 2 }), fc.integer({ min: -200_000, max: 200_000 }));
  await fc.assert(
    fc.asyncProperty(boundary, offset, offset, async (near, ...offsets) => {
      const clamp = (by: number): number => Math.max(0, Math.min(LARGE.content.size, near + by));
      const [start, end] = offsets.map(clamp).sort((a, b) => a - b);
      return (await objects.segmented.read(LARGE.content, start!, end!)).equals(LARGE.bytes.subarray(start, end));
    }),
  );
});

test('any changed byte, and any changed length, is damage', async () => {
  const sample = sampleOf(noise(300));
  const { storage, objects } = await holding(sample);
  const [key, intact] = [...storage.objects][0]!;
  const changes = [...intact.keys()].flatMap((at) => [
    Buffer.from(intact).fill(~intact[at]!, at, at + 1),
    intact.subarray(0, at),
  ]);
  for (const changed of [...changes, Buffer.concat([intact, Buffer.alloc(1)])]) {
    storage.objects.set(key, changed);
    await failsAs('damaged', objects.segmented.readWhole(sample.content));
  }
});

test("an object in the place of another, or of another group's, is damage", async () => {
  const { storage, bucket, objects } = await holding(LARGE);
  storage.objects.set(storage.keyOf(1), storage.objects.get(storage.keyOf(0))!);
  await failsAs('damaged', objects.segmented.read(LARGE.content, 8 * MiB, 8 * MiB + 1));
  await failsAs('damaged', objects.segmented.readBack(LARGE.content));

  const small = sampleOf(noise(10));
  storage.objects.clear();
  await objects.segmented.put(small.content, small);
  await bucket.group({ ...LAB, createdAtMs: LAB.createdAtMs + 1 }).segmented.put(small.content, small);
  const [ours, theirs] = storage.objects.keys();
  storage.objects.set(ours!, storage.objects.get(theirs!)!);
  await failsAs('damaged', objects.segmented.confirm(small.content));
});

test('the bucket shows no name, hash or content, and no nonce twice', async () => {
  const sample = sampleOf(Buffer.alloc(3 * SEGMENT_SIZE, 'planted '));
  const { storage, objects } = await holding(sample);
  const [key, first] = [...storage.objects][0]!;
  for (const secret of ['planted', 'secret plan', '"lab"', 'MTMF', sample.content.hash])
    safety.not.ok(key.includes(secret) || first.includes(secret), secret);

  await objects.segmented.put(sample.content, sample);
  const nonces = [first, storage.objects.get(key)!].flatMap((object) =>
    [0, 1, 2, 3].map((segment) => object.toString('hex', sealedSize(segment * SEGMENT_SIZE)).slice(0, 24)),
  );
  safety.is(new Set(nonces).size, 8);
});

test('a small content takes one request to store, to read and to prove', async () => {
  const sample = sampleOf(noise(MiB));
  const { storage, objects } = empty();
  await objects.segmented.put(sample.content, sample);
  await objects.segmented.readWhole(sample.content);
  await objects.segmented.confirm(sample.content);
  assert.equal(storage.log, ['PUT 0', 'GET 0', 'GET 0']);
});

test('the last object is not sent while another has failed, and the next upload sends only the rest', async () => {
  const { storage, objects } = empty();
  failAt(storage, { 'PUT 1': OUTAGE });
  await failsAs('unavailable', objects.segmented.put(LARGE.content, LARGE));
  safety.equal(storage.log.splice(0), ['LIST', 'PUT 0', 'PUT 1']);
  safety.equal(await completeness(objects), [false]);

  failAt(storage, {});
  storage.log.length = 0;
  await objects.segmented.put(LARGE.content, LARGE);
  assert.equal(storage.log.splice(0), ['LIST', 'PUT 1', 'PUT 2']);
  await objects.segmented.put(LARGE.content, { ...LARGE, isRepair: true });
  safety.equal(storage.log, ['PUT 0', 'PUT 1', 'PUT 2']);
});

test("wrong bytes, or another content's manifest, are never completed", async () => {
  const sample = sampleOf(noise(100));
  const other = sampleOf(noise(100, 'other'));
  const { storage, objects } = empty();
  await failsAs('source', objects.segmented.put(sample.content, { ...sample, read: other.read }));
  await failsAs('source', objects.segmented.put(sample.content, other));
  await failsAs('source', objects.segmented.put({ ...sample.content, size: 99 }, sample));
  safety.is(storage.objects.size, 0);
});

test('a wrong first object of a piece that spans two is replaced by the next upload', async () => {
  const sample = sampleOf(LARGE.bytes, 16 * MiB);
  const { storage, objects } = empty();
  await failsAs(
    'source',
    objects.segmented.put(sample.content, { ...sample, read: async (into) => void into.fill(0) }),
  );
  failAt(storage, { 'PUT 0': OUTAGE });
  await failsAs('unavailable', objects.segmented.put(sample.content, sample));
  failAt(storage, {});
  await objects.segmented.put(sample.content, sample);
  safety.ok(readPlainContents(KEY, storage.objects)[0]!.bytes.equals(sample.bytes));
});

test('proof fails for a missing or short object, but not for one that the listing omits', async () => {
  const { storage, objects } = await holding(LARGE);
  storage.omits = () => true;
  await objects.segmented.confirm(LARGE.content);
  storage.omits = () => false;

  const key = storage.keyOf(1);
  storage.objects.set(key, storage.objects.get(key)!.subarray(1));
  safety.equal(await completeness(objects), [false]);
  await failsAs('damaged', objects.segmented.confirm(LARGE.content));
  storage.objects.delete(key);
  await failsAs('missing', objects.segmented.confirm(LARGE.content));
});

test('an object that decrypts at the second attempt is not damaged', async () => {
  const sample = sampleOf(noise(10));
  const { storage, objects } = await holding(sample);
  const [key, intact] = [...storage.objects][0]!;
  storage.before = () => storage.objects.set(key, storage.log.length === 1 ? noise(intact.length) : intact);
  await objects.segmented.confirm(sample.content);
  assert.equal(storage.log, ['GET 0', 'GET 0']);
});

test('a deletion begins with the last object, and reports an unanswered request before other failures', async () => {
  const { storage, objects } = await holding(LARGE);
  const unanswered = new BucketError('unavailable', 'no response', { isUnanswered: true });
  storage.before = async (request) => {
    await nextTurn();
    if (request !== 'DELETE 2') throw request === 'DELETE 0' ? OUTAGE : unanswered;
  };
  safety.is(await failsAs('unavailable', objects.segmented.delete(LARGE.content)), unanswered);
  safety.equal(storage.log, ['DELETE 2', 'DELETE 0', 'DELETE 1']);

  failAt(storage, {});
  await objects.segmented.delete(LARGE.content);
  safety.is(storage.objects.size, 0);
});

test("listings skip others' objects, and find a group whose name is unknown", async () => {
  const sample = sampleOf(noise(10));
  const { storage, bucket, objects } = await holding(sample);
  const key = storage.keyOf(0);
  const strays = ['backups/config', `${objects.directory}/00/${'0'.repeat(96)}.0`, `${key}0`, `${key.slice(0, -1)}1`];
  for (const stray of strays) storage.objects.set(stray, noise(500));

  const [found, ...others] = await bucket.listGroups();
  assert.equal({ others, listed: await completeness(found!) }, { others: [], listed: [true] });
  assert.equal((await found!.trailer(sample.content)).group, LAB);
});

test('the owner is null only if the object is missing, and names a wrong key and a later format', async () => {
  const { storage, bucket } = empty();
  const owner = { fingerprint: 'f', token: 't' };
  assert.is(await bucket.readOwner(), null);
  await bucket.writeOwner(owner);
  safety.equal(readPlainOwner(KEY, storage.objects), { format: 2, ...owner }, 'earlier releases refuse it');
  await failsAs('store_key', new Bucket(storage, Buffer.alloc(32)).readOwner());
  storage.objects.set('owner', sealOwner(KEY, owner, 3));
  await failsAs('later_format', bucket.readOwner());
  failAt(storage, { 'GET owner': OUTAGE });
  await failsAs('unavailable', bucket.readOwner());
});

test.run();
