// What the trackers count of a daemon's single copies, through whole daemons and a real tracker.
import { existsSync, renameSync, rmSync } from 'node:fs';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { mock } from 'node:test';
import Database from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { closing } from '../../../../../codec/closing.ts';
import { mayBeRemote } from '../../../../../codec/system/files/disks.ts';
import { compareRecordIfDue } from '../../../../../daemon/transfers/shares/record-comparison.ts';
import { failsWith } from '../../../../harness/fails-with.ts';
import { safety } from '../../../../harness/safety.ts';
import { testOrSkip } from '../../../../harness/skip.ts';
import { until } from '../../../../harness/until.ts';
import { LocalTeam } from '../../../local-team.ts';

const test = suite('reports of copies');
const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
const { shares, client, settings } = bob.daemon.context;
test.before.each(() => team.nextGroup());
test.after.each(() => {
  mock.restoreAll();
  syncBuiltinESMExports();
});
test.after(() => team.close());

const plan = () => ({ group_id: team.groupId, file_name: 'plan' });
const share = () => shares.record({ groupId: team.groupId, fileName: 'plan' });
const fetchTo = (directory, options = {}) =>
  bob.download('plan', { destination: `${bob.path(directory)}/`, ...options });
const unplug = (directory) => renameSync(bob.path(directory), bob.path(`${directory}.away`));
const plugIn = (directory) => renameSync(bob.path(`${directory}.away`), bob.path(directory));

/** Runs Bob's periodic check, and waits for its reports. */
async function check() {
  for (const record of shares.records()) await shares.checkFile(record);
  await shares.versions.check(Date.now());
  shares.reports.kick();
  await until('the reports are sent', () => shares.reports.pendingCount === 0);
}

/** Returns the number of copies of each version, oldest first. */
async function copies() {
  const { versions } = await ann.call('list_versions', plan());
  return versions.map((row) => row.copies).reverse();
}

/** Returns a function that counts Bob's reports from now on. */
function countReports() {
  const commands = mock.method(client, 'command');
  return () => commands.mock.calls.filter((call) => call.arguments[0] === 'report_copies').length;
}

function passMinutes(minutes) {
  const now = performance.now.bind(performance);
  const shifted = mock.method(performance, 'now', () => now() + minutes * 60_000);
  return () => shifted.mock.restore();
}

async function compareRecord() {
  settings.set('copies_compared', []);
  const log = { debug: (fields) => assert.unreachable(fields.code) };
  await compareRecordIfDue({ ...bob.daemon.context, log }, [team.groupId], new AbortController().signal);
  await check();
}

/** Bob has version 1 in `a` and version 2 in `b`. Ann has only version 2. */
async function bobHasBoth() {
  await ann.publish('plan', 'one');
  await fetchTo('a');
  await ann.publish('plan', 'two');
  await fetchTo('b');
}

test('a version in a deleted directory has no copy once the next one is downloaded, and cannot be restored', async () => {
  await ann.publish('plan', 'one');
  await fetchTo('a');
  rmSync(bob.path('a'), { recursive: true });
  await ann.publish('plan', 'two');
  await fetchTo('b');
  safety.equal(await copies(), [0, 2]);
  await failsWith('NO_SEEDERS', ann.call('restore_file', { ...plan(), version: 1 }));
});

test('an earlier version that was fetched to another path stays counted through updates, and can be restored', async () => {
  for (const version of [1, 2]) await ann.publish(`${version}/plan`, `text ${version}`);
  await fetchTo('new');
  await fetchTo('old', { version: 1 });
  for (const version of [3, 4]) {
    await ann.publish('2/plan', `text ${version}`);
    await fetchTo('new', { update: true });
  }
  assert.equal(await copies(), [2, 0, 0, 2]);
});

test('a missing share is left to heartbeats for ten minutes, and counts again when its disk returns', async () => {
  await ann.publish('plan', 'one');
  await fetchTo('a');
  const reports = countReports();
  unplug('a');
  await check();
  plugIn('a');
  await check();
  unplug('a');
  await check();
  assert.is(reports(), 0);

  const endShift = passMinutes(11);
  shares.reports.observe(share(), false);
  const reported = shares.reports.pendingCount;
  endShift();
  assert.is(reported, 1);
  plugIn('a');
  await check();
  assert.equal(await copies(), [2]);
});

test('a missing share is no copy, also after a logout, and its return at the next login counts', async () => {
  await ann.publish('plan', 'one');
  await fetchTo('a');
  unplug('a');
  await check();
  await bob.call('logout', {});
  const counted = await copies();
  plugIn('a');
  await bob.login();
  safety.equal(counted, [1]);
  await until('it counts again', async () => (await copies())[0] === 2);
});

test('a logout checks the copies first, so one that was deleted just before does not count', async () => {
  await bobHasBoth();
  for (const directory of ['a', 'b']) rmSync(bob.path(directory), { recursive: true });
  await bob.call('logout', {});
  const counted = await copies();
  await bob.login();
  safety.equal(counted, [0, 1]);
});

test('a missing share does not hide the intact earlier copy of its name', async () => {
  await bobHasBoth();
  unplug('b');
  await check();
  assert.equal({ copies: await copies(), rows: shares.shortfalls() }, { copies: [1, 1], rows: [] });
});

test("a removed file's missing download does not hide the copy in a folder's version archive", async () => {
  const group = { group_id: team.groupId };
  await ann.publish('plan', 'one');
  await fetchTo('a');
  await bob.call('sync', { ...group, path: bob.path('folder') });
  await until('the folder has it', () => existsSync(bob.path('folder/plan')));
  await ann.call('remove_file', plan());
  await until('the folder has archived it', () => !existsSync(bob.path('folder/plan')));

  unplug('a');
  await check();
  // Earlier tests have left missing files in their groups.
  const rows = (options?) => shares.shortfalls(options).filter(({ group_id }) => group_id === team.groupId);
  safety.equal(rows(), []);
  assert.is(rows({ includesAway: true }).length, 1, 'the metric still counts the missing copy');

  plugIn('a');
  await bob.call('unsync', { ...group, yes: true });
});

test('an earlier copy stays if its disk returns in the middle of a check', async () => {
  await bobHasBoth();
  const { opendir } = fs;
  const opened = mock.method(fs, 'opendir', (path, ...rest) => {
    if (path === bob.path('a') && !existsSync(path)) plugIn('a');
    return opendir(path, ...rest);
  });
  syncBuiltinESMExports();
  unplug('a');
  await check();
  assert.ok(opened.mock.callCount() > 0);
  await check();
  await check();
  safety.equal(await copies(), [1, 2]);
});

test('a disk that comes and goes causes a bounded number of reports, and its copy then stays uncounted', async () => {
  await bobHasBoth();
  const reports = countReports();
  for (let round = 0; round < 10; round++) {
    unplug('a');
    await check();
    plugIn('a');
    await check();
  }
  assert.equal({ reports: reports(), copies: await copies() }, { reports: 7, copies: [0, 2] });
});

test('a copy that stop_share has withdrawn is not announced by a new download, a comparison or its return', async () => {
  await bobHasBoth();
  await bob.call('stop_share', plan());
  await fetchTo('c');
  await compareRecord();
  unplug('a');
  await check();
  plugIn('a');
  await check();
  safety.equal(await copies(), [0, 2]);

  await ann.publish('first/plan', 'one');
  await check();
  safety.equal(await copies(), [1, 2, 1]);
});

test('a cluster that was restored from before a stop_share does not get the withdrawn copy back', async () => {
  await bobHasBoth();
  const [{ manifestHash }] = shares.versions.of(team.groupId);
  await bob.call('stop_share', plan());
  const hold = [{ file_name: 'plan', manifest_hash: manifestHash }];
  await client.command('report_copies', { group_id: team.groupId, hold, away: [], release: [] });
  assert.equal(await copies(), [1, 1]);

  await compareRecord();
  safety.equal(await copies(), [0, 1]);
});

test('a deleted copy is not released until every folder is reconciled', async () => {
  await bobHasBoth();
  const reconciled = mock.method(shares.folders, 'isReconciled', () => false);
  bob.write('a/other', 'its directory stays');
  rmSync(bob.path('a/plan'));
  await check();
  safety.equal(await copies(), [1, 2]);
  reconciled.mock.restore();
  await until('it is released', async () => (await copies())[0] === 0);
});

test('a copy that stop_share withdraws while its report is under way does not count afterwards', async () => {
  await ann.publish('plan', 'one');
  await fetchTo('a');
  await ann.publish('plan', 'two');
  const command = client.command.bind(client);
  const commands = mock.method(client, 'command', async (method, ...rest) => {
    if (method !== 'report_copies') return await command(method, ...rest);
    commands.mock.restore();
    await bob.call('stop_share', plan());
    return await command(method, ...rest);
  });
  await fetchTo('b');
  await check();
  safety.equal(await copies(), [0, 1]);
});

testOrSkip(
  test,
  'an away report is stored before it is sent, so that a later process reports the return',
  mayBeRemote(team.dir) ? 'a daemon locks its database exclusively here' : null,
  async () => {
    await bobHasBoth();
    const stored = [];
    const command = client.command.bind(client);
    mock.method(client, 'command', (...call) => {
      using db = closing(new Database(join(team.dir, 'bob-data', 'peerd.sqlite'), { readonly: true }));
      stored.push(db.prepare('SELECT is_due FROM copy_reports WHERE group_id = ?').pluck().all(team.groupId));
      return command(...call);
    });
    unplug('a');
    await check();
    safety.equal(stored, [[1]]);
  },
);

test("the preview of a member's removal names a file whose only copy is away", async () => {
  await bob.publish('a/plan', 'only here');
  unplug('a');
  await check();
  await bob.call('logout', {});
  const preview = await ann.call('list_last_copies', { group_id: team.groupId, user_id: 'bob' });
  await bob.login();
  safety.equal(
    preview.only_copies.map(({ path }) => path),
    ['plan'],
  );
});

test('an upload that cannot be stored leaves no share, so that it can be repeated', async () => {
  const full = Object.assign(new Error('database or disk is full'), { code: 'SQLITE_FULL' });
  mock.method(
    bob.daemon.context.outbox,
    'add',
    () => {
      throw full;
    },
    { times: 1 },
  );
  bob.write('plan', 'one');
  await failsWith('DISK_FULL', bob.upload('plan'));
  await bob.upload('plan');
  assert.equal(await copies(), [1]);
});

test("with a folder, a content's copy counts under every name while one of them is readable", async () => {
  const group = { group_id: team.groupId };
  await bob.call('sync', { ...group, path: bob.path('folder') });
  await bob.call('wait_for_folder', { ...group, user_id: null, everyone: false });
  await bob.call('unsync', { ...group, yes: true });
  for (const name of ['plan', 'twin']) await ann.publish(name, 'same');
  await fetchTo('a');
  await bob.download('twin', { destination: `${bob.path('b')}/` });
  for (const directory of ['a', 'b']) unplug(directory);
  await check();
  safety.equal(await copies(), [1]);
  plugIn('a');
  await check();
  assert.equal(await copies(), [2]);

  plugIn('b');
  await ann.publish('plan', 'new');
  await fetchTo('a', { update: true });
  await bob.call('stop_share', { ...group, file_name: 'twin' });
  await check();
  safety.equal(await copies(), [0, 2]);
});

test('a comparison corrects a record that is too high and one that is too low, and then sends nothing', async () => {
  await bobHasBoth();
  await ann.publish('plan', 'three');
  const [first] = shares.versions.of(team.groupId);
  const { manifest_hash } = (await client.read('locate_file', plan())).file;
  await client.command('drop_copy', { ...plan(), manifest_hash: first.manifestHash });
  await client.command('record_share', { ...plan(), manifest_hash });
  assert.equal(await copies(), [0, 1, 2]);

  await compareRecord();
  safety.equal(await copies(), [1, 1, 1]);
  const reports = countReports();
  await compareRecord();
  assert.is(reports(), 0);
});

test('a comparison is not repeated within the week, unless the cluster was restored', async () => {
  await compareRecord();
  const pages = mock.method(client, 'pages');
  const compare = () => compareRecordIfDue(bob.daemon.context, [team.groupId], new AbortController().signal);
  await compare();
  assert.is(pages.mock.callCount(), 0);
  settings.set('copies_compared', [{ ...settings.get('copies_compared')[0], cluster: 'f'.repeat(32) }]);
  await compare();
  assert.is(pages.mock.callCount(), 1);
});

test.run();
