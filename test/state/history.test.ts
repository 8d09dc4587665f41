// How long a group's history lasts under rules 4: 30 days, whatever happens elsewhere, unless the group exceeds its own quota.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { burstsOf, describeBurst } from '../../cli/render/bursts.ts';
import { historyBytesOf } from '../../cluster/state/expiry.ts';
import { NAMED_FETCHES_MAX } from '../../cluster/state/limits.ts';
import { resolveMoment } from '../../cluster/state/timeline-queries.ts';
import { listDevices } from '../../cluster/state/tree-queries.ts';
import { history } from '../../cluster/state/version-queries.ts';
import { HISTORY_LATEST_EVENTS, HISTORY_START } from '../../codec/file-reads.ts';
import { BATCH_ITEMS_MAX } from '../../codec/tree-rpc.ts';
import { hashOf, manifestOf, TestFolder } from './folder.ts';
import { rewindIn } from './group-trackers.ts';
import { eventsIn, retiredOf } from './rows.ts';
import { checkTree } from './tree-invariants.ts';
import { ok, World } from './world.ts';

const G = { group_id: 'g' };
const DAY_HOURS = 24;
const test = suite('cluster/state history');

function setUp(limits = {}) {
  const world = World.ofToday().people('alice').group('g', 'alice').group('other', 'alice');
  ok(world.runCluster('set_limits', { groups_per_user: 10, files_per_user: 100_000, ...limits }));
  const [alice, other] = [new TestFolder(world, 'alice'), new TestFolder(world, 'alice', 'other')];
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
  assert.equal([since(), eventsIn(world.state).length], [null, 3]);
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
  assert.equal([since(), eventsIn(world.state).length], [null, 100]);
  assert.is(await rewindTo(first), '50 restored, 0 unavailable');
});

test('beyond its quota, a group loses its oldest history first, and keeps deleted files up to half of it', async () => {
  const quota = 1 << 17;
  const { world, alice, since, rewindTo } = setUp({ history_per_group: quota });
  const group = () => world.state.groups.get('g')!;
  const trash = () => retiredOf(world.state).filter(({ removed }) => removed).length;
  const saveAndRemove = (count: number, prefix: string) => {
    save(alice, count, 'deleted', prefix);
    alice.commit(Array.from({ length: count }, (_, i) => alice.remove(`${prefix}${i}`)));
    world.finishJobs();
  };
  saveAndRemove(20, 'deleted ');
  const revisions = Array.from({ length: 20 }, (_, round) => {
    world.passHours(1);
    return save(alice, 20, `round ${round}`);
  });
  world.finishJobs();
  assert.ok(historyBytesOf(group()) <= quota && historyBytesOf(group()) > quota / 2);
  assert.ok(since()! < world.at - 3_600_000);
  assert.is(trash(), 20);
  assert.is(await rewindTo(revisions[0]!), `r${revisions[0]} is before the retained history of g`);
  assert.is(await rewindTo(revisions[18]!), '20 restored, 0 unavailable');

  for (let round = 0; round < 20; round++) saveAndRemove(20, `round ${round} `);
  assert.ok(historyBytesOf(group()) <= quota && trash() > 20 && trash() < 400, `${trash()} deleted files`);
  checkTree(world.state);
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
