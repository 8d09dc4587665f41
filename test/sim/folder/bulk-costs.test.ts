// Counts the work of bulk operations whose cost could depend on something else than their input.
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { TestFolder } from '../../cluster/state/folder.ts';
import { ok } from '../../cluster/state/world.ts';
import { manyFiles } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';
import { type Desk, scripted, scriptedWithStore } from './script.ts';
import { sh } from './shell.ts';
import type { Sim } from './sim.ts';

const test = suite('bulk costs');
const FILE_COUNT = 30;

test.after.each(() => mock.reset());

/** Calls `before` ahead of each call of a method of the desk's disk. @returns the calls' arguments. */
function spy(
  { computer }: Desk,
  name: 'openHandles' | 'unlink' | 'rename' | 'list' | 'stat',
  before = () => {},
): unknown[][] {
  const { disk } = computer.running!;
  const method = disk[name].bind(disk) as (...args: unknown[]) => never;
  const calls: unknown[][] = [];
  mock.method(disk, name, (...args: unknown[]) => {
    calls.push(args);
    before();
    return method(...args);
  });
  return calls;
}

test(
  'a purge uses the open handles for as long as it took to read them, and no longer',
  scripted(manyFiles('p', FILE_COUNT), async ({ sim, ann, bob }) => {
    sh(ann, 'rm p');
    await sim.rest();
    bob.computer.stepsPerSlice = 1;
    const readings = spy(bob, 'openHandles', () => (sim.nowMs += 100));
    spy(bob, 'unlink', () => (sim.nowMs += 10));

    assert.ok(sim.purges.purge('p'));
    await sim.rest();
    safety.equal(bob.archived(), []);
    assert.is(readings.length, FILE_COUNT / 10);
  }),
);

test(
  "the store follows a directory's rename with one rename",
  scriptedWithStore(manyFiles('p', FILE_COUNT), async ({ sim, ann }, store) => {
    const renames = spy(store, 'rename');
    sh(ann, 'mv p q');
    await sim.rest();
    assert.equal(
      renames.map((paths) => paths.slice(0, 2)),
      [['p', 'q']],
    );
    assert.equal(store.content(), ann.content());
  }),
);

for (const path of ['p/0', 'p/own']) {
  test(
    `the store's own change of ${path} stays at its path when the group renames the directory`,
    scriptedWithStore(manyFiles('p', 3), async ({ sim, ann }, store) => {
      store.write({ [path]: 'written at the store' });
      await sim.rest();
      sh(ann, 'mv p q');
      await sim.rest();
      assert.equal(store.content(), { ...ann.content(), p: '', [path]: 'written at the store' });
    }),
  );
}

test(
  'files that move one by one do not have both directories listed for each of them',
  scriptedWithStore(manyFiles('p', FILE_COUNT), async ({ sim, ann }, store) => {
    store.write({ 'p/own': 'written at the store' });
    await sim.rest();
    store.computer.stepsPerSlice = Number.POSITIVE_INFINITY;
    const listings = spy(store, 'list');
    sh(ann, 'mv p q');
    await sim.rest();
    assert.ok(listings.length < FILE_COUNT / 2, `${listings.length} listings`);
  }),
);

/** Makes directories in the group, one revision each. */
async function stream(sim: Sim, { count, apartMs }: { count: number; apartMs: number }): Promise<void> {
  for (let left = count; left > 0; left--) {
    const path = `new-${sim.trackers.world.index}`;
    ok(sim.trackers.world.run('owner', 'edit_tree', { group_id: 'g', path, to: null }));
    sim.trackers.onChanged();
    sim.nowMs += apartMs;
    await sim.drain();
  }
}

for (const apartMs of [50, 800]) {
  test(
    `a stream that goes on with a change every ${apartMs} ms takes one report for 32 changes, and one at its end`,
    scriptedWithStore({ old: 'old' }, async ({ sim, ann, bob }, store) => {
      await stream(sim, { count: 8, apartMs: 50 });
      const firstIndex = sim.trackers.world.index;
      await stream(sim, { count: 40, apartMs });
      sim.nowMs += 1_000;
      await sim.drain();

      assert.is(sim.trackers.world.index - firstIndex - 40, 2 * sim.computers.length);
      for (const desk of [ann, bob, store]) {
        assert.is(Object.keys(desk.content()).length, 49);
        assert.ok(desk.computer.engine!.view.isReported);
      }
    }),
  );
}

test(
  'a user who waits during a stream gets its last change and the report at once',
  scripted({ old: 'old' }, async ({ sim, bob }) => {
    await stream(sim, { count: 10, apartMs: 10 });
    assert.not.equal(Object.keys(bob.content()).length, 11);
    bob.computer.engine!.hurry();
    await sim.drain();
    assert.is(Object.keys(bob.content()).length, 11);
    assert.ok(bob.computer.engine!.view.isReported);
  }),
);

test(
  'a stream does not defer the release of a version that an edit has overwritten',
  scripted({ old: 'old' }, async ({ sim, ann }) => {
    await stream(sim, { count: 8, apartMs: 50 });
    ann.write({ old: 'edited' });
    await stream(sim, { count: 10, apartMs: 500 });
    safety.equal(new TestFolder(sim.trackers.world, 'ann').copies('old').at(-1), 'v1:1');
  }),
);

test(
  "a stream does not defer the report that a keeper's copy was changed",
  scriptedWithStore({ old: 'old' }, async ({ sim, ann, bob }, store) => {
    const copies = () => new TestFolder(sim.trackers.world, 'ann').copies('old');
    assert.equal(copies(), ['v1:3']);
    await stream(sim, { count: 8, apartMs: 50 });
    // The store would fetch the content again from them.
    for (const { computer } of [ann, bob]) computer.kill();
    store.write({ old: 'overwritten' });
    await stream(sim, { count: 8, apartMs: 500 });
    safety.equal(copies(), ['v1:2']);
  }),
);

test(
  'an eviction probes for the lock files of each file only right before it leaves',
  scripted(manyFiles('p', FILE_COUNT), async ({ bob }) => {
    bob.computer.stepsPerSlice = Number.POSITIVE_INFINITY;
    const stats = spy(bob, 'stat');
    await bob.configure({ selection: { only: [], skip: ['p'] } });
    assert.equal(bob.content(), {});
    assert.is(stats.filter(([path]) => path === 'p/.~lock.9#').length, 2);
  }),
);

test.run();
