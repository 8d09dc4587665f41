// The log archive's writer over the sealed objects, the S3 client and the harness's server.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decodeSegment } from '../../../../codec/archive/segment.ts';
import { ArchiveWriter } from '../../../../codec/archive/writer.ts';
import { DAY_MS } from '../../../../codec/time.ts';
import { Bucket } from '../../../../daemon/bucket/objects/bucket.ts';
import { S3Client } from '../../../../daemon/bucket/objects/s3-client.ts';
import { CLUSTER_ID } from '../../../codec/archive/segments.ts';
import { Log } from '../../../codec/archive/world.ts';
import { S3Server, STORE_KEY } from '../../../harness/s3-server.ts';
import { safety } from '../../../harness/safety.ts';
import { until } from '../../../harness/until.ts';

const test = suite("a bucket's log");

test('a trim deletes the segments before the bases of seven days, and nothing of another timeline', async () => {
  await using s3 = await S3Server.start();
  s3.pageSize = 4;
  const client = new S3Client(s3.access('prefix'));
  using _ = { [Symbol.dispose]: () => client.close() };
  const bucket = new Bucket(client, Buffer.from(STORE_KEY, 'hex'));
  const ours = bucket.log(CLUSTER_ID);
  const theirs = bucket.log('another cluster');

  // Each of ten days has one segment and then a base, so the seventh latest base is at entry 4.
  const log = new Log();
  const names: string[] = [];
  for (let day = 1; day <= 10; day++) {
    const index = log.change();
    const { name, bytes } = (await log.reader.read(index - 1, index))!;
    await Promise.all([ours.put(name, bytes), theirs.put(name, bytes)]);
    names.push(name);
  }
  const bases = names.map((_, day) => ({ cluster_id: CLUSTER_ID, index: day + 1, at: day * DAY_MS }));

  const writer = new ArchiveWriter({
    source: log.reader,
    open: (clusterId) => bucket.log(clusterId),
    bases: async () => bases,
    onChange: () => {},
  });
  writer.start();
  await until('three segments are deleted', () => s3.objects.size <= 2 * names.length - 3).finally(() => writer.stop());

  const kept = (await ours.list('')).map(({ name }) => name);
  safety.equal(kept, names.slice(3));
  safety.is((await theirs.list('')).length, names.length);
  for (const name of kept) decodeSegment(name, (await ours.get(name))!);
  assert.equal({ hasBase: writer.hasBase, problem: writer.status.problem }, { hasBase: true, problem: null });
});

test.run();
