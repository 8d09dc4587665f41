// The copies of retired computers count when their user is removed. test/sim/folder/operator.ts tries that at random.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { departureOf } from '../../../cluster/state/queries/computer-queries.ts';
import { lostFiles } from '../../../cluster/state/queries/losses.ts';
import { safety } from '../../harness/safety.ts';
import { hashOf, TestFolder } from './folder.ts';
import { checkTree } from './tree-invariants.ts';
import { ok, refused, StateWorld } from './world.ts';

const test = suite('cluster/state retired copies');
const G = { group_id: 'g' };
const BOB = { user_id: 'bob' };

/** Ann has version 1 of `video`. Only Bob has version 2, and only Cat has `notes`. */
function team(rules?: number) {
  const world = StateWorld.ofToday(rules).people('ann', 'bob', 'cat').group('g', 'ann', 'bob', 'cat');
  ok(world.run('ann', 'allow_edits', { ...G, everyone: true }));
  const [ann, bob, cat] = ['ann', 'bob', 'cat'].map((name) => new TestFolder(world, name));
  ann.commit([ann.put('video', 'first')]);
  bob.commit([bob.put('video', 'second')]);
  cat.commit([cat.put('notes')]);
  const lastCopies = (userId: string): string[] => {
    const { state } = world;
    const alone = lostFiles(state, departureOf(state.groups.get('g')!, state.users.get(userId)!));
    const paths = [...alone.files('')].map(({ path }) => path);
    assert.is(alone.count, paths.length);
    return paths;
  };
  return { world, ann, bob, cat, lastCopies };
}

test('the record outlasts a resumption, a login elsewhere, a download, a rename and a restart', () => {
  const { world, ann, lastCopies } = team();
  for (const user_id of ['bob', 'cat']) ok(world.runCluster('suspend_user', { user_id }));
  ok(world.runCluster('resume_user', BOB));
  ok(world.login('bob', 'his other computer'));
  ok(world.run('ann', 'begin_download', { ...G, file_name: 'video', manifest_hash: hashOf('second') }));
  ann.commit([ann.move('video', 'film')]);
  world.restart();
  safety.equal([lastCopies('bob'), lastCopies('cat')], [['film'], ['notes']]);
  refused(world.run('his other computer', 'leave_group', { ...G, last_copies: 0 }), 'VERSION_CONFLICT');
  ok(world.run('his other computer', 'leave_group', G));
  safety.equal(ann.picture(), ['film v3', 'notes v1']);
  checkTree(world.state);
});

test('a copy that becomes the last one after the retirement is named too', () => {
  const { world, cat, lastCopies } = team();
  cat.mode = 'receive';
  cat.commit([], { hold: ['second'] });
  ok(world.runCluster('suspend_user', BOB));
  assert.equal(lastCopies('bob'), []);
  cat.commit([], { release: ['second'] });
  safety.equal(lastCopies('bob'), ['video']);
});

test('the record ends when the copy is declared again, and with the membership', () => {
  const { world, ann, bob, lastCopies } = team();
  ann.mode = 'receive';
  bob.mode = 'receive';
  ann.commit([], { hold: ['notes'] });
  for (const user_id of ['bob', 'cat']) ok(world.runCluster('suspend_user', { user_id }));
  ok(world.runCluster('resume_user', BOB));
  ok(world.login('bob'));
  bob.commit([], { hold: ['second'] });
  bob.commit([], { release: ['second'] });
  ok(world.run('ann', 'remove_member', { ...G, user_id: 'cat' }));
  ann.commit([], { release: ['notes'] });
  assert.equal([lastCopies('bob'), lastCopies('cat')], [[], []]);
});

test('a retirement under rules 7 counts after the upgrade', () => {
  const { world, ann, lastCopies } = team(7);
  for (const user_id of ['bob', 'cat']) ok(world.runCluster('suspend_user', { user_id }));
  ok(world.runCluster('resume_user', BOB));
  assert.equal(lastCopies('bob'), []);
  ok(world.runCluster('upgrade', { version: 8 }));
  safety.equal(lastCopies('bob'), ['video']);
  ok(world.runCluster('remove_user', BOB));
  safety.equal([ann.picture(), lastCopies('cat')], [['notes v1', 'video v3'], ['notes']]);
  checkTree(world.state);
});

test.run();
