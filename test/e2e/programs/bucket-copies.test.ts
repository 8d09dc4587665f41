// The manual's two ways to recover a bucket itself, with rclone and real S3 servers.
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { S3Client } from '../../../daemon/bucket/objects/s3-client.ts';
import { bucketFlags } from '../../harness/bucket-team.ts';
import { whyNo } from '../../harness/gateway.ts';
import { publish, type Team, withTeam } from '../../harness/recovery-team.ts';
import { S3Program, whyNoS3 } from '../../harness/s3-programs.ts';
import { S3_BUCKET, S3_KEYS, S3_REGION } from '../../harness/s3-server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('copies of a bucket');
const REFUSAL = whyNo('restic', 'rclone') ?? whyNoS3('MinIO') ?? whyNoS3('Garage');

/** Runs `rclone copy` from the first bucket to the second. */
async function copyBucket(
  team: Team,
  remotes: Record<'first' | 'second', S3Program>,
  ...flags: string[]
): Promise<void> {
  const settings = { type: 's3', provider: 'Other', region: S3_REGION, ...S3_KEYS };
  const sections = Object.entries(remotes).map(([name, { endpoint }]) =>
    [`[${name}]`, ...Object.entries({ ...settings, endpoint }).map((entry) => entry.join(' = '))].join('\n'),
  );
  const config = join(team.world.dir, 'rclone.conf');
  writeFileSync(config, sections.join('\n\n'));
  const env = { PATH: process.env.PATH, HOME: team.world.dir, RCLONE_CONFIG: config };
  await promisify(execFile)('rclone', ['copy', '--fast-list', '--checksum', ...flags, `second:${S3_BUCKET}`], { env });
}

async function fill(team: Team, s3: S3Program): Promise<void> {
  await team.found(s3.access());
  const bob = await team.member('bob');
  await publish(bob, { 'plan.txt': 'first' });
  await team.copy();
  await publish(bob, { 'plan.txt': 'second' });
  await bob.die();
}

async function expectWhole(team: Team): Promise<void> {
  await team.server.ok('server', 'bucket', 'take');
  await team.expectServed('second', 'plan.txt');
  await team.expectServed('first', 'plan.txt', '--version', '1');
  assert.is((await team.server.ok('server', 'bucket', 'check', '--all')).damaged, 0);
}

testOrSkip(test, 'a server switches to a copy of its lost bucket at a second provider', REFUSAL, () =>
  withTeam(async (team) => {
    await using second = await S3Program.start('Garage');
    {
      await using first = await S3Program.start('MinIO');
      await fill(team, first);
      await copyBucket(team, { first, second }, `first:${S3_BUCKET}`);
    }

    const { server } = team;
    await server.ok('server', 'stop');
    await server.ok(
      'server',
      'start',
      ...bucketFlags(server, second.access()).slice(0, 4),
      '--recovery',
      'second.recovery',
    );
    await expectWhole(team);
    await team.copy();
    const other = team.computer();
    await other.ok('offsite', 'restore', server.path('second.recovery'), 'back', '--files-only');
    assert.is(readFileSync(other.path('back/lab/plan.txt'), 'utf8'), 'second');
  }),
);

testOrSkip(test, 'a server is restored from the object versions of a bucket that was emptied', REFUSAL, () =>
  withTeam(async (team) => {
    await using first = await S3Program.start('MinIO', { isVersioned: true });
    await using second = await S3Program.start('Garage');
    await fill(team, first);
    await team.destroyServer();
    const beforeMs = Math.ceil(Date.now() / 1_000) * 1_000;
    await until('that second has passed', () => Date.now() > beforeMs + 1_000);

    const client = new S3Client(first.access());
    for await (const { key } of client.list(''))
      await (key === 'owner' ? client.put(key, Buffer.from('x')) : client.delete(key));
    client.close();

    await copyBucket(team, { first, second }, `first,version_at='${new Date(beforeMs).toISOString()}':${S3_BUCKET}`);
    const edited = join(team.world.dir, 'edited.recovery');
    writeFileSync(edited, readFileSync(team.recoveryFile, 'utf8').replaceAll(first.endpoint, second.endpoint));
    await team.restore(edited);
    await expectWhole(team);
  }),
);

test.run();
