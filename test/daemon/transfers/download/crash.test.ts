// A daemon that dies between two steps of a download's end, and a power loss that takes what was not synced: each state
// is put together as such a crash leaves it, then the daemon starts.
import { randomBytes } from 'node:crypto';
import {
  existsSync,
  linkSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { mayBeRemote } from '../../../../codec/system/files/disks.ts';
import { bootId } from '../../../../codec/system/process/boot.ts';
import { identityOf } from '../../../../daemon/base/system/file-identity.ts';
import { openDaemonDatabase } from '../../../../daemon/storage/database/database.ts';
import { encodeResumeMap } from '../../../../daemon/storage/disk/resume.ts';
import { testOrSkip } from '../../../harness/skip.ts';
import { until } from '../../../harness/until.ts';
import { DataPlaneWorld, GROUP, type TestDaemon } from '../../data-plane-world.ts';

interface Context {
  world: DataPlaneWorld;
  alice: TestDaemon;
  bob: TestDaemon;
  content: Buffer;
}
const FILE = { groupId: GROUP, fileName: 'file' };
const test = suite<Context>('download crashes');
test.before.each(async (context) => {
  context.world = new DataPlaneWorld();
  context.alice = await context.world.daemon('alice');
  context.bob = await context.world.daemon('bob');
  context.content = randomBytes(400_000);
  context.alice.share('file', context.content);
  await context.bob.download('file').answer;
  await until('it is settled', () => readdirSync(join(context.bob.dir, 'downloads')).length === 0);
  await context.bob.stop();
  context.bob.shares.clear();
});
test.after.each(({ world }) => world.close());

/** Puts the record back to where it was before its end. */
function setBack({ world, bob }: Context, phase: string, bootId: string | null): string {
  const db = openDaemonDatabase(join(bob.dir, 'peer.sqlite'));
  const { id } = db.prepare('SELECT id FROM downloads').get() as { id: number };
  db.prepare('UPDATE downloads SET state = ?, settled = 0, boot_id = ?, manifest = ?').run(
    phase,
    bootId,
    world.files.get('file')!.encoded,
  );
  db.close();
  return join(bob.dir, 'downloads', `${id}.map`);
}

function mapOf({ world }: Context, boot: Buffer, synced: readonly number[], written: readonly number[]): Buffer {
  const { hash, manifest } = world.files.get('file')!;
  const map = encodeResumeMap({ manifestHash: hash, pieceCount: manifest.pieceCount }, synced, boot);
  for (const piece of written) map[64 + piece] = 1;
  return map;
}

function isSettled({ dir }: TestDaemon): boolean {
  const db = openDaemonDatabase(join(dir, 'peer.sqlite'));
  const { settled } = db.prepare('SELECT settled FROM downloads').get() as { settled: number };
  db.close();
  return settled === 1;
}

async function isComplete({ bob, content }: Context): Promise<void> {
  await until('it is complete and a share', () => bob.row('file')?.state === 'complete' && bob.shares.has('file'));
  assert.ok(bob.read('file').equals(content));
  assert.equal(readdirSync(bob.path('')), ['file']);
}

test('a download that was killed after its rename completes at the next start', async (context) => {
  setBack(context, 'finishing', null);
  await context.bob.start();
  await isComplete(context);
});

test('a download that was killed between link and unlink completes at the next start', async (context) => {
  const { bob } = context;
  setBack(context, 'finishing', null);
  linkSync(bob.path('file'), bob.path('file.part'));
  await bob.start();
  await isComplete(context);
});

test('killed before the rename: nothing is fetched again', async (context) => {
  const { alice, bob, world } = context;
  const map = setBack(context, 'finishing', null);
  renameSync(bob.path('file'), bob.path('file.part'));
  const all = Array.from({ length: world.files.get('file')!.manifest.pieceCount }, (_, piece) => piece);
  writeFileSync(map, mapOf(context, Buffer.alloc(16), all, []));
  await alice.stop();
  await bob.start();
  await isComplete(context);
});

for (const [when, phase] of [
  ['before the sync', 'complete'],
  ['between the last name and the sync', 'finishing'],
] as const) {
  test(`power lost ${when}: what is damaged is found and fetched again`, async (context) => {
    const { bob } = context;
    const map = setBack(context, phase, 'ab'.repeat(16));
    writeFileSync(map, mapOf(context, Buffer.alloc(16, 7), [0, 1], [2, 3, 4, 5, 6]));
    const file = openSync(bob.path('file'), 'r+');
    writeSync(file, Buffer.alloc(65_536), 0, 65_536, 3 * 65_536);
    await bob.start();
    await until('the damage is found', () =>
      bob.log.some((line) => line.includes('lost pieces before it was durable')),
    );
    await isComplete(context);
  });
}

test('power lost before the sync, and the disk not mounted at the next start: the damage is found when it is', async (context) => {
  const { bob, world } = context;
  const map = setBack(context, 'complete', 'ab'.repeat(16));
  writeFileSync(map, mapOf(context, Buffer.alloc(16, 7), [0, 1], [2, 3, 4, 5, 6]));
  const file = openSync(bob.path('file'), 'r+');
  writeSync(file, Buffer.alloc(65_536), 0, 65_536, 3 * 65_536);
  renameSync(bob.path('file'), join(world.dir, 'kept'));
  await bob.start();
  await until('it is listed', () => bob.row('file')?.state === 'complete');
  renameSync(join(world.dir, 'kept'), bob.path('file'));
  await until('the damage is found', () => bob.log.some((line) => line.includes('lost pieces before it was durable')));
  await isComplete(context);
});

test('nothing is fetched again after a power loss that lost the record of the rename', async (context) => {
  const { bob, alice } = context;
  const map = setBack(context, 'downloading', 'ab'.repeat(16));
  writeFileSync(map, mapOf(context, Buffer.alloc(16, 7), [0, 1], [2, 3, 4, 5, 6]));
  await alice.stop();
  await bob.start();
  await isComplete(context);
  await until('it is settled', () => !existsSync(map));
});

test("after a crash, other content at the destination is left alone, even with the download's inode", async (context) => {
  const { bob, content } = context;
  setBack(context, 'downloading', 'ab'.repeat(16));
  // The same inode, as file systems give it out again.
  writeFileSync(bob.path('file'), 'of the user');
  await bob.start();
  await until('its own is waited for', () => bob.row('file')?.reason_code === 'PATH_NOT_FOUND');
  await bob.plane.resume({ groupId: GROUP, fileName: 'file' });
  await until('it is fetched', () => bob.row('file')?.reason_code === 'DESTINATION_EXISTS');
  assert.is(readFileSync(bob.path('file'), 'utf8'), 'of the user');
  assert.is(statSync(bob.path('file.part')).size, content.length);
});

test('a download stays complete after a power loss before the flush that damaged nothing', async (context) => {
  const { bob, alice } = context;
  const map = setBack(context, 'complete', 'ab'.repeat(16));
  writeFileSync(map, mapOf(context, Buffer.alloc(16, 7), [], [0, 1, 2, 3, 4, 5, 6]));
  await alice.stop();
  await bob.start();
  await until('it is settled', () => !existsSync(map));
  assert.is(bob.row('file')?.state, 'complete');
  assert.is(bob.read('file').length, 400_000);
});

testOrSkip(
  test,
  "a user's edit of a finished download is kept, with or without a power loss",
  mayBeRemote(tmpdir()) ? 'a daemon locks its database exclusively here' : null,
  async (context) => {
    const { bob, world } = context;
    const mine = Buffer.concat([Buffer.from('mine'), context.content.subarray(4)]);
    for (const boot of ['another', bootId().toString('hex')]) {
      const { hash, encoded } = world.files.get('file')!;
      const before = { ...identityOf(statSync(bob.path('file'), { bigint: true })), path: bob.path('file') };
      bob.shares.set('file', { ...FILE, ...before, manifest: encoded, manifestHash: hash });
      writeFileSync(bob.path('file'), mine);
      setBack(context, 'complete', boot);
      await bob.start();
      await until('it is settled', () => isSettled(bob));
      assert.ok(bob.read('file').equals(mine), boot);
      assert.equal(readdirSync(bob.path('')), ['file']);
      await bob.stop();
    }
  },
);

testOrSkip(
  test,
  'an edit that was published as the next version is not taken for the damage of a power loss',
  mayBeRemote(tmpdir()) ? 'a daemon locks its database exclusively here' : null,
  async (context) => {
    const { bob, world } = context;
    const mine = Buffer.concat([Buffer.from('mine'), context.content.subarray(4)]);
    writeFileSync(bob.path('file'), mine);
    const published = { ...identityOf(statSync(bob.path('file'), { bigint: true })), path: bob.path('file') };
    const { encoded } = world.files.get('file')!;
    bob.shares.set('file', { ...FILE, ...published, manifest: encoded, manifestHash: Buffer.alloc(32, 2) });
    // A further edit, which is not published.
    mine.write('MINE');
    writeFileSync(bob.path('file'), mine);
    utimesSync(bob.path('file'), 2e9, 2e9);
    setBack(context, 'complete', 'another');
    await bob.start();
    await until('it is settled', () => isSettled(bob));
    assert.ok(bob.read('file').equals(mine));
  },
);

test('power lost in the middle: pieces that were not synced are hashed before they count', async (context) => {
  const { bob, content } = context;
  const map = setBack(context, 'downloading', null);
  renameSync(bob.path('file'), bob.path('file.part'));
  writeFileSync(map, mapOf(context, Buffer.alloc(16, 7), [0], [1, 2]));
  const file = openSync(bob.path('file.part'), 'r+');
  writeSync(file, Buffer.alloc(65_536), 0, 65_536, 2 * 65_536);
  await bob.start();
  await isComplete(context);
  assert.is(statSync(bob.path('file')).size, content.length);
});

test('an unfinished file that vanished is begun anew when its user says so', async (context) => {
  const { bob } = context;
  const map = setBack(context, 'downloading', null);
  rmSync(bob.path('file'));
  writeFileSync(map, mapOf(context, Buffer.alloc(16, 7), [0, 1, 2], []));
  await bob.start();
  await until('it is missed', () => /is gone; is its disk mounted/.test(bob.row('file')?.reason ?? ''));
  assert.equal(readdirSync(bob.path('')), []);
  await bob.plane.resume({ groupId: GROUP, fileName: 'file' });
  await isComplete(context);
});

test.run();
