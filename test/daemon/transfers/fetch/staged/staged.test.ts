// Downloads into a folder's staging area, between real data planes.
import { randomBytes } from 'node:crypto';
import { linkSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { MtError } from '../../../../../codec/errors.ts';
import { DirectoryHandle } from '../../../../../daemon/base/system/directory-handle.ts';
import type { WantedContent } from '../../../../../daemon/network/flow/folder-ports.ts';
import { scanTree } from '../../../../../daemon/storage/disk/tree/scan.ts';
import { compareShare, readTreeIndex } from '../../../../../daemon/storage/disk/tree/tree-index.ts';
import { TreeSource } from '../../../../../daemon/storage/disk/tree/tree-source.ts';
import { makeTree, pictureOf } from '../../../../harness/trees.ts';
import { until } from '../../../../harness/until.ts';
import { DataPlaneWorld, GROUP, type TestDaemon } from '../../../data-plane-world.ts';

const SIZE = 3_000_000;
const test = suite<{ world: DataPlaneWorld; alice: TestDaemon; bob: TestDaemon }>('staged downloads');
test.before.each(async (context) => {
  const world = new DataPlaneWorld();
  Object.assign(context, { world, alice: await world.daemon('alice'), bob: await world.daemon('bob') });
});
test.after.each(({ world }) => world.close());

const stagingOf = (daemon: TestDaemon) => join(daemon.folder.root, 'staging');
const mapsOf = (daemon: TestDaemon) => readdirSync(join(daemon.dir, 'staging'));

function stage(daemon: TestDaemon, item: WantedContent, name = 'staged') {
  mkdirSync(stagingOf(daemon), { recursive: true });
  const stop = new AbortController();
  const destination = join(stagingOf(daemon), name);
  const result = daemon.plane.fetchToStaging({ ...item, groupId: GROUP, destination, signal: stop.signal });
  const code = result.then(
    () => 'done',
    (error: MtError) => error.code,
  );
  return { result, code, destination, abort: () => stop.abort() };
}

/** Starts a download that alice's limit keeps running, and waits for its first pieces. */
async function stageSlowly(alice: TestDaemon, daemon: TestDaemon, item: WantedContent, name?: string) {
  alice.plane.limits({ up: 600_000, down: null });
  const staged = stage(daemon, item, name);
  await until('pieces came', () =>
    daemon.plane.list().some((row) => row.destination === staged.destination && row.bytes_done > 200_000),
  );
  return staged;
}

/** Publishes a directory of this daemon's folder as one content. */
async function syncTree(daemon: TestDaemon, name: string, plan: Parameters<typeof makeTree>[1]) {
  const path = join(daemon.folder.root, name);
  makeTree(path, plan);
  const held = await DirectoryHandle.open(path);
  const tree = await scanTree(held, new AbortController().signal);
  const index = readTreeIndex(tree);
  const source = new TreeSource(held, index);
  const content = Buffer.alloc(index.sizeBytes);
  await source.read(content, 0, content.length, 0);
  await source.close();
  await held.close();
  const item = daemon.sync(name, content, { relative: 'packed', more: { treeSize: index.document.length } });
  const file = daemon.folder.contents.get(item.hash)!;
  daemon.folder.contents.set(item.hash, { ...file, relative: name, inode: held.inode, mtimeNs: 0n, tree });
  return item;
}

test('a file arrives with its manifest and attributes, and leaves no share, row or map', async ({
  world,
  alice,
  bob,
}) => {
  for (const content of [randomBytes(SIZE), Buffer.alloc(0)]) {
    const item = alice.sync('big', content);
    const staged = stage(bob, item);
    const { manifest, attributes, tree } = await staged.result;
    assert.ok(readFileSync(staged.destination).equals(content));
    assert.ok(world.files.get('big')!.encoded.equals(manifest));
    if (content.length > 0) assert.is(attributes!.isExecutable, false);
    assert.equal(
      { tree, shares: bob.shares.size, downloads: bob.plane.list(), maps: mapsOf(bob) },
      { tree: null, shares: 0, downloads: [], maps: [] },
    );
    assert.equal(readdirSync(stagingOf(bob)), ['staged']);
  }
});

test('after an abort and a restart it waits to be asked, and then fetches only the rest', async ({ alice, bob }) => {
  const content = randomBytes(SIZE);
  const item = alice.sync('big', content);
  const first = await stageSlowly(alice, bob, item);
  first.abort();
  assert.is(await first.code, 'CANCELLED');
  await bob.stop();
  await bob.start();
  assert.equal(bob.plane.list(), []);
  alice.plane.limits({ up: 0, down: null });
  await stage(bob, item).result;
  assert.ok(readFileSync(first.destination).equals(content));
  assert.ok(bob.plane.rates().bytesDownloaded <= SIZE - 200_000);
});

test('a piece of an earlier run that was silently corrupted is fetched again', async ({ alice, bob }) => {
  const content = randomBytes(SIZE);
  const item = alice.sync('big', content);
  const first = await stageSlowly(alice, bob, item);
  first.abort();
  await first.code;
  // As bit rot does, the change leaves the file as the resume map describes it.
  const part = `${first.destination}.mt-part`;
  const mapPath = join(bob.dir, 'staging', mapsOf(bob)[0]!);
  writeFileSync(part, 'rot', { flag: 'r+' });
  const map = readFileSync(mapPath);
  map.writeBigInt64BE(statSync(part, { bigint: true }).mtimeNs, map.length - 8);
  writeFileSync(mapPath, map);
  alice.plane.limits({ up: 0, down: null });
  await stage(bob, item).result;
  assert.ok(readFileSync(first.destination).equals(content));
});

test("a false whole-file SHA-1 stops a person's download, but not a folder's", async ({ alice, bob }) => {
  const content = randomBytes(SIZE);
  const staged = stage(bob, alice.sync('big', content, { more: { sha1: new Uint8Array(20) } }));
  await staged.result;
  assert.ok(readFileSync(staged.destination).equals(content));
  assert.is(await bob.download('big').answer.catch((error: MtError) => error.code), 'INTEGRITY');
});

test('pieces of zeros do not travel, and stay holes', async ({ alice, bob }) => {
  const content = Buffer.alloc(SIZE);
  content.write('in the second piece', 65_536);
  const item = alice.sync('image', content);
  const staged = stage(bob, item);
  await Promise.all([staged.result, bob.download('image').answer]);
  assert.is(bob.plane.rates().bytesDownloaded, 2 * 65_536);
  for (const path of [staged.destination, bob.path('image')]) {
    assert.ok(readFileSync(path).equals(content));
    assert.ok(statSync(path).blocks * 512 < SIZE / 10, path);
  }
  writeFileSync(staged.destination, 'not zeros', { flag: 'r+' });
  await stage(bob, item).result;
  assert.ok(readFileSync(staged.destination).equals(content), 'what an existing file has there is not trusted');
});

test('whatever a crash left at the destination is verified, and a file with a second name is not written', async (t) => {
  const { alice, bob } = t;
  const content = randomBytes(SIZE);
  const item = alice.sync('big', content);
  const { result, destination } = stage(bob, item);
  await result;
  await stage(bob, item).result;
  assert.is(bob.plane.rates().bytesDownloaded, SIZE, 'a finished one is not fetched again');
  const users = Buffer.from(content).fill(0, 0, 10);
  writeFileSync(destination, users);
  await stage(bob, item).result;
  assert.is(bob.plane.rates().bytesDownloaded, SIZE + 65_536);
  assert.ok(readFileSync(destination).equals(content));
  writeFileSync(destination, users);
  linkSync(destination, bob.path('mine'));
  await stage(bob, item).result;
  assert.ok(readFileSync(destination).equals(content));
  rmSync(destination);
  symlinkSync(bob.path('mine'), `${destination}.mt-part`);
  await stage(bob, item).result;
  assert.ok(bob.read('mine').equals(users));
});

test('a request that follows its own abort at once waits for it', async ({ alice, bob }) => {
  const content = randomBytes(SIZE);
  const item = alice.sync('big', content);
  const first = await stageSlowly(alice, bob, item);
  first.abort();
  alice.plane.limits({ up: 0, down: null });
  assert.equal(await Promise.all([stage(bob, item).code, first.code]), ['done', 'CANCELLED']);
  assert.ok(readFileSync(first.destination).equals(content));
});

test('a basis makes it a delta, and the same content here needs no peer', async ({ alice, bob }) => {
  const old = randomBytes(SIZE);
  const basis = bob.sync('big', old).hash;
  const next = Buffer.concat([Buffer.from('inserted'), old]);
  const staged = stage(bob, { ...alice.sync('big', next), basis });
  await staged.result;
  assert.ok(readFileSync(staged.destination).equals(next));
  assert.ok(bob.plane.rates().bytesDownloaded < SIZE / 10);
  const copy = alice.sync('copy', old);
  await alice.stop();
  await stage(bob, copy).result;
  assert.ok(readFileSync(staged.destination).equals(old));
});

test('a directory arrives unpacked, and its next version shares no file with the basis', async ({ alice, bob }) => {
  const plan = { same: 'x'.repeat(500_000), 'sub/run*': 'one', empty: null };
  const first = stage(bob, await syncTree(alice, 'first', plan));
  const { tree } = await first.result;
  assert.equal(pictureOf(first.destination), pictureOf(join(alice.folder.root, 'first')));
  const identity = { inode: statSync(first.destination, { bigint: true }).ino, sizeBytes: 0, mtimeNs: 0n };
  assert.is(await compareShare({ path: first.destination, tree, ...identity }), 'intact');
  const basis = (await syncTree(bob, 'basis', plan)).hash;
  const before = bob.plane.rates().bytesDownloaded;
  await stage(bob, { ...(await syncTree(alice, 'second', { ...plan, 'sub/run*': 'two' })), basis }).result;
  assert.equal(pictureOf(first.destination), pictureOf(join(alice.folder.root, 'second')));
  assert.ok(bob.plane.rates().bytesDownloaded - before < 200_000);
  assert.is(statSync(join(first.destination, 'same')).nlink, 1);
  assert.equal(readdirSync(stagingOf(bob)), ['staged']);
});

test('without a source it fails at once and creates nothing; when the last one leaves, soon', async (t) => {
  const { world, alice, bob } = t;
  const item = alice.sync('big', randomBytes(SIZE));
  world.offline(alice);
  assert.is(await stage(bob, item).code, 'NO_SEEDERS');
  assert.is(await stage(bob, { ...item, hash: 'ab'.repeat(32) }).code, 'NO_SUCH_FILE');
  assert.equal(readdirSync(stagingOf(bob)), []);
  world.online(alice);
  const staged = await stageSlowly(alice, bob, item);
  await alice.stop();
  assert.is(await staged.code, 'NO_SEEDERS');
  assert.not(world.files.get('big')!.holders.has(bob.identity.fingerprint), 'it is no partial source any more');
});

test("it runs beside a person's download of the same file, and beside another staged one", async ({ alice, bob }) => {
  const content = randomBytes(SIZE);
  const item = alice.sync('big', content);
  const one = await stageSlowly(alice, bob, item, 'one');
  const two = stage(bob, item, 'two');
  const persons = bob.download('big');
  await until('all are listed', () => bob.plane.list().length === 3);
  alice.plane.limits({ up: 0, down: null });
  await Promise.all([one.result, two.result, persons.answer]);
  for (const path of [one.destination, two.destination, bob.path('big')]) assert.ok(readFileSync(path).equals(content));
});

test('it serves its pieces while it runs, and obeys pause, resume and cancel', async ({ world, alice, bob }) => {
  const item = alice.sync('big', randomBytes(SIZE));
  const file = { groupId: GROUP, fileName: 'big' };
  const staged = await stageSlowly(alice, bob, item);
  await until('it is announced', () => world.files.get('big')!.holders.has(bob.identity.fingerprint));
  assert.ok(bob.plane.partials()[0]!.pieces > 0);
  assert.equal(bob.plane.pieces(file).users, ['alice']);
  const carol = await world.daemon('carol');
  carol.download('big', { peer: 'bob' });
  await until('carol has pieces from bob', () => (carol.row('big')?.bytes_done ?? 0) > 200_000);
  await bob.plane.pause(file);
  assert.is(bob.row('big')!.state, 'paused');
  await until('it is closed', () => !world.files.get('big')!.holders.has(bob.identity.fingerprint));
  const { bytes_done } = bob.row('big')!;
  await bob.plane.resume(file);
  await until('it goes on', () => bob.row('big')!.bytes_done > bytes_done);
  await bob.plane.cancel(file);
  assert.is(await staged.code, 'CANCELLED');
  assert.equal({ staged: readdirSync(stagingOf(bob)), maps: mapsOf(bob) }, { staged: [], maps: [] });
});

test('a large one is announced before its first piece, so that members fetch from each other', async ({
  world,
  alice,
  bob,
}) => {
  const staged = await stageSlowly(alice, bob, alice.sync('big', Buffer.alloc(33 * 1024 * 1024, 1)));
  assert.ok(world.files.get('big')!.holders.has(bob.identity.fingerprint));
  staged.abort();
  await staged.code;
});

test('a logout, or leaving the group, ends it', async ({ alice, bob }) => {
  const item = alice.sync('big', randomBytes(SIZE));
  const first = await stageSlowly(alice, bob, item);
  bob.plane.onGroupLeft(GROUP);
  assert.is(await first.code, 'NOT_MEMBER');
  const second = await stageSlowly(alice, bob, item);
  bob.plane.onSession(null);
  assert.is(await second.code, 'NOT_LOGGED_IN');
});

test('discardStaging deletes unwanted transfers, running or not, and nothing else', async ({ alice, bob }) => {
  const item = alice.sync('big', randomBytes(SIZE));
  for (const name of ['wanted', 'stale']) {
    const staged = await stageSlowly(alice, bob, item, name);
    staged.abort();
    await staged.code;
  }
  const running = await stageSlowly(alice, bob, item, 'running');
  writeFileSync(join(stagingOf(bob), 'other'), 'of the folder');
  await bob.plane.discardStaging(stagingOf(bob), new Set([join(stagingOf(bob), 'wanted')]));
  assert.is(await running.code, 'CANCELLED');
  assert.equal(readdirSync(stagingOf(bob)).sort(), ['other', 'wanted.mt-part']);
  assert.is(mapsOf(bob).length, 1);
  rmSync(stagingOf(bob), { recursive: true });
  await bob.plane.discardStaging(stagingOf(bob), new Set());
  assert.equal(mapsOf(bob), []);
});

test.run();
