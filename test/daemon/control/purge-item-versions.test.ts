// A purge of the earlier versions of an item, and of a file that came from one.
import '../../harness/cheap-scrypt.cjs';
import { mkdirSync, renameSync } from 'node:fs';
import * as assert from 'uvu/assert';
import { fileNameOfPath, pathOfFileName } from '../../../codec/group-path.ts';
import { safety } from '../../harness/safety.ts';
import {
  ann,
  bob,
  cat,
  filesWith,
  group_id,
  keep,
  purge,
  refusalOf,
  revisionOf,
  rewindTo,
  settle,
  suiteWithTeam,
  sync,
  versionsOf,
} from './purging-team.ts';

const test = suiteWithTeam("a purge of an item's earlier versions");

test("a purge of an item's earlier versions leaves the files that its current version has too", async () => {
  await sync(ann);
  bob.write('item/same', 'same');
  for (const text of ['secret', 'clean']) {
    bob.write('item/key', text);
    await bob.upload('item', { replace: true });
    await settle(ann);
  }
  assert.match((await refusalOf(purge('item/key')))?.message ?? '', 'shared as one item');

  await purge('item');
  await settle(ann);
  safety.equal([filesWith(ann, 'secret'), ann.read('item/same')], [[], 'same']);
  ann.write('item/key', 'edited');
  await settle(ann);
  const { files } = await ann.call('list_files', { group_id });
  safety.equal(files.map(({ file_name }) => file_name).sort(), ['item/key', 'item/same'].map(fileNameOfPath));
});

test("a purge of an unpacked file takes the item's version only if that has another content for it", async () => {
  await sync(ann);
  bob.write('item/same', 'same');
  bob.write('item/key', 'secret');
  await bob.upload('item');
  await settle(ann);
  const revision = await revisionOf('item');
  renameSync(ann.write('../saving', 'clean'), ann.path('item/key'));
  await settle(ann);
  mkdirSync(bob.path('../keeper'));
  await keep(bob, bob.path('../keeper'));
  await settle(bob);

  safety.equal((await purge('item/same')).item_versions, []);
  safety.equal((await purge('item/key', { keep: 1 })).item_versions, []);
  const { item_versions, is_complete } = await purge('item/key');
  safety.equal([item_versions.map(({ path, stays }) => [path, stays]), is_complete], [[['item', false]], true]);
  assert.is((await refusalOf(versionsOf('item')))?.code, 'NO_SUCH_FILE');
  await rewindTo(revision);
  await settle(ann);
  safety.equal([filesWith(ann, 'secret'), ann.read('item/same'), ann.read('item/key')], [[], 'same', 'clean']);
});

test("an offline edit of an item's purged version becomes a conflict copy, which publishes only the edited file", async () => {
  await sync(ann);
  for (const name of ['same', 'notes']) bob.write(`item/${name}`, name);
  bob.write('item/key', 'secret');
  await bob.upload('item');
  await settle(ann);
  await ann.call('sync', { group_id, path: null, paused: true });
  ann.write('item/notes', 'an edit');
  bob.write('item/key', 'clean');
  await bob.upload('item', { replace: true });
  await cat.download('item');

  await purge('item');
  await ann.call('sync', { group_id, path: null, paused: false });
  assert.match((await refusalOf(settle(ann)))?.message ?? '', 'Its content was purged');
  const paths = (await ann.call('list_files', { group_id })).files.map(({ file_name }) => pathOfFileName(file_name));
  const published = paths.map((path) => path.replace(/ \(ann .*\)/, ' (conflict)')).sort();
  safety.equal(published, ['item', 'item (conflict)/notes']);
  safety.equal([ann.read('item/key'), ann.read('item/same')], ['clean', 'same']);
});

test.run();
