// Real data planes beside a bucket that is slow or dead. The clock is injected, and runs only while the bucket waits.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Bucket } from '../../../../daemon/bucket/objects/bucket.ts';
import { type Format, HEADED, SEGMENTED } from '../../../../daemon/bucket/objects/format.ts';
import type { GroupObjects } from '../../../../daemon/bucket/objects/group-objects.ts';
import { BucketReads } from '../../../../daemon/bucket/serve/bucket-reads.ts';
import type { WantedContent } from '../../../../daemon/network/flow/folder-ports.ts';
import { Reader } from '../../../../daemon/transfers/reader/reader.ts';
import { SliceCache } from '../../../../daemon/transfers/reader/slice-cache.ts';
import { failureOf } from '../../../harness/drive.ts';
import { withClock } from '../../../harness/mock-clock.ts';
import { DataPlaneWorld, GROUP, type TestDaemon } from '../../data-plane-world.ts';
import { LAB, MemoryStorage, MiB, noise, type Sample, sampleOf } from '../objects/contents.ts';

const test = suite('a slow bucket');
const CONTENT = noise(2 * MiB + 1);
/** What the drive allows a request by default. */
const DRIVE_TIMEOUT_MS = 6_000;
const STEP_MS = 100;
/** Enough turns of the event loop for a few frames to cross the loopback and back. */
const TURNS_PER_STEP = 4;

interface Scene {
  readonly store: TestDaemon;
  readonly bob: TestDaemon;
  readonly storage: MemoryStorage;
  readonly wanted: WantedContent;
  /** Resolves once this much time has passed on the injected clock. */
  wait(ms: number): Promise<void>;
}

/** Stores a sample in parts of a fine family. */
async function putParts({ headed }: GroupObjects, sample: Sample): Promise<void> {
  const place = { family: '0f'.repeat(16), isCoarse: false, salt: '01'.repeat(8), mayHaveParts: false };
  const hooks = { requireOwner: async () => {}, beforeHead: () => {}, onUnanswered: () => {} };
  await headed.putParts(sample.content, { ...sample, ...place, ...hooks, earlier: null });
}

function slowTest(title: string, body: (scene: Scene) => Promise<void>, format: Format = SEGMENTED): void {
  const run = async (elapse: (ms: number) => void): Promise<void> => {
    const world = new DataPlaneWorld();
    const store = await world.daemon('store');
    const bob = await world.daemon('bob');
    const storage = new MemoryStorage();
    const objects = new Bucket(storage, Buffer.alloc(32)).group(LAB);
    const sample = sampleOf(CONTENT, 65_536);
    await (format === SEGMENTED ? objects.segmented.put(sample.content, sample) : putParts(objects, sample));
    const wanted = store.sync('large', CONTENT);
    store.folder.contents.clear();
    const reads = new BucketReads();
    const ports = { attributes: () => null, onError: () => {} };
    Object.assign(store.folder, { findRemote: () => reads.copyOf(objects, { ...sample.content, format }, ports) });

    let waitingCount = 0;
    let isOver = false;
    const wait = async (ms: number): Promise<void> => {
      waitingCount++;
      await new Promise((resolve) => setTimeout(resolve, ms));
      waitingCount--;
    };
    const runClock = async (): Promise<void> => {
      while (!isOver) {
        if (waitingCount > 0) elapse(STEP_MS);
        for (let turn = 0; turn < TURNS_PER_STEP; turn++) await nextTurn();
      }
    };
    const clock = runClock();
    try {
      await body({ store, bob, storage, wanted, wait });
    } finally {
      await world.close();
      isOver = true;
      await clock;
    }
  };
  test(title, withClock(run));
}

/** Reads the content as the drive does. @returns 'success' or the error's code. */
async function read({ bob, wanted: { fileName, hash } }: Scene, first = 0, length = CONTENT.length) {
  const reader = new Reader(new SliceCache({ directory: bob.path('cache'), sizeBytesMax: 0, log: bob.fetching.log }));
  const access = { fetching: bob.fetching, paths: { listHolders: async () => [] } as never };
  const wait = { signal: new AbortController().signal, timeoutMs: DRIVE_TIMEOUT_MS };
  const range = { first, length };
  const reading = reader.readBytes(access, { groupId: GROUP, fileName, hash }, range, wait);
  return await failureOf(
    reading.then((bytes) => assert.ok(bytes.equals(CONTENT.subarray(first, first + length)))),
  ).finally(() => reader.close());
}

/** Returns how many of `count` copies a store confirms that needs `frameMs` for each frame. */
async function prove({ store, bob, wanted, wait }: Scene, count: number, frameMs: number): Promise<number> {
  const confirmRemote = (_groupId: string, claims: unknown[]) => wait(frameMs).then(() => claims.map(() => true));
  Object.assign(store.folder, { confirmRemote });
  const peer = { user_id: 'store', fingerprint: store.identity.fingerprint, address: store.address, complete: true };
  const holder = { peer, items: [], file_name: wanted.fileName, manifest_hash: Buffer.from(wanted.hash, 'hex') };
  const claims = Array.from({ length: count }, () => ({ hash: wanted.hash, path: null }));
  const answers = await bob.plane.requestProof(GROUP, holder, claims, new AbortController().signal);
  return answers.filter(Boolean).length;
}

for (const answerMs of [3_000, 6_000]) {
  slowTest(`a read outlasts a bucket that takes ${answerMs} ms for each answer`, async (scene) => {
    scene.storage.before = () => scene.wait(answerMs);
    assert.is(await read(scene), 'success');
  });
}

const partsTest = (title: string, body: (scene: Scene) => Promise<void>): void => slowTest(title, body, HEADED);

partsTest('a download of parts outlasts a bucket that takes 3000 ms for each answer', async (scene) => {
  scene.storage.before = () => scene.wait(3_000);
  await scene.bob.download('large').answer;
  assert.ok(scene.bob.read('large').equals(CONTENT));
});

partsTest('a read of 64 KiB requests only the head and its own part', async (scene) => {
  scene.storage.log.length = 0;
  assert.is(await read(scene, 0, 65_536), 'success');
  assert.is(scene.storage.log.length, 2);
});

partsTest('the parts of a long read are requested together', async (scene) => {
  let runningCount = 0;
  let batchCount = 0;
  scene.storage.before = async () => {
    if (runningCount++ === 0) batchCount++;
    await scene.wait(3_000);
    runningCount--;
  };
  assert.is(await read(scene), 'success');
  assert.is(batchCount, 2, 'the head, and then all parts');
});

slowTest('a read fails before a bucket that is silent for half a minute answers', async (scene) => {
  let isAnswered = false;
  scene.storage.before = () => scene.wait(30_000).then(() => (isAnswered = true));
  assert.equal({ outcome: await read(scene), isAnswered }, { outcome: 'NO_SEEDERS', isAnswered: false });
});

slowTest('a read outlasts a longer wait while bytes arrive from the bucket', async (scene) => {
  Object.assign(scene.storage, { receivedBytes: () => 100 * performance.now() });
  let requestCount = 0;
  // The first request opens the content.
  scene.storage.before = () => ++requestCount > 1 && scene.wait(25_000);
  assert.is(await read(scene), 'success');
});

slowTest('proof outlasts a slow bucket, and ends while its confirmations are fresh', async (scene) => {
  assert.is(await prove(scene, 300, 24_000), 200);
});

slowTest('proof from a bucket that stays silent ends without a confirmation', async (scene) => {
  assert.is(await prove(scene, 1, 60_000), 0);
});

test.run();
