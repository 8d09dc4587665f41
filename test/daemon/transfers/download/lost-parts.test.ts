// The file behind a half-done download is not there, is another one, or its disk fails for a while: nothing wrong is
// ever claimed, no progress is lost, and the download goes on by itself.
import { randomBytes } from 'node:crypto';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { openDaemonDatabase } from '../../../../daemon/storage/database/database.ts';
import { until } from '../../../harness/until.ts';
import { DataPlaneWorld, GROUP, type TestDaemon } from '../../data-plane-world.ts';

const MiB = 1024 * 1024;
const FILE = { groupId: GROUP, fileName: 'file' };

interface Context {
  world: DataPlaneWorld;
  alice: TestDaemon;
  bob: TestDaemon;
  content: Buffer;
  part: string;
}
const test = suite<Context>('lost parts');
test.before.each(async (context) => {
  context.world = new DataPlaneWorld();
  context.alice = await context.world.daemon('alice', { limits: { up: 3 * MiB, down: 0 } });
  context.bob = await context.world.daemon('bob');
  context.content = randomBytes(6 * MiB);
  context.alice.share('file', context.content);
  context.part = context.bob.path('file.part');
  context.bob.download('file');
  await until('a part is there', () => done(context.bob) > 2 * MiB);
});
test.after.each(({ world }) => world.close());

const done = (daemon: TestDaemon) => daemon.row('file')?.bytes_done ?? 0;
const reason = ({ bob }: Context) => bob.row('file')?.reason ?? '';

/** Everybody else is away: what is there was there before. */
async function halfDone({ alice, bob }: Context): Promise<number> {
  await alice.stop();
  await until('nothing comes any more', () => bob.row('file')?.peers === 0);
  return done(bob);
}

async function isComplete({ alice, bob, content }: Context): Promise<void> {
  alice.plane.limits({ up: 0, down: null });
  await until('it is complete', () => bob.row('file')?.state === 'complete');
  assert.ok(bob.read('file').equals(content));
  assert.equal(readdirSync(bob.path('')), ['file']);
}

const inTheWay: Record<string, { put(context: Context, kept: string): void; says: RegExp }> = {
  'an empty mount point': { put: () => {}, says: /is gone; is its disk mounted\?/ },
  'no directory at all': {
    put: ({ bob }) => rmSync(bob.path(''), { recursive: true }),
    says: /is gone; is its disk mounted\?/,
  },
  'an empty file': { put: ({ part }) => writeFileSync(part, ''), says: /replaced by another file/ },
  'another file of the same size': {
    put: ({ part }) => writeFileSync(part, randomBytes(6 * MiB)),
    says: /replaced by another file/,
  },
  'an older copy with its old times': {
    put: ({ part, content }) => {
      writeFileSync(part, Buffer.concat([content.subarray(0, 65_536), Buffer.alloc(6 * MiB - 65_536)]));
      utimesSync(part, 1_000_000_000, 1_000_000_000);
    },
    says: /replaced by another file or an older copy/,
  },
};
for (const [what, { put, says }] of Object.entries(inTheWay)) {
  test(`a download that finds ${what} at the start pauses, changes nothing, and continues when its part file returns`, async (context) => {
    const { alice, bob, part, world } = context;
    const before = await halfDone(context);
    await bob.stop();
    const kept = `${world.dir}/kept`;
    renameSync(part, kept);
    put(context, kept);
    const there = existsSync(part) ? readFileSync(part) : null;
    await bob.start();
    await alice.start();
    await until('it says why', () => says.test(reason(context)));
    assert.is(bob.row('file')?.state, 'paused');
    assert.ok(done(bob) >= before, 'the progress is kept');
    if (there) assert.ok(readFileSync(part).equals(there));
    else assert.not(existsSync(part));
    mkdirSync(bob.path(''), { recursive: true });
    renameSync(kept, part);
    await isComplete(context);
  });
}

test('a part file with the same content under another inode keeps its progress', async (context) => {
  const { alice, bob, part } = context;
  const before = await halfDone(context);
  await bob.stop();
  copyFileSync(part, `${part}.copy`);
  renameSync(`${part}.copy`, part);
  await bob.start();
  await until('it goes on', () => bob.row('file')?.state === 'downloading');
  assert.ok(done(bob) >= before);
  await alice.start();
  await isComplete(context);
});

test('an older copy of the part file is used after a resume, and only its correct pieces count', async (context) => {
  const { alice, bob, part, content } = context;
  await halfDone(context);
  await bob.stop();
  writeFileSync(part, Buffer.concat([content.subarray(0, MiB), Buffer.alloc(5 * MiB)]));
  await bob.start();
  await until('it says why', () => /an older copy/.test(reason(context)));
  await bob.plane.resume(FILE);
  await until('it goes on', () => bob.row('file')?.state === 'downloading');
  assert.ok(done(bob) <= MiB);
  await alice.start();
  await isComplete(context);
});

test('cancelling does not delete another file that has replaced the part file', async (context) => {
  const { bob, part } = context;
  await bob.stop();
  writeFileSync(part, 'mine');
  await bob.start();
  await until('it says why', () => /replaced by another file/.test(reason(context)));
  await bob.plane.cancel(FILE);
  assert.is(readFileSync(part, 'utf8'), 'mine');
});

test('a download keeps its progress when its directory is deleted and made again', async (context) => {
  const { bob } = context;
  const before = await halfDone(context);
  rmSync(bob.path(''), { recursive: true });
  await context.alice.start();
  await until('it is missed', () => bob.row('file')?.reason_code === 'PATH_NOT_FOUND');
  mkdirSync(bob.path(''));
  await until('it goes on', () => bob.row('file')?.state !== 'paused');
  assert.ok(done(bob) >= before);
  await isComplete(context);
});

test('deleted while it runs: it is restored whole although the disk makes short writes', async (context) => {
  const { alice, bob, part, content } = context;
  await halfDone(context);
  await using probe = await open(import.meta.filename);
  const prototype = Object.getPrototypeOf(probe);
  const { write } = prototype;
  const SIZE_MAX = 10_000;
  const short = mock.method(prototype, 'write', function (this: FileHandle, ...args: unknown[]) {
    return write.apply(this, Number(args[2]) > SIZE_MAX ? args.with(2, SIZE_MAX) : args);
  });
  try {
    rmSync(part);
    await alice.start();
    alice.plane.limits({ up: 0, down: null });
    await until('it is complete', () => bob.row('file')?.state === 'complete');
  } finally {
    short.mock.restore();
  }
  assert.ok(short.mock.calls.some((call) => Number(call.arguments[2]) > SIZE_MAX));
  assert.ok(bob.read('file').equals(content));
});

test('deleted while it runs, with a link in the place of its directory: nothing is written where that leads', async (context) => {
  const { alice, bob, world } = context;
  const other = `${world.dir}/other`;
  mkdirSync(other);
  rmSync(bob.path(''), { recursive: true });
  symlinkSync(other, `${bob.dir}/got`);
  alice.plane.limits({ up: 0, down: null });
  await until('it is missed', () => bob.row('file')?.reason_code === 'PATH_NOT_FOUND');
  assert.equal(readdirSync(other), []);
});

test('a download whose part file is moved away waits, and completes when the file returns', async (context) => {
  const { bob, part, world } = context;
  renameSync(part, `${world.dir}/kept`);
  await until('it is missed', () => bob.row('file')?.reason_code === 'PATH_NOT_FOUND');
  renameSync(`${world.dir}/kept`, part);
  await isComplete(context);
});

for (const isAway of [false, true]) {
  test(`a part file that a keeper of 0.2.0 left is deleted at the start${isAway ? ' at which its disk is back' : ''}`, async (t) => {
    const { bob, world } = t;
    writeFileSync(bob.path('mine'), 'stays');
    await bob.stop();
    const db = openDaemonDatabase(join(bob.dir, 'peer.sqlite'));
    db.exec('UPDATE downloads SET is_kept = 1');
    if (isAway) {
      renameSync(join(bob.dir, 'got'), join(world.dir, 'away'));
      await bob.start();
      assert.equal(bob.plane.list(), []);
      await bob.stop();
      renameSync(join(world.dir, 'away'), join(bob.dir, 'got'));
    }
    await bob.start();
    const left = [readdirSync(bob.path('')), readdirSync(join(bob.dir, 'downloads'))];
    assert.equal([...left, db.prepare('SELECT id FROM downloads').all()], [['mine'], [], []]);
    db.close();
  });
}

test('a download whose destination is taken waits, and completes once that file is gone', async (context) => {
  const { alice, bob } = context;
  writeFileSync(bob.path('file'), 'mine');
  alice.plane.limits({ up: 0, down: null });
  await until('it is told', () => bob.row('file')?.reason_code === 'DESTINATION_EXISTS');
  assert.is(bob.read('file').toString(), 'mine');
  rmSync(bob.path('file'));
  await isComplete(context);
});

test.run();
