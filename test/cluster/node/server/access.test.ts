// Who may call what at a real tracker in this process. The refusals are checked for every method of the protocol, so a
// new method is covered without a new test.
import { createPublicKey } from 'node:crypto';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type * as v from 'valibot';
import { SNAPSHOTS_DEFAULT } from '../../../../cluster/node/base/settings.ts';
import { clusterKeyOf } from '../../../../cluster/node/transport/tls.ts';
import { makeClusterKeyPem, parseClusterKeyPem } from '../../../../codec/auth/identity.ts';
import { CLOCK_SKEW_MS, verifyBatchTicket, verifyTicket } from '../../../../codec/auth/ticket.ts';
import { encodeManifest, manifestHash } from '../../../../codec/content/manifest.ts';
import { MINUTE_MS } from '../../../../codec/time.ts';
import { contentsDigest } from '../../../../codec/tracker/batch.ts';
import { RECOVERY_CODE_COUNT } from '../../../../codec/tracker/factor-rpc.ts';
import { type TrackerApi, trackerApi } from '../../../../codec/tracker/tracker-rpc.ts';
import { failsWith } from '../../../harness/fails-with.ts';
import { manifestOf } from '../../../harness/files.ts';
import { exampleOf } from '../../../harness/from-schema.ts';
import { safety } from '../../../harness/safety.ts';
import { codeOf, type TestClient } from '../../harness.ts';
import { LocalCluster } from '../../in-process.ts';

type Method = keyof TrackerApi;
type Person = TestClient & { readonly name: string };

const key = clusterKeyOf(parseClusterKeyPem(makeClusterKeyPem()));
const cluster = await LocalCluster.start(1, SNAPSHOTS_DEFAULT, { key });
const test = suite('access at a tracker');
test.after(() => cluster.stop());

const manifest = Uint8Array.from(encodeManifest(manifestOf(Buffer.from('plan'))));
const otherManifest = Uint8Array.from(encodeManifest(manifestOf(Buffer.from('other'))));
const PLAN = { file_name: 'plan', manifest_hash: Uint8Array.from(manifestHash(manifest)) };
/** A field without a value of its own gets the first of these that its schema accepts. */
const CANDIDATES = [
  ...['plan', '123456', ...[8, 12, 16, 32, 64].map((length) => 'a'.repeat(length))],
  ...[1, 60 * MINUTE_MS, true],
  ...[PLAN.manifest_hash, new Uint8Array(16)],
];

const takes = (method: Method, field: string) =>
  field in (trackerApi[method].params as v.ObjectSchema<v.ObjectEntries, undefined>).entries;
/** `goodbye` ignores an invalid session. */
const SESSION_METHODS = (Object.keys(trackerApi) as Method[]).filter(
  (method) => takes(method, 'session') && method !== 'goodbye',
);
const GROUP_METHODS = SESSION_METHODS.filter(
  (method) => takes(method, 'group_id') && method !== 'create_group' && method !== 'join_group',
);

let serial = 0;

async function newcomer(): Promise<TestClient> {
  return (await cluster.client(1)).register();
}

async function person(): Promise<Person> {
  const name = `user-${++serial}`;
  return Object.assign((await (await cluster.client(1)).signUp(name)).staysOnline(), { name });
}

/** Makes a group whose owner shares the file `plan`, and which has one more member. */
async function makeGroup({ team = true } = {}) {
  const owner = await person();
  const member = await person();
  const group_id = `group-${++serial}`;
  await owner.command('create_group', { group_id, ...(team && { team }) });
  await member.command('join_group', { group_id });
  await owner.command('accept_request', { group_id, user_id: member.name });
  await owner.command('share_file', { group_id, file_name: 'plan', manifest });
  return { owner, member, group_id, target: { group_id, user_id: owner.name } };
}

/** Calls each method with valid parameters, and lists those that did not fail with one of the codes. */
async function unrefused(caller: TestClient, methods: readonly Method[], target: object, codes: RegExp) {
  const found: string[] = [];
  for (const method of methods) {
    const fields = {
      ...PLAN,
      ...target,
      manifest: otherManifest,
      recovery_hashes: Array(RECOVERY_CODE_COUNT).fill(PLAN.manifest_hash),
      session: caller.session,
      request: caller.nextRequest(),
    };
    const params = exampleOf(trackerApi[method].params, fields, CANDIDATES);
    // A stream that is admitted never ends, so its first event counts as its answer.
    const outcome = new Promise((resolve, reject) => {
      caller.call(method, params as never, { onEvent: resolve }).then(resolve, reject);
    });
    const code = await codeOf(outcome);
    if (!codes.test(code)) found.push(`${method}: ${code}`);
  }
  return found;
}

test("every method refuses a session under another daemon's key", async () => {
  const { owner, target } = await makeGroup();
  const thief = Object.assign(await newcomer(), { session: owner.session });
  safety.equal(await unrefused(thief, SESSION_METHODS, target, /NOT_LOGGED_IN/), []);
});

test('every method refuses a session after its logout', async () => {
  const { owner, target } = await makeGroup();
  await owner.command('logout', {});
  safety.equal(await unrefused(owner, SESSION_METHODS, target, /NOT_LOGGED_IN/), []);
});

test('every method about a group refuses a stranger, a requester and a removed member', async () => {
  const { owner, member, group_id, target } = await makeGroup();
  const requester = await person();
  await requester.command('join_group', { group_id });
  await member.command('record_share', { group_id, ...PLAN });
  await owner.command('remove_member', { group_id, user_id: member.name });

  // This fills the cache of located files, which must not answer an outsider.
  await owner.read('locate_batch', { group_id, items: [PLAN] });
  await failsWith('NOT_MEMBER', member.read('locate_batch', { group_id, items: [PLAN] }));

  // `leave_group` withdraws a request.
  const methods = GROUP_METHODS.filter((method) => method !== 'leave_group');
  for (const outsider of [await person(), requester, member])
    safety.equal(await unrefused(outsider, methods, target, /NOT_MEMBER|NOT_OWNER|FORBIDDEN/), []);
});

test('every method answers a guest for another group as for one that does not exist', async () => {
  const { target } = await makeGroup();
  const { member: guest } = await makeGroup();
  const actor = { fingerprint: null, session: null };
  const payload = { user_id: guest.name, on: true };
  const command = { type: 'set_guest', clientId: null, seq: 0, acked: 0, actor, payload } as const;
  await cluster.trackers.get(1)!.engine!.propose(command, { timeoutMs: MINUTE_MS });

  const answersFor = (group_id: string) => unrefused(guest, GROUP_METHODS, { ...target, group_id }, /FORBIDDEN/);
  safety.equal(await answersFor(target.group_id), await answersFor('absent'));
  safety.is((await guest.read('list_groups', {})).groups.length, 1);
});

test('a member cannot manage the group', async () => {
  const { member, group_id } = await makeGroup();
  const methods: Method[] = [
    'accept_request',
    'reject_request',
    'list_requests',
    'add_member',
    'remove_member',
    'change_role',
    'make_admin',
    'transfer_ownership',
    'allow_edits',
    'allow_links',
    'invite',
    'invite_guest',
    'archive_group',
    'store_group',
    'purge',
    'purge_versions',
  ];
  safety.equal(await unrefused(member, methods, { group_id, user_id: member.name }, /NOT_OWNER/), []);
});

test("outside a team group, a member cannot change another member's file", async () => {
  const { member, group_id } = await makeGroup({ team: false });
  const methods: Method[] = ['replace_file', 'remove_file', 'restore_file', 'change_publisher'];
  safety.equal(await unrefused(member, methods, { group_id, user_id: member.name }, /FORBIDDEN|NOT_OWNER/), []);
  await failsWith(
    'FILE_EXISTS',
    member.command('share_file', { group_id, file_name: 'plan', manifest: otherManifest }),
  );
});

test('a reader may send only the commands about its own copies and membership', async () => {
  const { owner, member, group_id, target } = await makeGroup();
  await owner.command('change_role', { group_id, user_id: member.name, role: 'reader' });
  // `commit` does both, and state/rules/files/locks.test.ts checks its steps.
  const own = /^(commit|leave_group|begin_download|record_shares?|report_copies|stop_share|evict_downloads|drop_copy)$/;
  const commands = GROUP_METHODS.filter((method) => takes(method, 'request') && !own.test(method));
  safety.equal(await unrefused(member, commands, target, /FORBIDDEN|NOT_OWNER/), []);
  await member.command('record_share', { group_id, ...PLAN });
});

test('a locked file refuses the changes and the lock of another member, until it is unlocked', async () => {
  const { owner, member, group_id, target } = await makeGroup();
  const lock = { group_id, path: 'plan', automatic: false };
  await owner.command('lock', { ...lock, life_ms: 60 * MINUTE_MS });
  const methods: Method[] = ['lock', 'unlock', 'replace_file', 'remove_file', 'restore_file'];
  safety.equal(await unrefused(member, methods, { ...target, ...lock, force: false }, /LOCKED/), []);
  await owner.command('unlock', { ...lock, force: false });
  await member.command('remove_file', { group_id, file_name: 'plan' });
});

test('a ticket names its caller, group and content, and lasts ten minutes', async () => {
  const { member, group_id } = await makeGroup();
  const keys = [createPublicKey(key.signing)];
  const unlisted = { file_name: 'plan', manifest_hash: Uint8Array.from(manifestHash(otherManifest)) };
  const single = verifyTicket((await member.read('locate_file', { group_id, ...PLAN })).ticket, keys, Date.now());
  const located = await member.read('locate_batch', { group_id, items: [unlisted, PLAN] });
  const batch = verifyBatchTicket(located.ticket, keys, Date.now());

  for (const ticket of [single, batch]) {
    safety.equal(
      [ticket.user_id, ticket.fingerprint, ticket.group_id],
      [member.name, member.identity.fingerprint, group_id],
    );
    safety.is(ticket.expires_at - ticket.not_before - CLOCK_SKEW_MS, 10 * MINUTE_MS);
  }
  safety.equal([...single.manifest_hash], [...PLAN.manifest_hash]);
  safety.equal([...batch.contents], [...contentsDigest(PLAN.manifest_hash)]);
  await failsWith('NO_SUCH_FILE', member.read('locate_file', { group_id, ...unlisted }));
});

test("a content's hash gets no ticket through another group, or after a purge", async () => {
  const { owner, member, group_id } = await makeGroup();
  await member.command('create_group', { group_id: member.name });
  await failsWith('NO_SUCH_FILE', member.read('locate_file', { group_id: member.name, ...PLAN }));

  await owner.command('remove_file', { group_id, file_name: 'plan' });
  await owner.read('locate_file', { group_id, ...PLAN });
  await owner.command('purge', { group_id, path: 'plan', from: null });
  safety.is(await codeOf(owner.read('locate_file', { group_id, ...PLAN })), 'NO_SUCH_FILE');
  safety.equal([...(await owner.read('locate_batch', { group_id, items: [PLAN] })).piece_shifts], [0]);
});

test('a malformed manifest or name is refused, and the tracker keeps serving', async () => {
  const { owner, group_id } = await makeGroup();
  const requests = [
    { file_name: 'cut', manifest: manifest.slice(0, -1) },
    ...['..', '../up', '/etc', 'a\0b', ''].map((file_name) => ({ file_name, manifest })),
  ];
  for (const request of requests)
    safety.is.not(await codeOf(owner.command('share_file', { group_id, ...request })), 'OK', request.file_name);
  assert.is((await owner.read('list_files', { group_id })).files.length, 1);
});

test('a seeder learns whether the bearer of a ticket has logged out or left', async () => {
  const { owner, member, group_id } = await makeGroup();
  const holders = [{ group_id, user_id: member.name, fingerprint: member.identity.fingerprint }];
  const standing = async () => (await owner.read('check_holders', { holders })).standings[0];
  assert.is(await standing(), 'valid');
  await member.command('logout', {});
  safety.is(await standing(), 'logged_out');
  await member.login(member.name);
  await member.command('leave_group', { group_id });
  safety.is(await standing(), 'left');
});

test('only the current password logs in or changes the password, and a taken name keeps its own', async () => {
  const ann = await person();
  const other = await newcomer();
  await failsWith('USER_EXISTS', other.command('create_user', { user_id: ann.name, password: 'wrong' } as never));
  const wrong = await failsWith('BAD_CREDENTIALS', other.login(ann.name, 'wrong'));
  const unknown = await failsWith('BAD_CREDENTIALS', other.login('nobody'));
  safety.is(unknown.message, wrong.message);

  await failsWith('BAD_CREDENTIALS', ann.command('change_password', { old_password: 'wrong', new_password: 'new' }));
  await ann.command('change_password', { old_password: 'secret', new_password: 'new' });
  await failsWith('BAD_CREDENTIALS', other.login(ann.name, 'secret'));
  await other.login(ann.name, 'new');
});

test.run();
