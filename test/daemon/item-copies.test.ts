// A folder with several copies of one item, through whole daemons and a real tracker.
import { existsSync, globSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import Database from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { safety } from '../harness/safety.ts';
import { until } from '../harness/until.ts';
import { LocalTeam } from './local-team.ts';

const test = suite('copies of an item');
const team = await LocalTeam.start();
const ann = await team.member('ann');
let bob = await team.member('bob');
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

/** Stops Bob's daemon, lets `change` work on the database of his current folder, and starts the daemon again. */
async function whileBobIsStopped(change) {
  bob = await team.restart(bob, () => {
    for (const file of globSync(join(team.dir, 'bob-data/folders/*.sqlite'))) {
      const db = new Database(file);
      if (db.prepare('SELECT 1 FROM entries WHERE name = ?').get(team.groupId)) change(db);
      db.close();
    }
  });
}

/** Leaves Bob's keeper with the only copy of version 1 in its version archive, and with an edited copy beside it. */
async function editRestoredCopy(name) {
  await bob.call('keep', { group_id: team.groupId, path: bob.path() });
  await publishItem(name, 'version one');
  await publishItem(name, 'version two');
  await ann.call('restore_file', { ...named(name), version: 1 });
  await waitForBob();

  bob.write(`${name}/data`, 'an edit by hand');
  await ann.call('restore_file', { ...named(name), version: 2 });
}

async function assertFirstVersionArrives(name) {
  await cat.download(name, { version: 1, destination: cat.path('fetched'), detach: true });
  await until('the version has arrived', () => existsSync(cat.path('fetched/data')));
  safety.is(cat.read('fetched/data'), 'version one');
}

test('each of two equal items in a folder can be scrubbed', async () => {
  await bob.call('sync', { group_id: team.groupId, path: bob.path() });
  for (const name of ['first', 'second']) await publishItem(name, 'the same');

  for (const name of ['first', 'second']) assert.is((await bob.call('scrub', named(name))).damaged_pieces, 0);
});

test("a keeper's archived version can be fetched after the restored copy beside it was edited", async () => {
  await editRestoredCopy('set');
  await assertFirstVersionArrives('set');
});

test("so can one that 0.12.0 has fetched into the version archive, after the server's restore", async () => {
  await editRestoredCopy(team.groupId);
  assert.match((await waitForBob().catch((error) => error)).message, 'Your copy differs');
  await whileBobIsStopped((db) =>
    db.exec(`UPDATE archive SET fate = 'unreceived', local = json_set(local, '$[5]', '')`),
  );
  await assertFirstVersionArrives(team.groupId);
});

test('an edit comes back from an item that was being archived during a crash', async () => {
  const name = team.groupId;
  await bob.call('sync', { group_id: team.groupId, path: bob.path() });
  await publishItem(name, 'version one');
  await whileBobIsStopped((db) => {
    const hash = db.prepare('SELECT lower(hex(hash)) FROM manifests').pluck().get();
    bob.write(`${name}/data`, 'version ONE');
    renameSync(bob.path(name), bob.path(`.mt-kept/${team.groupId}/${hash}-12345678`));
  });

  const copy = () => readdirSync(bob.path()).find((found) => found.startsWith(`${name} (bob `));
  await until('the edited item is in the folder', copy);
  safety.is(bob.read(`${copy()}/data`), 'version ONE');
});

test.run();
