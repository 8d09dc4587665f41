// The lifetime of spare copies, in a real database.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { openDaemonDatabase } from '../../../../daemon/storage/database/database.ts';
import { EarlierCopyTable } from '../../../../daemon/storage/database/earlier-copy-table.ts';
import { type ShareRecord, ShareTable } from '../../../../daemon/storage/database/share-table.ts';
import { SpareCopyTable } from '../../../../daemon/storage/database/spare-copy-table.ts';
import { safety } from '../../../harness/safety.ts';

const test = suite('spare copies');
const directory = mkdtempSync(join(tmpdir(), 'mt-spares-'));
const db = openDaemonDatabase(join(directory, 'peerd.sqlite'));
const shares = new ShareTable(db);
const spares = new SpareCopyTable(db);
const MANIFEST = Buffer.from('manifest');
const SHARE: ShareRecord = {
  userId: 'ann',
  groupId: 'lab',
  fileName: 'data',
  path: '/copy',
  manifestHash: Buffer.alloc(32, 1),
  inode: 1n,
  sizeBytes: 1,
  mtimeNs: 1n,
  tree: null,
  corrupt: null,
  published: true,
  announced: null,
  scrubbedAtMs: 1,
  scrubNext: 0,
};
const NEWER: ShareRecord = { ...SHARE, manifestHash: Buffer.alloc(32, 2) };
const pathsOf = (share: ShareRecord): string[] => spares.of(share).map(({ path }) => path);

test.before.each(() => {
  shares.put(SHARE, MANIFEST, 0);
  spares.add({ ...SHARE, path: '/original' });
});
test.after(() => {
  db.close();
  rmSync(directory, { recursive: true });
});

test('a spare copy counts for no other user, group, name or version', () => {
  assert.equal(pathsOf(SHARE), ['/original']);
  for (const other of [{ userId: 'bob' }, { groupId: 'hall' }, { fileName: 'other' }, NEWER])
    safety.equal(pathsOf({ ...SHARE, ...other }), []);
});

test('a spare copy ends with its share, and does not return with a new one', () => {
  shares.delete(SHARE.userId, SHARE);
  shares.put(SHARE, MANIFEST, 0);
  safety.equal(pathsOf(SHARE), []);
});

test('a spare copy ends when another version replaces its share', () => {
  shares.put(NEWER, MANIFEST, 0);
  safety.equal(pathsOf(SHARE), []);
});

test('a spare copy lasts as long as an earlier copy of its content', () => {
  const earlier = new EarlierCopyTable(db);
  const copy = { ...SHARE, addedAtMs: 0, isUnanswered: false };
  earlier.put(copy, MANIFEST);
  shares.put(NEWER, MANIFEST, 0);
  assert.equal(pathsOf(SHARE), ['/original']);
  earlier.delete(copy);
  safety.equal(pathsOf(SHARE), []);
});

test('the original outlasts many temporary downloads', () => {
  for (let job = 0; job < 40; job++) spares.add({ ...SHARE, path: `/job/${job}` });
  const paths = pathsOf(SHARE);
  assert.equal(
    { first: paths[0], last: paths.at(-1), count: paths.length },
    { first: '/original', last: '/job/39', count: 16 },
  );
});

test.run();
