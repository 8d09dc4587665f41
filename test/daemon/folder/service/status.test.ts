// What whole daemons report about files that are missing or lack a copy. Only the disks' free space and type are faked.
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { summarize } from '../../../../cli/desktop/status.ts';
import { folderSummaryOf } from '../../../../cli/page/folder/problems.ts';
import { folderFacts } from '../../../../cli/render/folders.ts';
import { generateInvitation, hashInvitationSecret } from '../../../../codec/auth/invitation.ts';
import type { MtError } from '../../../../codec/errors.ts';
import { RealDisk } from '../../../../daemon/folder/disk/real-disk.ts';
import { safety } from '../../../harness/safety.ts';
import { until } from '../../../harness/until.ts';
import { type LocalMember, LocalTeam } from '../../local-team.ts';

const test = suite('the status of folders');
const MIB = 2 ** 20;
const NO_LIMITS = { room: null, copies: null, versions: 0 };

let team: LocalTeam;
let ann: LocalMember;
let bob: LocalMember;
let store: LocalMember;
let group_id: string;
/** By the start of a folder's path. */
const freeBytes = new Map<string, number>();
let writeBackPath: string | null = null;

function fakeDisks(): void {
  const { space, open } = RealDisk.prototype;
  mock.method(RealDisk.prototype, 'space', function (this: RealDisk) {
    const free = [...freeBytes].find(([path]) => this.root.startsWith(path))?.[1];
    return free === undefined ? space.call(this) : { capacityBytes: 100 * MIB, freeBytes: free, blockBytes: 4_096 };
  });
  mock.method(RealDisk.prototype, 'open', async function (this: RealDisk) {
    await open.call(this);
    if (writeBackPath !== null && this.root.startsWith(writeBackPath)) this.writeBackProgram = 'rclone';
  });
}

function asClusterAdmin(type: string, payload: object): Promise<unknown> {
  const command = { type, clientId: null, seq: 0, acked: 0, actor: { fingerprint: null, session: null }, payload };
  return team.cluster.trackers.get(1)!.engine!.propose(command as never, { timeoutMs: 60_000 });
}

async function becomeStore(member: LocalMember): Promise<void> {
  const invitation = generateInvitation();
  const { client, session } = member.daemon.context;
  await asClusterAdmin('set_limits', { groups_per_user: 100, files_per_user: 1_000, by_invitation: true });
  const secret_hash = hashInvitationSecret(invitation);
  await asClusterAdmin('store_code', { invitation_id: invitation.id, secret_hash, life_ms: 60_000 });
  await member.call('logout', {});
  await session.begin('server', async (address) => ({
    ...(await client.command('store_login', { invitation_id: invitation.id, secret: invitation.secret, address }, {})),
    isStore: true,
  }));
  await member.daemon.context.top.change({ path: storePath(), isUnlessSet: true }, {});
}

const storePath = (): string => join(team.dir, 'groups');
const pathOf = (member: LocalMember): string => member.path(group_id);

/** Begins a team group that Ann syncs. */
async function nextGroup(name: string, { isStored }: { isStored: boolean }): Promise<void> {
  group_id = name;
  await ann.call('create_group', { group_id, team: true, ...(!isStored && { store: false }) });
  for (const member of [ann, bob]) mkdirSync(member.path(), { recursive: true });
  await bob.call('join_group', { group_id });
  await ann.call('accept_request', { group_id, user_id: 'bob' });
  await ann.call('sync', { group_id, path: pathOf(ann) });
}

async function publish(sizes: Record<string, number>): Promise<void> {
  // An upload skips the debounce.
  for (const [name, bytes] of Object.entries(sizes))
    await ann.call('upload_file', { group_id, path: ann.write(`${group_id}/${name}`, randomBytes(bytes)) });
}

function wait(member: LocalMember, whom: { everyone?: boolean; user_id?: string } = {}) {
  return member.call('wait_for_folder', { group_id, user_id: null, everyone: false, ...whom });
}

async function rowsOf(member: LocalMember) {
  return (await member.call('list_folders', {})).folders.filter((folder) => folder.group_id === group_id);
}

function untilIcon(member: LocalMember, text: string) {
  return until(`the icon says ${text}`, async () => summarize(await rowsOf(member)).text.includes(text));
}

const filesIn = (path: string): string[] => readdirSync(path).filter((name) => name !== '.mt-kept');

test.before(async () => {
  fakeDisks();
  team = await LocalTeam.start();
  [ann, bob, store] = await Promise.all([team.member('ann'), team.member('bob'), team.member('host')]);
  await becomeStore(store);
});

test.after(async () => {
  await team.close();
  mock.reset();
});

test.after.each(() => {
  freeBytes.clear();
  writeBackPath = null;
});

test('a freed file counts as freed although an earlier version with its content stays in the version archive', async () => {
  await nextGroup('reverted', { isStored: false });
  mkdirSync(pathOf(bob), { recursive: true });
  await bob.call('sync', { group_id, path: pathOf(bob) });
  for (const text of ['first', 'second', 'first']) {
    await ann.call('upload_file', { group_id, path: ann.write(`${group_id}/plan`, text), replace: true });
    await wait(bob);
  }
  const { files, kept } = await bob.call('free', { group_id, paths: ['plan'] });
  assert.equal({ files, kept, left: filesIn(pathOf(bob)) }, { files: 1, kept: [], left: [] });
});

test('a folder that begins to receive has none of the limits of the ended one in its directory', async () => {
  await nextGroup('ended', { isStored: false });
  await publish({ a: 70_000, b: 70_000, c: 70_000 });
  const path = pathOf(bob);
  await bob.call('keep', { group_id, path, ...NO_LIMITS, room: 100_000, undo_days: 90 });
  await wait(bob);
  assert.is(filesIn(path).length, 1);

  await bob.call('unkeep', { group_id, yes: true });
  await bob.call('sync', { group_id, path });
  await wait(bob);
  safety.equal(filesIn(path), ['a', 'b', 'c']);
  safety.is(bob.daemon.context.folders.receiver(group_id)!.record.keep.undoDays, 90);

  // `unkeep` turns a two-way folder into a watch.
  await bob.call('sync', { group_id, path: null, selection: { only: [], skip: ['d'] } });
  await bob.call('guard', { group_id, action: 'off' });
  await bob.call('unkeep', { group_id, yes: true });
  await publish({ d: 1 });
  await bob.call('sync', { group_id, path });
  await wait(bob);
  safety.equal(filesIn(path), ['a', 'b', 'c', 'd']);
  safety.is((await rowsOf(bob))[0]!.guard, true);

  await bob.call('unsync', { group_id, yes: true });
  await bob.call('keep', { group_id, path, ...NO_LIMITS, room: MIB });
  await bob.call('unkeep', { group_id, yes: true });
  renameSync(path, `${path}-moved`);
  assert.is((await bob.call('keep', { group_id, path: `${path}-moved`, ...NO_LIMITS })).room, null);
});

for (const mode of ['sync', 'keep'] as const) {
  test(`a full disk is named while the folder of mt ${mode} fetches another file`, async () => {
    await nextGroup(`slow-${mode}`, { isStored: false });
    await publish({ slow: 4 * MIB, large: 9 * MIB });
    freeBytes.set(pathOf(bob), (mode === 'keep' ? 72 : 12) * MIB);
    await bob.call('limits', { up: null, down: 16_384, scope: 'all' });
    try {
      await bob.call(mode, { group_id, path: pathOf(bob), ...(mode === 'keep' && NO_LIMITS) });
      await untilIcon(bob, 'The disk is full');
      assert.equal(filesIn(pathOf(bob)), []);
    } finally {
      await bob.call('unkeep', { group_id, yes: true });
      await bob.call('limits', { up: null, down: 0 });
    }
  });
}

test('the icon, the page and mt status say that the store has no room, until another computer has the files', async () => {
  freeBytes.set(storePath(), 0);
  await nextGroup('full', { isStored: true });
  await publish({ a: 1_000, b: 1_000 });
  await untilIcon(ann, 'The server has no room');
  const rows = await rowsOf(ann);
  safety.match(folderFacts(rows).join(), '2 files are only on this computer, and the server has no room');
  safety.is(folderSummaryOf(rows[0]!), 'needs attention');
  assert.is((await ann.call('list_members', { group_id })).store_problem, 'full');

  await bob.call('sync', { group_id, path: pathOf(bob) });
  await wait(bob);
  await untilIcon(ann, 'Up to date');
});

test('a store on a write-back mount serves its files, and a wait for it fails with the reason', async () => {
  writeBackPath = storePath();
  await nextGroup('cached', { isStored: true });
  await publish({ a: 1_000 });
  const refusal = await wait(ann, { everyone: true }).catch((error: MtError) => error.message);
  safety.match(String(refusal), /server.* does not count as a copy.*write-back/);
  assert.is((await ann.call('list_members', { group_id })).store_problem, 'write_back');

  await ann.call('sync', { group_id, path: null, paused: true });
  await bob.call('sync', { group_id, path: pathOf(bob) });
  await wait(bob);
  assert.equal(filesIn(pathOf(bob)), ['a']);
  await ann.call('sync', { group_id, path: null, paused: false });
  await wait(ann, { user_id: 'bob' });
});

test.run();
