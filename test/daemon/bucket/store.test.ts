// A store in a bucket, with a real tracker, whole daemons and an S3 server. store-guards has the everyday cases.
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { failsWith } from '../../harness/fails-with.ts';
import { STORE_KEY } from '../../harness/s3-server.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { readPlainHead } from './objects/plain-reader.ts';
import {
  ann,
  CACHE_SIZE,
  cachedSizes,
  contentCalls,
  contentKeys,
  download,
  free,
  group_id,
  isOfContent,
  MIB,
  pathOf,
  s3,
  settle,
  startStoreAgain,
  status,
  store,
  storeFiles,
  storeSuite,
  team,
  write,
} from './store-scene.ts';

const test = storeSuite('a store in a bucket');

test('empty, small, staged and streamed files are stored, freed on its proof, and served', async () => {
  const files = {
    empty: Buffer.alloc(0),
    small: randomBytes(999),
    staged: randomBytes(2 * MIB),
    big: randomBytes(9 * MIB),
  };
  assert.is((await storeFiles(files)).filter((key) => !key.includes('/parts/')).length, 4);
  assert.ok((await status()).is_uploading);
  await until('the cache has only the staged file', () => `${cachedSizes()}` === `${2 * MIB}`);

  assert.is(await free(...Object.keys(files)), 4);
  const { contents, pending, only_here, is_owner } = await status();
  assert.equal({ contents, pending, is_owner }, { contents: 4, pending: 0, is_owner: true });
  await until('the trackers count one copy', async () => only_here === 4 || (await status()).only_here === 4);
  for (const [name, content] of Object.entries(files)) safety.ok((await download(name)).equals(content), name);
});

test('files that are dated before 1970 are served from the bucket, with their date', async () => {
  const date = new Date('1965-03-04T05:06:07.250Z');
  const files = { small: randomBytes(10), large: randomBytes(2 * MIB) };
  for (const [name, content] of Object.entries(files)) {
    utimesSync(ann.write(name, content), date, date);
    renameSync(ann.path(name), pathOf(name));
  }
  await settle();
  assert.is(await free('small', 'large'), 2);
  const query = { scope: 'directory', text: '', order: 'name', descending: false, after: null, from: null } as const;
  const { entries } = await ann.daemon.context.client.read('browse', { group_id, ...query });
  assert.equal(
    entries.map(({ changed_at }) => changed_at),
    [date.getTime(), date.getTime()],
  );

  await ann.call('pin', { group_id, paths: ['small', 'large'], detach: false });
  for (const [name, content] of Object.entries(files)) {
    safety.ok(readFileSync(pathOf(name)).equals(content), name);
    assert.is(Math.floor(statSync(pathOf(name)).mtimeMs), date.getTime());
  }
});

test('a small file costs one request, and its rename none', async () => {
  await storeFiles({ before: 'text' });
  renameSync(pathOf('before'), pathOf('after'));
  await settle();
  assert.equal(contentCalls(), ['PUT']);
});

test('appends download no content from the bucket, and the cache keeps only the last version', async () => {
  let content = randomBytes(3 * MIB);
  for (let count = 0; count < 4; count++) {
    content = Buffer.concat([content, randomBytes(1_000)]);
    await storeFiles({ file: content });
  }
  assert.ok(s3.bytesRead < MIB, `${s3.bytesRead} bytes were read`);
  await until('one version is kept', () => `${cachedSizes().filter((size) => size > 3 * MIB)}` === `${content.length}`);
  await free('file');
  safety.ok((await download('file')).equals(content));
});

test('the cache stays within its size, and has nothing of a purged file', async () => {
  const secretSize = 3 * MIB + 7;
  for (const name of ['first', 'second']) await storeFiles({ [name]: randomBytes(3 * MIB) });
  await storeFiles({ secret: randomBytes(secretSize) });
  await until('the file is kept', () => cachedSizes().includes(secretSize));
  assert.ok(cachedSizes().reduce((sum, size) => sum + size) <= CACHE_SIZE);

  rmSync(pathOf('secret'));
  await until('the deletion is published', () => ann.call('purge', { group_id, path: 'secret' }).catch(() => null));
  await settle();
  safety.not.ok(cachedSizes().includes(secretSize));
});

test('after a stop, which empties the cache, an edit is a delta from the version in the bucket', async () => {
  const content = randomBytes(3 * MIB);
  await storeFiles({ file: content });
  await store.daemon.close();
  safety.equal(cachedSizes(), []);
  await startStoreAgain(s3.access(), { cacheSize: CACHE_SIZE });
  s3.takeCounts();
  await storeFiles({ file: content.fill(1, 0, 10) });
  assert.ok(s3.bytesRead >= 3 * MIB, 'the basis was read');
  await free('file');
  safety.ok((await download('file')).equals(content));
});

test('a directory that was shared as one item is stored', async () => {
  ann.write('bundle/inner', 'a file of a bundle');
  const before = contentKeys().length;
  await ann.call('upload_file', { group_id, path: ann.path('bundle') });
  await settle();
  assert.is(contentKeys().length, before + 1);
});

test('a full bucket is reported until the refused content is stored, although small objects fit', async () => {
  const [small] = await storeFiles({ small: 'to be purged' });
  let refusedCount = 0;
  s3.fault = ({ operation, key }) => {
    if (operation !== 'PUT' || key === 'owner' || key.startsWith('log/')) return null;
    refusedCount++;
    return { status: 403, code: 'QuotaExceeded' };
  };
  write('file', 'beyond the quota');
  await until('the status has a problem', async () => (await status()).problem);
  await until('the upload was repeated', async () => {
    assert.match((await status()).problem ?? '', 'Raise its quota');
    return refusedCount > 2;
  });
  rmSync(pathOf('small'));
  await until('the deletion is published', () => ann.call('purge', { group_id, path: 'small' }).catch(() => null));
  await until('the purged object is deleted', () => !s3.objects.has(small!));

  s3.fault = () => null;
  await settle();
  assert.is((await status()).problem, null);
});

test('a freed file whose object was falsely reported missing is read again soon', async () => {
  const [key] = await storeFiles({ file: 'only in the bucket' });
  assert.is(await free('file'), 1);
  s3.fault = (call) => (call.key === key ? { status: 404, code: 'NoSuchKey' } : null);
  assert.is((await store.call('bucket_check', { all: true })).damaged, 1);
  s3.fault = () => null;
  await until('it counts again', async () => (await status()).damaged === 0);
});

test('a check names a corrupt content, which is then repaired', async () => {
  const [key] = await storeFiles({ file: 'corrupted by the provider' });
  s3.objects.get(key!)![20]! ^= 1;
  s3.fault = ({ operation }) => (operation === 'PUT' ? { status: 403, code: 'AccessDenied' } : null);
  const { damaged, files } = await store.call('bucket_check', { all: true });
  assert.equal({ damaged, files }, { damaged: 1, files: [{ group_id, path: 'file', size: 25 }] });

  s3.fault = () => null;
  await until('it is repaired', async () => (await status()).damaged === 0);
  assert.is((await store.call('bucket_check', { all: true })).damaged, 0);
});

test('a check marks a refused content away, and none while the bucket refuses everything', async () => {
  const [refused] = await storeFiles({ file: 'moved to an archive class' });
  const { checked_at } = await status();
  s3.fault = ({ operation }) => (operation === 'GET' ? { status: 403, code: 'AccessDenied' } : null);
  await failsWith('FORBIDDEN', store.call('bucket_check', { all: true }));
  const after = await status();
  assert.equal({ damaged: after.damaged, checked_at: after.checked_at }, { damaged: 0, checked_at });

  s3.fault = ({ key }) => (key === refused ? { status: 403, code: 'AccessDenied' } : null);
  safety.equal((await store.call('bucket_check', { all: true })).files, [{ group_id, path: 'file', size: 25 }]);

  s3.fault = () => null;
  await until('it is repaired', async () => (await status()).damaged === 0);
});

test('versions share parts, a free refuses a lost and a corrupt one, and a repair heals every version', async () => {
  const first = Buffer.from(randomBytes(1.5 * MIB).toString('hex'));
  const second = Buffer.concat([first, Buffer.from('appended')]);
  const { size: emptySize } = await status();
  const head = (await storeFiles({ file: first })).find((key) => key.endsWith('.h'))!;
  assert.is((await storeFiles({ file: second })).length, 3, 'a marker, a part and a head');
  assert.ok((await status()).size - emptySize < first.length);

  const { partKeys } = readPlainHead(Buffer.from(STORE_KEY, 'hex'), head, s3.objects.get(head)!);
  const harms = [() => s3.objects.get(partKeys[0]!)!.fill(0, 20, 40), () => s3.objects.delete(partKeys[1]!)];
  for (const harm of harms) {
    const repair = Promise.withResolvers<null>();
    s3.fault = ({ operation, key }) => (operation === 'PUT' && isOfContent(key) ? repair.promise : null);
    harm();
    await free('file').catch(() => {});
    safety.ok(existsSync(pathOf('file')), `the file stays after ${harm}`);
    await until('both versions are away', async () => (await status()).damaged === 2);
    // Otherwise the folder frees the file as soon as it is repaired.
    await ann.call('pin', { group_id, paths: ['file'], detach: false });
    repair.resolve(null);
    await until('both are repaired', async () => (await status()).damaged === 0);
  }
  assert.is(await free('file'), 1);
  safety.ok((await download('file', { version: 1 })).equals(first));
  safety.ok((await download('file')).equals(second));
});

test('a group that is no longer stored stays in the bucket until its owner wants it deleted', async () => {
  const [key] = await storeFiles({ file: 'left over' });
  await failsWith('INVALID_ARGUMENT', store.call('bucket_forget', { group_id, dry_run: false }));
  await ann.daemon.context.client.command('store_group', { group_id, on: false });
  const listed = await store.call('bucket_forget', { group_id, dry_run: true });
  assert.equal(listed, { contents: 1, size: 9, files: [{ group_id, path: 'file', size: 9 }] });
  assert.equal((await status()).leftovers, [{ group_id, size: 9 }]);
  await failsWith('NEEDS_ATTENTION', store.call('bucket_forget', { group_id, dry_run: false }));
  safety.ok(s3.objects.has(key!));

  await ann.call('delete_leftover', { group_id });
  await store.call('bucket_forget', { group_id, dry_run: false });
  assert.not.ok(s3.objects.has(key!));
  assert.equal((await status()).leftovers, []);
});

test('a new server serves the bucket, writes only after it has taken it, and does not confirm at once', async () => {
  await storeFiles({ old: 'only in the bucket', kept: 'on the laptop too' });
  await free('old');
  await store.daemon.close();
  s3.takeCounts();
  await startStoreAgain(s3.access(), { name: 'second' });
  await settle();
  assert.is(String(await download('old')), 'only in the bucket');

  renameSync(pathOf('kept'), pathOf('renamed'));
  await failsWith('TIMEOUT', settle(1_000));
  write('new', 'saved later');
  await failsWith('TIMEOUT', settle(300));
  assert.is((await status()).is_owner, false);
  safety.not.ok(s3.calls.some(({ operation }) => operation === 'PUT' || operation === 'DELETE'));

  assert.is((await store.call('bucket_take', {})).was_owner, false);
  await settle();
  await free('renamed').catch(() => {});
  safety.ok(existsSync(pathOf('renamed')));
});

test('a store that starts without its bucket deletes the cache that a crash has left', async () => {
  await store.daemon.close();
  const cache = join(team.dir, 'second-data/bucket/cache');
  writeFileSync(join(cache, 'kept'), 'secret');
  await startStoreAgain(null, { name: 'second' });
  safety.not.ok(existsSync(cache));
});

test.run();
