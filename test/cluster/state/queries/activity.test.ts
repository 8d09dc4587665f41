// Home, History and the undo of one change, against the trackers' state.
import { mock } from 'node:test';
import Database, { type Statement } from 'better-sqlite3';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ActivityFeed, type FeedState, restoreWarningsOf } from '../../../../cli/render/activity-feed.ts';
import { describeBurst } from '../../../../cli/render/bursts.ts';
import { listActivity, listRecent } from '../../../../cluster/state/queries/activity-queries.ts';
import { browse } from '../../../../cluster/state/queries/browse-queries.ts';
import { planUndo } from '../../../../cluster/state/queries/undo-plan.ts';
import type { MtError } from '../../../../codec/errors.ts';
import type { Activity, ActivityQuery } from '../../../../codec/tracker/activity-rpc.ts';
import { searchGroups } from '../../../../daemon/folder/browse/search.ts';
import { undo } from '../../../../daemon/folder/rewind/undo.ts';
import { boundedRewind } from '../../../../daemon/gateway/http/rewinds.ts';
import { safety } from '../../../harness/safety.ts';
import { hashOf, TestFolder } from '../folder.ts';
import { trackersOf } from '../group-trackers.ts';
import { fingerprintOf, ok, StateWorld } from '../world.ts';

const G = { group_id: 'g' };
const ALL = { ...G, before: null, after: null, user_id: null, directory: '' };

const wordsOf = ({ lines }: FeedState): string[] =>
  lines.filter(({ type }) => type !== 'joined').map((line) => `${line.user_id} ${describeBurst(line, line.isCut)}`);

async function outcomeOf(work: () => unknown): Promise<string> {
  try {
    await work();
    return 'done';
  } catch (error) {
    return (error as MtError).code ?? String(error);
  }
}

function setUp() {
  const world = StateWorld.ofToday().people('ann', 'bob', 'eve').group('g', 'ann', 'bob');
  ok(world.run('ann', 'allow_edits', { ...G, everyone: true }));
  const ann = new TestFolder(world, 'ann');
  const page = (query: Partial<ActivityQuery> = {}, user = 'ann') =>
    listActivity(world.state, world.actor(user), { ...ALL, ...query });
  const feedOf = (query: Partial<ActivityQuery> = {}) =>
    new ActivityFeed(async (range) => page({ ...query, ...range }));
  const plan = ({ key, at }: Activity, user = 'ann') => planUndo(world.state, world.actor(user), { ...G, key, at });
  return {
    world,
    ann,
    bob: new TestFolder(world, 'bob'),
    page,
    feedOf,
    plan,
    /** Each is one commit of ann's: `put path text`, `mv from to` or `rm path`. @returns the newest row. */
    act: (...commands: string[]): Activity => {
      for (const [verb, path, other] of commands.map((command) => command.split(' ')))
        ann.commit([
          verb === 'put' ? ann.put(path!, other) : verb === 'mv' ? ann.move(path!, other!) : ann.remove(path!),
        ]);
      return page().rows[0]!;
    },
    lines: async (query: Partial<ActivityQuery> = {}) => wordsOf(await feedOf(query).refresh()),
    recent: (user = 'ann') => listRecent(world.state, world.actor(user)).rows,
    tryUndo: (row: Activity, user = 'ann') => outcomeOf(() => undo(trackersOf(world, user), plan(row, user))),
  };
}

function fill(folder: TestFolder, directory: string, count: number): void {
  for (let first = 0; first < count; first += 250) {
    const length = Math.min(250, count - first);
    folder.commit(Array.from({ length }, (_, at) => folder.putAsPulled(`${directory}/${first + at}`)));
  }
}

test('a rename is one row, and earlier rows lead to where the file is now', async () => {
  const { ann, act, lines, page } = setUp();
  act('put p/a', 'put p/deep/b', 'mv p/a p/c', 'mv p q');
  ann.commit([ann.remove('q/deep/b'), ann.put('other')]);
  const expected = ['ann published other', 'ann removed q/deep/b', 'ann renamed p to q', 'ann renamed p/a to p/c'];
  assert.equal((await lines()).slice(0, 4), expected);
  act('put q/deep/b unrelated');
  const paths = page().rows.map(({ present_path }) => present_path);
  assert.equal(paths.slice(1, 7), ['other', null, 'q', 'q/c', null, 'q/c']);
});

test('the filters follow a renamed directory, and see a file leave it', async () => {
  const { bob, act, lines } = setUp();
  act('put p/a', 'put qq/b', 'mv p q', 'mv q/a out');
  bob.commit([bob.put('q/his'), bob.put('top')]);
  const inQ = ['bob published q/his', 'ann renamed q/a to out', 'ann renamed p to q', 'ann published p/a'];
  assert.equal(await lines({ directory: 'q' }), inQ);
  assert.equal(await lines({ directory: 'q', user_id: 'bob' }), ['bob published q/his']);
});

test('Home has each file once, and an import does not hide another group', () => {
  const { world, act, recent } = setUp();
  act('put a 1', 'put a 2', 'mv a b');
  fill(new TestFolder(world.group('h', 'ann'), 'ann', 'h'), 'import', 60);
  assert.equal([recent().length, recent()[0]!.present_path, recent()[10]!.present_path], [11, 'import/59', 'b']);
  act('rm b');
  assert.equal([recent().length, recent()[0]!.type], [11, 'removed']);
});

test('a stranger, an applicant and a former member see nothing', async () => {
  const { world, act, page, plan, recent } = setUp();
  const row = act('put secret');
  const search = (user: string) =>
    searchGroups(async (params) => browse(world.state, world.actor(user), params), ['g', 'none'], 'secret');
  assert.equal({ recent: recent('bob').length, found: (await search('bob')).total }, { recent: 1, found: 1 });
  ok(world.run('eve', 'join_group', G));
  ok(world.run('ann', 'remove_member', { ...G, user_id: 'bob' }));
  for (const user of ['eve', 'bob']) {
    safety.equal([recent(user), await search(user)], [[], { entries: [], total: 0 }]);
    safety.is(await outcomeOf(() => page({}, user)), 'NOT_MEMBER');
    safety.is(await outcomeOf(() => plan(row, user)), 'NOT_MEMBER');
  }
});

test('a computer that was retired from a group sees nothing of it at Home', () => {
  const { world, act, bob, recent } = setUp();
  act('put secret');
  bob.commit([]);
  ok(world.run('ann', 'retire_computer', { ...G, user_id: 'bob', fingerprint: fingerprintOf('bob') }));
  safety.equal(recent('bob'), []);
});

test('a purged file is shown under none of its names, not even by an open page', async () => {
  const { world, ann, act, page, recent, feedOf, tryUndo, lines } = setUp();
  const purge = (path: string, from: string | null = null): void => {
    const { reply } = ok(world.run('ann', 'purge', { ...G, path, from }));
    const { next } = (reply as { result: { next: string | null } }).result;
    if (next !== null) purge(path, next);
  };
  assert.is(
    await tryUndo(act('put plain', 'rm plain', 'put p/secret-1', 'mv p/secret-1 p/secret-2', 'rm p/secret-2')),
    'done',
  );
  const removal = act('mv p/secret-2 p/secret-3', 'mv p q', 'rm q/secret-3');
  // Only the move of a large directory has events of its own.
  fill(ann, 'd', 200);
  act('mv d secret-4');
  ann.commit(Array.from({ length: 200 }, (_, at) => ann.remove(`secret-4/${at}`)));
  act('rm secret-4');
  const open = feedOf();
  assert.match(JSON.stringify(await open.refresh()), 'secret');
  purge('q/secret-3');
  purge('secret-4');
  safety.equal(JSON.stringify([page(), recent(), await open.refresh()]).match(/secret-\d/g), null);
  safety.equal(await lines({ directory: 'secret-4' }), []);
  safety.is(await tryUndo(removal), 'NO_SUCH_FILE');
  act('put q/secret-3 new');
  assert.equal((await lines()).slice(0, 2), ['ann published q/secret-3', 'ann deleted something for good']);
  assert.ok((await lines()).includes('ann removed plain'));
});

/** The last of `change` is undone after `later`. `files` is what the group has then. */
const UNDOS = [
  { change: 'put a 1', later: 'put b 2', outcome: 'done', files: { b: '2' } },
  { change: 'put a 1', later: 'put a 2', outcome: 'FILE_EXISTS', files: { a: '2' } },
  { change: 'put a 1', later: 'mv a b', outcome: 'FILE_EXISTS', files: { b: '1' } },
  { change: 'put a 1', later: 'rm a, put a 2', outcome: 'NO_SUCH_FILE', files: { a: '2' } },
  { change: 'put a 1, put a 2', later: 'put a 3', outcome: 'FILE_EXISTS', files: { a: '3' } },
  { change: 'put a 1, put a 2', later: 'mv a b, put a 3', outcome: 'done', files: { a: '3', b: '1' } },
  { change: 'put p/a 1, rm p/a', later: 'mv p q', outcome: 'done', files: { 'q/a': '1' } },
  { change: 'put p/a 1, rm p/a', later: 'rm p', outcome: 'done', files: { 'p/a': '1' } },
  { change: 'put p/a 1, rm p/a', later: 'rm p, put p 2', outcome: 'FILE_EXISTS', files: { p: '2' } },
  { change: 'put a 1, rm a', later: 'put a 2', outcome: 'FILE_EXISTS', files: { a: '2' } },
  { change: 'put a 1, mv a b', later: 'put b 2', outcome: 'done', files: { a: '2' } },
  { change: 'put a 1, mv a b', later: 'put a 2', outcome: 'FILE_EXISTS', files: { a: '2', b: '1' } },
  { change: 'put a 1, mv a b', later: 'mv b c', outcome: 'FILE_EXISTS', files: { c: '1' } },
  { change: 'put p/a 1, mv p/a a', later: 'mv p q', outcome: 'done', files: { 'q/a': '1' } },
  { change: 'put p/a 1, mv p/a a', later: 'put a 2', outcome: 'FILE_EXISTS', files: { a: '2' } },
  { change: 'put p/a 1, mv p x/q', later: 'put x/q/a 2', outcome: 'done', files: { 'p/a': '2' } },
  { change: 'put p/a 1, mv p q', later: 'put p/b 2', outcome: 'FILE_EXISTS', files: { 'p/b': '2', 'q/a': '1' } },
];
for (const { change, later, outcome, files } of UNDOS) {
  test(`the undo of "${change}" after "${later}": ${outcome}`, async () => {
    const { ann, act, tryUndo } = setUp();
    const row = act(...change.split(', '));
    act(...later.split(', '));
    safety.is(await tryUndo(row), outcome);
    for (const [path, text] of Object.entries(files)) safety.equal(ann.at(path)?.hash, hashOf(text));
    safety.is(ann.picture().filter((line) => !line.endsWith('/')).length, Object.keys(files).length);
  });
}

test('changes can be undone from the last to the first, and so can an undo', async () => {
  const { ann, act, tryUndo } = setUp();
  const rows = [act('put a 1', 'put a 2'), act('put a 3')];
  for (const row of rows.reverse()) assert.is(await tryUndo(row), 'done');
  assert.equal(ann.at('a')!.hash, hashOf('1'));
  assert.equal([await tryUndo(act()), ann.at('a')!.hash], ['done', hashOf('2')]);
});

test('the rename of a large directory is one row, which can be undone', async () => {
  const { ann, act, tryUndo, lines } = setUp();
  fill(ann, 'p', 250);
  assert.is(await tryUndo(act('mv p q')), 'done');
  assert.equal(await lines(), ['ann renamed q to p', 'ann renamed p to q', 'ann published 250 files in p/']);
});

test('an edit between the plan and the log wins', async () => {
  for (const change of ['put a 1', 'put a 1, put a 2', 'put a 1, rm a', 'put b 1, mv b a']) {
    const { world, ann, act, plan } = setUp();
    const planned = plan(act(...change.split(', ')));
    act('put a late');
    safety.is(await outcomeOf(() => undo(trackersOf(world, 'ann'), planned)), 'FILE_EXISTS');
    safety.equal(ann.at('a')!.hash, hashOf('late'));
  }
});

test('an undo needs the right, the same event and the earlier content', async () => {
  const { world, ann, act, tryUndo } = setUp();
  const row = act('put a 1', 'put a 2');
  ok(world.run('ann', 'allow_edits', { ...G, everyone: false }));
  safety.is(await tryUndo(row, 'bob'), 'FORBIDDEN');
  safety.is(await tryUndo({ ...row, at: row.at + 1 }), 'NO_SUCH_FILE');
  ann.commit([], { release: ['1'] });
  safety.equal([await tryUndo(row), ann.at('a')!.hash], ['NO_SEEDERS', hashOf('2')]);
});

test('an undo never takes the version that stands in for a thinned one', async () => {
  const { act, plan, world } = setUp();
  const rows = Array.from({ length: 230 }, (_, at) => act(`put a ${at % 2 ? 'same' : at}`));
  const spans = world.state.spans.table.select(null, 'true');
  const thinned = rows.filter(
    (_, at) => at % 2 && !spans.some(({ revision }) => revision === rows[at - 1]!.key.log_index),
  );
  assert.ok(thinned.length > 0);
  for (const row of thinned) safety.is(await outcomeOf(() => plan(row)), 'NO_SUCH_FILE');
});

test('a gateway refuses a rewind that is too large, or one too many, before it changes anything', async () => {
  const { world, ann, act } = setUp();
  const to = { revision: act('put first').key.log_index };
  act('put a', 'put b', 'put c');
  const request = { to, path: null, by: null, until: null };
  const run = (pathsMax: number, dry_run = false) =>
    outcomeOf(() => boundedRewind(trackersOf(world, 'ann'), 'ann', { ...request, dry_run }, pathsMax));
  assert.equal([await run(2), ann.picture().length], ['INVALID_ARGUMENT', 4]);
  assert.equal(await Promise.all([run(3, true), run(3, true), run(3, true)]), ['done', 'done', 'OVERLOADED']);
  assert.equal([await run(3), ann.picture()], ['done', ['first v1']]);
});

/** Statements and the rows that they return. It fails if one scans or sorts a table. */
async function countReads(work: () => unknown): Promise<number> {
  const statements: Statement = Object.getPrototypeOf(new Database(':memory:').prepare('SELECT 1'));
  const { all } = statements;
  const explained = new Set<string>();
  let count = 0;
  mock.method(statements, 'all', function (this: Statement, ...args: unknown[]) {
    if (!explained.has(this.source)) {
      const steps = all.apply(this.database.prepare(`EXPLAIN QUERY PLAN ${this.source}`), args);
      assert.not.match(JSON.stringify(steps), /SCAN (events|entries|spans)|TEMP B-TREE/, this.source);
      explained.add(this.source);
    }
    const rows = all.apply(this, args);
    count += 1 + rows.length;
    return rows;
  });
  try {
    await work();
    return count;
  } finally {
    mock.reset();
  }
}

test('Home and History read as much in a large group as in a smaller one', async () => {
  const { ann, act, recent, feedOf, page, plan } = setUp();
  const measure = async (directory: string): Promise<Record<string, number>> => {
    fill(ann, directory, 2_250);
    const feed = feedOf();
    const home = await countReads(recent);
    const history = await countReads(() => feed.refresh());
    const idle = await countReads(() => feed.refresh());
    const row = act(`put ${directory}/0 edited`);
    return {
      home,
      history,
      idle,
      edit: await countReads(() => feed.refresh()),
      filter: await countReads(() => page({ user_id: 'eve' })),
      undo: await countReads(() => plan(row)),
    };
  };
  await measure('first');
  const small = await measure('second');
  assert.equal(await measure('third'), small);
  assert.ok(small.home! < 100 && small.idle! < 5 && small.edit! < 20, JSON.stringify(small));
});

test('a burst that was not read to its start says so', async () => {
  const { ann, feedOf } = setUp();
  fill(ann, 'p', 2_100);
  const feed = feedOf();
  assert.equal(wordsOf(await feed.refresh()), ['ann published at least 2000 files in p/']);
  assert.match(restoreWarningsOf((await feed.refresh()).lines[0]!).join(), 'may have included earlier files');
  assert.equal(wordsOf(await feed.showOlder()), ['ann published 2100 files in p/']);
  assert.equal(restoreWarningsOf((await feed.refresh()).lines[0]!), []);
  fill(ann, 'p/more', 300);
  assert.equal(wordsOf(await feed.refresh()), ['ann published 2400 files in p/']);
});

test.run();
