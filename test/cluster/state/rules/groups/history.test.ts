// How long a group's history lasts under rules 4: 30 days, whatever happens elsewhere, unless the group exceeds its own
// quota.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { burstsOf, describeBurst } from '../../../../../cli/render/bursts.ts';
import { NAMED_FETCHES_MAX } from '../../../../../cluster/state/base/limits.ts';
import type { State } from '../../../../../cluster/state/model/state.ts';
import { resolveMoment } from '../../../../../cluster/state/queries/timeline-queries.ts';
import { listDevices } from '../../../../../cluster/state/queries/tree-queries.ts';
import { history } from '../../../../../cluster/state/queries/version-queries.ts';
import { historyBytesOf } from '../../../../../cluster/state/tree/expiry.ts';
import { HISTORY_LATEST_EVENTS, HISTORY_START } from '../../../../../codec/tracker/file-reads.ts';
import { BATCH_ITEMS_MAX } from '../../../../../codec/tracker/tree-rpc.ts';
import { SEED } from '../../../../harness/seed.ts';
import { Prng } from '../../../../sim/cluster/prng.ts';
import { hashOf, manifestOf, TestFolder } from '../../folder.ts';
import { rewindIn } from '../../group-trackers.ts';
import { eventsIn, retiredOf } from '../../rows.ts';
import { checkTree } from '../../tree-invariants.ts';
import { ok, StateWorld } from '../../world.ts';

const G = { group_id: 'g' };
const DAY_HOURS = 24;
const test = suite('cluster/state history');

function setUp(limits = {}) {
  const world = StateWorld.ofToday().people('alice').group('g', 'alice').group('other', 'alice');
  ok(world.runCluster('set_limits', { groups_per_user: 10, files_per_user: 100_000, ...limits }));
  const alice = new TestFolder(world, 'alice');
  const other = new TestFolder(world, 'alice', 'other');
  const events = (after: string | null, group_id = 'g') =>
    history(world.state, world.actor('alice'), { group_id, file_name: null, after, limit: 1 });
  /** As `mt history`, `mt sync` and `mt rewind` are told. */
  const since = (group_id = 'g') => {
    const asAlice = [world.state, world.actor('alice')] as const;
    const { history_since } = events(null, group_id);
    assert.is(listDevices(...asAlice, { group_id }).history_since, history_since);
    assert.is(resolveMoment(...asAlice, { group_id, moment: { at: world.at } }).history_since, history_since);
    return history_since;
  };
  const rewindTo = (revision: number) =>
    rewindIn(world, 'alice', { to: { revision } }).then(
      ({ restored, unavailable }) => `${restored} restored, ${unavailable.length} unavailable`,
      (error) => error.message.replace(/, which.*/, ''),
    );
  return { world, alice, other, events, since, rewindTo };
}

/** Writes `count` files, or new versions of them. */
function save(folder: TestFolder, count: number, text: string, prefix = 'f'): number {
  let revision = 0;
  for (let first = 0; first < count; first += BATCH_ITEMS_MAX) {
    const names = Array.from({ length: Math.min(BATCH_ITEMS_MAX, count - first) }, (_, i) => `${prefix}${first + i}`);
    folder.pull();
    const steps = names.map((name) => folder.putAsPulled(name, `${text} ${name}`));
    ({ revision } = folder.commit(steps));
  }
  return revision;
}

test('it lasts 30 days, and then the time at which it begins is known', async () => {
  const { world, alice, since, rewindTo } = setUp();
  const first = save(alice, 1, 'first');
  world.passHours(1);
  const second = save(alice, 1, 'second');
  const replacedAt = world.at;
  world.passHours(30 * DAY_HOURS - 2);
  const third = save(alice, 1, 'third');
  assert.equal({ since: since(), events: eventsIn(world.state).length }, { since: null, events: 3 });
  assert.is((await rewindIn(world, 'alice', { to: { revision: first }, dry_run: true })).restored, 1);

  world.passHours(2 * DAY_HOURS);
  assert.equal([since(), eventsIn(world.state).map(({ log_index }) => log_index)], [replacedAt, [third]]);
  assert.is(await rewindTo(first), `r${first} is before the retained history of g`);
  assert.is(await rewindTo(second), '1 restored, 0 unavailable');
  checkTree(world.state);
});

test('a wall clock that jumps by a year ends nothing', async () => {
  const { world, alice, since, rewindTo } = setUp();
  const first = save(alice, 1, 'first');
  save(alice, 1, 'second');
  for (let jump = 0; jump < 3; jump++) {
    world.at += 365 * DAY_HOURS * 3_600_000;
    world.passHours(DAY_HOURS);
  }
  assert.equal([since(), await rewindTo(first)], [null, '1 restored, 0 unavailable']);
});

test('by age, a version ends only if no computer has it and no snapshot contains it', async () => {
  const { world, alice } = setUp();
  alice.commit([alice.put('pinned', 'pinned')]);
  ok(world.run('alice', 'create_snapshot', { ...G, name: 's' }));
  alice.commit([alice.put('held', 'held'), alice.put('released', 'released')]);
  alice.commit(['pinned', 'held', 'released'].map((name) => alice.put(name, `new ${name}`)));
  alice.commit([], { release: ['pinned', 'released'] });
  world.passHours(32 * DAY_HOURS);
  assert.equal(
    retiredOf(world.state).map(({ name }) => name),
    ['held', 'pinned'],
  );
  alice.commit([], { hold: ['pinned'] });
  await rewindIn(world, 'alice', { path: 'pinned', to: { snapshot: 's' } });
  assert.equal(alice.at('pinned')!.hash, hashOf('pinned'));
  checkTree(world.state);
});

test("no activity in another group shortens it, even by the same user and beyond that group's quota", async () => {
  const { world, alice, other, since, rewindTo } = setUp({ metadata_per_user: 1 << 17, history_per_group: 1 << 18 });
  const first = save(alice, 50, 'first');
  save(alice, 50, 'second');
  for (let round = 0; round < 8; round++) save(other, 100, `round ${round}`);
  world.finishJobs();
  assert.ok(since('other')! > 0);
  assert.equal({ since: since(), events: eventsIn(world.state).length }, { since: null, events: 100 });
  assert.is(await rewindTo(first), '50 restored, 0 unavailable');
});

test('beyond its quota, a group loses its oldest history first', async () => {
  const quota = 1 << 17;
  const { world, alice, since, rewindTo } = setUp({ history_per_group: quota });
  const revisions = Array.from({ length: 20 }, (_, round) => {
    world.passHours(1);
    return save(alice, 20, `round ${round}`);
  });
  world.finishJobs();
  const bytes = historyBytesOf(world.state.groups.get('g')!);
  assert.ok(bytes <= quota && bytes > quota / 2);
  assert.ok(since()! < world.at - 3_600_000);
  assert.is(await rewindTo(revisions[0]!), `r${revisions[0]} is before the retained history of g`);
  assert.is(await rewindTo(revisions[18]!), '20 restored, 0 unavailable');
  checkTree(world.state);
});

/** The rows of a history that no snapshot pins, by a key that a row keeps for life. */
function unpinnedHistoryOf(state: State): Map<string, { index: number; atMs: number }> {
  const group = state.groups.get('g')!;
  const rows = new Map<string, { index: number; atMs: number }>();
  for (const { dir, leaf, content, retired, retiredAt } of retiredOf(state)) {
    if (state.spans.isPinned(group, content.manifestHash)) continue;
    rows.set(`version ${dir.id}/${leaf} ${retired}`, { index: retired, atMs: retiredAt });
  }
  for (const { dir, name, ended, end_at } of state.spans.table.select(null, 'pinned = 0'))
    rows.set(`span ${dir}/${name} ${ended}`, { index: ended, atMs: end_at });
  for (const { log_index, position, at } of eventsIn(state))
    rows.set(`event ${log_index}.${position}`, { index: log_index, atMs: at });
  return rows;
}

test('whatever the quota drops is older than all that it keeps, and than the reported beginning', () => {
  for (let seed = SEED * 1_000; seed < SEED * 1_000 + Number(process.env.SEEDS ?? 2); seed++) {
    const random = new Prng(seed);
    const quota = 1 << 16;
    const { world, alice, since } = setUp({ history_per_group: quota });
    const group = world.state.groups.get('g')!;
    let hasSnapshot = false;
    let droppedCount = 0;
    for (let step = 0; step < 100; step++) {
      world.at += 1_000;
      alice.pull();
      const paths = [...new Set(Array.from({ length: random.int(1, 12) }, () => `f${random.int(1, 40)}`))];
      const listed = paths.filter((path) => alice.tree.has(path));
      const choice = random.int(0, 9);
      if (choice === 0) {
        ok(world.run('alice', hasSnapshot ? 'remove_snapshot' : 'create_snapshot', { ...G, name: 's' }));
        hasSnapshot = !hasSnapshot;
      } else if (choice < 4) alice.commit(listed.map((path) => alice.remove(path)));
      else alice.commit(paths.map((path) => alice.putAsPulled(path, `${step} ${path}`)));

      const before = unpinnedHistoryOf(world.state);
      world.finishJobs();
      const kept = unpinnedHistoryOf(world.state);
      const oldestKept = Math.min(...[...kept.values()].map(({ index }) => index));
      for (const [key, { index, atMs }] of before) {
        if (kept.has(key)) continue;
        droppedCount++;
        assert.ok(index < oldestKept, `seed ${seed}, step ${step}: ${key} went before a row of index ${oldestKept}`);
        assert.ok(atMs <= since()!, `seed ${seed}, step ${step}: ${key} is after the reported beginning`);
      }
      assert.ok(historyBytesOf(group) <= quota || kept.size === 0, `seed ${seed}, step ${step}: over the quota`);
    }
    assert.ok(droppedCount > 300, `seed ${seed} dropped ${droppedCount} rows`);
    checkTree(world.state);
  }
});

test('all events are kept, and a reader that names no start gets the latest', () => {
  const { world, alice, events } = setUp();
  const group = world.state.groups.get('g')!;
  const { revision } = alice.commit([alice.put('first')]);
  const event = { log_index: revision, at: world.at, type: 'published', user: 'alice', version: 1, hidden: false };
  for (let position = 1; position <= HISTORY_LATEST_EVENTS; position++)
    world.state.events.add(group, { ...event, position, file: `f${position}` });
  alice.commit([alice.put('last')]);
  assert.equal([events(HISTORY_START).events[0]!.file_name, events(null).events[0]!.file_name], ['first', 'f2']);
});

test('every fetch is counted, and a bounded number are named', () => {
  const { world, alice } = setUp();
  const texts = Array.from({ length: 400 }, (_, index) => `f${index}`);
  const step = alice.put('f');
  alice.commit(texts.map((path) => ({ ...step, path, manifest: manifestOf(path) })));
  const group = world.state.groups.get('g')!;
  const fetchedBy = (daemon: string) => {
    ok(world.login('alice', daemon));
    const after = `${world.index}.0`;
    new TestFolder(world, daemon).commit([], { hold: texts });
    const { events } = history(world.state, world.actor('alice'), { ...G, file_name: null, after, limit: 1_000 });
    return [events.length, ...burstsOf(events).map(describeBurst)];
  };
  assert.equal(fetchedBy('second'), [400, 'fetched 400 files']);
  group.counts.fetches = NAMED_FETCHES_MAX;
  assert.equal(fetchedBy('third'), [101, 'fetched 400 files']);
});

test.run();
