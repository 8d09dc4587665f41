// Counts the work of bulk operations whose cost could depend on something else than their input.
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { ok } from '../../cluster/state/world.ts';
import { manyFiles } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';
import { type Desk, scripted, scriptedWithStore } from './script.ts';
import { sh } from './shell.ts';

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

test(
  'folders that keep up with a stream of changes report once in each period',
  scriptedWithStore({ old: 'old' }, async ({ sim, ann, bob }, store) => {
    const firstIndex = sim.trackers.world.index;
    for (let index = 0; index < FILE_COUNT; index++) {
      ok(sim.trackers.world.run('owner', 'edit_tree', { group_id: 'g', path: `new-${index}`, to: null }));
      sim.trackers.onChanged();
      sim.nowMs += 50;
      await sim.drain();
    }
    await sim.rest();

    const reportsPerFolder = (sim.trackers.world.index - firstIndex - FILE_COUNT) / sim.computers.length;
    assert.ok(reportsPerFolder <= 8, `${reportsPerFolder} reports`);
    for (const desk of [ann, bob, store]) assert.is(Object.keys(desk.content()).length, FILE_COUNT + 1);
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
