// Which id a restored entry gets, what works again with it, and that only a restore brings a directory back.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { toHex } from '../../../../cluster/state/base/bytes.ts';
import { listActivity } from '../../../../cluster/state/queries/activity-queries.ts';
import { findLink, findLinkEntry } from '../../../../cluster/state/queries/link-queries.ts';
import { planUndo } from '../../../../cluster/state/queries/undo-plan.ts';
import { fileNameOfPath } from '../../../../codec/group-path.ts';
import { RULES_SINCE } from '../../../../codec/versions.ts';
import { restoreDirectory } from '../../../../daemon/folder/rewind/restore.ts';
import { undo } from '../../../../daemon/folder/rewind/undo.ts';
import { safety } from '../../../harness/safety.ts';
import { TestFolder } from '../folder.ts';
import { rewindIn, trackersOf } from '../group-trackers.ts';
import { checkTree } from '../tree-invariants.ts';
import { fingerprintOf, ok, refused, StateWorld, secretHashOf } from '../world.ts';

const test = suite('restored ids');

const G = { group_id: 'g' };

function setUp(rules?: number) {
  const world = StateWorld.ofToday(rules).people('ann').group('g', 'ann');
  ok(world.runCluster('set_gateway_url', { url: 'https://files.example.org', key: fingerprintOf('gateway') }));
  const ann = new TestFolder(world, 'ann');
  ann.commit([ann.put('top/pub/a')]);
  return {
    world,
    ann,
    idsOf: (...paths: string[]) => paths.map((path) => ann.at(path)!.id),
    remove: (path: string) =>
      ok(world.run('ann', 'edit_entries', { ...G, edits: [{ path, to: null, replace: false }] })),
    restoreFile: (path: string, version: number | null = null) =>
      ok(world.run('ann', 'restore_file', { ...G, file_name: fileNameOfPath(path), version })),
  };
}
type Scene = ReturnType<typeof setUp>;

const credentialsOf = (secret: string) => ({ secret_hash: secretHashOf(secret), fingerprint: fingerprintOf(secret) });
const openLink = ({ state }: StateWorld, secret: string) => findLink(state, toHex(secretHashOf(secret)), state.elapsed);

/** The ways to bring back `top/pub/b`, which existed at the revision. */
const RESTORES: Record<string, (scene: Scene, revision: number) => unknown> = {
  'the Trash': ({ world }) => restoreDirectory(trackersOf(world, 'ann'), 'top'),
  restore_file: ({ restoreFile }) => restoreFile('top/pub/b'),
  'a rewind': ({ world }, revision) => rewindIn(world, 'ann', { to: { revision } }),
};

for (const [way, restore] of Object.entries(RESTORES)) {
  test(`${way} returns the ids of a file and its directories, and only a plain link works again`, async () => {
    const scene = setUp();
    const { world, ann, idsOf, remove } = scene;
    const terms = { ...G, life_ms: 3_600_000, files_max: 3, bytes_max: 1e6, password: null };
    const links = [
      { mode: 'fixed', path: 'top/pub/a', ...credentialsOf('plain') },
      { mode: 'newest', path: 'top/pub/a', ...credentialsOf('newest') },
      { mode: 'newest', path: 'top/pub', ...credentialsOf('directory') },
      { mode: 'newest', live: true, path: 'top/pub', ...credentialsOf('live') },
    ] as const;
    for (const link of links) ok(world.run('ann', 'create_link', { ...terms, ...link }));
    const app = { ...G, path: 'top/pub', write: true, name: 'phone', life_ms: null, ...credentialsOf('app') };
    ok(world.run('ann', 'create_app_password', app));
    const isShown = (): boolean =>
      findLinkEntry(world.state, openLink(world, 'plain')!, { path: 'top/pub/a', revision: null }).entry !== null;

    const { revision } = ann.commit([ann.move('top/pub/a', 'top/pub/b')]);
    const paths = ['top', 'top/pub', 'top/pub/b'];
    const ids = idsOf(...paths);
    remove('top');
    safety.not.ok(isShown());
    const deletion = world.index;
    await restore(scene, revision);

    assert.equal(idsOf(...paths), ids);
    assert.ok(isShown());
    // A folder that deleted them while it was offline must see that they have begun anew.
    for (const path of paths) safety.ok(ann.at(path)!.began > deletion, path);
    for (const secret of ['newest', 'directory', 'live']) safety.is(openLink(world, secret), null, secret);
    safety.equal(world.state.appPasswords.all(), []);
    checkTree(world.state);
  });
}

test('under the earlier log rules, a restored file has a new id', () => {
  const { idsOf, remove, restoreFile } = setUp(RULES_SINCE.restoredIds - 1);
  const before = idsOf('top/pub/a');
  remove('top/pub/a');
  restoreFile('top/pub/a');
  assert.not.equal(idsOf('top/pub/a'), before);
});

test('a symlink or empty directory that a folder deletes has a row in the history, but not under earlier rules', () => {
  const rowsUnder = (rules: number): unknown[] => {
    const { world, ann } = setUp(rules);
    ann.commit([ann.link('link', 'top')]);
    ann.commit([ann.mkdir('full'), ann.mkdir('full/empty')]);
    ann.commit([ann.remove('link'), ann.remove('full/empty')]);
    ann.commit([ann.remove('full')]);
    const query = { ...G, before: null, after: null, user_id: null, directory: '' };
    const { rows } = listActivity(world.state, world.actor('ann'), query);
    return rows.filter(({ type }) => type === 'removed').map(({ file_name }) => file_name);
  };
  assert.equal(rowsUnder(RULES_SINCE.contentlessEvents), ['full∕empty', 'link']);
  assert.equal(rowsUnder(RULES_SINCE.contentlessEvents - 1), []);
});

test('Undo restores a directory that was emptied earlier, without the files that it once had', async () => {
  const { world, ann } = setUp();
  ann.commit([ann.mkdir('top/pub')]);
  ann.commit([ann.remove('top/pub/a')]);
  world.passHours(1);
  ann.commit([ann.remove('top/pub')]);

  const query = { ...G, before: null, after: null, user_id: null, directory: '' };
  const { key, at } = listActivity(world.state, world.actor('ann'), query).rows[0]!;
  await undo(trackersOf(world, 'ann'), planUndo(world.state, world.actor('ann'), { ...G, key, at }));
  assert.is(ann.at('top/pub')?.kind, 'directory');
  assert.not.ok(ann.at('top/pub/a'));
});

test('of several files that had a name, a restored version gets the id of its own', () => {
  const { ann, idsOf, remove, restoreFile } = setUp();
  ann.commit([ann.put('first', 'one')]);
  ann.commit([ann.put('first', 'two')]);
  ann.commit([ann.move('first', 'x')]);
  const first = idsOf('x');
  remove('x');
  ann.commit([ann.put('x', 'another file')]);
  remove('x');
  restoreFile('x', 1);
  safety.equal(idsOf('x'), first);
});

test('a copy from the past does not take the id of a file that has only moved', () => {
  const { world, ann, idsOf } = setUp();
  const { revision, id } = ann.at('top/pub/a')!;
  ann.commit([ann.move('top/pub/a', 'moved')]);
  const reverts = [{ path: 'top/pub/a', expect: 0, revision, from: null, entry: id }];
  ok(world.run('ann', 'revert', { ...G, reverts }));
  assert.equal(idsOf('moved'), [id]);
  assert.is.not(ann.at('top/pub/a')!.id, id);
});

test('a purged directory does not get its id back, also after its parent has moved', async () => {
  const { world, ann, remove } = setUp();
  const { revision, id } = ann.at('top/pub')!;
  remove('top/pub');
  ann.commit([ann.move('top', 'new')]);
  world.at += 1_000;
  ok(world.run('ann', 'purge', { ...G, path: 'new/pub', from: null }));
  const reverts = [{ path: 'new/pub', expect: 0, revision, from: null, entry: id }];
  ok(world.run('ann', 'revert', { ...G, reverts }));
  safety.is.not(ann.at('new/pub')!.id, id);
});

test('a directory whose name another one has had meanwhile takes its deleted files along again', async () => {
  const { world, ann, remove } = setUp();
  ann.commit([ann.put('top/old'), ann.put('other/x')]);
  remove('top/old');
  const { revision } = ann.commit([]);
  remove('top');
  ann.commit([ann.move('other', 'top')]);
  ann.commit([ann.move('top', 'other')]);
  await rewindIn(world, 'ann', { to: { revision } });

  ann.commit([ann.move('top', 'renamed')]);
  const { files } = await trackersOf(world, 'ann').deleted('', null);
  assert.equal(
    files.map(({ path }) => path),
    ['renamed/old'],
  );
  checkTree(world.state);
});

test('a restored directory’s link and app password show no deleted file of another directory that had its name', async () => {
  const { world, ann, idsOf, remove } = setUp();
  const trackers = trackersOf(world, 'ann');
  const ids = idsOf('top');
  const { revision } = ann.commit([ann.put('private/secret')]);
  remove('private/secret');
  remove('top');
  ann.commit([ann.move('private', 'top')]);
  remove('top');
  await rewindIn(world, 'ann', { path: 'top', to: { revision } });
  assert.equal(idsOf('top'), ids);

  const terms = { ...G, path: 'top', life_ms: 3_600_000 };
  const link = { mode: 'newest', live: true, files_max: 3, bytes_max: 1e6, password: null } as const;
  ok(world.run('ann', 'create_link', { ...terms, ...link, ...credentialsOf('live') }));
  ok(world.run('ann', 'create_app_password', { ...terms, write: false, name: 'phone', ...credentialsOf('app') }));
  await restoreDirectory(trackers, 'top/secret');

  assert.ok(ann.at('top/secret'));
  safety.is(openLink(world, 'live'), null);
  safety.equal(world.state.appPasswords.all(), []);
});

test('a move back that had to copy the file can be undone too, and a restored deletion says where the file is', async () => {
  const { world, ann, idsOf, remove } = setUp();
  const query = { ...G, before: null, after: null, user_id: null, directory: '' };
  const newestRow = () => listActivity(world.state, world.actor('ann'), query).rows[0]!;
  const planOf = ({ key, at } = newestRow()) => planUndo(world.state, world.actor('ann'), { ...G, key, at });
  const ids = idsOf('top/pub/a');
  ann.commit([ann.move('top/pub/a', 'b')]);
  const move = newestRow();
  ann.commit([ann.put('top/pub/a', 'another file')]);
  remove('top/pub/a');

  await undo(trackersOf(world, 'ann'), planOf(move));
  assert.equal(idsOf('top/pub/a'), ids);
  await undo(trackersOf(world, 'ann'), planOf());
  assert.equal(idsOf('b'), ids);

  remove('b');
  const deletion = newestRow();
  await undo(trackersOf(world, 'ann'), planOf(deletion));
  assert.throws(() => planOf(deletion), /"b" was restored already/);
});

test('a move into a directory that has left its path is refused, and does not create it again', () => {
  const { world, ann } = setUp();
  ann.commit([ann.put('b'), ann.move('top', 'renamed')]);
  const edits = [{ path: 'b', to: 'top/b', replace: false }];
  refused(world.run('ann', 'edit_entries', { ...G, edits }), 'NO_SUCH_FILE');
  assert.is(ann.at('top'), undefined);
});

test.run();
