// Purging the earlier versions of a file that stays.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { JOB_ROWS_PER_COMMAND, RETIRED_PER_FILE_MAX } from '../../../../../cluster/state/base/limits.ts';
import { locateFile } from '../../../../../cluster/state/queries/locating.ts';
import { checkPurged } from '../../../../../cluster/state/queries/purge-plan.ts';
import { listDifferences } from '../../../../../cluster/state/queries/timeline-queries.ts';
import { planUndo } from '../../../../../cluster/state/queries/undo-plan.ts';
import { listVersions } from '../../../../../cluster/state/queries/version-queries.ts';
import { previewVersionPurge } from '../../../../../cluster/state/rules/groups/version-purge.ts';
import { isMtError } from '../../../../../codec/errors.ts';
import { fileNameOfPath } from '../../../../../codec/group-path.ts';
import { safety } from '../../../../harness/safety.ts';
import { hashOf, TestFolder } from '../../folder.ts';
import { eventsIn } from '../../rows.ts';
import { checkTree } from '../../tree-invariants.ts';
import { ok, refused, StateWorld } from '../../world.ts';

const G = { group_id: 'g' };
const test = suite('cluster/state purge of earlier versions');

function team() {
  const world = StateWorld.ofToday().people('ann', 'bob').group('g', 'ann', 'bob');
  const ann = new TestFolder(world, 'ann');
  const preview = (path: string, keep = 0) =>
    previewVersionPurge(world.state, world.actor('ann'), { ...G, path, keep });
  const requestFor = (path: string, keep = 0) => {
    const { revision, earlier } = preview(path, keep);
    const versions = earlier.filter(({ stays_for }) => stays_for === null).length;
    return { ...G, path, keep, expect: { revision, versions }, items: [], file_classes: [] };
  };
  const verdictOf = (path: string | null, text: string) =>
    checkPurged(world.state, world.actor('bob'), { ...G, items: [{ path, hash: hashOf(text) }] }).verdicts[0]!;
  return {
    world,
    ann,
    preview,
    requestFor,
    verdictOf,
    /** Each text becomes a version. */
    save(path: string, ...texts: string[]) {
      for (const text of texts) ann.commit([ann.put(path, text)]);
    },
    purge(path: string, keep = 0) {
      ok(world.run('ann', 'purge_versions', requestFor(path, keep)));
      checkTree(world.state);
    },
    versionsOf: (path: string) =>
      listVersions(world.state, world.actor('ann'), { ...G, file_name: fileNameOfPath(path) }).versions.map(
        ({ version }) => version,
      ),
    /** Returns the texts that are recorded as purged at the path. */
    recordedAmong: (path: string, ...texts: string[]) => texts.filter((text) => verdictOf(path, text).at_path),
    revision: () => world.state.groups.get('g')!.tree!.revision,
  };
}

test('earlier versions cannot be fetched or restored, and the current one stays with those that `keep` covers', () => {
  const { world, save, purge, versionsOf, verdictOf, recordedAmong } = team();
  const file = { ...G, file_name: 'f' };
  save('f', 'one', 'two', 'three', 'four');
  purge('f', 9);
  safety.equal(versionsOf('f'), [4, 3, 2, 1]);

  const { epoch } = world.state.groups.get('g')!;
  purge('f', 1);
  safety.equal(versionsOf('f'), [4, 3]);
  safety.equal(recordedAmong('f', 'one', 'two', 'three', 'four'), ['one', 'two']);
  safety.ok(verdictOf(null, 'two').purged);
  safety.ok(world.state.groups.get('g')!.epoch > epoch, 'their tickets end');
  const { type, version } = eventsIn(world.state).at(-1)!;
  assert.equal({ type, version }, { type: 'purged', version: 3 });

  assert.throws(() => locateFile(world.state, world.actor('bob'), { ...file, manifest_hash: hashOf('two') }));
  assert.not(world.run('ann', 'restore_file', { ...file, version: 2 }).reply.ok);
  ok(world.run('ann', 'restore_file', { ...file, version: 3 }));
  assert.equal(versionsOf('f'), [5, 4, 3]);
});

test('a content that the current version, a snapshot or another path has is not recorded as purged', () => {
  const { world, save, purge, preview, versionsOf, recordedAmong } = team();
  save('f', 'reverted', 'in snapshot');
  ok(world.run('ann', 'create_snapshot', { ...G, name: 's' }));
  save('f', 'copied', 'secret', 'reverted');
  save('copy', 'copied');

  const { earlier, kept } = preview('f');
  assert.equal(
    earlier.map(({ stays_for }) => stays_for),
    [null, null, 'snapshot', 'same_content'],
  );
  assert.equal(kept, [{ version: 3, used_by: 'copy', current: true }]);
  purge('f');
  safety.equal(versionsOf('f'), [5, 2, 1]);
  safety.equal(recordedAmong('f', 'reverted', 'in snapshot', 'copied', 'secret'), ['secret']);

  ok(world.run('ann', 'remove_snapshot', { ...G, name: 's' }));
  purge('f');
  safety.equal(recordedAmong('f', 'reverted', 'in snapshot'), ['in snapshot']);
});

test('a purge covers former names and a deleted file of the same name, but no file that has moved away', () => {
  const { ann, save, purge, preview, versionsOf, recordedAmong } = team();
  save('f', 'moved 1', 'moved 2');
  ann.commit([ann.move('f', 'moved')]);
  save('draft', 'deleted');
  ann.commit([ann.move('draft', 'f')]);
  ann.commit([ann.remove('f')]);
  save('f', 'secret', 'clean');

  assert.equal(
    preview('f').earlier.map(({ of_deleted_file }) => of_deleted_file),
    [false, true],
  );
  purge('f');
  safety.equal(recordedAmong('f', 'moved 1', 'moved 2', 'deleted', 'secret', 'clean'), ['deleted', 'secret']);
  safety.equal(recordedAmong('draft', 'deleted'), ['deleted']);
  safety.equal(versionsOf('moved'), [2, 1]);
});

test('a version that the trackers have forgotten is purged if it is older than those that stay', () => {
  const { world, ann, save, purge, preview, verdictOf } = team();
  const texts = Array.from({ length: RETIRED_PER_FILE_MAX + 20 }, (_, index) => `text ${index}`);
  save('d/f', ...texts.slice(0, -1));
  world.at += 1_000;
  save('d/f', texts.at(-1)!);
  const { at } = preview('d/f').earlier[0]!;
  world.at += 1_000;
  purge('d/f', 1);
  ann.commit([ann.move('d', 'e')]);

  const forgotten = texts.slice(0, -2).filter((text) => !verdictOf('d/f', text).purged);
  assert.ok(forgotten.length > 0);
  // The bucket's unlisted contents are judged by this time too, so it must not be that of the purge.
  for (const text of forgotten) safety.is(verdictOf('d/f', text).path_purged_at, at);
  safety.is(verdictOf('e/f', forgotten[0]!).path_purged_at, at);
  safety.is(verdictOf('e/other', forgotten[0]!).path_purged_at, 0);
});

test('a purge is refused if the file or its snapshots have changed since the preview', () => {
  const { world, save, requestFor, versionsOf } = team();
  save('f', 'one', 'two');
  const beforeSave = requestFor('f');
  save('f', 'one');
  assert.is(requestFor('f').expect.versions, beforeSave.expect.versions);
  refused(world.run('ann', 'purge_versions', beforeSave), 'VERSION_CONFLICT');

  ok(world.run('ann', 'create_snapshot', { ...G, name: 's' }));
  save('f', 'four');
  const withSnapshot = requestFor('f');
  ok(world.run('ann', 'remove_snapshot', { ...G, name: 's' }));
  refused(world.run('ann', 'purge_versions', withSnapshot), 'VERSION_CONFLICT');
  safety.equal(versionsOf('f'), [4, 3, 2, 1]);
});

test('a purge is refused while a removed snapshot still pins a version', () => {
  const { world, ann, save, requestFor, purge, verdictOf } = team();
  const others = Array.from({ length: JOB_ROWS_PER_COMMAND }, (_, index) => `other ${index}`);
  const batches = [others.slice(0, others.length / 2), others.slice(others.length / 2)];
  for (const paths of batches) ann.commit(paths.map((path) => ann.mkdir(path)));
  save('f', 'secret');
  ok(world.run('ann', 'create_snapshot', { ...G, name: 's' }));
  for (const paths of batches) ann.commit(paths.map((path) => ann.remove(path)));
  save('f', 'clean');
  const request = { ...requestFor('f'), expect: { ...requestFor('f').expect, versions: 1 } };

  ok(world.run('ann', 'remove_snapshot', { ...G, name: 's' }));
  refused(world.run('ann', 'purge_versions', request), 'NEEDS_ATTENTION');
  world.finishJobs();
  purge('f');
  safety.ok(verdictOf('f', 'secret').purged);
});

test('a save that was begun before the purge is published after it', () => {
  const { ann, save, purge, versionsOf } = team();
  save('f', 'one', 'two');
  const step = ann.put('f', 'three');
  purge('f');
  ann.commit([step]);
  safety.equal(versionsOf('f'), [3, 2]);
});

test('only the owner purges earlier versions, and only those of a listed file', () => {
  const { world, ann, save, requestFor } = team();
  save('d/f', 'one', 'two');
  const request = requestFor('d/f');
  refused(world.run('bob', 'purge_versions', request), 'NOT_OWNER');
  refused(world.run('ann', 'purge_versions', { ...request, path: 'd' }), 'INVALID_ARGUMENT');
  ann.commit([ann.remove('d/f')]);
  refused(world.run('ann', 'purge_versions', request), 'NO_SUCH_FILE');
});

test('a purge is refused while the current version is a fallback for a lost one', () => {
  const { world, ann, save, purge, preview, versionsOf } = team();
  save('f', 'one', 'two');
  const bob = new TestFolder(world, 'bob');
  ok(world.run('ann', 'allow_edits', { ...G, everyone: true }));
  bob.commit([bob.put('f', 'lost')]);
  ok(world.run('bob', 'leave_group', G));
  assert.equal(ann.picture(), ['f v4']);
  assert.throws(
    () => preview('f'),
    (error: unknown) => isMtError(error, 'NEEDS_ATTENTION'),
  );

  save('f', 'five');
  assert.is(preview('f').current.version, 5);
  purge('f');
  assert.equal(versionsOf('f'), [5]);
});

test('neither a rewind nor an undo to a purged version deletes or changes the file', () => {
  const { world, ann, save, purge, revision } = team();
  save('f', 'secret');
  const then = revision();
  save('f', 'clean');
  const { log_index, position, at } = eventsIn(world.state).findLast(({ type }) => type === 'replaced')!;
  purge('f');

  const query = { ...G, path: null, revision: then, until: revision(), by: null, after: null };
  const { differences } = listDifferences(world.state, world.actor('ann'), query);
  safety.equal(
    differences.map(({ path, verdict }) => [path, verdict]),
    [['f', 'unavailable']],
  );
  world.run('ann', 'revert', {
    ...G,
    reverts: [{ path: 'f', expect: differences[0]!.expect, revision: then, from: null }],
  });
  safety.equal(ann.picture(), ['f v2']);
  assert.throws(
    () => planUndo(world.state, world.actor('ann'), { ...G, key: { log_index, position }, at }),
    (error: unknown) => isMtError(error, 'NO_SEEDERS'),
  );
});

test.run();
