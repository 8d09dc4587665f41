// Keepers of groups: who they are, which copies they may give up, and what they and the owners of files are told.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { KEEPER_QUOTA_FACTOR } from '../../../../cluster/state/base/limits.ts';
import { countCopies, listContents, listOnlyHere, overview } from '../../../../cluster/state/queries/copy-queries.ts';
import { locateFile } from '../../../../cluster/state/queries/locating.ts';
import type { PageParams } from '../../../../cluster/state/queries/queries.ts';
import { history } from '../../../../cluster/state/queries/version-queries.ts';
import { MtError } from '../../../../codec/errors.ts';
import { RULES_VERSION } from '../../../../codec/versions.ts';
import { ALL, contentOf, hashHex, ok, refused, restoreFrom, StateWorld, snapshotOf, told } from '../world.ts';

const G = { group_id: 'g' };
const F = { ...G, file_name: 'f' };
const test = suite('cluster/state keepers');

/** alice owns g, bob published f in it, kim and ken keep the group and have it. */
function team(version = RULES_VERSION): StateWorld {
  const world = new StateWorld().people('alice', 'bob', 'kim', 'ken').group('g', 'alice', 'bob', 'kim', 'ken');
  world.runCluster('upgrade', { version });
  ok(world.share('bob', 'g', 'f', 'one'));
  for (const keeper of ['kim', 'ken']) {
    ok(world.run(keeper, 'keep_group', G));
    ok(world.recordShare(keeper, 'g', 'f', 'one'));
  }
  return world;
}
const giveUp = (world: StateWorld, who: string, others: number, content = 'one') =>
  world.run(who, 'give_up_copy', { ...F, manifest_hash: contentOf(content).manifest_hash, others });
const contents = (world: StateWorld, who: string, page: typeof ALL & { file_names?: string[] } = ALL) =>
  listContents(world.state, world.actor(who), { ...G, ...page }).contents.map(
    (row) =>
      `${row.file_name} v${row.version} ${row.listed ? 'listed' : 'retired'} ${row.copies}/${row.keepers}/${row.keepers_online}${row.here ? ' here' : ''}`,
  );
function isKept(world: StateWorld): void {
  assert.is(hashHex(restoreFrom(snapshotOf(world.state))), hashHex(world.state));
}

test('a keeper stays registered after a logout, until unkeep_group or its removal', () => {
  const world = team();
  const keepers = () => world.state.keepers.items().map(({ daemon }) => daemon.user.id);
  assert.equal(told(ok(world.run('kim', 'keep_group', G))), [], 'again');
  refused(world.run('kim', 'keep_group', { group_id: 'other' }), 'NO_SUCH_GROUP');
  isKept(world);
  ok(world.run('ken', 'logout', {}));
  assert.equal(keepers(), ['ken', 'kim']);
  assert.equal(told(ok(world.run('kim', 'unkeep_group', G))), ['keeping_ended g kim']);
  assert.equal(told(ok(world.run('kim', 'unkeep_group', G))), []);
  assert.equal(keepers(), ['ken']);
  ok(world.run('alice', 'remove_member', { ...G, user_id: 'ken' }));
  assert.equal(keepers(), []);
  isKept(world);
});

test('of two keepers that give a copy up at once, the second is refused', () => {
  const world = team();
  ok(world.run('bob', 'keep_group', G));
  ok(giveUp(world, 'kim', 2));
  refused(giveUp(world, 'ken', 2), 'FORBIDDEN');
  assert.equal(told(ok(giveUp(world, 'kim', 2))), [], 'it has none any more');
  ok(giveUp(world, 'ken', 1));
  refused(giveUp(world, 'bob', 0), 'FORBIDDEN');
  assert.equal(contents(world, 'bob'), ['f v1 listed 0/0/0 here']);
});

test('since rules 5, a single share or a download is no copy that a keeper may rely on', () => {
  for (const version of [4, 5]) {
    const world = team(version);
    ok(world.recordShare('alice', 'g', 'f', 'one'));
    ok(giveUp(world, 'kim', 1));
    assert.is(giveUp(world, 'ken', 1).reply.ok, version === 4);
  }
});

test('a keeper cannot evict a copy while all other holders are offline', () => {
  const world = team();
  ok(world.run('bob', 'keep_group', G));
  for (const user of ['bob', 'ken']) ok(world.run(user, 'logout', {}));
  refused(giveUp(world, 'kim', 2), 'FORBIDDEN');
  ok(world.login('ken'));
  ok(giveUp(world, 'kim', 2));
});

test('a replaced or removed version is listed with its holders, and may be evicted without other copies', () => {
  const world = team();
  ok(world.replace('bob', 'g', 'f', 'two', 'one'));
  ok(world.share('alice', 'g', 'a', 'a'));
  assert.equal(contents(world, 'kim'), ['a v1 listed 1/0/0', 'f v1 retired 1/1/1 here', 'f v2 listed 1/0/0']);
  for (let after: string | null = null, i = 0; i < 3; i++) {
    const page = listContents(world.state, world.actor('kim'), { ...G, after, limit: 1 });
    assert.is(page.contents.length, 1);
    assert.is(page.contents[0]!.retired_at === null, page.contents[0]!.listed);
    after = page.next;
    if (i === 2) assert.equal(listContents(world.state, world.actor('kim'), { ...G, after, limit: 1 }).contents, []);
  }
  ok(world.recordShare('ken', 'g', 'f', 'two'));
  ok(world.recordShare('ken', 'g', 'f', 'one'));
  const events = history(world.state, world.actor('kim'), { ...G, file_name: 'f', ...ALL }).events;
  assert.equal(
    events.map(({ type, user_id, version }) => `${type} ${user_id} ${version}`).slice(-3),
    ['fetched ken 1', 'replaced bob 2', 'fetched ken 2'],
    'a copy that stays is not fetched again',
  );
  ok(world.run('alice', 'remove_file', F));
  assert.equal(contents(world, 'kim'), ['a v1 listed 1/0/0', 'f v1 retired 1/1/1 here', 'f v2 retired 2/1/1']);
  ok(giveUp(world, 'kim', 0));
  ok(giveUp(world, 'ken', 0));
  assert.equal(contents(world, 'kim'), ['a v1 listed 1/0/0', 'f v2 retired 2/1/1']);
  isKept(world);
});

test('a listing of named files has the same rows as the full listing, also in pages', () => {
  const world = team();
  ok(world.replace('bob', 'g', 'f', 'two', 'one'));
  for (const name of ['e', 'f1', 'g']) ok(world.share('alice', 'g', name, name));
  ok(world.recordShare('kim', 'g', 'g', 'g'));
  ok(world.run('alice', 'remove_file', { ...G, file_name: 'g' }));
  const all = ['e v1 listed 1/0/0', 'f v1 retired 1/1/1 here', 'f v2 listed 1/0/0', 'f1 v1 listed 1/0/0'];
  assert.equal(contents(world, 'kim'), [...all, 'g v1 retired 1/0/0 here']);
  const named = (file_names: string[]) => contents(world, 'kim', { ...ALL, file_names });
  assert.equal(named(['g', 'f', 'f', 'unknown']), [all[1], all[2], 'g v1 retired 1/0/0 here']);
  assert.equal(named([]), []);
  const pages: string[] = [];
  for (let after: string | null = null, i = 0; i === 0 || after !== null; i++) {
    const page: PageParams & { file_names: string[] } = { after, limit: 1, file_names: ['g', 'e', 'f'] };
    pages.push(...contents(world, 'kim', page));
    after = listContents(world.state, world.actor('kim'), { ...G, ...page }).next;
  }
  assert.equal(pages, [all[0], all[1], all[2], 'g v1 retired 1/0/0 here']);
});

test('a removed file is fetched by keepers, its publisher and the owner, and by nobody else', () => {
  const world = team();
  ok(world.createUser('carol'));
  ok(world.login('carol'));
  ok(world.run('carol', 'join_group', G));
  ok(world.run('alice', 'accept_request', { ...G, user_id: 'carol' }));
  ok(world.run('alice', 'remove_file', F));
  const { manifest_hash } = contentOf('one');
  for (const which of [{ version: 1 }, { manifest_hash }]) {
    const peersFor = (user: string) =>
      locateFile(world.state, world.actor(user), { ...F, ...which }).peers.map(({ user_id }) => user_id);
    assert.equal(peersFor('alice'), ['bob', 'ken', 'kim']);
    assert.equal(peersFor('bob'), ['ken', 'kim']);
    assert.equal(peersFor('kim'), ['bob', 'ken']);
    assert.throws(
      () => peersFor('carol'),
      (error: unknown) => error instanceof MtError && error.code === 'NO_SUCH_FILE',
    );
  }
  refused(world.recordShare('carol', 'g', 'f', 'one'), 'NO_SUCH_FILE');
  ok(world.beginDownload('alice', 'g', 'f', 'one'));
  ok(world.recordShare('alice', 'g', 'f', 'one'));
  assert.equal(contents(world, 'alice'), ['f v1 retired 3/2/2 here']);
});

test('a keeper has a higher limit of files than other users', () => {
  const world = team();
  world.runCluster('set_limits', { groups_per_user: 10, files_per_user: 1 });
  refused(world.share('bob', 'g', 'second'), 'FORBIDDEN');
  for (let i = 1; i < KEEPER_QUOTA_FACTOR; i++) ok(world.share('kim', 'g', `${i}`));
  refused(world.share('kim', 'g', 'too many'), 'FORBIDDEN');
});

test("the overview counts a user's only copies and pending requests", () => {
  const world = team();
  ok(world.share('bob', 'g', 'x'));
  ok(world.share('bob', 'g', 'y'));
  ok(world.beginDownload('kim', 'g', 'y'));
  const only = (user: string) => {
    const { files, ...numbers } = overview(world.state, world.actor(user), {});
    return { ...numbers, files: files.map(({ group_id, file_name }) => `${group_id}/${file_name}`) };
  };
  assert.equal(only('bob'), { only_here: 2, requests: 0, files: ['g/x', 'g/y'] });
  const page = listOnlyHere(world.state, world.actor('bob'), { after: 'g/x', limit: 1 });
  assert.equal(page, { files: [{ ...G, file_name: 'y' }], next: 'g/y' });
  ok(world.createUser('carol'));
  ok(world.login('carol'));
  ok(world.run('carol', 'join_group', G));
  assert.is(only('alice').requests, 1);
  assert.is(only('bob').requests, 0);
  const content = { ...F, manifest_hash: contentOf('one').manifest_hash };
  assert.equal(countCopies(world.state, world.actor('bob'), content), { copies: 2, keepers: 2, kept: 2 });
  // ken's copy is damaged: kim's is the only other one.
  const ken = world.actor('ken').session;
  const short = (session: string) => (session === ken ? 3 : null);
  assert.equal(countCopies(world.state, world.actor('bob'), content, short), { copies: 1, keepers: 2, kept: 1 });
  ok(giveUp(world, 'kim', 1));
  assert.is(overview(world.state, world.actor('bob'), {}, short, () => [content.file_name]).only_here, 3);
  assert.is(only('bob').only_here, 2);
});

test.run();
