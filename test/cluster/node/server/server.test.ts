import { createHash, createPublicKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { parseClusterKeyPem } from '../../../../codec/auth/identity.ts';
import { verifyBatchTicket, verifyTicket } from '../../../../codec/auth/ticket.ts';
import { encodeManifest, manifestHash } from '../../../../codec/content/manifest.ts';
import type { TrackerApi } from '../../../../codec/tracker/tracker-rpc.ts';
import type { EventOf } from '../../../../codec/wire/rpc.ts';
import { safety } from '../../../harness/safety.ts';
import { codeOf, type TestClient, TestCluster, until } from '../../harness.ts';

const cluster = await TestCluster.make(3);
await cluster.start();
const test = suite('the rpc-server of real trackers');
test.after(() => cluster.stop());

let serial = 0;
/** A new user, through tracker `number`; names are never used twice. */
async function user(number: number, port?: number): Promise<TestClient & { name: string }> {
  const name = `user-${++serial}`;
  return Object.assign(await (await cluster.client(number)).signUp(name, port), { name });
}
/** A group with these members, the first its owner. */
async function group(owner: TestClient, ...members: (TestClient & { name: string })[]): Promise<string> {
  const group_id = `group-${++serial}`;
  await owner.command('create_group', { group_id });
  for (const member of members) {
    await member.command('join_group', { group_id });
    await owner.command('accept_request', { group_id, user_id: member.name });
  }
  return group_id;
}
function manifest(size: number, fill = 1): Uint8Array {
  const pieceSize = 65_536;
  const pieceCount = Math.ceil(size / pieceSize);
  const rows = Buffer.alloc(pieceCount * 52, fill);
  return encodeManifest({ size, pieceSize, pieceCount, sha1: Buffer.alloc(20, fill), rows });
}
function watch<M extends 'watch_file' | 'watch_session'>(client: TestClient, method: M, params: object) {
  const events: EventOf<TrackerApi, M>[] = [];
  const abort = new AbortController();
  const over = codeOf(
    client.call(method, { session: client.session, ...params } as never, {
      timeoutMs: 0,
      signal: abort.signal,
      onEvent: (event) => events.push(event as EventOf<TrackerApi, M>),
    }),
  );
  return { events, over, stop: () => abort.abort() };
}

test('a file is shared, located with a ticket that the cluster key vouches for, and its manifest comes back', async () => {
  const ann = await user(1, 18_001);
  const bob = await user(2, 18_002);
  const group_id = await group(ann, bob);
  const bytes = manifest(200_000);
  const share = { group_id, file_name: 'a file.bin', manifest: bytes };
  assert.equal(await ann.command('share_file', share), { new_file: true });
  assert.is(await codeOf(ann.command('share_file', { ...share, manifest: manifest(200_000, 2) })), 'FILE_EXISTS');
  const { files } = await bob.read('list_files', { group_id });
  assert.is(files[0]!.size, 200_000);
  assert.is(files[0]!.seeders, 1);
  const found = await bob.read('locate_file', { group_id, file_name: 'a file.bin' });
  assert.equal(
    found.peers.map(({ user_id, address, complete }) => ({ user_id, address, complete })),
    [{ user_id: ann.name, address: { host: '127.0.0.1', port: 18_001 }, complete: true }],
  );
  assert.is(found.peers[0]!.fingerprint, ann.identity.fingerprint);
  const pem = readFileSync(join(cluster.dir, 'mini-torrent/cluster.key'), 'utf8');
  const ticket = verifyTicket(
    found.ticket,
    parseClusterKeyPem(pem).map((key) => createPublicKey(key)),
    Date.now(),
  );
  assert.is(ticket.user_id, bob.name);
  assert.is(ticket.fingerprint, bob.identity.fingerprint);
  const hash = createHash('sha256').update(bytes).digest();
  safety.ok(hash.equals(ticket.manifest_hash));
  for (const number of [1, 2, 3]) {
    const client = await cluster.client(number, bob.identity);
    client.session = bob.session;
    const answer = await client.read('get_manifest', { group_id, file_name: 'a file.bin' });
    safety.ok(Buffer.from(answer.manifest).equals(bytes), `manifest from tracker ${number}`);
  }
  const eve = await user(3);
  safety.is(await codeOf(eve.read('locate_file', { group_id, file_name: 'a file.bin' })), 'NOT_MEMBER');
  safety.is(await codeOf(eve.command('share_file', share)), 'NOT_MEMBER');
});

test('locate_batch names who has which content, under one ticket for exactly the contents that the caller may have', async () => {
  const ann = await user(1, 18_001);
  const bob = await user(2, 18_002);
  const cy = await user(3, 18_003);
  const group_id = await group(ann, bob, cy);
  const files = { one: manifest(10, 1), two: manifest(200_000, 2), large: manifest(2_000_000, 3) };
  const item = (file_name: string, bytes: Uint8Array) => ({
    file_name,
    manifest_hash: new Uint8Array(manifestHash(bytes)),
  });
  for (const [file_name, bytes] of Object.entries(files)) {
    await ann.command('share_file', { group_id, file_name, manifest: bytes });
  }
  await cy.command('share_file', { group_id, file_name: 'two', manifest: files.two });
  await cy.command('begin_download', { group_id, ...item('one', files.one) });
  const one = item('one', files.one);
  const two = item('two', files.two);
  const items = [item('none', files.one), one, item('one', files.two), item('large', files.large), two];
  const found = await bob.read('locate_batch', { group_id, items });
  assert.equal([...found.piece_shifts], [0, 16, 0, 0, 16]);
  assert.equal(Object.fromEntries(found.sources.map(({ peer, items: bits }) => [peer.user_id, [...bits]])), {
    [ann.name]: [0b0100_1000],
    [cy.name]: [0b0000_1000],
  });
  const pem = readFileSync(join(cluster.dir, 'mini-torrent/cluster.key'), 'utf8');
  const keys = parseClusterKeyPem(pem).map((key) => createPublicKey(key));
  const ticket = verifyBatchTicket(found.ticket, keys, Date.now());
  assert.equal([ticket.user_id, ticket.fingerprint, ticket.group_id], [bob.name, bob.identity.fingerprint, group_id]);
  safety.ok(createHash('sha256').update(one.manifest_hash).update(two.manifest_hash).digest().equals(ticket.contents));
  assert.throws(() => verifyTicket(found.ticket, keys, Date.now()), /not signed/);
  const eve = await user(3);
  safety.is(await codeOf(eve.read('locate_batch', { group_id, items })), 'NOT_MEMBER');
  safety.is(await codeOf(eve.read('locate_batch', { group_id, items: [] })), 'NOT_MEMBER');
});

test('fetchers at three trackers are referred to each other in the order of their notes', async () => {
  const ann = await user(1, 18_001);
  const fetchers = [await user(1, 18_002), await user(2, 18_003), await user(3, 18_004)];
  const group_id = await group(ann, ...fetchers);
  const bytes = manifest(200_000);
  await ann.command('share_file', { group_id, file_name: 'plan', manifest: bytes });
  const items = [{ file_name: 'plan', manifest_hash: new Uint8Array(manifestHash(bytes)) }];

  const parents: string[] = [];
  for (const fetcher of fetchers) {
    // A follower responds without hints if the leader is slow.
    await until('the tracker responds with a hint', async () => {
      const note = { group_id, items, fetch: 1, neighbours: 1, avoid: [], isolated: false };
      const { hints } = await fetcher.read('note_fetch', note);
      return hints.length > 0 && parents.push(hints[0]!.peers[0]!.peer.user_id) > 0;
    });
  }

  assert.equal(parents, [ann.name, fetchers[0]!.name, fetchers[1]!.name]);
});

test("a daemon's report of its network decides who is near, and no member receives it", async () => {
  const ann = await user(1, 18_005);
  const bob = await user(2, 18_006);
  const cat = await user(3, 18_007);
  const group_id = await group(ann, bob, cat);
  const bytes = manifest(200_000);
  await ann.command('share_file', { group_id, file_name: 'plan', manifest: bytes });
  const items = [{ file_name: 'plan', manifest_hash: new Uint8Array(manifestHash(bytes)) }];

  const responses: unknown[] = [];
  const isAnnNear = async (fetcher: typeof ann): Promise<boolean | undefined> => {
    for (const daemon of [ann, bob, cat]) {
      const lan = { subnet: '192.168.77.0/24', router: daemon === cat ? 'branch' : 'office', via_vpn: true };
      await daemon.read('heartbeat', { epoch: daemon.epoch, downloads: [], reach: { addresses: [] }, lan });
    }
    const note = { group_id, items, fetch: 1, neighbours: 1, avoid: [], isolated: false };
    const { hints } = await fetcher.read('note_fetch', note);
    responses.push(hints, await fetcher.read('locate_batch', { group_id, items }));
    return hints[0]?.peers.find(({ peer }) => peer.user_id === ann.name && peer.reach)?.near;
  };
  await until('the desk behind the same router is near', async () => (await isAnnNear(bob)) === true);
  await until('the desk behind another router is far', async () => (await isAnnNear(cat)) === false);

  safety.not(/office|branch|192\.168\.77/.test(JSON.stringify(responses)));
});

test("a session is refused under another daemon's key", async () => {
  const ann = await user(1);
  const thief = await (await cluster.client(2)).register();
  thief.session = ann.session;
  safety.is(await codeOf(thief.read('list_groups', {})), 'NOT_LOGGED_IN');
  safety.is(await codeOf(thief.command('create_group', { group_id: 'stolen' })), 'NOT_LOGGED_IN');
});

test('watch_file reports peers that come and go, and the removal of the file', async () => {
  const ann = await user(1, 18_011);
  const bob = await user(2, 18_012);
  const cat = await user(3, 18_013);
  const group_id = await group(ann, bob, cat);
  const bytes = manifest(100_000);
  await ann.command('share_file', { group_id, file_name: 'f', manifest: bytes });
  const { events, over } = watch(cat, 'watch_file', { group_id, file_name: 'f' });
  await until('the first event', () => events.length === 1);
  assert.is(events[0]!.reset, true);
  assert.equal(
    events[0]!.up.map((peer) => peer.user_id),
    [ann.name],
  );
  const manifest_hash = createHash('sha256').update(bytes).digest();
  await bob.command('begin_download', { group_id, file_name: 'f', manifest_hash });
  await until('bob in part', () => events.some(({ up }) => up.some((p) => p.user_id === bob.name && !p.complete)));
  await bob.command('record_share', { group_id, file_name: 'f', manifest_hash });
  await until('bob complete', () => events.some(({ up }) => up.some((p) => p.user_id === bob.name && p.complete)));
  await bob.command('logout', {});
  await until('bob gone', () => events.some(({ down }) => down.includes(bob.identity.fingerprint)));
  await bob.login(bob.name, 'secret', 18_099);
  await until('bob back at a new address', () => events.some(({ up }) => up.some((p) => p.address.port === 18_099)));
  await ann.command('remove_file', { group_id, file_name: 'f' });
  await until('removed', () => events.at(-1)!.removed);
  assert.is(await over, 'OK');
  const indexes = events.map(({ index }) => index);
  assert.equal(
    indexes,
    [...indexes].sort((a, b) => a - b),
  );
});

test("a removed member's stream ends, and the remaining member receives the new epoch", async () => {
  const ann = await user(1);
  const bob = await user(2);
  const group_id = await group(ann, bob);
  await ann.command('share_file', { group_id, file_name: 'f', manifest: manifest(10) });
  const file = watch(bob, 'watch_file', { group_id, file_name: 'f' });
  const annNews = watch(ann, 'watch_session', {});
  const bobNews = watch(bob, 'watch_session', {});
  await until('first events', () => file.events.length > 0 && annNews.events.length > 0 && bobNews.events.length > 0);
  assert.is(annNews.events[0]!.reset, true);
  assert.is(annNews.events[0]!.trackers!.length, 3);
  const before = annNews.events[0]!.epochs.find((each) => each.group_id === group_id)!.epoch;
  await ann.command('remove_member', { group_id, user_id: bob.name });
  safety.is(await file.over, 'NOT_MEMBER');
  await until('bob knows', () => bobNews.events.some((e) => e.left_groups.includes(group_id)));
  await until('ann knows', () =>
    annNews.events.some((e) => e.revoked.some((r) => r.user_id === bob.name && r.group_id === group_id)),
  );
  const epoch = () => annNews.events.flatMap((e) => e.epochs).findLast((each) => each.group_id === group_id)!.epoch;
  await until('and the new epoch', () => epoch() > before);
  annNews.stop();
  bobNews.stop();
});

test('a revoked session is notified that it has ended', async () => {
  const ann = await user(1);
  const second = await (await cluster.client(2)).register();
  await second.login(ann.name);
  const news = watch(second, 'watch_session', {});
  await until('the first event', () => news.events.length > 0);
  const { sessions } = await ann.read('list_sessions', {});
  assert.is(sessions.length, 2);
  await ann.command('revoke_session', { target: second.session });
  assert.is(await news.over, 'OK');
  assert.is(news.events.at(-1)!.session_ended, true);
  safety.is(await codeOf(second.read('list_groups', {})), 'NOT_LOGGED_IN');
});

test('the sixth wrong password costs time, and the answer does not tell whether the user exists', async () => {
  const ann = await user(1);
  const newcomer = async (number: number) => (await cluster.client(number)).register();
  const guess = async (name: string) => {
    const guesser = await newcomer(2);
    // Any tracker knows, because failures are logged.
    const other = await newcomer(3);
    for (let i = 0; i < 6; i++)
      safety.is(await codeOf(guesser.login(name, 'wrong')), 'BAD_CREDENTIALS', `${name} ${i}`);
    // The first wait is a second, which may be over before anybody can ask. Each failure doubles it.
    const failsAgain = async () => (await codeOf(guesser.login(name, 'wrong'))) === 'BAD_CREDENTIALS';
    for (const wait of ['first', 'second']) await until(`the ${wait} wait is over`, failsAgain, { everyMs: 100 });
    safety.is(await codeOf(other.login(name, 'secret')), 'TOO_MANY_ATTEMPTS');
  };
  await Promise.all([ann.name, `nobody-${serial}`].map(guess));
  const other = await newcomer(3);
  const isIn = async () => (await codeOf(other.login(ann.name, 'secret'))) === 'OK';
  await until('the wait is over', isIn, { everyMs: 100 });
});

test('a changed password counts at once, and the wrong old one changes nothing', async () => {
  const ann = await user(1);
  safety.is(
    await codeOf(ann.command('change_password', { old_password: 'wrong', new_password: 'x' })),
    'BAD_CREDENTIALS',
  );
  await ann.command('change_password', { old_password: 'secret', new_password: 'better' });
  const other = await (await cluster.client(2)).register();
  safety.is(await codeOf(other.login(ann.name, 'secret')), 'BAD_CREDENTIALS');
  assert.is(await codeOf(other.login(ann.name, 'better')), 'OK');
});

test('a daemon that sends no heartbeat goes offline, and resume brings it back', async () => {
  const ann = await user(1);
  const startedMs = performance.now();
  const bob = await user(2);
  const group_id = await group(ann, bob);
  const beat = (client: TestClient) =>
    client.call('heartbeat', { session: client.session, epoch: client.epoch, downloads: [] });
  const isOnline = async () => {
    await beat(ann);
    const { members } = await ann.read('list_members', { group_id });
    return members.find(({ user_id }) => user_id === bob.name)!.online;
  };
  assert.is(await isOnline(), true);
  await until('bob is offline', async () => !(await isOnline()));
  assert.ok(performance.now() - startedMs > 14_000, 'not before its lease ended');
  assert.is((await beat(ann)).online, true, 'ann, who did, is online');
  // His own tracker may apply the end of the lease a moment later than hers.
  await until('bob is told', async () => !(await beat(bob)).online);
  const { epoch } = await bob.command('resume', { address: { host: '127.0.0.1', port: 18_500 } });
  bob.epoch = epoch;
  assert.is((await beat(bob)).online, true);
  assert.is(await isOnline(), true);
});

test('the progress of a download is known through every tracker', async () => {
  const ann = await user(1);
  const bob = await user(2);
  const group_id = await group(ann, bob);
  const bytes = manifest(1_000_000);
  await ann.command('share_file', { group_id, file_name: 'f', manifest: bytes });
  const manifest_hash = createHash('sha256').update(bytes).digest();
  await bob.command('begin_download', { group_id, file_name: 'f', manifest_hash });
  const downloads = [{ group_id, file_name: 'f', pieces: 7 }];
  await bob.call('heartbeat', { session: bob.session, epoch: bob.epoch, downloads });
  const through = await cluster.client(3, ann.identity);
  through.session = ann.session;
  await until('7 pieces', async () => {
    const { seeders } = await through.read('list_seeders', { group_id, file_name: 'f' });
    return seeders.some((row) => row.user_id === bob.name && row.pieces === 7 && !row.complete);
  });
});

test('malformed calls fail with PROTOCOL, and the connection stays usable', async () => {
  const ann = await user(1);
  assert.is(await codeOf(ann.command('create_group', { group_id: '../etc' })), 'PROTOCOL');
  assert.is(
    await codeOf(ann.command('share_file', { group_id: 'g', file_name: 'f', manifest: Buffer.from('junk') })),
    'PROTOCOL',
  );
  safety.is(await codeOf(ann.read('list_groups', {})), 'OK');
});

test.run();
