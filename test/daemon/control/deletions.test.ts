// The server's copy of a group is deleted only with proof, a departure names what the group lacks, and a command that
// leaves out a requested file fails. `mt` runs in this process, against whole daemons.
import '../../harness/cheap-scrypt.cjs';
import { existsSync, linkSync, mkdirSync, readlinkSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { EXIT_OF, toMtError } from '../../../codec/errors.ts';
import { speedUpSchedules } from '../../../daemon/base/system/ticks.ts';
import { StoreLeftovers } from '../../../daemon/store-leftovers.ts';
import { type MtResult, mtHere } from '../../cli/run-mt.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { startBucketStore } from '../bucket/local-store.ts';
import { LocalGateway } from '../gateway/local-gateway.ts';
import { type LocalMember, LocalTeam } from '../local-team.ts';

speedUpSchedules(20);
const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
const limits = { groups_per_user: 99, files_per_user: 999, by_invitation: true };
await team.cluster.administer({ type: 'set_limits', payload: limits });
const store = await startBucketStore(team, null);
await store.call('set_top_folder', { path: join(team.dir, 'stored') });
const gateway = await LocalGateway.start(team);

const test = suite('deletions and departures');
test.after(async () => {
  await gateway.close();
  await store.daemon.close();
  await team.close();
});

let groupCount = 0;
let group_id = '';
const at = (path = ''): string => join(group_id, path);
const storedAt = (path = ''): string => join(team.dir, 'stored', at(path));
const mt = (who: LocalMember, ...words: string[]): Promise<MtResult> => mtHere(words, { socket: who.daemon.socket });
const settle = (who = bob) => who.call('wait_for_folder', { group_id, everyone: true });
const sync = (who: LocalMember) => who.call('sync', { group_id, path: who.path(at()) });
const pause = (who: LocalMember) => who.call('sync', { group_id, path: null, paused: true });

/** Creates Ann's team group, in which Bob syncs one file. */
async function newGroup({ isStored = false, name = 'plan' } = {}): Promise<void> {
  group_id = `lab-${++groupCount}`;
  await ann.call('create_group', { group_id, team: true, ...(!isStored && { store: false }) });
  await ann.call('add_member', { group_id, user_id: 'bob', role: 'member' });
  mkdirSync(ann.path(at()), { recursive: true });
  bob.write(at(name), 'first');
  await sync(bob);
  if (isStored) await until('it is stored', () => existsSync(storedAt(name)));
  await settle();
}

/** Lets the store act on any request for a deletion, and reports whether it still has the group. */
async function isStillOnServer(): Promise<boolean> {
  const { context } = store.daemon;
  if ((await ann.call('list_members', { group_id })).stored === 'off')
    await until("the store's folder has ended", () => !context.folders.receiver(group_id));
  await new StoreLeftovers(context, null).reconcile([]);
  return existsSync(storedAt('plan'));
}

test("the server's copy stays while a listed holder does not confirm a current file, also with --yes", async () => {
  await newGroup({ isStored: true });
  // The trackers go on listing a paused folder as a holder, as they do a laptop that has died.
  await pause(bob);
  const refused = await mt(ann, 'store', group_id, 'off', '--delete', '--yes');
  safety.is(refused.exit, EXIT_OF.NEEDS_ATTENTION);
  assert.match(refused.stderr, '"plan"');
  safety.is((await ann.call('list_members', { group_id })).stored, 'on');

  await ann.call('store_group', { group_id, on: false });
  safety.is((await mt(ann, 'store', group_id, '--delete', '--yes')).exit, EXIT_OF.NEEDS_ATTENTION);
  await ann.call('delete_leftover', { group_id }).catch(() => {});
  safety.ok(await isStillOnServer());
});

test("with proof, the server's copy is deleted only after --yes", async () => {
  await newGroup({ isStored: true });
  const unasked = await mt(ann, 'store', group_id, 'off', '--delete');
  safety.is(unasked.exit, EXIT_OF.NEEDS_ATTENTION);
  assert.match(unasked.stderr, '--yes');
  safety.ok(await isStillOnServer());

  assert.is((await mt(ann, 'store', group_id, 'off', '--delete', '--yes')).exit, 0);
  assert.not(await isStillOnServer());
});

test("the server's copy stays while a snapshot's file is only in one synced folder", async () => {
  await newGroup({ isStored: true });
  await ann.call('snapshot', { group_id, name: 'final' });
  const refused = await mt(ann, 'store', group_id, 'off', '--delete', '--yes');
  safety.match(refused.stderr, /snapshot\s+"final"/);
  safety.ok(await isStillOnServer());

  await sync(ann);
  await settle(ann);
  assert.is((await mt(ann, 'store', group_id, 'off', '--delete', '--yes')).exit, 0);
});

test('mt unsync names a save and an edit in a paused folder, but no ignored or unchanged file', async () => {
  await newGroup();
  bob.write(at('same'), 'same');
  await sync(ann);
  await settle();
  await settle(ann);
  await pause(bob);
  // No watcher reports a write through a hard link elsewhere, so only a scan finds this edit.
  linkSync(bob.path(at('plan')), bob.path(`${group_id}-alias`));
  bob.write(`${group_id}-alias`, 'second');
  const unpublished = [bob.path(at('plan')), bob.write(at('notes/new'), 'new')].sort();
  bob.write(at('draft.tmp'), 'ignored');

  const refused = await mt(bob, 'unsync', group_id);
  safety.is(refused.exit, EXIT_OF.NEEDS_ATTENTION);
  safety.match(refused.stderr, 'notes/new');
  const { stdout, stderr } = await mt(bob, 'unsync', group_id, '--yes', '--json', '--quiet');
  const named: { path: string }[] = JSON.parse(stdout).unpublished_files;
  safety.equal(named.map(({ path }) => path).sort(), unpublished);
  safety.match(stderr, 'notes/new');
});

test('a folder whose scan does not finish is named in time, and ends only with yes', async () => {
  await newGroup();
  await sync(ann);
  await settle(ann);
  // A request to the engine waits like this while a call to its disk hangs.
  bob.daemon.context.folders.receiver(group_id)!.engine.rescan = () => new Promise(() => {});
  const brief = { group_id, timeout_ms: 50 };
  assert.equal(await bob.call('list_unpublished', { ...brief, path: null }), { unscanned: [bob.path(at())] });
  safety.match((await bob.call('unsync', brief).then(() => null, toMtError))?.message ?? '', 'could not be scanned');
  assert.equal((await bob.call('unsync', { ...brief, yes: true })).unscanned, [bob.path(at())]);
});

test('a departure says nothing of a folder that has published everything', async () => {
  await newGroup();
  await sync(ann);
  await settle(ann);
  const { exit, stderr } = await mt(bob, 'unsync', group_id);
  assert.equal({ exit, stderr }, { exit: 0, stderr: '' });
});

test('a departure does not name a waiting path at which only the group has a file', async () => {
  await newGroup();
  await sync(ann);
  await mt(bob, 'ignore', group_id, 'site/.env', '--local');
  bob.write(at('site/.env'), 'of Bob');
  await settle();
  rmSync(bob.path(at('site/.env')));
  ann.write(at('site/.env'), 'of Ann');
  await settle(ann);
  renameSync(ann.path(at('site')), ann.path(at('web')));
  await until('it waits', () => bob.daemon.context.folders.receiver(group_id)!.view.waiting().length > 0);
  assert.equal(await bob.call('list_unpublished', { group_id, path: null }), {});

  // A disk that hangs is not asked whether the path is empty.
  bob.daemon.context.folders.receiver(group_id)!.engine.rescan = () => new Promise(() => {});
  assert.is((await bob.call('list_unpublished', { group_id, path: null, timeout_ms: 50 })).unpublished_count, 1);
  await bob.call('unsync', { group_id, timeout_ms: 50, yes: true });
});

test('mt leave_group names a file that waits, and the method refuses without yes', async () => {
  await newGroup();
  await sync(ann);
  await settle(ann);
  await ann.call('remove_member', { group_id, user_id: 'bob' });
  const path = bob.write(at('letter'), 'written during the absence');
  await ann.call('add_member', { group_id, user_id: 'bob', role: 'member' });
  await until('it waits', () => bob.daemon.context.folders.receiver(group_id)!.view.waiting().length > 0);

  const refusal = await bob.call('leave_group', { group_id }).catch((error: { code: string }) => error);
  safety.is('code' in refusal && refusal.code, 'NEEDS_ATTENTION');
  const { stdout } = await mt(bob, 'leave_group', group_id, '--yes', '--json');
  safety.equal(JSON.parse(stdout).unpublished_files, [{ path, waits: true }]);
});

test('mt unwatch, mt unkeep and mt logout name the files that only this computer has', async () => {
  await newGroup();
  const watched = ann.path(`${group_id}-scans`);
  mkdirSync(watched);
  await ann.call('watch', { group_id, path: watched });
  await ann.call('keep', { group_id, path: ann.path(at()) });
  await settle(ann);
  // The group has another file of this name, so the watch cannot publish it.
  ann.write(`${group_id}-scans/plan`, 'scan');
  safety.match((await mt(ann, 'unwatch', watched, '--quiet')).stderr, `${group_id}-scans/plan`);
  ann.write(at('notes/earlier'), 'earlier');
  const { view } = ann.daemon.context.folders.receiver(group_id)!;
  await until('the keeper has set it aside', () => view.rows.get('notes/earlier').state === 'ignored');
  ann.write(at('own'), 'own');
  const { stderr } = await mt(ann, 'unkeep', group_id, '--yes');
  for (const path of ['own', 'notes/earlier']) safety.match(stderr, at(path));

  await pause(bob);
  bob.write(at('late'), 'late');
  safety.match((await mt(bob, 'logout')).stderr, at('late'));
  await bob.login();
});

test("a keeper does not name the files of another group's keeper in the same directory", async () => {
  const path = ann.path('kept-together');
  for (const name of ['first', 'second']) {
    await newGroup({ name });
    await ann.call('keep', { group_id, path });
    await settle(ann);
  }
  const own = ann.write('kept-together/own', 'own');
  const { unpublished_files } = await ann.call('unkeep', { group_id, yes: true });
  safety.equal(unpublished_files, [{ path: own, waits: false }]);
});

test('a rewind fails if nobody has the earlier content, or if it skips a later change', async () => {
  await newGroup();
  await ann.call('snapshot', { group_id, name: 'start', yes: true });
  const { revision } = (await ann.call('list_snapshots', { group_id })).snapshots[0]!;
  await ann.call('remove_snapshot', { group_id, name: 'start' });
  // An edit in place destroys the only copy of the first version.
  bob.write(at('plan'), 'second');
  await settle();
  const lost = await mt(bob, 'rewind', group_id, '--to', `r${revision}`, '--yes', '--quiet');
  safety.is(lost.exit, EXIT_OF.NO_SEEDERS);
  assert.not.match(lost.stdout, 'Nothing to change');

  await sync(ann);
  await settle(ann);
  ann.write(at('plan'), 'third');
  await settle(ann);
  const skipped = await mt(ann, 'rewind', group_id, '--to', `r${revision}`, '--by', 'bob', '--yes');
  safety.not.equal(skipped.exit, 0);
});

test('a rewind brings back a symlink', async () => {
  await newGroup();
  symlinkSync('plan', bob.path(at('alias')));
  await settle();
  await ann.call('snapshot', { group_id, name: 'start', yes: true });
  rmSync(bob.path(at('alias')));
  await settle();
  assert.is((await mt(ann, 'rewind', group_id, '--to', 'start', '--yes')).exit, 0);
  await settle();
  safety.is(readlinkSync(bob.path(at('alias'))), 'plan');
});

test('a restore of a directory fails if a file cannot come back', async () => {
  await newGroup();
  await sync(ann);
  for (const name of ['d/a', 'd/sub/b']) bob.write(at(name), name);
  await settle();
  rmSync(bob.path(at('d')), { recursive: true });
  await settle();
  bob.write(at('d/sub'), 'a file in place of the directory');
  await settle();
  safety.is((await mt(ann, 'restore_file', group_id, 'd/')).exit, EXIT_OF.NEEDS_ATTENTION);
  await until('the other file is back', () => existsSync(ann.path(at('d/a'))));
});

test('a restore of a directory fails if nobody has one of its deleted files', async () => {
  await newGroup();
  await sync(ann);
  bob.write(at('d/a'), 'on both');
  await settle();
  await pause(ann);
  bob.write(at('d/b'), 'only on the computer that deletes it');
  await bob.call('wait_for_folder', { group_id });
  rmSync(bob.path(at('d')), { recursive: true });
  await bob.call('wait_for_folder', { group_id });
  await ann.call('sync', { group_id, path: null, paused: false });
  await settle(ann);
  const { exit, stdout } = await mt(ann, 'restore_file', group_id, 'd/', '--json');
  safety.equal([exit, JSON.parse(stdout).refused], [EXIT_OF.NO_SEEDERS, ['d/b']]);
});

test('a download of a directory fails if it leaves out a file, after it has written the others', async () => {
  await newGroup();
  for (const name of ['proj∕a', 'proj∕GIT~1∕config'])
    await bob.call('upload_file', { group_id, path: bob.write(join(`${group_id}-src`, name), name) });
  const { exit } = await mt(ann, 'download_file', group_id, 'proj/', `${ann.path(at())}/`);
  safety.equal([exit, existsSync(ann.path(at('proj/a')))], [EXIT_OF.NEEDS_ATTENTION, true]);
});

test("a link whose file is renamed to a hidden name shows nothing, and is in its maker's status", async () => {
  await newGroup();
  const { link_id, download_url } = await ann.call('create_link', { group_id, path: 'plan', mode: 'newest' });
  assert.is(String(await gateway.read(download_url)), 'first');
  renameSync(bob.path(at('plan')), bob.path(at('.env')));
  await settle();
  bob.write(at('.env'), 'secret');
  await settle();
  safety.is(await gateway.read(download_url), null);

  const suspendedOf = async (who: LocalMember) =>
    JSON.parse((await mt(who, 'status', '--json')).stdout).suspended_links;
  assert.equal(await suspendedOf(ann), [{ group_id, link_id, path: '.env', suspension: 'hidden' }]);
  assert.is(await suspendedOf(bob), undefined);
  assert.match((await mt(ann, 'status')).stdout, `--resume ${link_id}`);
});

test('a link does not show what is saved under the ignored name to which its file was renamed', async () => {
  await newGroup();
  await ann.call('ignore', { group_id, add: ['*.key', 'private/'], remove: [], local: false });
  const renames = { plan: 'tls.key', other: 'private/other' };
  bob.write(at('other'), 'first');
  mkdirSync(bob.path(at('private')));
  await settle();
  for (const [path, to] of Object.entries(renames)) {
    const { download_url } = await ann.call('create_link', { group_id, path, mode: 'newest' });
    renameSync(bob.path(at(path)), bob.path(at(to)));
    await settle();
    bob.write(at(to), 'secret');
    await settle();
    safety.is(await gateway.read(download_url), null);
  }
});

// This one is last, because it stops the tracker.
test('while the trackers are unreachable, a folder ends only with --yes', async () => {
  await newGroup();
  await team.cluster.stopOne(1);
  await until('the daemon has noticed', () => bob.daemon.context.client.connectionError);
  for (const command of ['unsync', 'unkeep'] as const) {
    const { exit, stderr } = await mt(bob, command, group_id);
    safety.is(exit, EXIT_OF.NEEDS_ATTENTION);
    assert.match(stderr, /does not answer.*--yes/s);
    safety.is((await bob.call(command, { group_id }).then(() => null, toMtError))?.code, 'NEEDS_ATTENTION');
  }
  safety.is(bob.daemon.context.folders.receiver(group_id)?.record.mode, 'two-way');

  const { exit, stderr } = await mt(bob, 'unsync', group_id, '--yes', '--quiet');
  assert.is(exit, 0);
  assert.match(stderr, 'does not answer');
});

test.run();
