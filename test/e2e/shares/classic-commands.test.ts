// The classic commands through the real programs, from `create_user` to a download from two seeders. It runs every day,
// so the steps share one world, and each builds on the one before.
import { existsSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { DownloadRow } from '../../../codec/control/control-api.ts';
import { sha1Of } from '../../harness/files.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, World } from '../../harness/world.ts';

const SIZE = (4 << 20) + 12_345;
const VERBOSE = ['--log-level', 'debug'];

const test = suite('classic commands');
const world = new World({ trackerCount: 1 });
const alice = world.daemon('alice');
const bob = world.daemon('bob');
const carol = world.daemon('carol');
const data = alice.file('data.bin', SIZE);
let hasFailed = false;

/** Adds a test that fails at once after an earlier failure, instead of waiting for what cannot happen. */
function step(title: string, body: () => Promise<void>): void {
  test(title, async () => {
    assert.not(hasFailed, 'an earlier step failed');
    await body().catch((error) => {
      hasFailed = true;
      console.error(`\n${world.logs()}\n`);
      throw error;
    });
  });
}

async function onlineSeederCount(): Promise<number | undefined> {
  const { files } = await carol.ok<{ files: { file_name: string; seeders: number }[] }>('list_files', 'lab');
  return files.find(({ file_name }) => file_name === 'data.bin')?.seeders;
}

async function downloadsOf(person: Daemon): Promise<DownloadRow[]> {
  return (await person.ok<{ downloads: DownloadRow[] }>('show_downloads')).downloads;
}

test.after(() => world.close());

step('create_user makes an account that only its password opens', async () => {
  await world.launchTracker(1, ...VERBOSE).ready();
  await Promise.all(world.daemons.map((person) => person.start(...VERBOSE)));

  await alice.ok('create_user', 'alice', 'pw-alice');
  await bob.fails('USER_EXISTS', 'create_user', 'alice', 'pw-bob');
  await bob.fails('BAD_CREDENTIALS', 'login', 'alice', 'pw-bob');
  await alice.fails('NOT_LOGGED_IN', 'create_group', 'lab');

  await alice.ok('login', 'alice', 'pw-alice');
  assert.equal(await alice.ok('whoami'), { user_id: 'alice' });
  await bob.enter();
  await carol.enter();
});

step('upload_file shares a file, which a user sees only once the owner accepts the request', async () => {
  await alice.ok('create_group', 'lab');
  safety.is((await alice.ok('upload_file', data.path, 'lab')).sha1, data.sha1);
  assert.match((await bob.mt('list_groups')).stdout, 'lab');

  await bob.ok('join_group', 'lab');
  await bob.fails('NOT_MEMBER', 'list_files', 'lab');
  await bob.fails('NOT_MEMBER', 'download_file', 'lab', 'data.bin', '.');
  await bob.fails('NOT_MEMBER', 'upload_file', bob.file('own.bin', 10).path, 'lab');
  assert.match((await alice.mt('list_requests', 'lab')).stdout, 'bob');
  await alice.ok('accept_request', 'lab', 'bob');

  await carol.ok('join_group', 'lab');
  await bob.fails('NOT_OWNER', 'accept_request', 'lab', 'carol');
  await alice.ok('accept_request', 'lab', 'carol');
  assert.is(await onlineSeederCount(), 1);
});

step('download_file makes an equal copy, overwrites no other file, and adds a seeder', async () => {
  const own = bob.file('taken', 100);
  await bob.fails('DESTINATION_EXISTS', 'download_file', 'lab', 'data.bin', own.path);
  safety.is(sha1Of(own.path), own.sha1);

  await bob.ok('download_file', 'lab', 'data.bin', '.');
  safety.is(sha1Of(bob.path('data.bin')), data.sha1);
  assert.is(await onlineSeederCount(), 2);
});

step('download_file uses two seeders at once, and show_downloads lists it as complete', async () => {
  // The limit keeps the download running until both seeders were seen.
  for (const seeder of [alice, bob]) await seeder.ok('limits', '--up', '64K');
  await carol.ok('download_file', 'lab', 'data.bin', '.', '--detach');
  await until('both seeders are used', async () => (await downloadsOf(carol))[0]?.peers === 2);
  safety.not(existsSync(carol.path('data.bin')), 'an unfinished file has its final name');

  for (const seeder of [alice, bob]) await seeder.ok('limits', '--up', '0');
  await until('the download is complete', async () => (await downloadsOf(carol))[0]?.state === 'complete');
  safety.is(sha1Of(carol.path('data.bin')), data.sha1);
  assert.match((await carol.mt('show_downloads')).stdout, /^\[C\] \[lab\] data\.bin$/m);
  await until('the trackers count the new seeder', async () => (await onlineSeederCount()) === 3);
});

step('stop_share and logout end the sharing, and login shares again', async () => {
  await carol.ok('stop_share', 'lab', 'data.bin');
  safety.is(sha1Of(carol.path('data.bin')), data.sha1);
  await alice.ok('logout');
  await bob.ok('logout');
  await bob.fails('NOT_LOGGED_IN', 'list_files', 'lab');
  safety.is(await onlineSeederCount(), 0);

  await bob.ok('login', 'bob', 'pw-bob');
  await until('bob shares again', async () => (await onlineSeederCount()) === 1);
  // Without a local copy, the content can come only from bob.
  carol.file('data.bin', 1);
  await carol.ok('download_file', 'lab', 'data.bin', 'again.bin');
  safety.is(sha1Of(carol.path('again.bin')), data.sha1);
  await alice.ok('login', 'alice', 'pw-alice');
});

step('a new version replaces an unchanged copy, but not an edited one', async () => {
  // The same seed gives the same bytes, so the new version only appends.
  const longer = alice.file('data.bin', SIZE + 100_000);
  await alice.fails('FILE_EXISTS', 'upload_file', longer.path, 'lab');
  assert.is((await alice.ok('upload_file', longer.path, 'lab', '--replace')).version, 2);

  await bob.ok('download_file', 'lab', 'data.bin', '.');
  safety.is(sha1Of(bob.path('data.bin')), longer.sha1);

  const edited = carol.file('again.bin', 100);
  await carol.fails('DESTINATION_EXISTS', 'download_file', 'lab', 'data.bin', edited.path);
  safety.is(sha1Of(edited.path), edited.sha1);
});

step('a directory arrives with its empty, small and large files', async () => {
  mkdirSync(alice.path('album/raw'), { recursive: true });
  const sizes = { 'album/empty': 0, 'album/note.txt': 100, 'album/raw/large.bin': 1_500_000 };
  for (const [name, size] of Object.entries(sizes)) alice.file(name, size);
  await alice.ok('upload_file', alice.path('album'), 'lab');

  await bob.ok('download_file', 'lab', 'album', '.');
  assert.equal(readdirSync(bob.path('album')).sort(), ['empty', 'note.txt', 'raw']);
  for (const name of Object.keys(sizes)) safety.is(sha1Of(bob.path(name)), sha1Of(alice.path(name)), name);
});

step('leave_group ends the access, and keeps the local files', async () => {
  await bob.ok('leave_group', 'lab');
  await bob.fails('NOT_MEMBER', 'download_file', 'lab', 'data.bin', 'later.bin');
  safety.is(await onlineSeederCount(), 1);
  safety.is(sha1Of(bob.path('data.bin')), sha1Of(data.path));
});

step("no log has a password or a key, and a daemon's socket and data are private", async () => {
  const programs = [...world.trackers.values(), ...world.daemons.map(({ program }) => program)];
  for (const { stdout, stderr } of programs) safety.not.match(stdout + stderr, /pw-(alice|bob|carol)|PRIVATE KEY/);
  for (const path of [alice.socket, alice.path('data')]) safety.is(statSync(path).mode & 0o077, 0, path);
});

test.run();
