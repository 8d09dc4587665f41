// What a test needs to start `mt server` with its store in a bucket.
import { writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { BucketAccess } from '../../codec/control/bucket.ts';
import type { BucketStatus } from '../../codec/tracker/bucket-status.ts';
import { whyNo } from './gateway.ts';
import { S3Server } from './s3-server.ts';
import type { Computer } from './server.ts';
import { testOrSkip } from './skip.ts';
import { until } from './until.ts';

let sharedS3: S3Server | null = null;
let serverCount = 0;

/** Writes `keys.env` in the server's home. @returns the flags of a first start, which writes `lab.recovery` there. */
export function bucketFlags(server: Computer, access: BucketAccess): string[] {
  const lines = [
    `AWS_ACCESS_KEY_ID=${access.access_key_id}`,
    `AWS_SECRET_ACCESS_KEY=${access.secret_access_key}`,
    `AWS_DEFAULT_REGION=${access.region}`,
    ...(access.ca_file ? [`RESTIC_CACERT=${access.ca_file}`] : []),
  ];
  writeFileSync(server.path('keys.env'), `${lines.join('\n')}\n`);
  return ['--store', access.address, '--env', 'keys.env', '--recovery', 'lab.recovery', '--yes'];
}

/** Runs the stories of a test file again. `storeFlags` then gives each new server a prefix in a bucket. */
export async function runWithBucketStores(importStories: () => Promise<unknown>): Promise<void> {
  const refusal = whyNo('restic');
  const s3 = await S3Server.start();
  sharedS3 = s3;
  if (refusal === null) await importStories();

  const test = suite('with the store in a bucket');
  test.after(() => s3[Symbol.asyncDispose]());
  testOrSkip(test, 'the stories have stored their files in the bucket', refusal, () => {
    assert.ok([...s3.objects.keys()].some((key) => key.endsWith('.h')));
  });
  test.run();
}

export function usesBucketStores(): boolean {
  return sharedS3 !== null;
}

/** Returns the flags for a new server in a story that runs against both kinds of store. */
export function storeFlags(server: Computer): string[] {
  return sharedS3 ? bucketFlags(server, sharedS3.access(`server-${++serverCount}`)) : [];
}

export function untilBucket(server: Computer, isWanted: (bucket: BucketStatus) => boolean): Promise<BucketStatus> {
  const find = async (): Promise<BucketStatus | null> => {
    const bucket = (await server.status()).store?.bucket;
    return bucket && isWanted(bucket) ? bucket : null;
  };
  return until(`the bucket's status has ${isWanted}`, find, { everyMs: 500, timeoutMs: 60_000 });
}
