// The files that only leaving computers have: how they are named, and what the history says once they have left with a member.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { payloadOfCommit } from '../../cluster/state/log/commit-payload.ts';
import { listLastCopies } from '../../cluster/state/queries/computer-queries.ts';
import { history } from '../../cluster/state/queries/version-queries.ts';
import { TestFolder } from './folder.ts';
import { fingerprintOf, ok, World } from './world.ts';

const test = suite('cluster/state last copies');
const G = { group_id: 'g' };

/** Bob has two computers. */
function team(version = 5) {
  const world = World.ofToday(version);
  world.people('ann', 'bob', 'cat').group('g', 'ann', 'bob', 'cat');
  ok(world.login('bob', 'desk'));
  ok(world.run('ann', 'allow_edits', { ...G, everyone: true }));
  const [ann, bob, desk] = ['ann', 'bob', 'desk'].map((name) => new TestFolder(world, name));
  return { world, ann, bob, desk };
}

/** Read in pages of one file. */
function named(world: World, caller: string, computer: string | null): string[] {
  const leavers = { ...G, user_id: 'bob', fingerprint: computer && fingerprintOf(computer), limit: 1 };
  const paths: string[] = [];
  for (let after: string | null = null; ; ) {
    const { files, next } = listLastCopies(world.state, world.actor(caller), { ...leavers, after });
    paths.push(...files.map(({ path }) => path));
    if (next === null) return paths;
    after = next;
  }
}

function changesIn(world: World): string[] {
  const { events } = history(world.state, world.actor('ann'), { ...G, file_name: null, after: null, limit: 100 });
  const later = events.slice(events.findIndex(({ type }) => type === 'left') + 1);
  return later.map(({ type, user_id, file_name, version }) => `${user_id} ${type} ${file_name} v${version}`);
}

test("a member's last copies include those on two of the member's computers, and those whose other folder is missing", () => {
  const { world, ann, bob, desk } = team();
  bob.commit([bob.put('d/one'), bob.put('both'), bob.put('shared')]);
  desk.commit([], { hold: ['both'] });
  ann.commit([ann.put('hers')], { hold: ['shared'] });
  assert.equal(named(world, 'ann', null), ['both', 'd/one']);
  assert.equal([named(world, 'bob', 'bob'), named(world, 'bob', 'desk')], [['d/one'], []]);
  assert.throws(
    () => named(world, 'cat', null),
    (error: { code: string }) => error.code === 'NOT_OWNER',
  );
  const params = ann.params([]);
  ok(world.run('ann', 'commit', payloadOfCommit({ ...params, folder: { ...params.folder, state: 'missing' } })));
  assert.equal(named(world, 'bob', null), ['both', 'd/one', 'shared']);
});

test('since rules 5, what leaves with a member is lost and not deleted, and so is no old copy', () => {
  for (const version of [4, 5]) {
    const { world, ann, bob } = team(version);
    ann.commit([ann.put('edited', 'first')]);
    bob.commit([bob.put('edited', 'second'), bob.put('own')]);
    ok(world.run('ann', 'create_snapshot', { ...G, name: 's' }));
    ok(world.run('ann', 'remove_member', { ...G, user_id: 'bob' }));
    const lost = ['bob lost edited v2', 'bob restored edited v3', 'bob lost own v1'];
    assert.equal(changesIn(world), version === 5 ? lost : ['bob restored edited v3', 'ann removed own v1']);
    assert.equal([ann.had('edited', 'second'), ann.had('own', 'own')], Array(2).fill(version === 4));
    ann.commit([ann.put('edited', 'third'), ann.put('own')]);
    ann.commit([ann.remove('own')]);
    assert.equal([ann.had('edited', 'first'), ann.had('own', 'own')], [true, true]);
  }
});

test('it is no old copy either once the trackers have forgotten the version', () => {
  const { world, ann, bob } = team();
  const cat = new TestFolder(world, 'cat');
  cat.commit([cat.put('f', 'first')]);
  bob.commit([bob.put('f', 'second')]);
  for (const user_id of ['bob', 'cat']) ok(world.run('ann', 'remove_member', { ...G, user_id }));
  assert.equal([ann.picture(), ann.had('f', 'second'), ann.had('f', 'first')], [[], false, false]);
});

test.run();
