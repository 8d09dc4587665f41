// Shared directories whose files are other files now, with the same content: from a backup, from a copy, after a
// remount that gave out new inode numbers. And those that only look the same.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pino from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeDaemonIdentity } from '../../../../../codec/auth/identity.ts';
import { encodeManifest, manifestHash } from '../../../../../codec/content/manifest.ts';
import { TrackerClient } from '../../../../../daemon/network/trackers/client.ts';
import { Outbox } from '../../../../../daemon/network/trackers/outbox.ts';
import { ClusterTrust } from '../../../../../daemon/network/trackers/trust.ts';
import { openDaemonDatabase } from '../../../../../daemon/storage/database/database.ts';
import { OutboxTable } from '../../../../../daemon/storage/database/outbox-table.ts';
import { SettingsTable } from '../../../../../daemon/storage/database/settings-table.ts';
import { ShareTable } from '../../../../../daemon/storage/database/share-table.ts';
import { FileHasher } from '../../../../../daemon/storage/disk/hash.ts';
import { HashPool } from '../../../../../daemon/storage/disk/hash-pool.ts';
import { ShareMaintenance } from '../../../../../daemon/transfers/shares/integrity/share-maintenance.ts';
import { listShares } from '../../../../../daemon/transfers/shares/listing.ts';
import { Shares } from '../../../../../daemon/transfers/shares/registry.ts';
import { openUpload } from '../../../../../daemon/transfers/shares/upload-source.ts';
import { makeTree } from '../../../../harness/trees.ts';
import { until } from '../../../../harness/until.ts';

const FILE = { groupId: 'g', fileName: 'tree' };
const log = pino({ level: 'silent' });
const identity = await makeDaemonIdentity(Date.now());

interface Context {
  /** Of its user; the shared directory lies in it. */
  home: string;
  root: string;
  shares: Shares;
  state(): Promise<{ state: string; path: string; note?: string | undefined }>;
  close(): Promise<void>;
}
const test = suite<Context>('restored trees');

test.before.each(async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'mt-restored-'));
  context.home = join(directory, 'home', 'files');
  context.root = join(context.home, 'tree');
  mkdirSync(context.home, { recursive: true });
  const small = Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`many/f${i}`, 100 + i]));
  makeTree(context.root, { ...small, 'large*': 200_000, empty: '', 'no/files': null, text: 'a text' });
  const db = openDaemonDatabase(join(directory, 'store.sqlite'));
  const settings = new SettingsTable(db);
  const trust = new ClusterTrust(settings, [], false);
  const client = new TrackerClient({ identity, trust, settings, addresses: [{ host: '127.0.0.1', port: 1 }] });
  const outbox = new Outbox({ db, table: new OutboxTable(db), settings, client, log });
  const shares = new Shares({ db, table: new ShareTable(db), client, outbox, log, onStopped: () => {} });
  shares.session = { userId: 'alice', token: 'a'.repeat(32) };
  const pool = new HashPool(1);
  await shareTree(shares, pool, context.root);
  const fetchPieces = () => Promise.reject(new Error('nothing is to be repaired'));
  const keeper = new ShareMaintenance({
    shares,
    pool,
    dataPlane: { fetchPieces },
    directory: join(directory, 'repairs'),
    nowMs: () => Date.now(),
    log,
  });
  context.shares = shares;
  context.state = async () => (await listShares(shares))[0]!;
  context.close = async () => {
    await keeper.close();
    await pool.close();
    await outbox.close();
    await shares.reports.close();
    await client.close();
    db.close();
    rmSync(directory, { recursive: true });
  };
});
test.after.each(({ close }) => close());

async function shareTree(shares: Shares, pool: HashPool, path: string): Promise<void> {
  const { signal } = new AbortController();
  const source = await openUpload(path, signal);
  const { sizeBytes } = source.identity;
  const hashed = await new FileHasher(pool).hash({ handle: source.content, sizeBytes, signal, onProgress: () => {} });
  const manifest = encodeManifest({ ...hashed, treeSize: source.treeSize! });
  const { identity: is, tree } = source;
  shares.addDownloaded({ ...FILE, path, ...is, tree, manifest, manifestHash: manifestHash(manifest) }).catch(() => {});
  await source.close();
}

const isShared =
  ({ state }: Context, path: string) =>
  async () => {
    const now = await state();
    return now.state === 'pending' && now.path === path;
  };

test('a directory that is restored from a backup is shared again, even with a new .DS_Store', async (context) => {
  const { home, root } = context;
  cpSync(root, join(home, 'backup'), { recursive: true });
  rmSync(root, { recursive: true });
  await until(
    'it is missed or found in its backup',
    async () => (await context.state()).path !== root || (await context.state()).state === 'missing',
  );
  cpSync(join(home, 'backup'), root, { recursive: true });
  rmSync(join(home, 'backup'), { recursive: true });
  writeFileSync(join(root, '.DS_Store'), 'of a desktop');
  await until('it is shared again', isShared(context, root));
});

test('a directory whose files all have new inodes is shared again', async (context) => {
  const { root } = context;
  cpSync(root, `${root}.new`, { recursive: true });
  renameSync(root, `${root}.old`);
  renameSync(`${root}.new`, root);
  rmSync(`${root}.old`, { recursive: true });
  await until('it is shared again', isShared(context, root));
});

test('a directory that was copied elsewhere and then deleted is found under its new name', async (context) => {
  const { home, root } = context;
  makeTree(join(home, 'decoy'), { text: 'a texT', empty: '' });
  cpSync(root, join(home, 'moved', 'here'), { recursive: true });
  rmSync(root, { recursive: true });
  await until('it is found', isShared(context, join(home, 'moved', 'here')));
});

test('an edit of the same size marks a directory as changed, until it is undone', async (context) => {
  const { root, state } = context;
  writeFileSync(join(root, 'text'), 'a texT');
  await until(
    'it was compared',
    async () => (await state()).note?.startsWith('This file changed after you shared it') === true,
  );
  assert.is((await state()).state, 'changed');
  writeFileSync(join(root, 'text'), 'a text');
  await until('it is shared again', isShared(context, root));
});

test('a file dated 2300 is a file like others', async (context) => {
  const { root, state } = context;
  execFileSync('touch', ['-t', '230001010000', join(root, 'text')]);
  await until('it is shared again', isShared(context, root));
  const { signal } = new AbortController();
  const source = await openUpload(root, signal);
  await source.requireUnchanged();
  const bytes = Buffer.alloc(source.identity.sizeBytes);
  await source.content.read(bytes, 0, bytes.length, 0);
  await source.close();
  assert.is((await state()).state, 'pending', 'and stays so');
});

test.run();
