import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { locateFile } from '../../../../../cluster/state/queries/locating.ts';
import { listOwnCopies } from '../../../../../cluster/state/queries/own-copies.ts';
import { listVersions } from '../../../../../cluster/state/queries/version-queries.ts';
import { safety } from '../../../../harness/safety.ts';
import { contentOf, ok, refused, StateWorld, told } from '../../world.ts';

const F = { group_id: 'g', file_name: 'f' };
const test = suite('cluster/state copy reports');

/** alice owns g, with bob; eve is a stranger. alice has published `f` with the content `one`. */
function team() {
  const world = StateWorld.ofToday().people('alice', 'bob', 'eve').group('g', 'alice', 'bob');
  ok(world.share('alice', 'g', 'f', 'one'));
  const rows = (contents = []) =>
    contents.map((one) => ({ file_name: 'f', manifest_hash: contentOf(one).manifest_hash }));
  const report = (user, { hold, away, release }) =>
    world.run(user, 'report_copies', { group_id: 'g', hold: rows(hold), away: rows(away), release: rows(release) });
  /** Oldest first. */
  const copies = () =>
    listVersions(world.state, world.actor('alice'), F)
      .versions.map((row) => row.copies)
      .reverse();
  const isListed = () => world.files('alice', 'g').files.length === 1;
  return { world, report, copies, isListed };
}

test('a report records the known contents, names the others, and refuses a stranger', () => {
  const { report, copies } = team();
  refused(report('eve', { hold: ['one'] }), 'NOT_MEMBER');
  const applied = report('bob', { hold: ['other', 'one'] });
  assert.equal(applied.reply, { ok: true, result: { unknown: [0], removed: [], over_limit: [] } });
  assert.equal(told(applied), ['share_started g f bob', 'file_fetched g f bob']);
  assert.equal({ again: told(ok(report('bob', { hold: ['one'] }))), copies: copies() }, { again: [], copies: [2] });
});

test('no rule guesses what a reporting daemon has overwritten, as it still does for an older one', () => {
  const { world, report, copies } = team();
  ok(report('bob', { hold: ['one'] }));
  ok(world.replace('alice', 'g', 'f', 'two', null));
  assert.equal(copies(), [1, 1]);
  ok(world.run('alice', 'allow_edits', { group_id: 'g', everyone: true }));
  ok(world.replace('bob', 'g', 'f', 'three', null));
  safety.equal(copies(), [1, 1, 1]);
  ok(report('bob', { release: ['one'] }));
  assert.equal(copies(), [0, 1, 1]);
});

test('an away copy is no copy and no source, also after a restart, until it is held again', () => {
  const { world, report, copies } = team();
  ok(report('alice', { away: ['one'] }));
  world.restart();
  safety.equal(copies(), [0]);
  assert.equal(locateFile(world.state, world.actor('bob'), F).peers, []);
  assert.equal(told(ok(report('alice', { hold: ['one'] }))), ['share_started g f alice']);
  assert.equal(copies(), [1]);
});

test('a version whose only copy is away cannot be restored', () => {
  const { world, report } = team();
  ok(report('bob', { hold: ['one'] }));
  ok(world.replace('alice', 'g', 'f', 'two', null));
  ok(report('bob', { away: ['one'] }));
  refused(world.run('alice', 'restore_file', { ...F, version: 1 }), 'NO_SEEDERS');
});

test('an away copy keeps a removed file known, until it is released', () => {
  const { world, report, copies } = team();
  ok(report('alice', { away: ['one'] }));
  ok(world.run('alice', 'remove_file', F));
  safety.equal(copies(), [0]);
  assert.equal(report('alice', { hold: ['one'] }).reply.result.removed, [0]);
  ok(report('alice', { away: ['one'], release: ['one'] }));
  assert.throws(copies, (error) => error.code === 'NO_SUCH_FILE');
});

test('an away share keeps its file listed when the others stop or leave, and ends it by its own stop', () => {
  for (const [command, payload] of [
    ['stop_share', F],
    ['leave_group', { group_id: 'g' }],
  ]) {
    const { world, report, isListed } = team();
    ok(report('bob', { hold: ['one'] }));
    ok(report('alice', { away: ['one'] }));
    ok(world.run('bob', command, payload));
    world.finishJobs();
    safety.ok(isListed(), command);
    ok(world.run('alice', 'stop_share', F));
    assert.not(isListed());
  }
});

test('the release of a last copy leaves its file listed', () => {
  const { report, copies, isListed } = team();
  ok(report('alice', { release: ['one'] }));
  safety.equal({ isListed: isListed(), copies: copies() }, { isListed: true, copies: [0] });
});

test('a daemon pages through its complete and away copies, without its partial ones', () => {
  const { world, report } = team();
  for (const name of ['a', 'b', 'c', 'partial']) ok(world.share('alice', 'g', name));
  for (const name of ['a', 'b']) ok(world.recordShare('bob', 'g', name));
  ok(world.beginDownload('bob', 'g', 'partial'));
  ok(report('bob', { hold: ['one'], away: ['one'] }));

  const rows = [];
  let after = null;
  do {
    const page = listOwnCopies(world.state, world.actor('bob'), { group_id: 'g', after, limit: 1 });
    rows.push(...page.copies.map(({ file_name, away }) => `${file_name} ${away}`));
    after = page.next;
  } while (after !== null);
  assert.equal(rows.sort(), ['a false', 'b false', 'f true']);
});

test.run();
