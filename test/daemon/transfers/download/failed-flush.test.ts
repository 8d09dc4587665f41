// A flush that fails as on Linux: the error is reported once, the unwritten bytes are gone, and the next flush
// succeeds.
import { randomBytes } from 'node:crypto';
import {
  copyFileSync,
  existsSync,
  fstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { constants } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import Database from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isFailedFlush } from '../../../../codec/system/files/durable.ts';
import { loadLibc } from '../../../../codec/system/process/libc.ts';
import { runSyncProgram, syncRecursively, syncWholeDisk } from '../../../../codec/system/process/syncfs.ts';
import { openDaemonDatabase, syncDatabase, withoutFsync } from '../../../../daemon/storage/database/database.ts';
import { PieceFile, SYNC_INTERVAL_MS } from '../../../../daemon/storage/disk/piece-file.ts';
import { openUpload } from '../../../../daemon/transfers/shares/upload-source.ts';
import { whyNoUnmappableDisk, withBindfs } from '../../../harness/mount.ts';
import { testOrSkip } from '../../../harness/skip.ts';
import { makeTree, pictureOf } from '../../../harness/trees.ts';
import { until } from '../../../harness/until.ts';
import { DataPlaneWorld, GROUP, type TestDaemon } from '../../data-plane-world.ts';

const CONTENT = randomBytes(3_000_000);
const NO_SYNCFS = loadLibc() ? null : 'only Linux has syncfs';

const handles: FileHandle = await open(import.meta.filename).then((file) =>
  file.close().then(() => Object.getPrototypeOf(file)),
);
const { datasync } = handles;
const { PATH } = process.env;

const test = suite<{ world: DataPlaneWorld; alice: TestDaemon; bob: TestDaemon }>('failed flushes');
test.before.each(async (context) => {
  const world = new DataPlaneWorld();
  Object.assign(context, { world, alice: await world.daemon('alice'), bob: await world.daemon('bob') });
});
test.after.each(({ world }) => {
  handles.datasync = datasync;
  process.env.PATH = PATH;
  mock.reset();
  return world.close();
});

/** Fails the next flush of a file for which `strikes` returns true. Resolves then. */
function failOnce(code: string, strikes: (fd: number) => boolean): Promise<void> {
  return new Promise((resolve) => {
    handles.datasync = async function (this: FileHandle) {
      if (!strikes(this.fd)) return await datasync.call(this);
      handles.datasync = datasync;
      resolve();
      throw Object.assign(new Error(code), { code, syscall: 'fdatasync' });
    };
  });
}

const isDownload = (fd: number) => fstatSync(fd).size === CONTENT.length;
const losesBytes = (fd: number) =>
  isDownload(fd) && writeSync(fd, Buffer.alloc(CONTENT.length), 0, CONTENT.length, 0) > 0;

/** Keeps a transfer running until its first background flush has failed. */
async function failMidway(alice: TestDaemon, code: string, strikes = losesBytes): Promise<void> {
  alice.plane.limits({ up: 300_000, down: null });
  await failOnce(code, strikes);
  alice.plane.limits({ up: 0, down: null });
}

/** The map is deleted when the download counts as durable. */
function untilDurable(bob: TestDaemon): Promise<unknown> {
  return until(
    'it is durable',
    () => bob.row('file')?.state === 'complete' && readdirSync(join(bob.dir, 'downloads')).length === 0,
  );
}

/** Puts a `sync` into the PATH that fails once with this message. */
function failSyncOnce({ dir }: TestDaemon, message: string): void {
  const script = `#!/bin/sh\n[ -e "$0.ran" ] && exit 0\n: > "$0.ran"\necho "sync: ${message}" >&2\nexit 1\n`;
  mkdirSync(join(dir, 'bin'));
  writeFileSync(join(dir, 'bin', 'sync'), script, { mode: 0o755 });
  process.env.PATH = join(dir, 'bin');
}

test("a folder's download fails, and the next attempt fetches the lost pieces", async ({ alice, bob }) => {
  const destination = join(bob.folder.root, 'staged');
  mkdirSync(bob.folder.root, { recursive: true });
  const request = { ...alice.sync('file', CONTENT), groupId: GROUP, destination, signal: new AbortController().signal };
  const [, code] = await Promise.all([
    failMidway(alice, 'EIO'),
    bob.plane.fetchToStaging(request).catch((error) => error.code),
  ]);
  assert.not.ok(existsSync(destination), 'a file with lost pieces was staged');
  assert.is(code, 'DISK_FAILED');
  await bob.plane.fetchToStaging(request);
  assert.ok(readFileSync(destination).equals(CONTENT));
});

test("a folder's large download is flushed before its end without the timer, and that flush may fail too", async ({
  alice,
  bob,
}) => {
  const { setInterval } = globalThis;
  mock.method(globalThis, 'setInterval', (run: () => void, ms: number) =>
    setInterval(run, ms === SYNC_INTERVAL_MS ? 2 ** 30 : ms),
  );
  const content = Buffer.alloc(40 * 2 ** 20, CONTENT);
  const destination = join(bob.folder.root, 'staged');
  mkdirSync(bob.folder.root, { recursive: true });
  const request = { ...alice.sync('file', content), groupId: GROUP, destination, signal: new AbortController().signal };
  const written = mock.method(PieceFile.prototype, 'noteWritten').mock;
  let bytesAtFlush = content.length;
  void failOnce('EIO', (fd) => {
    if (fstatSync(fd).size !== content.length) return false;
    bytesAtFlush = written.callCount() * (written.calls[0]!.this as PieceFile).content.manifest.pieceSize;
    return writeSync(fd, Buffer.alloc(content.length), 0, content.length, 0) > 0;
  });
  assert.is(await bob.plane.fetchToStaging(request).catch((error) => error.code), 'DISK_FAILED');
  assert.ok(bytesAtFlush < content.length, 'the first flush came after the last piece');
  await bob.plane.fetchToStaging(request);
  assert.ok(readFileSync(destination).equals(content));
});

test('a single download reports it, and continues by itself', async ({ alice, bob }) => {
  alice.share('file', CONTENT);
  const [, code] = await Promise.all([
    failMidway(alice, 'ENOSPC'),
    bob.download('file').answer.catch((error) => error.code),
  ]);
  assert.is(code, 'DISK_FULL');
  await untilDurable(bob);
  assert.ok(bob.read('file').equals(CONTENT));
});

test('a disk that has no flush still takes a download', async ({ alice, bob }) => {
  alice.share('file', CONTENT);
  await Promise.all([failMidway(alice, 'EINVAL', isDownload), bob.download('file').answer]);
  assert.ok(bob.read('file').equals(CONTENT));
});

test('a finished file is written again, also after a restart and although the cache still has its bytes', async ({
  alice,
  bob,
}) => {
  alice.share('file', CONTENT);
  await Promise.all([
    failOnce('EIO', (fd) => isDownload(fd) && existsSync(bob.path('file'))),
    bob.download('file').answer,
  ]);
  await bob.stop();
  await bob.start();
  await untilDurable(bob);
  assert.ok(bob.log.some((line) => line.includes('they are fetched again')));
  assert.ok(bob.read('file').equals(CONTENT));
});

testOrSkip(test, 'a finished directory is unpacked again', NO_SYNCFS, async ({ alice, bob }) => {
  makeTree(alice.path('tree'), { a: 'one', 'sub/b': 'two' });
  const source = await openUpload(alice.path('tree'), new AbortController().signal);
  const packed = Buffer.alloc(source.identity.sizeBytes);
  await source.content.read(packed, 0, packed.length, 0).finally(() => source.close());
  alice.sync('file', packed, { relative: 'packed', more: { treeSize: source.treeSize! } });
  mock.method(loadLibc()!, 'syncfs', async () => constants.errno.EIO, { times: 1 });
  await bob.download('file').answer;
  await untilDurable(bob);
  assert.match(readdirSync(bob.path('')).sort().join(), /^\.damaged-\w+,file$/);
  assert.equal(pictureOf(bob.path('file')), pictureOf(alice.path('tree')));
});

testOrSkip(test, 'a sync program without -f is no failed flush', NO_SYNCFS, async ({ bob }) => {
  failSyncOnce(bob, "invalid option -- 'f'");
  assert.is(await runSyncProgram(bob.dir), false);
});

testOrSkip(test, "the sync program's I/O error is a failed flush", NO_SYNCFS, async ({ bob }) => {
  failSyncOnce(bob, "error syncing 'file': Input/output error");
  assert.ok(isFailedFlush(await runSyncProgram(bob.dir).catch((error) => error)));
});

testOrSkip(
  test,
  'syncfs returns its errno, and a kernel without it has no failed flush',
  NO_SYNCFS,
  async ({ bob }) => {
    assert.is(await loadLibc()!.syncfs(-1), constants.errno.EBADF);
    mock.method(loadLibc()!, 'syncfs', async () => constants.errno.ENOSYS);
    assert.is(await syncWholeDisk(bob.dir), false);
  },
);

testOrSkip(
  test,
  'on FUSE, where syncfs does nothing, each entry is flushed',
  await whyNoUnmappableDisk(),
  ({ bob }) => {
    const disk = join(bob.dir, 'fuse');
    return withBindfs(disk, [], async () => {
      makeTree(join(disk, 'top'), { a: 'a', 'sub/b': 'b' });
      const sync = mock.method(handles, 'sync');
      await syncRecursively(disk);
      assert.is(sync.mock.callCount(), 5);

      sync.mock.mockImplementationOnce(() => Promise.reject(Object.assign(new Error(), { code: 'EIO' })));
      assert.is(await syncRecursively(disk).catch((error) => error.code), 'EIO');
    });
  },
);

test('a database does not rely on a WAL whose flush has failed', async ({ bob }) => {
  const path = join(bob.dir, 'own.sqlite');
  const withoutWal = join(bob.dir, 'copy.sqlite');
  const db = openDaemonDatabase(path);
  withoutFsync(db, () => db.exec('CREATE TABLE late AS SELECT 7'));
  void failOnce('EIO', () => true);
  assert.is(await syncDatabase(db).catch((error) => error.code), 'EIO');
  await syncDatabase(db);
  copyFileSync(path, withoutWal);
  db.close();
  const copy = new Database(withoutWal);
  assert.is(copy.prepare('SELECT * FROM late').pluck().get(), 7);
  copy.close();
});

test.run();
