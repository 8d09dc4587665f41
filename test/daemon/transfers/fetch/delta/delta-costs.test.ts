// What a delta costs between real data planes.
import { randomBytes } from 'node:crypto';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DataPlaneWorld, type TestDaemon } from '../../../data-plane-world.ts';
import { fetchStaged } from '../faulty-sources.ts';

const MB = 1_000_000;
const test = suite<{ world: DataPlaneWorld; alice: TestDaemon; bob: TestDaemon }>('costs of deltas');
test.before.each(async (context) => {
  const world = new DataPlaneWorld();
  Object.assign(context, { world, alice: await world.daemon('alice'), bob: await world.daemon('bob') });
});
test.after.each(({ world }) => world.close());

/** Returns a copy that is edited in `count` evenly spaced places. */
function edit(old: Buffer, { count = 1, inserted = 0, deleted = 0 }): Buffer {
  const step = old.length / (count + 1);
  const parts = [old.subarray(0, step)];
  for (let i = 1; i <= count; i++) parts.push(randomBytes(inserted), old.subarray(i * step + deleted, (i + 1) * step));
  return Buffer.concat(parts);
}

const RANDOM = randomBytes(16 * MB);
/** Its chunks begin with bytes that occur all over it, so a search of the whole basis does not find them. */
const table = () =>
  Buffer.from(
    Array.from({ length: 400_000 }, (_, row) => `${row % 977},ordered,paid,delivered,item,${row}\n`).join(''),
  );

const COSTS = [
  { name: 'twenty insertions of 50 KB', count: 20, inserted: 50_000, bytesMax: 1.5 * MB },
  { name: 'twenty insertions of 50 KB into text', old: table, count: 20, inserted: 50_000, bytesMax: 5 * MB },
  { name: 'twenty deletions of 200 KB', count: 20, deleted: 200_000, bytesMax: MB },
  { name: 'ten insertions of 400 KB', count: 10, inserted: 400_000, bytesMax: 5 * MB },
];

for (const { name, old: make, bytesMax, ...change } of COSTS) {
  test(`${name} cost less than ${bytesMax / MB} MB`, async ({ alice, bob }) => {
    const old = make?.() ?? RANDOM;
    const next = edit(old, change);
    const basis = bob.sync('big', old).hash;
    assert.ok(next.equals(await fetchStaged(bob, { ...alice.sync('big', next), basis })));
    const { bytesDownloaded } = bob.plane.rates();
    assert.ok(bytesDownloaded < bytesMax, `${bytesDownloaded} bytes were fetched`);
  });
}

test.run();
