// A folder with several copies of one item, through whole daemons and a real tracker.
import { existsSync, globSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { mock } from 'node:test';
import Database from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { RealDisk } from '../../daemon/folder/disk/real-disk.ts';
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

/** Stops Bob's daemon, calls `change` with the database that lists an item with the group's name, and starts it. */
async function whileBobIsStopped(change) {
  bob = await team.restart(bob, () => {
    const databases = globSync(join(team.dir, 'bob-data/folders/*.sqlite')).map((file) => new Database(file));
    change(databases.find((db) => db.prepare('SELECT 1 FROM entries WHERE name = ?').get(team.groupId)));
    for (const db of databases) db.close();
  });
}

/** Leaves what a crash leaves after the item with the group's name was archived, and before that was recorded. */
async function crashWhileArchiving(beforeCrash) {
  const name = team.groupId;
  await bob.call('sync', { group_id: team.groupId, path: bob.path() });
  await publishItem(name, 'version one');
  await whileBobIsStopped((db) => {
    const hash = db.prepare('SELECT lower(hex(hash)) FROM manifests').pluck().get();
    beforeCrash();
    renameSync(bob.path(name), bob.path(`.mt-kept/${team.groupId}/${hash}-12345678`));
  });
}

const conflictCopy = () => readdirSync(bob.path()).find((name) => name.startsWith(`${team.groupId} (bob `));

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

test("an archived version that 0.12.0 has stamped can be fetched after the server's restore", async () => {
  await editRestoredCopy(team.groupId);
  assert.match((await waitForBob().catch((error) => error)).message, 'Your copy differs');
  const restore = `UPDATE archive SET fate = 'unreceived', local = json_set(local, '$[5]', '')`;
  await whileBobIsStopped((db) => assert.ok(db.prepare(restore).run().changes > 0));
  await assertFirstVersionArrives(team.groupId);
});

test('an edit comes back from an item that was being archived during a crash', async () => {
  await crashWhileArchiving(() => bob.write(`${team.groupId}/data`, 'version ONE'));

  await until('the edited item is in the folder', conflictCopy);
  safety.is(bob.read(`${conflictCopy()}/data`), 'version ONE');
});

test('an archived item that cannot be read at first is not taken for an edit', async () => {
  const hashing = mock.method(RealDisk.prototype, 'hashBundle');
  hashing.mock.mockImplementationOnce(() => Promise.reject(Object.assign(new Error('I/O error'), { code: 'EIO' })));
  await crashWhileArchiving(() => {});

  await until('the item is read again', () => waitForBob().then(() => hashing.mock.callCount() > 1 || conflictCopy()));
  hashing.mock.restore();
  assert.is(conflictCopy(), undefined);
});

test.run();
