// What the store assumes of every S3 server. The harness's own server must pass it too, so that it stays a true model.
import * as assert from 'uvu/assert';
import type { BucketAccess } from '../../../../codec/control/bucket.ts';
import { forEachConcurrently } from '../../../../daemon/base/system/concurrently.ts';
import { Bucket } from '../../../../daemon/bucket/objects/bucket.ts';
import { probe } from '../../../../daemon/bucket/objects/probe.ts';
import { S3Client } from '../../../../daemon/bucket/objects/s3-client.ts';
import { safety } from '../../../harness/safety.ts';
import { completeness, failsAs, LAB, listAll, MiB, noise, sampleOf } from './contents.ts';

export interface S3Traits {
  readonly isVersioned: boolean | null;
  /** SeaweedFS accepts any region. */
  readonly checksRegion: boolean;
  /** More objects than one page of a listing has. */
  readonly objectCount: number;
}

export async function checkS3Contract(access: BucketAccess, traits: S3Traits): Promise<void> {
  await checkProbe(access, traits);
  const client = new S3Client(access);
  try {
    assert.equal(await listAll(client.list('')), [], 'the probe leaves nothing behind');
    await checkRequests(client, traits);
    await checkContents(client, access);
  } finally {
    client.close();
  }
}

async function checkProbe(access: BucketAccess, { isVersioned, checksRegion }: S3Traits): Promise<void> {
  assert.equal(await probe(access), { isVersioned, hasOwner: false });
  const noBucket = { ...access, address: access.address.replace('/team', '/other') };
  const errors = [
    await failsAs('access_key', probe({ ...access, access_key_id: `GK${'0'.repeat(24)}` })),
    await failsAs('secret', probe({ ...access, secret_access_key: 'mistyped' })),
    await failsAs('bucket', probe(noBucket)),
  ];
  if (checksRegion) {
    const { suggestion } = await failsAs('region', probe({ ...access, region: 'eu-west-3' }));
    assert.match(suggestion!, `AWS_DEFAULT_REGION=${access.region} `);
  }
  for (const { message } of errors) safety.not.match(message, /GK\w|mistyped/);

  // A missing bucket must not look like the loss of each content.
  const client = new S3Client(noBucket);
  await failsAs('bucket', client.get('any')).finally(() => client.close());
}

async function checkRequests(client: S3Client, { objectCount }: S3Traits): Promise<void> {
  await client.put('one/a', Buffer.from('0123456789'));
  const read = async (start?: number, end?: number) => (await client.get('one/a', start, end)).toString();
  assert.equal(
    [await read(), await read(2, 5), await read(7), await read(9, 11), await read(10), await read(11, 20)],
    ['0123456789', '234', '789', '9', '', ''],
  );
  await client.delete('one/a');
  await client.delete('one/a');
  await failsAs('missing', client.get('one/a'));
  await failsAs('missing', client.get('one/a', 2, 5));

  const keys = Array.from({ length: objectCount }, (_, index) => `many/${index % 7}/${index}`).sort();
  await forEachConcurrently(keys, 16, (key) => client.put(key, Buffer.from(key)));
  assert.equal(
    (await listAll(client.list('many/'))).map(({ key, size }) => [key, size]),
    keys.map((key) => [key, key.length]),
  );
  assert.equal(
    (await listAll(client.list('many/', undefined, keys[1]))).map(({ key }) => key),
    keys.slice(2),
  );
  assert.ok((await client.directories()).includes('many'));
}

async function checkContents(client: S3Client, access: BucketAccess): Promise<void> {
  const bucket = new Bucket(client, Buffer.from(access.key, 'hex'));
  const objects = bucket.group(LAB);
  const samples = [0, 100, 8 * MiB + 1].map((size) => sampleOf(noise(size)));
  for (const sample of samples) {
    await objects.segmented.put(sample.content, sample);
    await objects.confirm(sample.content);
    safety.ok(sample.bytes.equals(await objects.segmented.read(sample.content, 0, sample.content.size)));
  }
  assert.equal(await completeness(objects), [true, true, true]);
  assert.equal(
    (await bucket.listGroups()).map(({ directory }) => directory),
    [objects.directory],
  );

  for (const { content } of samples) {
    await objects.segmented.delete(content);
    await failsAs('missing', objects.confirm(content));
  }
  safety.equal(await completeness(objects), []);

  await bucket.writeOwner({ fingerprint: 'f', token: 't' });
  assert.is((await probe(access)).hasOwner, true);
  await failsAs('store_key', probe({ ...access, key: 'f'.repeat(64) }));
}
