// Fetchers pass on what they have verified, between real data planes.
import { randomBytes } from 'node:crypto';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { BATCHES_PER_CONNECTION_MAX } from '../../../../codec/tracker/batch.ts';
import { manifestOf } from '../../../harness/files.ts';
import { safety } from '../../../harness/safety.ts';
import { until } from '../../../harness/until.ts';
import { DataPlaneWorld, GROUP, type TestDaemon } from '../../data-plane-world.ts';
import { fetchStaged } from './faulty-sources.ts';

interface Scene {
  world: DataPlaneWorld;
  ann: TestDaemon;
  first: TestDaemon;
  second: TestDaemon;
}

const FILE_BYTES = 50_000;
const test = suite<Scene>('passing on');
test.before.each(async (scene) => {
  scene.world = new DataPlaneWorld();
  scene.world.givesHints = true;
  for (const user of ['ann', 'first', 'second'] as const) scene[user] = await scene.world.daemon(user);
});
test.after.each(({ world }) => world.close());

const sent = (daemon: TestDaemon) => daemon.plane.rates().bytesUploaded;

function publish(daemon: TestDaemon, count: number) {
  const contents = Array.from({ length: count }, () => randomBytes(FILE_BYTES));
  return { contents, items: contents.map((content, index) => daemon.sync(`f${index}`, content)) };
}

test('a holder sends small files once to four fetchers that want them in different orders', async (scene) => {
  const { world, ann, first, second } = scene;
  const fetchers = [first, second, await world.daemon('third'), await world.daemon('fourth')];
  const { contents, items } = publish(ann, 20);
  ann.plane.limits({ up: 2_000_000, down: null });

  const results = await Promise.all(fetchers.map((daemon, at) => daemon.batch(at % 2 ? items.toReversed() : items)));

  for (const { got } of results) safety.ok(contents.every((content, at) => got.get(`f${at}`)!.bytes.equals(content)));
  assert.ok(sent(ann) < 1.3 * 20 * FILE_BYTES, `${sent(ann)} bytes`);
});

test('a follower of a large file waits while its parent installs it, and leaves the holder alone', async (scene) => {
  const { ann, first, second } = scene;
  const content = randomBytes(1_500_000);
  const item = ann.sync('large', content);
  await fetchStaged(first, item);

  const following = fetchStaged(second, item);
  await until('the follower has reached its parent', () => second.log.some((line) => line.includes('"first"')));
  first.folder.put('large', content, manifestOf(content));

  safety.ok((await following).equals(content));
  assert.equal({ ann: sent(ann), first: sent(first) }, { ann: content.length, first: content.length });
});

test('a batch that is queued behind other batches does not blame its parent', async ({ ann, first, second }) => {
  const { items } = publish(ann, BATCHES_PER_CONNECTION_MAX + 1);
  await first.batch(items);
  const { preferences } = second.fetching.dialler.peers;
  const bytesPerS = FILE_BYTES;
  // A probe has confirmed this speed, so only a batch without progress would probe again.
  preferences.noteConfirmed(first.identity.fingerprint, bytesPerS / 100, performance.now());
  first.plane.limits({ up: bytesPerS, down: null });
  const sentBefore = sent(ann);

  await Promise.all(items.map((item) => second.batch([item])));

  assert.is(sent(ann), sentBefore);
});

test('a file that is only passed on is no copy, and gives no proof', async ({ ann, first, second }) => {
  const { items } = publish(ann, 1);
  await first.batch(items);
  await second.batch(items);

  assert.ok(sent(first) >= FILE_BYTES);
  const { copies } = first.fetching.ports;
  safety.is(copies.has({ groupId: GROUP, manifestHash: Buffer.from(items[0]!.hash, 'hex') }, 'peer'), false);
  safety.equal(await copies.confirm(GROUP, [{ hash: items[0]!.hash, path: null }]), [false]);
});

const FILE = { groupId: GROUP, fileName: 'f0' };
const STOPS: Record<string, (daemon: TestDaemon, requester: AbortController) => void> = {
  'its folder has paused': (_, requester) => requester.abort(),
  'a purge': ({ plane }) => plane.onPurged(GROUP),
  stop_share: ({ plane }) => plane.onShareStopped(FILE),
  'its removal': ({ plane }) => plane.onFileRemoved(FILE),
  'leaving the group': ({ plane }) => plane.onGroupLeft(GROUP),
  'a logout and a new login': ({ plane, user }) => {
    plane.onSession(null);
    plane.onSession(user);
  },
};
for (const [event, stop] of Object.entries(STOPS)) {
  test(`a file is not passed on after ${event}, and its follower gets it from the holder`, async (scene) => {
    const { ann, first, second } = scene;
    const { items } = publish(ann, 1);
    const requester = new AbortController();
    await first.batch(items, requester.signal);

    stop(first, requester);
    const { errors } = await second.batch(items);

    assert.equal(errors, {});
    safety.ok(sent(first) < 100, `${sent(first)} bytes`);
  });
}

test('a file that is being fetched for one group is not offered in another', async ({ ann, first }) => {
  const { items } = publish(ann, 1);
  await first.batch(items);

  const { incoming } = first.fetching.resources;
  assert.ok(incoming.find(GROUP, items[0]!.hash));
  safety.is(incoming.find('other', items[0]!.hash), null);
});

test('a batch that names its peer follows nobody else', async ({ ann, first, second }) => {
  const { items } = publish(ann, 1);
  await first.batch(items);

  const request = { groupId: GROUP, items, peer: 'ann', signal: new AbortController().signal, onContent: () => {} };
  const errors = await second.plane.fetchBatch(request);

  assert.equal({ errors: errors.size, sentByFirst: sent(first) }, { errors: 0, sentByFirst: 0 });
});

test.run();
