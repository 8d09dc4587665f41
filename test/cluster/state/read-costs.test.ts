// The rows that the listings of snapshots, of the Trash and of a directory's history read. random-trees.test.ts checks
// their results against reading everything.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { rowOfSnapshot } from '../../../cluster/node/server/snapshot-rows.ts';
import { createState } from '../../../cluster/state/open.ts';
import { listActivity } from '../../../cluster/state/queries/activity-queries.ts';
import { history } from '../../../cluster/state/queries/version-queries.ts';
import { parentOf } from '../../../codec/group-path.ts';
import { RULES_VERSION } from '../../../codec/versions.ts';
import { groupDeletions, TrashLister } from '../../../daemon/folder/browse/trash.ts';
import { listDeleted, type RestoreTrackers } from '../../../daemon/folder/rewind/restore.ts';
import { TestFolder } from './folder.ts';
import { trackersOf } from './group-trackers.ts';
import { Meter } from './meter.ts';
import { ok, StateWorld } from './world.ts';

const test = suite('cluster/state read costs');
const G = { group_id: 'g' };

function setUp() {
  const meter = new Meter();
  const world = new StateWorld();
  world.state = createState(meter);
  world.runCluster('upgrade', { version: RULES_VERSION });
  world.people('ann', 'bob').group('g', 'ann', 'bob');
  const ann = new TestFolder(world, 'ann');
  const publish = (paths: string[]) => ann.commit(paths.map((path) => ann.putAsPulled(path)));
  return { meter, world, ann, bob: new TestFolder(world, 'bob'), publish };
}

const numbered = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, i) => prefix + i);

test("a snapshot's files are read once, and later only those that have changed", async () => {
  const { meter, world, ann, bob, publish } = setUp();
  const paths = numbered('f', 200);
  publish(paths);
  bob.commit([], { hold: paths });
  ok(world.run('ann', 'create_snapshot', { ...G, name: 'one' }));
  const describe = async () => {
    const before = meter.rows;
    const row = await rowOfSnapshot(() => world.state, world.state.groups.get('g')!.tree!.snapshots[0]!);
    return { row, rows: meter.rows - before };
  };
  const { row } = await describe();
  assert.equal({ files: row.files, copies: row.copies }, { files: 200, copies: 2 });
  assert.equal(await describe(), { row, rows: 0 });

  ann.commit([ann.put('f0', 'edited'), ann.put('new')]);
  const edited = await describe();
  assert.equal(edited.row, row);
  assert.ok(edited.rows < 20, `${edited.rows} rows`);

  bob.commit([], { release: ['f1'] });
  assert.equal((await describe()).row, { ...row, copies: 1 });
  ann.commit([], { release: ['f0'] });
  ok(world.run('bob', 'leave_group', G));
  world.finishJobs();
  assert.equal((await describe()).row, { ...row, copies: 0, unavailable: 1 });
});

test("a small directory's history reads its own events, also those under its former name", () => {
  const { meter, world, ann, publish } = setUp();
  publish(['old/a']);
  publish(numbered('old-other/f', 200));
  ann.commit([ann.move('old', 'new')]);
  publish(numbered('new2/f', 200));
  const actor = world.actor('ann');

  const activityRows = meter.rowsOf(() => {
    const query = { ...G, directory: 'new', user_id: null, before: null, after: null };
    const { rows, next } = listActivity(world.state, actor, query);
    assert.equal({ names: rows.map((row) => row.file_name), next }, { names: ['new', 'old∕a'], next: null });
  });
  const historyRows = meter.rowsOf(() => {
    const query = { ...G, file_name: null, within: 'old', limit: 1 };
    const first = history(world.state, actor, { ...query, after: '0.0' });
    const second = history(world.state, actor, { ...query, after: first.next });
    assert.equal(
      [...first.events, ...second.events].map(({ type }) => type),
      ['published', 'removed'],
    );
  });
  assert.ok(activityRows < 80 && historyRows < 20, `${activityRows} and ${historyRows} rows`);
});

test('the Trash reads as many pages as its newest rows need, and one while nothing changes', async () => {
  const { world, ann, publish } = setUp();
  // Long names make the pages short.
  const name = 'n'.repeat(240);
  const deletions = [numbered(`a/${name}/${name}`, 150), numbered(`b/${name}/${name}`, 150), ['c', 'd']];
  const trackers = trackersOf(world, 'ann');
  for (const paths of deletions) {
    publish(paths);
    ann.pull();
    // A directory's deletion may take several commits.
    for (const half of [paths.slice(0, 1), paths.slice(1)]) {
      world.at += 30_000;
      ann.commit(half.map((path) => ({ op: 'remove', path, expect: ann.tree.get(path)!.revision })));
    }
    for (const directory of new Set([parentOf(paths[0]!), parentOf(parentOf(paths[0]!))]))
      if (ann.at(directory)) ann.commit([ann.remove(directory)]);
    world.at += 120_000;
  }
  const all = groupDeletions(await listDeleted(trackers, ''));
  assert.equal(
    all.map(({ path, files }) => `${path} ${files}`),
    ['d 1', 'c 1', 'b 150', 'a 150'],
  );

  const lister = new TrashLister();
  const list = async (limit: number, source: Pick<RestoreTrackers, 'deleted'> = trackers) => {
    let pages = 0;
    const deleted: RestoreTrackers['deleted'] = (...request) => {
      pages++;
      return source.deleted(...request);
    };
    const { rows, total } = await lister.list({ deleted }, { limit, isTotalPartial: true });
    return { rows, hasMore: total > limit, pages };
  };
  assert.equal(await list(2), { rows: all.slice(0, 2), hasMore: true, pages: 1 });
  assert.equal(await lister.list(trackers, { limit: 2 }), { rows: all.slice(0, 2), total: 4 }, 'exact by default');
  assert.equal(await list(3), { rows: all.slice(0, 3), hasMore: true, pages: 2 });
  assert.equal(await list(4), { rows: all, hasMore: false, pages: 3 });
  assert.equal(await list(4), { rows: all, hasMore: false, pages: 1 });
  publish(['d']);
  assert.equal((await list(4)).rows, all.slice(1));
});

test("a directory's row is complete, although an older row is between its deletions", async () => {
  const { world, ann, publish } = setUp();
  const name = 'n'.repeat(240);
  const paths = numbered(`a/${name}/${name}`, 150);
  publish([...paths, 'a/last', 'other']);
  ann.pull();
  for (const removed of [paths, ['other'], ['a/last']]) {
    world.at += 10_000;
    ann.commit(removed.map((path) => ({ op: 'remove', path, expect: ann.tree.get(path)!.revision })));
  }
  for (const directory of [`a/${name}`, 'a']) if (ann.at(directory)) ann.commit([ann.remove(directory)]);

  const { rows } = await new TrashLister().list(trackersOf(world, 'ann'), { limit: 1, isTotalPartial: true });
  assert.equal({ path: rows[0]!.path, files: rows[0]!.files }, { path: 'a', files: 151 });
});

test('a poll of an unchanged Trash reads no row', async () => {
  const { world, ann, publish } = setUp();
  publish(['a', 'b']);
  ann.commit([ann.remove('a')]);
  const lister = new TrashLister();
  const poll = async () => {
    let readCount = 0;
    const deleted: RestoreTrackers['deleted'] = async (...request) => {
      const page = await trackersOf(world, 'ann').deleted(...request);
      readCount += page.files.length;
      return page;
    };
    const { total } = await lister.list({ deleted }, { limit: 9, isTotalPartial: true });
    return { total, readCount };
  };
  assert.equal(
    [await poll(), await poll()],
    [
      { total: 1, readCount: 1 },
      { total: 1, readCount: 0 },
    ],
  );
  ann.commit([ann.remove('b')]);
  assert.equal(await poll(), { total: 2, readCount: 2 });
});

test('a cached listing of the Trash has no purged row, and is refused to a former member', async () => {
  const { world, ann, publish } = setUp();
  publish(['file', 'stays']);
  ann.commit([ann.link('link', 'file')]);
  ann.commit(['file', 'link', 'stays'].map((path) => ann.remove(path)));
  const lister = new TrashLister();
  const listPaths = async (): Promise<string[]> => {
    const { rows } = await lister.list(trackersOf(world, 'bob'), { limit: 9, isTotalPartial: true });
    return rows.map(({ path }) => path);
  };
  assert.equal(await listPaths(), ['file', 'link', 'stays']);

  ok(world.run('ann', 'purge', { ...G, path: 'link', from: null }));
  assert.equal(await listPaths(), ['file', 'stays']);
  ok(world.run('ann', 'purge', { ...G, path: 'file', from: null }));
  assert.equal(await listPaths(), ['stays']);
  ok(world.run('bob', 'leave_group', G));
  assert.is(await listPaths().catch(({ code }) => code), 'NOT_MEMBER');
});

test.run();
