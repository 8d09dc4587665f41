// Files between daemons: real TLS, real disks, real tickets, one process.
import { createHash, randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeManifest, manifestHash } from '../../codec/content/manifest.ts';
import { encodeTree } from '../../codec/content/tree.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import { manifestOf } from '../harness/files.ts';
import { until } from '../harness/until.ts';
import { DataPlaneWorld, GROUP } from './data-plane-world.ts';

const MiB = 1024 * 1024;
const test = suite<{ world: DataPlaneWorld }>('data plane');
test.before.each((context) => {
  context.world = new DataPlaneWorld();
});
test.after.each(({ world }) => world.close());

async function codeOf(promise: Promise<unknown>): Promise<string> {
  try {
    await promise;
  } catch (error) {
    if (isMtError(error)) return error.code;
    throw error;
  }
  return 'none';
}

for (const size of [0, 1, 65_535, 65_536, 65_537, 5 * 65_536, 3 * MiB + 7]) {
  test(`a file of ${size} bytes arrives whole and becomes a share`, async ({ world }) => {
    const seeder = await world.daemon('alice');
    const leecher = await world.daemon('bob');
    const content = randomBytes(size);
    seeder.share('file', content);
    const { answer } = leecher.download('file');
    const { state, sha1, destination, warning } = await answer;
    assert.is(state, 'complete');
    assert.is(warning, null);
    assert.is(sha1, createHash('sha1').update(content).digest('hex'));
    assert.is(destination, leecher.path('file'));
    assert.ok(leecher.read('file').equals(content));
    assert.equal(readdirSync(leecher.path('')), ['file'], 'nothing else is left there');
    assert.ok(leecher.shares.has('file'));
    assert.is(leecher.row('file')?.state, 'complete');
    assert.is(leecher.row('file')?.bytes_done, size);
  });
}

test('pieces larger than a slot are written block by block', async ({ world }) => {
  const seeder = await world.daemon('alice');
  const leecher = await world.daemon('bob');
  const content = randomBytes(9 * MiB + 4321);
  seeder.share('file', content, 4 * MiB);
  await leecher.download('file').answer;
  assert.ok(leecher.read('file').equals(content));
});

test('a third daemon downloads a file that its publisher and an earlier downloader share', async ({ world }) => {
  const alice = await world.daemon('alice');
  const bob = await world.daemon('bob');
  const carol = await world.daemon('carol');
  const content = randomBytes(8 * MiB);
  alice.share('file', content);
  await bob.download('file').answer;
  await carol.download('file').answer;
  assert.ok(carol.read('file').equals(content));
});

test('two concurrent downloads from a rate-limited seeder both arrive intact', async ({ world }) => {
  const alice = await world.daemon('alice', { limits: { up: 4 * MiB, down: 0 } });
  const bob = await world.daemon('bob');
  const carol = await world.daemon('carol');
  const content = randomBytes(6 * MiB);
  alice.share('file', content);
  await Promise.all([bob.download('file').answer, carol.download('file').answer]);
  assert.ok(bob.read('file').equals(content));
  assert.ok(carol.read('file').equals(content));
});

test('a taken name, a missing directory, an unknown file are refused before anything starts', async ({ world }) => {
  const alice = await world.daemon('alice');
  const bob = await world.daemon('bob');
  alice.share('file', randomBytes(1000));
  writeFileSync(bob.path('file'), 'mine');
  assert.is(await codeOf(bob.download('file').answer), 'DESTINATION_EXISTS');
  assert.is(await codeOf(bob.download('file', { destination: bob.path('no/where') }).answer), 'PATH_NOT_FOUND');
  assert.is(await codeOf(bob.download('nothing').answer), 'NO_SUCH_FILE');
  assert.equal(bob.plane.list(), []);
  assert.equal(readdirSync(bob.path('')), ['file']);
  assert.is(bob.read('file').toString(), 'mine');
  await bob.download('file', { force: true }).answer;
  assert.is(bob.read('file').length, 1000);
  assert.is(await codeOf(bob.download('file', { destination: bob.path('other') }).answer), 'ALREADY_DOWNLOADED');
});

test('a wrong whole-file SHA-1 fails the download, names the publisher and leaves no file', async ({ world }) => {
  const alice = await world.daemon('alice');
  const bob = await world.daemon('bob');
  alice.share('file', randomBytes(200_000), 65_536, { sha1: randomBytes(20) });
  const { answer } = bob.download('file');
  assert.is(await codeOf(answer), 'INTEGRITY');
  assert.match(bob.row('file')?.reason ?? '', /alice/);
  assert.is(bob.row('file')?.state, 'failed');
  assert.equal(readdirSync(bob.path('')), [], 'nothing is left');
});

test('a finished download that cannot be recorded on a full disk pauses, and becomes a share once there is space', async ({
  world,
}) => {
  const alice = await world.daemon('alice');
  const bob = await world.daemon('bob');
  const document = encodeTree([{ path: 'one', kind: 'file', size: 1000 }]);
  alice.share('file', randomBytes(1000));
  alice.share('directory', Buffer.concat([document, randomBytes(1000)]), 65_536, { treeSize: document.length });
  for (const isRestarted of [false, true]) {
    for (const name of ['file', 'directory']) {
      world.noteError = new MtError('DISK_FULL', 'No space is left');
      assert.is(await codeOf(bob.download(name).answer), 'DISK_FULL');
      assert.is(bob.row(name)?.state, 'paused');
      if (isRestarted) await bob.stop();
      world.noteError = null;
      if (isRestarted) await bob.start();
      await until(`${name} is a share`, () => bob.shares.has(name));
      await until(`${name} is complete`, () => bob.row(name)?.state === 'complete');
      assert.is(readFileSync(bob.path(name === 'file' ? name : 'directory/one')).length, 1000);
      await bob.plane.cancel({ groupId: GROUP, fileName: name });
      rmSync(bob.path(name), { recursive: true });
      bob.shares.delete(name);
    }
  }
});

test('downloading a file again closes the copy that was served before', async ({ world }) => {
  const alice = await world.daemon('alice');
  const bob = await world.daemon('bob');
  alice.share('file', randomBytes(1000));
  await bob.download('file').answer;
  const { ino } = statSync(bob.path('file'));
  const isOpen = () =>
    readdirSync('/proc/self/fd').some((fd) => statSync(`/proc/self/fd/${fd}`, { throwIfNoEntry: false })?.ino === ino);
  assert.ok(isOpen(), 'it is served');
  await bob.download('file', { destination: bob.path('again'), force: true }).answer;
  await until('it is closed', () => !isOpen());
});

test('a caller that goes away leaves the download running', async ({ world }) => {
  const alice = await world.daemon('alice', { limits: { up: 2 * MiB, down: 0 } });
  const bob = await world.daemon('bob');
  const content = randomBytes(2 * MiB);
  alice.share('file', content);
  const { answer, giveUp } = bob.download('file');
  await until('it has begun', () => (bob.row('file')?.bytes_done ?? 0) > 0);
  giveUp();
  assert.is(await codeOf(answer), 'CANCELLED');
  await until('it is complete', () => bob.row('file')?.state === 'complete');
  assert.ok(bob.read('file').equals(content));
});

test('a paused download resumes with its progress, and a cancelled one leaves no file', async ({ world }) => {
  const alice = await world.daemon('alice', { limits: { up: 2 * MiB, down: 0 } });
  const bob = await world.daemon('bob');
  const content = randomBytes(3 * MiB);
  alice.share('file', content);
  const file = { groupId: GROUP, fileName: 'file' };
  const { answer } = bob.download('file');
  await until('it has begun', () => (bob.row('file')?.bytes_done ?? 0) > 0);
  await bob.plane.pause(file);
  assert.is(bob.row('file')?.state, 'paused');
  const before = bob.row('file')!.bytes_done;
  await bob.plane.resume(file);
  assert.ok(bob.row('file')!.bytes_done >= before);
  await answer;
  assert.ok(bob.read('file').equals(content));

  const carol = await world.daemon('carol', { limits: { up: 0, down: MiB } });
  carol.download('file');
  await until('it has begun', () => (carol.row('file')?.bytes_done ?? 0) > 0);
  await carol.plane.cancel(file);
  assert.equal(carol.plane.list(), []);
  assert.equal(readdirSync(carol.path('')), []);
});

test('verified pieces outlive the daemon, and are not fetched again', async ({ world }) => {
  const alice = await world.daemon('alice', { limits: { up: 4 * MiB, down: 0 } });
  const bob = await world.daemon('bob');
  const content = randomBytes(6 * MiB);
  alice.share('file', content);
  bob.download('file');
  await until('a third is there', () => (bob.row('file')?.bytes_done ?? 0) > 2 * MiB);
  await bob.stop();
  await bob.start();
  const kept = bob.row('file')?.bytes_done ?? 0;
  assert.ok(kept > 2 * MiB, `${kept} bytes are known at once`);
  await until('it is complete', () => bob.row('file')?.state === 'complete');
  assert.ok(bob.read('file').equals(content));
});

test('an upload limit holds, and lifting it applies to a running transfer', async ({ world }) => {
  const alice = await world.daemon('alice', { limits: { up: MiB / 4, down: 0 } });
  const bob = await world.daemon('bob');
  alice.share('file', randomBytes(32 * MiB));
  const beganMs = performance.now();
  const { answer } = bob.download('file');
  await until('512 KiB are there', () => (bob.row('file')?.bytes_done ?? 0) >= MiB / 2);
  const elapsed = performance.now() - beganMs;
  assert.ok(elapsed > 1_500, `512 KiB at 256 KiB/s took ${elapsed} ms`);
  assert.equal(alice.plane.limits({ up: 0, down: null }), { up: 0, down: 0, scope: 'all', yield: true });
  // At the old limit, the rest would outlast the wait.
  await until('it is complete', () => bob.row('file')?.state === 'complete');
  await answer;
});

test('a download limit holds, and a slow line is no reason to leave a source', async ({ world }) => {
  const alice = await world.daemon('alice');
  const bob = await world.daemon('bob', { limits: { up: 0, down: 60_000 } });
  const content = randomBytes(300_000);
  alice.share('file', content);
  const beganMs = performance.now();
  await bob.download('file').answer;
  const seconds = (performance.now() - beganMs) / 1000;
  assert.ok(seconds > 3.5, `300 kB at 60 kB/s took ${seconds} s`);
  assert.ok(bob.read('file').equals(content));
  assert.not(bob.log.some((line) => line.includes('banned')));
  assert.is(bob.plane.rates().upload, 0);
});

test('a download without a seeder reports NO_SEEDERS, and continues when one comes online', async ({ world }) => {
  const alice = await world.daemon('alice');
  const bob = await world.daemon('bob');
  const content = randomBytes(100_000);
  alice.share('file', content);
  await alice.stop();
  await bob.download('file', { detach: true }).answer;
  await until('the reason', () => bob.row('file')?.reason_code === 'NO_SEEDERS');
  await alice.start();
  await until('it is complete', () => bob.row('file')?.state === 'complete');
  assert.ok(bob.read('file').equals(content));
});

test('a file that changed on the seeder’s disk is not served', async ({ world }) => {
  const alice = await world.daemon('alice');
  const bob = await world.daemon('bob');
  const path = alice.share('file', randomBytes(100_000));
  writeFileSync(path, randomBytes(100_000));
  await bob.download('file', { detach: true }).answer;
  await until('refused', () => bob.row('file')?.reason_code === 'NO_SUCH_SHARE');
  assert.not(alice.shares.has('file'));
  assert.not(existsSync(bob.path('file')));
});

test("a download gets the newest version if the file is replaced between the trackers' answer and their event", async ({
  world,
}) => {
  const alice = await world.daemon('alice');
  const bob = await world.daemon('bob');
  const first = randomBytes(200_000);
  const next = randomBytes(200_000);
  alice.share('f', first);
  world.outdated.set('f', world.files.get('f')!);
  world.files.delete('f');
  alice.share('f', next);
  world.files.set('f', { ...world.files.get('f')!, version: 2 });
  await bob.download('f').answer;
  assert.equal(bob.read('f'), next);
});

test('a request gets the newest version if the file is replaced while an earlier download finishes', async ({
  world,
}) => {
  const alice = await world.daemon('alice');
  const bob = await world.daemon('bob');
  const first = randomBytes(200_000);
  const next = randomBytes(200_000);
  alice.share('f', first);
  let again: Promise<unknown> | null = null;
  world.onWhole = () => {
    if (again) return;
    world.files.delete('f');
    alice.share('f', next);
    world.files.set('f', { ...world.files.get('f')!, version: 2 });
    again = bob.download('f').answer;
  };
  await bob.download('f').answer;
  await again;
  assert.equal(bob.read('f'), next);
});

test('a source that has lost the file makes nobody ask the trackers again and again', async ({ world }) => {
  const alice = await world.daemon('alice');
  const bob = await world.daemon('bob');
  alice.share('f', randomBytes(200_000));
  alice.shares.delete('f');
  bob.download('f', { detach: true });
  const refusals = () => bob.log.filter((line) => line.includes('"code":"NO_SUCH_SHARE"')).length;
  await until('it was tried again and again', () => refusals() >= 6);
  assert.ok(world.locates <= 3, `${world.locates} questions`);
});

test('a revoked user is cut at once and stays out', async ({ world }) => {
  const alice = await world.daemon('alice', { limits: { up: MiB, down: 0 } });
  const bob = await world.daemon('bob');
  const carol = await world.daemon('carol');
  const content = randomBytes(4 * MiB);
  alice.share('file', content);
  const cut = bob.download('file');
  const other = carol.download('file', { peer: 'alice' });
  await until('both have begun', () => [bob, carol].every((one) => (one.row('file')?.bytes_done ?? 0) > 0));
  world.epoch = 2;
  world.removed.add('bob');
  const before = bob.row('file')!.bytes_done;
  for (const daemon of [alice, carol]) {
    daemon.plane.onEpoch('team', 2, false);
    daemon.plane.onRevoked({ userId: 'bob', fingerprint: null, groupId: 'team' });
  }
  assert.is(await codeOf(cut.answer), 'NOT_MEMBER');
  assert.ok(bob.row('file')!.bytes_done - before < 512 * 1024);
  await other.answer;
  assert.ok(carol.read('file').equals(content));
});

test('a download of a new version continues when its publisher stops sharing the previous one', async ({ world }) => {
  const alice = await world.daemon('alice', { limits: { up: MiB, down: 0 } });
  const bob = await world.daemon('bob');
  const content = randomBytes(3 * MiB);
  alice.share('file', content);
  const { answer } = bob.download('file');
  const doneBytes = () => bob.row('file')?.bytes_done ?? 0;
  await until('it has begun', () => doneBytes() > 0);
  const file = { groupId: GROUP, fileName: 'file' };
  const isCut = () => bob.log.some((line) => line.includes('no longer shared from here'));
  alice.plane.onShareStopped(file, manifestHash(encodeManifest(manifestOf(content, 65_536))));
  const before = doneBytes();
  await until('more comes', () => doneBytes() > before + MiB / 2);
  assert.not(isCut());
  alice.plane.onShareStopped(file);
  await until('now it is cut off', isCut);
  await answer;
});

test.run();
