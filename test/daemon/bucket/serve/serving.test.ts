// A data plane that serves from a bucket in memory, to real receivers.
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hexOf } from '../../../../daemon/base/system/hex.ts';
import { Bucket } from '../../../../daemon/bucket/objects/bucket.ts';
import { SEGMENTED } from '../../../../daemon/bucket/objects/format.ts';
import type { LocatedContent } from '../../../../daemon/bucket/objects/group-objects.ts';
import { BucketError, isLoss } from '../../../../daemon/bucket/objects/storage.ts';
import { BucketReads } from '../../../../daemon/bucket/serve/bucket-reads.ts';
import { ReadCache } from '../../../../daemon/bucket/serve/read-cache.ts';
import type { WantedContent } from '../../../../daemon/network/flow/folder-ports.ts';
import { LocalCopies } from '../../../../daemon/storage/local-content/copies.ts';
import type { ContentKey, RemoteCopy } from '../../../../daemon/storage/local-content/holder.ts';
import { safety } from '../../../harness/safety.ts';
import { until } from '../../../harness/until.ts';
import { DataPlaneWorld, GROUP, type TestDaemon } from '../../data-plane-world.ts';
import { LAB, MemoryStorage, MiB, noise, sampleOf } from '../objects/contents.ts';

const test = suite('serving from a bucket');
const ATTRIBUTES = { modifiedAtMs: 1_700_000_000_000, isExecutable: true };
const LARGE = noise(8 * MiB + 70_000);

class Store {
  readonly storage = new MemoryStorage();
  readonly held = new Map<string, LocatedContent>();
  readonly errors: unknown[] = [];
  readonly #objects = new Bucket(this.storage, Buffer.alloc(32)).group(LAB);
  readonly #reads = new BucketReads();
  readonly #daemon: TestDaemon;

  constructor(daemon: TestDaemon) {
    this.#daemon = daemon;
    Object.assign(daemon.folder, { findRemote: ({ manifestHash }: ContentKey) => this.copyOf(hexOf(manifestHash)) });
  }

  /** Publishes a file that only the bucket has. */
  async add(name: string, bytes: Buffer): Promise<WantedContent> {
    const sample = sampleOf(bytes, 65_536);
    await this.#objects.segmented.put(sample.content, sample);
    const wanted = this.#daemon.sync(name, bytes);
    this.#daemon.folder.contents.clear();
    this.held.set(wanted.hash, { ...sample.content, format: SEGMENTED });
    this.storage.log.length = 0;
    return wanted;
  }

  copyOf(hash: string): RemoteCopy | null {
    const content = this.held.get(hash);
    const ports = { attributes: () => ATTRIBUTES, onError: (error: unknown) => void this.errors.push(error) };
    return content ? this.#reads.copyOf(this.#objects, content, ports) : null;
  }
}

function storeTest(name: string, body: (store: Store, bob: TestDaemon, world: DataPlaneWorld) => Promise<void>): void {
  test(name, async () => {
    const world = new DataPlaneWorld();
    try {
      await body(new Store(await world.daemon('store')), await world.daemon('bob'), world);
    } finally {
      await world.close();
    }
  });
}

function addSmallFiles(store: Store, count: number): Promise<WantedContent[]> {
  return Promise.all(Array.from({ length: count }, (_, index) => store.add(`f${index}`, noise(100, `f${index}`))));
}

storeTest('a large file to three members at once is read from the bucket once', async (store, bob, world) => {
  await store.add('large', LARGE);
  const members = [bob, await world.daemon('carol'), await world.daemon('dan')];
  await Promise.all(members.map((member) => member.download('large').answer));
  for (const member of members) safety.ok(member.read('large').equals(LARGE));
  assert.is(store.storage.log.length, 1 + 9, 'the trailer, and each MiB');
});

storeTest('a swarm reads ahead of consecutive reads, and not of a single one', async (store) => {
  const { hash } = await store.add('large', LARGE);
  const file = await store.copyOf(hash)!.open(() => assert.unreachable() as never);
  const requestsFor = async (position: number): Promise<number> => {
    store.storage.log.length = 0;
    const into = Buffer.alloc(20);
    assert.ok(await file.tryRead(into, position));
    safety.equal(into, LARGE.subarray(position, position + 20));
    return store.storage.log.length;
  };
  assert.equal([await requestsFor(7), await requestsFor(MiB), await requestsFor(2 * MiB - 10)], [1, 3, 3]);
});

test('little is read ahead while nothing has arrived', () => {
  const cache = new ReadCache(64 * MiB);
  const begun = [...'abcdefgh'].filter((key) => cache.readAhead({ key, size: MiB, load: () => new Promise(() => {}) }));
  assert.is(begun.length, 4);
  cache.clear();
});

storeTest('a small file takes one request, in a swarm and in a batch that reads ahead', async (store, bob) => {
  await store.add('one', noise(MiB));
  await bob.download('one').answer;
  assert.equal(store.storage.log, ['GET 0']);

  const items = await addSmallFiles(store, 100);
  store.storage.before = () => until('64 files are requested at once', () => store.storage.log.length >= 64);
  const { got } = await bob.batch(items);
  for (const { fileName } of items) safety.equal(got.get(fileName)?.bytes, noise(100, fileName));
  assert.equal(got.get('f0')!.attributes, ATTRIBUTES);
  assert.is(store.storage.log.length, 100);
});

storeTest('a batch omits a lost file, and does not try each file of an outage', async (store, bob) => {
  const items = await addSmallFiles(store, 200);
  store.storage.objects.delete(store.storage.keyOf(0));
  const { got, errors } = await bob.batch(items.slice(0, 3));
  assert.equal({ got: got.size, failed: Object.keys(errors) }, { got: 2, failed: ['f0'] });
  assert.ok(store.errors.length > 0 && store.errors.splice(0).every(isLoss));

  store.storage.log.length = 0;
  store.storage.before = () => Promise.reject(new BucketError('unavailable', 'down'));
  assert.is((await bob.batch(items.slice(3))).got.size, 0);
  assert.ok(store.storage.log.length < 197);
  safety.not.ok(store.errors.some(isLoss));
});

storeTest('a delta takes the changed bytes from the bucket', async (store, bob) => {
  const before = LARGE.subarray(0, 3 * MiB);
  const after = Buffer.concat([Buffer.from('inserted'), before]);
  const { hash: basis } = bob.sync('plan', before);
  const wanted = await store.add('plan', after);
  const destination = join(bob.path(''), 'plan');
  const { signal } = new AbortController();
  await bob.plane.fetchToStaging({ ...wanted, groupId: GROUP, basis, destination, signal });
  safety.ok(bob.read('plan').equals(after));
  assert.is(store.storage.log.length, 1 + 4);
});

storeTest('a download that met an outage finishes once the bucket is back', async (store, bob) => {
  await store.add('large', LARGE);
  store.storage.before = (request) =>
    request === 'GET 0' && store.errors.length === 0 && Promise.reject(new BucketError('unavailable', 'down'));
  const { answer } = bob.download('large');
  await until('the download has finished', () => Promise.race([answer, null]));
  safety.ok(bob.read('large').equals(LARGE));
  assert.ok(store.errors.length > 0);
});

storeTest('the readable pieces are served after the loss of the last object and its manifest', async (store, bob) => {
  await store.add('large', LARGE);
  store.storage.objects.delete(store.storage.keyOf(1));
  bob.download('large');
  await until('the first object has arrived', () => bob.row('large')?.bytes_done === 8 * MiB);
  assert.ok(store.errors.length > 0 && store.errors.every(isLoss));
});

storeTest('a swarm closes once its content is no longer held', async (store, bob) => {
  await store.add('large', LARGE);
  store.storage.before = () => store.storage.log.length > 2 && new Promise(() => {});
  bob.download('large');
  await until('a piece has arrived', () => bob.row('large')?.bytes_done);
  store.held.clear();
  await until('the source is gone', () => bob.log.some((line) => line.includes('NO_SUCH_SHARE')));
});

test('a remote copy is confirmed by its holder, unless it is withheld, and no lookup of files yields it', async () => {
  const copies = new LocalCopies([
    {
      find: () => [],
      findRemote: () => ({}) as RemoteCopy,
      confirmRemote: async (_, claims) => claims.map(({ hash }) => hash !== 'bb'),
    },
  ]);
  using _withheld = copies.withhold(GROUP, ['aa']);
  const claims = ['aa', 'bb', 'cc'].map((hash) => ({ hash, path: null }));
  safety.equal(await copies.confirm(GROUP, claims), [false, false, true]);
  safety.not.ok(copies.has({ groupId: GROUP, manifestHash: Buffer.alloc(32) }, 'peer'));
});

test('reading ahead stops at half of the budget, and a failed read is not cached', async () => {
  const cache = new ReadCache(8 * MiB);
  const loads: string[] = [];
  const block = (key: string) => ({
    key,
    size: MiB,
    load: async () => (loads.push(key) > 4 ? Promise.reject(new Error('down')) : { bytes: Buffer.from(key) }),
  });
  assert.equal(
    ['a', 'b', 'c', 'd'].map((key) => cache.readAhead(block(key))),
    [true, true, true, false],
  );
  await cache.get(block('a'));
  assert.ok(cache.readAhead(block('d')));
  for (const _ of [1, 2]) await Promise.resolve(cache.get(block('e'))).catch(() => {});
  assert.is(loads.join(''), 'abcdee');
});

test.run();
