// Periodic check, search, scrub and repair on real files and a real store. Only the other seeders are scripted: what
// they send, and what the user does to the file at that very moment.
import {
  appendFileSync,
  chmodSync,
  constants,
  cpSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import pino from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeDaemonIdentity } from '../../../../../codec/auth/identity.ts';
import { encodeManifest, manifestHash } from '../../../../../codec/content/manifest.ts';
import { MtError } from '../../../../../codec/errors.ts';
import { identityOf } from '../../../../../daemon/base/system/file-identity.ts';
import type { FetchRequest } from '../../../../../daemon/network/flow/ports.ts';
import { TrackerClient } from '../../../../../daemon/network/trackers/client.ts';
import { Outbox } from '../../../../../daemon/network/trackers/outbox.ts';
import { ClusterTrust } from '../../../../../daemon/network/trackers/trust.ts';
import { openDaemonDatabase } from '../../../../../daemon/storage/database/database.ts';
import { OutboxTable } from '../../../../../daemon/storage/database/outbox-table.ts';
import { SettingsTable } from '../../../../../daemon/storage/database/settings-table.ts';
import { ShareTable } from '../../../../../daemon/storage/database/share-table.ts';
import { HashPool } from '../../../../../daemon/storage/disk/hash-pool.ts';
import { PieceFile } from '../../../../../daemon/storage/disk/piece-file.ts';
import { nearbyFiles } from '../../../../../daemon/transfers/shares/integrity/nearby-files.ts';
import { Scrubber } from '../../../../../daemon/transfers/shares/integrity/scrubber.ts';
import { ShareMaintenance } from '../../../../../daemon/transfers/shares/integrity/share-maintenance.ts';
import { listShares } from '../../../../../daemon/transfers/shares/listing.ts';
import { Shares } from '../../../../../daemon/transfers/shares/registry.ts';
import { manifestOf } from '../../../../harness/files.ts';
import { until } from '../../../../harness/until.ts';

const test = suite('share maintenance');
const PIECE = 65_536;
const CONTENT = Buffer.alloc(4 * PIECE + 100, 'content of a file that is kept for a long time. ');
const MANIFEST = manifestOf(CONTENT);
const FILE = { groupId: 'g', fileName: 'f' };
const log = pino({ level: process.env.LOG ?? 'silent' });
const identity = await makeDaemonIdentity(Date.now());

let cleanups: (() => unknown)[] = [];
test.after.each(async () => {
  for (const cleanup of cleanups.reverse()) await cleanup();
  cleanups = [];
});

function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), 'mt-keeper-'));
  cleanups.push(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, 'home', 'files'), { recursive: true });
  return directory;
}

type Fetch = (request: FetchRequest) => Promise<PieceFile>;
const nobody: Fetch = async () => {
  throw new MtError('NO_SEEDERS', 'nobody is online');
};

/** What other seeders send: the right pieces. */
const everybody: Fetch = async ({ partPath, mapPath, manifest, manifestHash: hash, pieces }) => {
  const { file } = await PieceFile.openPart(partPath, mapPath, { manifest, manifestHash: hash }, constants.O_CREAT);
  await file.begin([]);
  const whole = Buffer.from(readFileSync(partPath));
  for (const piece of pieces) CONTENT.copy(whole, piece * PIECE, piece * PIECE, (piece + 1) * PIECE);
  writeFileSync(partPath, whole);
  return file;
};

/** The part of a daemon that keeps shares, on a directory that outlives it. Its trackers are away. */
function daemon(directory: string, fetchPieces: Fetch = nobody) {
  const db = openDaemonDatabase(join(directory, 'store.sqlite'));
  const settings = new SettingsTable(db);
  const trust = new ClusterTrust(settings, [], false);
  const client = new TrackerClient({ identity, trust, settings, addresses: [{ host: '127.0.0.1', port: 1 }] });
  const outbox = new Outbox({ db, table: new OutboxTable(db), settings, client, log });
  const shares = new Shares({ db, table: new ShareTable(db), client, outbox, log, onStopped: () => {} });
  shares.session = { userId: 'alice', token: 'a'.repeat(32) };
  const pool = new HashPool(1);
  const keeper = new ShareMaintenance({
    shares,
    pool,
    dataPlane: { fetchPieces },
    directory: join(directory, 'repairs'),
    nowMs: () => Date.now(),
    log,
  });
  const scrubber = scrubberOf(keeper);
  let isOpen = true;
  const close = async () => {
    if (!isOpen) return;
    isOpen = false;
    await scrubber.close();
    await keeper.close();
    await pool.close();
    await outbox.close();
    await shares.reports.close();
    await client.close();
    db.close();
  };
  cleanups.push(close);
  const scrub = () => scrubber.scrubNow(FILE, { signal: new AbortController().signal, onProgress: () => {} });
  const state = async () => (await listShares(shares))[0]!;
  const isShared = async (path: string) => {
    const row = await state();
    return row.state === 'pending' && row.path === path;
  };
  return { db, shares, pool, keeper, scrubber, scrub, state, isShared, close };
}

function scrubberOf({ scrub }: ShareMaintenance): Scrubber {
  const rates = () => ({ upload: 0, download: 0 });
  return new Scrubber({ sources: [scrub], rates, log }, { bytesPerS: 0, intervalMs: 0 });
}

function shareFile(shares: Shares, path: string, fileName = FILE.fileName, content = CONTENT): void {
  writeFileSync(path, content);
  const encoded = encodeManifest(content === CONTENT ? MANIFEST : manifestOf(content));
  const found = identityOf(lstatSync(path, { bigint: true }));
  const share = { ...FILE, fileName, path, ...found, manifest: encoded, manifestHash: manifestHash(encoded) };
  shares.addDownloaded(share).catch(() => {});
}

/** Other bytes, and the times as they were. */
function rot(shares: Shares, path: string, piece: number): void {
  const bytes = readFileSync(path);
  bytes.write('rotten', piece * PIECE + 7);
  writeFileSync(path, bytes);
  // Nanoseconds cannot be set from here: what matters is that the registry's word and the file's agree.
  shares.change(shares.record(FILE)!, identityOf(lstatSync(path, { bigint: true })));
}

test('corrupt pieces are remembered over a restart, and only intact ones are served', async () => {
  const directory = temporary();
  const path = join(directory, 'home', 'files', 'f');
  const first = daemon(directory);
  shareFile(first.shares, path);
  assert.equal(await first.scrub(), { pieces: 5, damaged: 0 });
  assert.equal(first.shares.shortfalls(), []);
  rot(first.shares, path, 1);
  rot(first.shares, path, 4);
  assert.equal(await first.scrub(), { pieces: 5, damaged: 2 });
  await first.close();
  const { shares, state, scrub } = daemon(directory);
  assert.equal(Buffer.from(shares.find(FILE)!.corrupt!), Buffer.of(0b0100_1000));
  assert.equal(shares.shortfalls(), [{ group_id: 'g', file_name: 'f', pieces: 3 }]);
  assert.is((await state()).state, 'damaged');
  assert.match((await state()).note!, '2 of 5 pieces');
  await scrub();
  await until('it says why', async () => (await state()).note!.includes('nobody is online'));
});

test('a scrub of many shares lists them in batches, and waits for no flush', async () => {
  const directory = temporary();
  const path = (i: number) => join(directory, 'home', 'files', String(i));
  const { db, shares, keeper, scrubber } = daemon(directory);
  await keeper.close(); // it looks at them as well
  const count = 60;
  for (let i = 0; i < count; i++) shareFile(shares, path(i), String(i), Buffer.of(i));
  const counts = { lists: 0, looks: 0, writes: 0 };
  const records = shares.records.bind(shares);
  const checkFile = shares.checkFile.bind(shares);
  const pragma = db.pragma.bind(db);
  shares.records = () => {
    counts.lists++;
    return records();
  };
  shares.checkFile = (record) => {
    counts.looks++;
    return checkFile(record);
  };
  db.pragma = (source, options) => {
    if (source === 'synchronous = NORMAL') counts.writes++;
    return pragma(source, options);
  };

  assert.is((await listShares(shares)).filter(({ state }) => state === 'pending').length, count);
  assert.is(counts.looks, 0);
  appendFileSync(path(7), ' and an edit');
  const changed = (await listShares(shares)).filter(({ state }) => state === 'changed');
  assert.equal([changed.map(({ file_name }) => file_name), counts.looks], [['7'], 1]);

  for (const record of records()) shares.change(record, { scrubbedAtMs: 1 });
  Object.assign(counts, { lists: 0, writes: 0 });
  scrubber.requestFullScrub();
  const isRead = () => records().filter(({ scrubbedAtMs }) => scrubbedAtMs > 1).length === count - 1;
  await until('all are read but the changed one', isRead);
  await scrubber.close();
  // While nothing is left, once a second.
  assert.ok(counts.lists < count / 2, `all shares were gone through ${counts.lists} times`);
  assert.is(counts.writes, count - 1, 'none waited for the disk');
});

test('corrupt pieces are repaired in place, and the file is whole after a restart too', async () => {
  const directory = temporary();
  const path = join(directory, 'home', 'files', 'f');
  const first = daemon(directory, everybody);
  shareFile(first.shares, path);
  rot(first.shares, path, 0);
  rot(first.shares, path, 4);
  const found = readFileSync(path);
  assert.is((await first.scrub()).damaged, 2);
  await until('repaired', async () => (await first.state()).state === 'pending');
  assert.equal(readFileSync(path), CONTENT);
  assert.is(first.keeper.scrub.damage().pieces_repaired, 2);
  await until('the repair is over', () => first.keeper.scrub.damage().repairing === 0);
  const kept = /kept as "(.*)"$/.exec((await first.state()).note!)![1]!;
  assert.ok(readFileSync(kept).equals(found), 'it may have been an edit through mmap');
  await first.close();
  const again = daemon(directory);
  assert.ok(await again.isShared(path));
  assert.equal(await again.scrub(), { pieces: 5, damaged: 0 });
});

test('after a failed flush, a piece that reads as correct stays corrupt until it is written again', async () => {
  const directory = temporary();
  const path = join(directory, 'home', 'files', 'f');
  const { shares, scrub, state, keeper } = daemon(directory, everybody);
  shareFile(shares, path);
  rot(shares, path, 1);
  await using probe = await open(path);
  const { datasync } = Object.getPrototypeOf(probe);
  let flushCount = 0;
  mock.method(Object.getPrototypeOf(probe), 'datasync', async function (this: typeof probe) {
    if ((await this.stat()).ino !== statSync(path).ino || ++flushCount > 1) return await datasync.call(this);
    throw Object.assign(new Error(), { code: 'EIO', syscall: 'fdatasync' });
  });
  using _mock = { [Symbol.dispose]: () => mock.reset() };
  await scrub();
  await until('the repair has failed', () => flushCount > 0 && keeper.scrub.damage().repairing === 0);
  await scrub();
  await until('repaired', async () => (await state()).state === 'pending');
  assert.is(flushCount, 2);
});

test('a file that its user writes to during the repair is left as it is', async () => {
  const directory = temporary();
  const path = join(directory, 'home', 'files', 'f');
  let asked = 0;
  const { shares, scrub, state, keeper } = daemon(directory, async (request) => {
    asked++;
    const file = await everybody(request);
    appendFileSync(path, ' and an edit');
    return file;
  });
  shareFile(shares, path);
  rot(shares, path, 2);
  await scrub();
  await until('it is changed', async () => (await state()).state === 'changed');
  await until('the repair is over', () => keeper.scrub.damage().repairing === 0);
  const bytes = readFileSync(path);
  assert.is(bytes.subarray(2 * PIECE + 7, 2 * PIECE + 13).toString(), 'rotten');
  assert.ok(bytes.toString().endsWith(' and an edit'));
  keeper.scrub.requestFullScrub();
  assert.is(keeper.scrub.damage().repairing, 0, 'and never tried again');
  assert.is(asked, 1);
});

test('an edit between a look at the file and the write is seen, and ends the repair there', async () => {
  const directory = temporary();
  const path = join(directory, 'home', 'files', 'f');
  let reads = 0;
  const { shares, scrub, state, keeper } = daemon(directory, async (request) => {
    const file = await everybody(request);
    const read = file.read.bind(file);
    file.read = (part, done) => {
      if (++reads === 2) appendFileSync(path, ' and an edit');
      read(part, done);
    };
    return file;
  });
  shareFile(shares, path);
  rot(shares, path, 1);
  rot(shares, path, 2);
  assert.is((await scrub()).damaged, 2);
  await until(
    'the repair is over',
    async () => keeper.scrub.damage().repairing === 0 && (await state()).state === 'changed',
  );
  const bytes = readFileSync(path);
  assert.equal(bytes.subarray(PIECE, 2 * PIECE), CONTENT.subarray(PIECE, 2 * PIECE), 'the first was written');
  assert.is(bytes.subarray(2 * PIECE + 7, 2 * PIECE + 13).toString(), 'rotten');
  assert.ok(bytes.toString().endsWith(' and an edit'));
});

test('a renamed share is found by its inode and keeps its corrupt pieces; a touched or copied one is hashed again', async () => {
  const directory = temporary();
  const files = join(directory, 'home', 'files');
  const path = join(files, 'f');
  const { shares, scrub, isShared } = daemon(directory);
  shareFile(shares, path);
  rot(shares, path, 3);
  await scrub();
  const inode = statSync(path).ino;
  mkdirSync(join(files, 'a', 'b'), { recursive: true });
  renameSync(path, join(files, 'a', 'b', 'g'));
  await until('found', () => shares.record(FILE)!.path === join(files, 'a', 'b', 'g'));
  assert.is(shares.files.corruptPiecesOf(shares.record(FILE)!)?.count, 1, 'a move repairs nothing');
  assert.is(Number(shares.record(FILE)!.inode), inode);
  rmSync(join(files, 'a'), { recursive: true });
  writeFileSync(path, CONTENT);
  await until('found by size and hash', () => isShared(path));
  utimesSync(path, 1, 1);
  await until('touched only', async () => (await isShared(path)) && shares.record(FILE)!.mtimeNs === 1_000_000_000n);
});

test('an edited file is not found again in a copy that its user kept', async () => {
  const directory = temporary();
  const path = join(directory, 'home', 'files', 'f');
  const { shares, state } = daemon(directory);
  shareFile(shares, path);
  cpSync(path, `${path}.bak`);
  const edited = Buffer.from(CONTENT);
  edited.write('edited', 10);
  writeFileSync(path, edited);
  // Searches run one after the other: a file that was found twice since says that this one was looked for.
  const other = { ...FILE, fileName: 'other' };
  shareFile(shares, join(directory, 'home', 'files', '0'), other.fileName);
  for (const name of ['1', '2']) {
    const moved = join(directory, 'home', 'files', name);
    renameSync(shares.record(other)!.path, moved);
    await until('found', () => shares.record(other)!.path === moved);
  }
  assert.is((await state()).state, 'changed');
  assert.is(shares.record(FILE)!.path, path);
});

test('the search for a lost file goes nearest first, and skips symlinks and hidden directories', async () => {
  const directory = temporary();
  const home = join(directory, 'home');
  for (const name of ['files/sub', 'files/.cache', 'other', 'far/1/2/3'])
    mkdirSync(join(home, name), { recursive: true });
  for (const name of ['files/a', 'files/sub/b', 'files/.cache/no', 'other/c', 'far/1/2/3/no']) {
    writeFileSync(join(home, name), '');
  }
  symlinkSync(directory, join(home, 'files', 'link'));
  symlinkSync(join(home, 'other', 'c'), join(home, 'files', 'no'));
  const seen = async (path: string, ownUid?: number) => {
    const found = [];
    for await (const { name, isDirectory } of nearbyFiles(path, ownUid)) if (!isDirectory) found.push(name);
    return found;
  };
  assert.equal(await seen(join(home, 'files', 'gone')), ['a', 'b', 'c']);
  assert.equal(await seen(join(home, 'files', 'gone', 'too', 'f')), ['a', 'b', 'c'], 'what is left above it');
  const other = process.getuid!() + 1;
  assert.equal(await seen(join(home, 'files', 'gone'), other), ['a', 'b'], 'not above what is ours');
  assert.equal(await seen(join(home, 'files', 'gone', 'f'), other), []);
  chmodSync(home, 0o1777);
  assert.equal(await seen(join(home, 'files', 'gone')), ['a', 'b'], 'not in a place like /tmp');
});

test.run();
