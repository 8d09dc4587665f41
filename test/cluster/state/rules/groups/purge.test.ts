// Purging, and removing a directory.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { JOB_ROWS_PER_COMMAND } from '../../../../../cluster/state/base/limits.ts';
import type { Applied } from '../../../../../cluster/state/log/types.ts';
import { locateFile } from '../../../../../cluster/state/queries/locating.ts';
import { findEntry } from '../../../../../cluster/state/queries/path-queries.ts';
import { checkPurged } from '../../../../../cluster/state/queries/purge-plan.ts';
import { listDeleted } from '../../../../../cluster/state/queries/trash.ts';
import { previewPurge } from '../../../../../cluster/state/rules/groups/purge.ts';
import { scrubAll } from '../../../../../cluster/state/scrub.ts';
import { isMtError } from '../../../../../codec/errors.ts';
import { fileNameOfPath } from '../../../../../codec/group-path.ts';
import { hashOf, TestFolder } from '../../folder.ts';
import { RandomLog } from '../../random-log.ts';
import { eventsIn } from '../../rows.ts';
import { checkTree, rowsOf } from '../../tree-invariants.ts';
import { hashHex, ok, refused, StateWorld } from '../../world.ts';

const G = { group_id: 'g' };
const test = suite('cluster/state purge');

const resultOf = (applied: Applied) => (ok(applied).reply as { result: Record<string, never> }).result;
const isUnknown = (error: unknown) => isMtError(error, 'NO_SUCH_FILE', 'NO_SUCH_VERSION');

function team(rules?: number) {
  const world = StateWorld.ofToday(rules).people('ann', 'bob').group('g', 'ann', 'bob');
  const ann = new TestFolder(world, 'ann');
  const verdictOf = (path: string | null, text: string) =>
    checkPurged(world.state, world.actor('bob'), { ...G, items: [{ path, hash: hashOf(text) }] }).verdicts[0]!;
  return {
    world,
    ann,
    verdictOf,
    /** Each text becomes a version, and then the file is removed. */
    had(path: string, ...texts: string[]) {
      for (const text of texts) ann.commit([ann.put(path, text)]);
      ann.commit([ann.remove(path)]);
    },
    purge: (path: string, by = 'ann', from: string | null = null) => world.run(by, 'purge', { ...G, path, from }),
    preview: (path: string) => previewPurge(world.state, world.actor('ann'), { ...G, path, from: null }),
  };
}

test('a purged version cannot be listed or restored, and the history keeps its name', () => {
  const { world, ann, purge } = team();
  const file = { ...G, file_name: fileNameOfPath('a/keys') };
  ann.commit([ann.put('a/keys', 'one'), ann.put('a/other')]);
  const { revision } = world.state.groups.get('g')!.tree!;
  ann.commit([ann.put('a/keys', 'two')]);
  ann.commit([ann.remove('a/keys')]);
  const { epoch } = world.state.groups.get('g')!;
  assert.equal(resultOf(purge('a/keys')), { files: 1, versions: 2, next: null });
  checkTree(world.state);
  assert.ok(world.state.groups.get('g')!.epoch > epoch, 'its tickets end');
  const state = world.state;
  const bob = world.actor('bob');
  assert.throws(() => ann.copies('a/keys'), isUnknown);
  assert.throws(() => locateFile(state, bob, { ...file, manifest_hash: hashOf('one') }), isUnknown);
  assert.is(findEntry(state, bob, { ...G, path: 'a/keys', revision }).entry, null);
  assert.equal(listDeleted(state, bob, { ...G, path: '', from: null }).files, []);
  assert.not(world.run('ann', 'restore_file', { ...file, version: null }).reply.ok);
  world.run('ann', 'revert', { ...G, reverts: [{ path: 'a/keys', expect: 0, revision, from: null }] });
  assert.equal(ann.picture(), ['a/', 'a/other v1']);
  const { type, user, file: name } = eventsIn(state).at(-1)!;
  assert.equal([type, user, name], ['purged', 'ann', file.file_name]);
  assert.equal(resultOf(purge('a/keys')).versions, 0, 'it can be repeated');
});

test('only the owner purges, and only what was removed', () => {
  const { world, ann, had, purge } = team();
  had('d/keys', 'one');
  ann.commit([ann.put('d/stays')]);
  ok(world.run('ann', 'make_admin', { ...G, user_id: 'bob' }));
  refused(purge('d/keys', 'bob'), 'NOT_OWNER');
  refused(purge('d'), 'FILE_EXISTS');
  refused(purge('d/stays'), 'FILE_EXISTS');
  refused(purge('d/key'), 'NO_SUCH_FILE');
  assert.equal(ann.copies('d/keys'), ['v1:1']);
  const old = team(3);
  old.had('keys', 'one');
  refused(old.purge('keys'), 'PROTOCOL_VERSION');
});

test('the old name of a renamed directory is refused, and the error names the new one', () => {
  const { ann, had, purge } = team();
  had('d/keys', 'one');
  ann.commit([ann.move('d', 'e')]);
  refused(purge('d'), 'NO_SUCH_FILE');
  ann.commit([ann.remove('e')]);
  assert.match(JSON.stringify(purge('d').reply), /renamed to ..e/);
  assert.is(resultOf(purge('e')).files, 1);
});

test('a snapshot prevents it, also one that has the file under an earlier name', () => {
  const { world, ann, had, purge } = team();
  ann.commit([ann.put('draft', 'one'), ann.put('d/plain', 'two')]);
  ok(world.run('ann', 'create_snapshot', { ...G, name: 'march' }));
  ann.commit([ann.move('draft', 'final'), ann.remove('d/plain'), ann.remove('d')]);
  ann.commit([ann.remove('final')]);
  had('later', 'three');
  for (const path of ['final', 'd', 'd/plain']) refused(purge(path), 'SNAPSHOT_EXISTS');
  ok(purge('later'));
  ok(world.run('ann', 'remove_snapshot', { ...G, name: 'march' }));
  for (const path of ['final', 'd']) ok(purge(path));
  world.finishJobs();
  checkTree(world.state);
});

test('content that another path uses stays and is named, until that path is purged too', () => {
  const { ann, had, purge, preview, verdictOf } = team();
  ann.commit([ann.put('copy', 'two')]);
  had('backup', 'one');
  had('keys', 'one', 'two', 'three');
  assert.equal(preview('keys').kept, [
    { path: 'keys', used_by: 'backup', current: false },
    { path: 'keys', used_by: 'copy', current: true },
  ]);
  ok(purge('keys'));
  const purged = () => ['one', 'two', 'three'].filter((text) => verdictOf(null, text).purged);
  assert.equal([purged(), ann.copies('copy'), ann.copies('backup')], [['three'], ['v1:1'], ['v1:1']]);
  assert.equal(verdictOf('keys', 'two'), { purged: false, at_path: true, path_purged_at: 0 });
  ok(purge('backup'));
  assert.equal(purged(), ['one', 'three']);
});

test('a file that was renamed away keeps its past, and one that was renamed here is known under both names', () => {
  const { world, ann, purge, verdictOf } = team();
  ann.commit([ann.put('here', 'stays'), ann.put('before', 'secret')]);
  const { revision } = world.state.groups.get('g')!.tree!;
  ann.commit([ann.move('here', 'away')]);
  ann.commit([ann.move('before', 'here')]);
  ann.commit([ann.remove('here')]);
  ok(purge('here'));
  const then = (path: string) => findEntry(world.state, world.actor('bob'), { ...G, path, revision }).entry?.path;
  assert.equal([then('here'), then('before')], ['here', undefined]);
  assert.equal(
    { isSecretPurgedAtPath: verdictOf('before', 'secret').at_path, isOtherPurged: verdictOf('away', 'stays').purged },
    { isSecretPurgedAtPath: true, isOtherPurged: false },
  );
});

test('a purge covers the forgotten versions of the directory that had the name then', () => {
  const { world, ann, had, purge, verdictOf } = team();
  const later = <T>(step: () => T): number => {
    world.at += 1_000;
    step();
    return world.state.now;
  };
  const purgedAt = (path: string) => verdictOf(path, 'thinned').path_purged_at;
  for (const path of ['d/early', 'd/late', 'e/late']) had(path, path);
  const early = later(() => ok(purge('d/early')));
  ann.commit([ann.remove('e')]);
  later(() => ok(purge('e')));
  later(() => ann.commit([ann.move('d', 'e')]));
  assert.equal([purgedAt('d/early'), purgedAt('d/late')], [early, 0]);
  had('d/late', 'namesake');
  const namesake = later(() => ok(purge('d/late')));
  assert.equal([purgedAt('d/late'), verdictOf('d/late', 'namesake').path_purged_at], [0, namesake]);
  later(() => ok(purge('e/late')));
  assert.is(purgedAt('d/late'), namesake);
});

test('a purge is remembered after everything else has expired, and ends with the group', () => {
  const { world, ann, had, purge, verdictOf } = team();
  had('d/keys', 'one');
  ann.commit([ann.remove('d')]);
  ok(purge('d'));
  const purgedAt = world.state.now;
  ok(world.runCluster('set_limits', { groups_per_user: 9, files_per_user: 99, history_per_group: 1 }));
  world.passHours(40 * 24);
  world.restart();
  assert.is(rowsOf(world.state, world.state.groups.get('g')!).length, 0);
  assert.equal(verdictOf('d/keys', 'one'), { purged: true, at_path: true, path_purged_at: purgedAt });
  assert.equal(verdictOf('d/keys', 'thinned'), { purged: false, at_path: false, path_purged_at: purgedAt });
  assert.equal([ann.had('d/keys', 'one'), ann.had('d/keys', 'new')], [true, false]);
  ok(world.runCluster('remove_group', G));
  world.finishJobs();
  checkTree(world.state);
});

test('a content that is published at its path again is no longer purged', () => {
  const { had, purge, verdictOf } = team();
  had('keys', 'one', 'two');
  ok(purge('keys'));
  had('keys', 'one');
  assert.equal([verdictOf('keys', 'one').at_path, verdictOf('keys', 'two').at_path], [false, true]);
});

test('a large directory is removed and purged in bounded steps', () => {
  const { world, ann, purge } = team();
  const paths = Array.from({ length: JOB_ROWS_PER_COMMAND }, (_, index) => `big/${index % 7}/.${index}`);
  const step = ann.put('x');
  for (const half of [paths.slice(0, 250), paths.slice(250)]) ann.commit(half.map((path) => ({ ...step!, path })));
  ann.commit([ann.link('big/link', '0'), ann.mkdir('big/empty'), ann.put('big2', 'other')]);
  const removed = [];
  do removed.push(resultOf(world.run('ann', 'remove_directory', { ...G, path: 'big' })));
  while (!removed.at(-1)!.done);
  assert.equal(ann.picture(), ['big2 v1']);
  const purged = [];
  do purged.push(resultOf(purge('big', 'ann', purged.at(-1)?.next)));
  while (purged.at(-1)!.next !== null);
  const sum = (steps: Record<string, number>[], field: string) => steps.reduce((all, one) => all + one[field]!, 0);
  assert.equal([sum(removed, 'files'), sum(purged, 'files'), sum(purged, 'versions')], [500, 501, 500]);
  assert.ok(removed.length > 1 && purged.length > 1);
  assert.is(world.state.totals.versions, 0);
  checkTree(world.state);
});

test("a directory with another member's file or lock is not removed, not even in part", () => {
  const { world, ann } = team();
  const bob = new TestFolder(world, 'bob');
  bob.commit([bob.put('d/a'), bob.put('own/a')]);
  ann.commit([ann.put('d/e/z')]);
  const remove = (by: string, path: string) => world.run(by, 'remove_directory', { ...G, path });
  const picture = ann.picture();
  refused(remove('bob', 'd'), 'FORBIDDEN');
  refused(remove('bob', 'd/a'), 'NO_SUCH_FILE');
  ok(world.run('bob', 'lock', { ...G, path: 'd/a', life_ms: 900_000, automatic: false }));
  refused(remove('ann', 'd'), 'LOCKED');
  ok(world.run('ann', 'change_role', { ...G, user_id: 'bob', role: 'reader' }));
  refused(remove('bob', 'own'), 'FORBIDDEN');
  assert.equal(ann.picture(), picture);
  ok(remove('ann', 'own'));
});

test('the rows that remember purges count against the limit of the history', () => {
  const { world, had, purge } = team();
  had('a', '1', '2', '3');
  had('b', '4');
  ok(purge('a'));
  ok(world.runCluster('set_limits', { groups_per_user: 9, files_per_user: 99, history_per_group: 1 }));
  refused(purge('b'), 'FORBIDDEN');
});

test('after any history, a purge takes every version of the path and changes no other row', () => {
  let purgedCount = 0;
  for (let seed = 1; seed <= 8; seed++) {
    const log = new RandomLog(seed, StateWorld.ofToday());
    const { world, random } = log;
    for (let step = 0; step < 150; step++) {
      log.step();
      const group = world.state.groups.get('g');
      if (step % 5 > 0 || !group?.tree) continue;
      world.finishJobs();
      const { path = 'a', kind } = random.pick(rowsOf(world.state, group)) ?? {};
      if (kind === 'directory') world.run(group.owner.id, 'remove_directory', { ...G, path });
      const rows = () => rowsOf(world.state, group).map((one) => [`${one.path}/`, one.kind, one.retired, one.revision]);
      const before = rows();
      if (!world.run(group.owner.id, 'purge', { ...G, path, from: null }).reply.ok) continue;
      const others = before.filter(([at, , retired]) => retired === 0 || !`${at}`.startsWith(`${path}/`));
      assert.equal(rows(), others, `seed ${seed}: ${path}`);
      purgedCount += before.length - others.length;
      checkTree(world.state);
    }
    const hash = hashHex(world.state);
    world.restart();
    scrubAll(world.state);
    assert.is(hashHex(world.state), hash);
  }
  assert.ok(purgedCount > 20, `${purgedCount} versions`);
});

for (const rules of [4, 5])
  test(`only rules 5 remember that a path below a purged content may be its file (${rules})`, () => {
    const { world, had, purge, verdictOf } = team(rules);
    had('d/item', 'whole');
    ok(purge('d/item'));
    const items = ['d/item/a', 'd/item/sub/a', 'd/other/a'].map((path) => ({ path, hash: hashOf('part') }));
    const { verdicts } = checkPurged(world.state, world.actor('bob'), { ...G, items, by_mark: true });
    assert.equal(
      verdicts.map(({ in_bundle }) => in_bundle === true),
      [rules === 5, rules === 5, false],
    );
    assert.not('in_bundle' in verdictOf('d/item/a', 'part'), 'a daemon of 0.4.0 would refuse the field');
  });

test.run();
