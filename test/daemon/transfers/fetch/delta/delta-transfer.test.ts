// Deltas between real data planes: how they find shifted data, and how they are passed on.
import { randomBytes } from 'node:crypto';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { until } from '../../../../harness/until.ts';
import { DataPlaneWorld, type TestDaemon } from '../../../data-plane-world.ts';
import { fetchStaged } from '../faulty-sources.ts';

const PIECE = 65_536;
const test = suite<{ world: DataPlaneWorld; alice: TestDaemon; bob: TestDaemon }>('delta transfer');
test.before.each(async (context) => {
  const world = new DataPlaneWorld();
  Object.assign(context, { world, alice: await world.daemon('alice'), bob: await world.daemon('bob') });
});
test.after.each(({ world }) => world.close());

test('a delta finds the data between many large deletions', async ({ alice, bob }) => {
  const kept = Array.from({ length: 16 }, () => randomBytes(2 * PIECE));
  const basis = bob.sync('big', Buffer.concat(kept.flatMap((part) => [randomBytes(250_000), part]))).hash;
  const next = Buffer.concat(kept);
  assert.ok(next.equals(await fetchStaged(bob, { ...alice.sync('big', next), basis })));
  assert.is(bob.plane.rates().bytesDownloaded, 0);
});

test('a follower gets a delta from a daemon that is still patching', async ({ world, alice, bob }) => {
  world.givesHints = true;
  const carol = await world.daemon('carol');
  const old = randomBytes(32 * PIECE);
  const inserted = randomBytes(1_000_000);
  const next = Buffer.concat([inserted, old]);
  carol.sync('big', old);
  const basis = bob.sync('big', old).hash;
  const item = { ...alice.sync('big', next), basis };
  alice.plane.limits({ up: 700_000, down: null });

  const first = fetchStaged(bob, item).then((content) => {
    const passedOnBytes = bob.plane.rates().bytesUploaded;
    bob.sync('big', content);
    return passedOnBytes;
  });
  await until('bob is patching', () => bob.plane.rates().bytesDownloaded > 0);
  assert.ok(next.equals(await fetchStaged(carol, item)));

  assert.ok((await first) > 0, 'bob served nothing before he had finished');
  assert.ok(alice.plane.rates().bytesUploaded < 1.5 * inserted.length, 'alice sent the delta twice');
  assert.ok(carol.plane.rates().bytesDownloaded < 1.5 * inserted.length, 'carol fetched unchanged data');
});

test.run();
