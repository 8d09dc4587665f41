// A folder with several copies of one item, through whole daemons and a real tracker.
import { existsSync, mkdirSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { safety } from '../harness/safety.ts';
import { until } from '../harness/until.ts';
import { LocalTeam } from './local-team.ts';

const test = suite('copies of an item');
const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
const cat = await team.member('cat');
test.before.each(() => team.nextGroup());
test.after(() => team.close());

const named = (file_name) => ({ group_id: team.groupId, file_name });
const waitForBob = () => bob.call('wait_for_folder', { group_id: team.groupId });

async function publishItem(name, text) {
  mkdirSync(ann.path(name), { recursive: true });
  ann.write(`${name}/data`, text);
  await ann.upload(name, { replace: true });
  await waitForBob();
}

test('each of two equal items in a folder can be scrubbed', async () => {
  await bob.call('sync', { group_id: team.groupId, path: bob.path() });
  for (const name of ['first', 'second']) await publishItem(name, 'the same');

  for (const name of ['first', 'second']) assert.is((await bob.call('scrub', named(name))).damaged_pieces, 0);
});

test("a keeper's archived version can be fetched after the restored copy beside it was edited", async () => {
  await bob.call('keep', { group_id: team.groupId, path: bob.path() });
  await publishItem('set', 'version one');
  await publishItem('set', 'version two');
  await ann.call('restore_file', { ...named('set'), version: 1 });
  await waitForBob();

  bob.write('set/data', 'an edit by hand');
  await ann.call('restore_file', { ...named('set'), version: 2 });
  await cat.download('set', { version: 1, destination: cat.path('fetched'), detach: true });
  await until('the version has arrived', () => existsSync(cat.path('fetched/data')));
  safety.is(cat.read('fetched/data'), 'version one');
});

test.run();
