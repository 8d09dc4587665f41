// Directories under rules 4: a move is judged without reading the files in it, and totals need no file either.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { directoryTotals } from '../../../../cluster/state/queries/totals.ts';
import { changes } from '../../../../cluster/state/queries/tree-queries.ts';
import { TREE_PATH_BYTES_MAX } from '../../../../codec/limits.ts';
import { TestFolder } from '../folder.ts';
import { contentOf, ok, StateWorld } from '../world.ts';

const G = { group_id: 'g' };
const test = suite('cluster/state directories');

function setUp() {
  const world = StateWorld.ofToday().people('alice', 'bob', 'carol').group('g', 'alice', 'bob', 'carol');
  return { world, alice: new TestFolder(world, 'alice'), bob: new TestFolder(world, 'bob') };
}

test('a move is reported as one move on request, and otherwise as a removal and a row for each entry', () => {
  const { world, alice, bob } = setUp();
  const { revision: since } = alice.commit([alice.put('p/a'), alice.put('p/sub/b'), alice.mkdir('to')]);
  bob.pull();
  const { revision } = alice.commit([alice.move('p', 'to/q')]);
  const read = (rowsMax?: number) =>
    changes(world.state, world.actor('bob'), { ...G, since, after: null, whole_move: true }, rowsMax);
  assert.equal(read().move, { from: 'p', to: 'to/q', revision });
  assert.equal(
    read().changes.map(({ path, kind }) => `${path} ${kind}`),
    ['p removed', 'to/q directory'],
  );
  assert.is(read(1).move, undefined, 'not if the answer has a second page');
  assert.equal(
    bob
      .pull()
      .map(({ path, kind }) => `${path} ${kind}`)
      .sort(),
    [
      ...['p removed', 'p/a removed', 'p/sub removed', 'p/sub/b removed'],
      ...['to/q directory', 'to/q/a file', 'to/q/sub directory', 'to/q/sub/b file'],
    ],
  );
});

test('a removal before a move is reported, although its name is used again between two pages', () => {
  for (let pageCount = 1; pageCount <= 8; pageCount++) {
    const { world, alice } = setUp();
    const { revision: since } = alice.commit(['p/a', 'p/b', 'p/c', 'p/d'].map((path) => alice.put(path)));
    alice.commit([alice.move('p/a', 'a')]);
    alice.commit([alice.move('p', 'q')]);
    const told: string[] = [];
    for (let [after, page] = [null as string | null, 1]; page === 1 || after !== null; page++) {
      const answer = changes(world.state, world.actor('bob'), { ...G, since, after }, 1);
      told.push(...answer.changes.map(({ path, kind }) => `${path} ${kind}`));
      after = answer.next;
      if (page === pageCount) alice.commit([alice.put('q/a', 'another')]);
    }
    assert.ok(told.includes('p/a removed'), `after ${pageCount} pages: ${told}`);
  }
});

test('a step that was made before a move and its reversal is stale', () => {
  const { alice } = setUp();
  alice.commit([alice.put('p/sub/a')]);
  const edit = alice.put('p/sub/a', 'edited');
  alice.commit([alice.move('p', 'q')]);
  alice.commit([alice.move('q', 'p')]);
  assert.equal(alice.refusals([edit]), ['0 stale']);
});

test("another member's file or lock at any depth refuses the move", () => {
  const { world, alice, bob } = setUp();
  bob.commit([bob.put('p/his'), bob.put('q/deep/er/his')]);
  alice.commit([alice.put('p/deep/er/hers')]);
  assert.equal(bob.refusals([bob.move('p', 'moved')]), ['0 forbidden']);
  ok(world.run('bob', 'lock', { ...G, path: 'q/deep/er/his', life_ms: 60_000, automatic: false }));
  assert.equal(alice.refusals([alice.move('q', 'moved')]), ['0 locked']);
  bob.commit([bob.move('q', 'moved')]);
  assert.is(alice.at('moved/deep/er/his')!.locked_by, 'bob');
});

test('a move is refused exactly when a path in it would be too long, or a link would leave the folder', () => {
  const { alice } = setUp();
  const below = `/${'x'.repeat(199)}`.repeat(10);
  alice.commit([alice.put(`p${below}`), alice.link('a/b/c/l', '../../../f')]);
  const room = TREE_PATH_BYTES_MAX - below.length;
  assert.equal(alice.refusals([alice.move('p', 'q'.repeat(room + 1))]), ['0 unmovable']);
  alice.commit([alice.move('p', 'q'.repeat(room))]);
  assert.equal(alice.refusals([alice.move('a/b', 'b')]), ['0 unmovable']);
  alice.commit([alice.move('a/b', 'other/b')]);
});

test('a directory does not move if only a computer without a folder has one of its files', () => {
  const { world, alice } = setUp();
  ok(world.share('carol', 'g', 'p\u2215sub\u2215single'));
  assert.equal(alice.refusals([alice.move('p', 'q')]), ['0 unmovable']);
});

test('totals give the least number of copies, and who has the single ones', () => {
  const { world, alice, bob } = setUp();
  const totals = (path: string) => directoryTotals(world.state, world.actor('bob'), { ...G, path });
  const amount = (...texts: string[]) => ({
    files: texts.length,
    size: texts.reduce((sum, text) => sum + contentOf(text).size, 0),
  });
  alice.commit([
    alice.put('p/both', 'both'),
    alice.put('p/sub/hers', 'hers'),
    alice.put('other', 'o'),
    alice.mkdir('e'),
  ]);
  bob.commit([], { hold: ['both'] });
  alice.commit([alice.move('p', 'q')]);
  assert.equal(totals('q'), {
    ...amount('both', 'hers'),
    copies: 1,
    no_copy: amount(),
    single_copy: amount('hers'),
    single_holders: [{ user_id: 'alice', name: 'alice', is_caller: false, ...amount('hers') }],
  });
  assert.equal([totals('').single_copy, totals('e').copies], [amount('hers', 'o'), null]);
  bob.commit([], { hold: ['hers'] });
  assert.equal([totals('q').copies, totals('').copies], [2, 1]);
  ok(world.run('bob', 'leave_group', G));
  world.finishJobs();
  assert.is(directoryTotals(world.state, world.actor('alice'), { ...G, path: 'q' }).copies, 1);
  assert.throws(() => directoryTotals(world.state, world.actor('alice'), { ...G, path: 'other' }), /no directory/);
});

test.run();
