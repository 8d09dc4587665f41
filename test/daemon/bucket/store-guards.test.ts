// A store in a bucket claims only what the bucket has, and deletes what was purged.
import { randomBytes } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import * as assert from 'uvu/assert';
import { failsWith } from '../../harness/fails-with.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { ann, group_id, MIB, pathOf, s3, settle, status, store, storeFiles, storeSuite, write } from './store-scene.ts';

const test = storeSuite('the guards of a store in a bucket');

test('while the bucket refuses uploads, nothing is claimed and the status names it, and then the store catches up', async () => {
  s3.fault = ({ operation }) => (operation === 'PUT' ? { status: 403, code: 'AccessDenied' } : null);
  write('file', 'during the outage');
  await until('the status has a problem', async () => (await status()).problem);
  await failsWith('TIMEOUT', settle(200));
  safety.is((await store.daemon.context.client.listAll('list_own_copies', { group_id }, {})).length, 0);

  s3.fault = () => null;
  await settle();
  assert.is((await status()).problem, null);
});

test('a content whose object is gone is not confirmed, and is stored again', async () => {
  const [key] = await storeFiles({ file: 'lost by the provider' });
  s3.objects.delete(key!);
  s3.fault = ({ operation }) => (operation === 'PUT' ? { status: 403, code: 'AccessDenied' } : null);
  await ann.call('free', { group_id, paths: ['file'] }).catch(() => {});
  safety.ok(existsSync(pathOf('file')));
  assert.is((await status()).damaged, 1);

  s3.fault = () => null;
  await until('it is repaired', async () => s3.objects.has(key!) && (await status()).damaged === 0);
});

test('a content with a listed but refused object is neither confirmed nor counted, also after an upload', async () => {
  const first = (await storeFiles({ file: randomBytes(8 * MIB + 1) })).find((key) => key.includes('/p-'));
  let uploadCount = 0;
  s3.fault = ({ operation, key }) => {
    if (key === first && operation === 'PUT') uploadCount++;
    return key === first && operation === 'GET' ? { status: 403, code: 'InvalidObjectState' } : null;
  };
  await ann.call('free', { group_id, paths: ['file'] }).catch(() => {});
  safety.ok(existsSync(pathOf('file')));
  await until('its upload is repeated', () => uploadCount > 1);
  safety.is((await status()).damaged, 1);

  s3.fault = () => null;
  await until('it is repaired', async () => (await status()).damaged === 0);
});

test('a purge deletes the objects of every version of its path, and no others', async () => {
  const purged = [...(await storeFiles({ secret: 'first' })), ...(await storeFiles({ secret: 'second' }))];
  const [kept] = await storeFiles({ other: 'stays' });
  rmSync(pathOf('secret'));
  await settle();
  assert.equal(
    purged.map((key) => s3.objects.has(key)),
    [true, true],
  );

  await ann.call('purge', { group_id, path: 'secret' });
  await settle();
  safety.not.ok(purged.some((key) => s3.objects.has(key)));
  safety.ok(s3.objects.has(kept!));
});

test.run();
