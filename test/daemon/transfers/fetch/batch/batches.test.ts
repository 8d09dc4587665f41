// Batches of small files between real data planes, and how a daemon serves by content.
import { randomBytes } from 'node:crypto';
import { appendFileSync, chmodSync, readFileSync, renameSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeManifest } from '../../../../../codec/content/manifest.ts';
import { MtError } from '../../../../../codec/errors.ts';
import { BLOCK_SIZE, SMALL_FILE_BYTES_MAX } from '../../../../../codec/limits.ts';
import type { WantedContent } from '../../../../../daemon/network/flow/folder-ports.ts';
import { manifestOf } from '../../../../harness/files.ts';
import { freePorts } from '../../../../harness/free-ports.ts';
import { Relay } from '../../../../harness/relay.ts';
import { until } from '../../../../harness/until.ts';
import { DataPlaneWorld, GROUP, type TestDaemon } from '../../../data-plane-world.ts';

const test = suite<{ world: DataPlaneWorld; relay: Relay; alice: TestDaemon; bob: TestDaemon }>('batches');
test.before.each(async (context) => {
  const world = new DataPlaneWorld();
  const alice = await world.daemon('alice');
  const bob = await world.daemon('bob');
  const [port] = await freePorts(1);
  const address = { host: '127.0.0.1', port: port! };
  const relay = await Relay.open(address, alice.address);
  alice.address = address;
  Object.assign(context, { world, relay, alice, bob });
});
test.after.each(async ({ world, relay }) => {
  await world.close();
  relay.close();
});

function syncMany(daemons: readonly TestDaemon[], count: number, sizeBytes: number): WantedContent[] {
  return Array.from({ length: count }, (_, i) => {
    const content = randomBytes(sizeBytes);
    return daemons.map((daemon) => daemon.sync(`file-${i}`, content, { relative: `d${i >> 4}/${i}` }))[0]!;
  });
}

const codeOf = (promise: Promise<unknown>) => promise.then(String, (error: MtError) => error.code);

test('1,000 files of all sizes take one tracker read and one connection, which the next batch uses again', async (t) => {
  const { world, relay, alice, bob } = t;
  const edges = [BLOCK_SIZE - 11, BLOCK_SIZE - 16, 1, 65_536, 65_537, SMALL_FILE_BYTES_MAX];
  const contents = [...edges, ...Array.from({ length: 994 }, (_, i) => 20 + i)].map((size) => randomBytes(size));
  const items = contents.map((content, i) => alice.sync(`f${i}`, content, { relative: `a/b${i % 7}/f${i}` }));
  const { got, errors } = await bob.batch(items);
  assert.equal(errors, {});
  for (const [i, content] of contents.entries()) {
    assert.ok(got.get(`f${i}`)!.bytes.equals(content), `f${i}`);
    assert.ok(Buffer.from(encodeManifest(manifestOf(content))).equals(got.get(`f${i}`)!.manifest));
  }
  assert.equal((await bob.batch([alice.sync('later', randomBytes(9))])).errors, {});
  assert.equal(
    { batchLocates: world.batchLocates, locates: world.locates, connections: relay.connections },
    { batchLocates: 2, locates: 1, connections: 1 },
  );
  assert.ok(bob.plane.rates().bytesDownloaded >= Buffer.concat(contents).length);
  assert.ok(alice.plane.rates().bytesUploaded >= Buffer.concat(contents).length);
});

test('attributes and unusual piece sizes arrive, and so do files with the longest paths', async ({ alice, bob }) => {
  const long = (i: number) => [...Array(63).fill('d'.repeat(31)), String(i).padStart(32, 'f')].join('\u2215');
  const items = Array.from({ length: 250 }, (_, i) => alice.sync(long(i), randomBytes(30), { relative: `${i}` }));
  items.push(alice.sync('run', randomBytes(300_000), { pieceSize: 131_072 }));
  const path = join(alice.folder.root, 'run');
  chmodSync(path, 0o755);
  const { got, errors } = await bob.batch(items);
  assert.equal(errors, {});
  const modifiedAtMs = Number(alice.folder.contents.get(items.at(-1)!.hash)!.mtimeNs / 1_000_000n);
  assert.equal(got.get('run')!.attributes, { modifiedAtMs, isExecutable: true });
  assert.is(got.get(long(0))!.attributes!.isExecutable, false);
  await bob.download(long(0), { destination: bob.path('short') }).answer;
});

test('more batches than a link takes at once wait for their turn', async ({ relay, alice, bob }) => {
  const items = syncMany([alice], 40, 50_000);
  const results = await Promise.all(items.map((item) => bob.batch([item])));
  assert.ok(results.every(({ got }) => got.size === 1));
  assert.is(relay.connections, 1);
});

test('what one source lacks comes from another, and each other item gets its reason', async ({ world, alice, bob }) => {
  const carol = await world.daemon('carol');
  const dave = await world.daemon('dave');
  const both = syncMany([alice, carol], 4, 100);
  for (const [i, { hash }] of both.entries()) (i % 2 ? alice : carol).folder.contents.delete(hash);
  const edited = alice.sync('edited', randomBytes(100));
  const offline = dave.sync('offline', randomBytes(100));
  appendFileSync(join(alice.folder.root, 'edited'), 'more');
  await dave.stop();
  const { got, errors } = await bob.batch([
    { ...edited, hash: 'ab'.repeat(32), fileName: 'no' },
    ...both,
    edited,
    offline,
  ]);
  assert.is(got.size, 4);
  assert.equal(errors, { no: 'NO_SUCH_FILE', edited: 'NO_SEEDERS', offline: 'NO_SEEDERS' });
  assert.equal(alice.folder.reported, [edited.hash]);
});

test('bytes that changed without a trace are not delivered', async ({ alice, bob }) => {
  const [bad, good] = syncMany([alice], 2, 100) as [WantedContent, WantedContent];
  const file = alice.folder.contents.get(bad.hash)!;
  writeFileSync(join(alice.folder.root, file.relative), randomBytes(100));
  utimesSync(join(alice.folder.root, file.relative), 1, 1);
  alice.folder.contents.set(bad.hash, { ...file, mtimeNs: 1_000_000_000n });
  assert.equal((await bob.batch([bad, good])).errors, { 'file-0': 'NO_SEEDERS' });
});

test('a file that is cut short while it is sent does not disturb the next one', async ({ alice, bob }) => {
  const items = syncMany([alice], 2, 300_000);
  alice.plane.limits({ up: 100_000, down: null });
  const fetching = bob.batch(items);
  await until('it runs', () => alice.plane.rates().bytesUploaded > 0);
  writeFileSync(join(alice.folder.root, 'd0/0'), '');
  alice.plane.limits({ up: 0, down: null });
  assert.equal((await fetching).errors, { 'file-0': 'NO_SEEDERS' });
});

for (const linked of ['folder/sub/file', 'folder/sub', 'folder']) {
  test(`a link at ${linked} is not followed, although it leads to the very file`, async ({ alice, bob }) => {
    const item = alice.sync('file', randomBytes(100), { relative: 'sub/file' });
    renameSync(join(alice.dir, linked), join(alice.dir, 'outside'));
    symlinkSync(join(alice.dir, 'outside'), join(alice.dir, linked));
    assert.equal((await bob.batch([item])).errors, { file: 'NO_SEEDERS' });
    assert.equal(alice.folder.reported, [item.hash]);
    bob.download('file');
    await until('it is refused', () => bob.row('file')?.reason_code === 'NO_SUCH_SHARE');
  });
}

test('a share is served under the name that the trackers gave it since', async ({ world, alice, bob }) => {
  const content = randomBytes(100_000);
  alice.share('old', content);
  world.rename('old', 'new');
  const item = { fileName: 'new', hash: world.files.get('new')!.hash.toString('hex'), sizeBytes: 100_000, basis: null };
  assert.ok((await bob.batch([item])).got.get('new')!.bytes.equals(content));
  await bob.download('new').answer;
  assert.ok(bob.read('new').equals(content));
});

test('a download from a folder survives a rename there, and ends when the folder releases the file', async (t) => {
  const { relay, alice, bob } = t;
  const { hash } = alice.sync('big', randomBytes(8_000_000));
  alice.plane.limits({ up: 300_000, down: null });
  bob.download('big');
  const done = () => bob.row('big')?.bytes_done ?? 0;
  await until('it runs', () => done() > 0);
  alice.folder.rename(hash, 'renamed');
  await until('two checks have passed', () => done() > 800_000);
  assert.equal({ connections: relay.connections, reported: alice.folder.reported }, { connections: 1, reported: [] });
  alice.folder.contents.clear();
  await until('it is refused', () => bob.row('big')?.reason_code === 'NO_SUCH_SHARE');
});

test('a source behind a router is called once', async ({ world, alice, bob }) => {
  world.closed.add('alice');
  assert.equal((await bob.batch(syncMany([alice], 50, 10_000))).errors, {});
  assert.is(world.calls, 1);
});

test('a source that stops in the middle holds up nothing that another one has', async (t) => {
  const { world, relay, alice, bob } = t;
  const items = syncMany([alice, await world.daemon('carol')], 100, 10_000);
  relay.stallsAt = 300_000;
  assert.equal((await bob.batch(items)).errors, {});
  assert.ok(relay.bytes >= 300_000);
  assert.equal(
    { connections: relay.connections, isConnected: relay.isConnected },
    { connections: 1, isConnected: true },
    'before its silence ends the link',
  );
});

for (const side of ['up', 'down'] as const) {
  test(`the ${side} limit holds, and a single file overtakes a long batch`, async ({ alice, bob }) => {
    (side === 'up' ? alice : bob).plane.limits({ up: null, down: null, [side]: 1_000_000 });
    const beganMs = performance.now();
    let isDone = false;
    const long = bob.batch(syncMany([alice], 100, 10_000)).finally(() => (isDone = true));
    await bob.batch([alice.sync('single', randomBytes(10))]);
    if (side === 'up') assert.not(isDone);
    assert.equal((await long).errors, {});
    assert.ok(performance.now() - beganMs > 700);
  });
}

test('a ticket that expires during a batch is replaced', async ({ world, relay, alice, bob }) => {
  world.ticketLifeMs = 400;
  alice.plane.limits({ up: 500_000, down: null });
  assert.equal((await bob.batch(syncMany([alice], 100, 10_000))).errors, {});
  assert.ok(relay.connections > 1);
});

test('a removed member is cut off in the middle of a batch', async ({ world, alice, bob }) => {
  alice.plane.limits({ up: 200_000, down: null });
  const code = codeOf(bob.batch(syncMany([alice], 200, 10_000)));
  await until('it runs', () => bob.plane.rates().bytesDownloaded > 0);
  world.removed.add('bob');
  alice.plane.onRevoked({ userId: 'bob', fingerprint: null, groupId: GROUP });
  assert.is(await code, 'NOT_MEMBER');
  assert.ok(alice.plane.rates().bytesUploaded < 1_000_000);
});

test('an abort, or an error of the caller, ends the batch at both sides and leaves the link usable', async (t) => {
  const { relay, alice, bob } = t;
  const items = syncMany([alice], 200, 10_000);
  alice.plane.limits({ up: 200_000, down: null });
  const stop = new AbortController();
  const code = codeOf(bob.batch(items, stop.signal));
  await until('it runs', () => bob.plane.rates().bytesDownloaded > 0);
  stop.abort();
  assert.is(await code, 'CANCELLED');
  let calls = 0;
  const onContent = () => {
    calls++;
    throw new MtError('DISK_FULL', 'No room');
  };
  const { signal } = new AbortController();
  assert.is(await codeOf(bob.plane.fetchBatch({ groupId: GROUP, items, signal, onContent })), 'DISK_FULL');
  alice.plane.limits({ up: 0, down: null });
  const { got } = await bob.batch(items);
  assert.ok(got.get('file-0')!.bytes.equals(readFileSync(join(alice.folder.root, 'd0/0'))));
  assert.equal({ calls, connections: relay.connections }, { calls: 1, connections: 1 });
  assert.ok(alice.plane.rates().bytesUploaded < 3_000_000);
});

test.run();
