// A purge of earlier versions reaches every disk, needs proof of the current version, and leaves the file.
import '../../harness/cheap-scrypt.cjs';
import { renameSync, rmSync } from 'node:fs';
import * as assert from 'uvu/assert';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

import {
  ann,
  bob,
  cat,
  filesWith,
  group_id,
  keep,
  mt,
  purge,
  refusalOf,
  revisionOf,
  rewindTo,
  save,
  settle,
  suiteWithTeam,
  sync,
  versionsOf,
} from './purging-team.ts';

const test = suiteWithTeam('a purge of earlier versions');

test('the command empties the version archives of what it names, and a rewind leaves the renamed file', async () => {
  await Promise.all([sync(ann), sync(bob)]);
  await save('draft', 'secret');
  const revision = await revisionOf('draft');
  await save('draft', 'kept', 'clean');
  renameSync(ann.path('draft'), ann.path('f'));
  await settle(ann, bob);
  assert.is(filesWith(bob, 'secret').length, 1);

  const words = ['purge', group_id, 'f', '--earlier-versions', '--keep', '1'];
  const unconfirmed = await mt(...words);
  safety.equal({ exit: unconfirmed.exit, versions: await versionsOf('f') }, { exit: 9, versions: [3, 2, 1] });
  safety.is((await refusalOf(purge('f', { yes: false })))?.command, '--yes');
  const { exit, stdout } = await mt(...words, '--yes');
  assert.is(exit, 0);
  assert.match(stdout, /Purged 1 earlier version of f\.\n.*\n *version 1: 6 B, by ann/);
  assert.match((await mt('history', group_id)).stdout, 'purged the versions of f before version 2');

  await ann.call('wait_for_folder', { group_id, everyone: true });
  safety.equal(
    [ann, bob].flatMap((member) => filesWith(member, 'secret')),
    [],
  );
  safety.is(filesWith(bob, 'kept').length, 1);

  await rewindTo(revision);
  await settle(ann, bob);
  safety.is(filesWith(bob, 'clean').filter((path) => !path.startsWith('.mt-')).length, 1);
});

test('a purge needs a keeper or two computers that still have the current version', async () => {
  await ann.publish('f', 'one');
  await ann.publish('f', 'two');
  safety.is((await refusalOf(purge('f')))?.code, 'NEEDS_ATTENTION');

  await bob.download('f');
  await ann.call('preview_purge_versions', { group_id, path: 'f' });
  // The trackers still list this copy.
  rmSync(bob.path('f'));
  safety.is((await refusalOf(purge('f')))?.code, 'NEEDS_ATTENTION');
  safety.equal(await versionsOf('f'), [2, 1]);

  await keep(bob, bob.path());
  await settle(bob);
  rmSync(ann.path('f'));
  await purge('f');
  assert.equal(await versionsOf('f'), [2]);
});

test("a purge fails after a save since the preview, and exits with 9 for a snapshot's version", async () => {
  await Promise.all([sync(ann), sync(bob)]);
  await save('f', 'one', 'two');
  const { revision, versions } = await ann.call('preview_purge_versions', { group_id, path: 'f' });
  await ann.call('snapshot', { group_id, name: 's', yes: true });
  await save('f', '');
  safety.is((await refusalOf(purge('f', { expect: { revision, versions } })))?.code, 'VERSION_CONFLICT');

  const { exit, stdout } = await mt('purge', group_id, 'f', '--earlier-versions', '--yes', '--json');
  safety.equal({ exit, isComplete: JSON.parse(stdout).is_complete }, { exit: 9, isComplete: false });
  await ann.call('wait_for_folder', { group_id, everyone: true });
  safety.equal([filesWith(bob, 'one').length, filesWith(bob, 'two').length], [0, 1]);
});

test('a paused folder is named, later deletes its purged version, and keeps its edit as a conflict copy', async () => {
  await Promise.all([sync(ann), sync(bob)]);
  await save('f', 'secret');
  await save('edited', 'other secret');
  await bob.call('sync', { group_id, path: null, paused: true });
  bob.write('edited', 'an edit');
  for (const path of ['f', 'edited']) ann.write(path, `clean ${path}`);
  await settle(ann);
  for (const path of ['f', 'edited']) await cat.download(path);

  await until('Bob has reported the pause', async () => (await purge('f')).waiting.length === 1);
  await purge('edited');
  await bob.call('sync', { group_id, path: null, paused: false });
  await settle(bob, ann);
  safety.equal([bob.read('f'), bob.read('edited'), filesWith(bob, 'secret')], ['clean f', 'clean edited', []]);
  safety.is(filesWith(ann, 'an edit').length, 1);
});

test.run();
