// A server of release 0.12.0 fills a bucket in Garage, and this release continues it, so the bucket has both formats.
// Every way of reading it must return every version.
import { hash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ExportResult } from '../../../cli/server/offsite/bucket-export.ts';
import { bucketFlags, untilBucket } from '../../harness/bucket-team.ts';
import { runTool, whyNo } from '../../harness/gateway.ts';
import { BINS } from '../../harness/program.ts';
import { POLL, publish, type Team, withTeam } from '../../harness/recovery-team.ts';
import { unpackRelease } from '../../harness/release.ts';
import { S3Program, whyNoS3 } from '../../harness/s3-programs.ts';
import { S3_BUCKET, S3_KEYS, S3_REGION } from '../../harness/s3-server.ts';
import { forSafety, safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('a bucket with both formats');

const digestOf = (bytes: string | Buffer): string => hash('sha256', bytes);
const tableOf = (rowCount: number): string =>
  Array.from({ length: rowCount }, (_, row) => `${row},sample,${digestOf(`${row % 5_000}`)}\n`).join('');

/**
 * The versions of each file. Release 0.12.0 stores the first. The table has 10 MB, which is two objects of format 1.
 */
const VERSIONS = {
  'table.csv': [128_000, 129_000, 130_000, 131_000].map(tableOf),
  'plan.txt': ['first', 'second', 'third', 'fourth'],
};
/** The versions of a file with parts. The first two are purged, and the third needs a part of the second. */
const DRAFTS = [30_000, 31_000, 32_000].map(tableOf);
const OTHERS = { 'old.txt': 'of 0.12.0', 'draft.csv': DRAFTS[2]! };
const CONTENT_COUNT = 10;
const filesAt = (index: number): Record<string, string> =>
  Object.fromEntries(Object.entries(VERSIONS).map(([path, versions]) => [path, versions[index]!]));

/** Expects that the server's own daemon reads every version from the store. */
async function expectServed({ server }: Team): Promise<void> {
  for (const [path, versions] of Object.entries(VERSIONS)) {
    for (const [index, text] of versions.entries()) {
      const isServed = async () => (await server.mt('cat', 'lab', path, '--version', `${index + 1}`)).stdout === text;
      await forSafety(until(`version ${index + 1} of ${path} is served`, isServed, POLL));
    }
  }
}

/** Expects the current files under their names, and each earlier version anywhere below `root`. */
function expectWritten(root: string): void {
  for (const [path, text] of Object.entries({ ...OTHERS, ...filesAt(3) }))
    safety.is(digestOf(readFileSync(join(root, 'lab', path))), digestOf(text), path);
  expectAmong(root, Object.values(VERSIONS).flat());
}

function expectAmong(root: string, texts: readonly string[]): void {
  const files = readdirSync(root, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const written = new Set(files.map(({ parentPath, name }) => digestOf(readFileSync(join(parentPath, name)))));
  safety.equal(
    texts.filter((text) => !written.has(digestOf(text))).map(({ length }) => length),
    [],
  );
}

async function expectIntact({ server }: Team): Promise<void> {
  const { contents, read, damaged } = await server.ok('server', 'bucket', 'check', '--all');
  safety.equal({ contents, read, damaged }, { contents: CONTENT_COUNT, read: CONTENT_COUNT, damaged: 0 });
}

/** Runs the manual's `rclone copy` from the prefix `first` to the prefix `second`. */
async function copyBucket(team: Team, { endpoint }: S3Program): Promise<void> {
  const settings = { type: 's3', provider: 'Other', region: S3_REGION, endpoint, ...S3_KEYS };
  const config = join(team.world.dir, 'rclone.conf');
  writeFileSync(config, ['[s3]', ...Object.entries(settings).map((entry) => entry.join(' = '))].join('\n'));
  const words = ['copy', '--fast-list', '--checksum', `s3:${S3_BUCKET}/first`, `s3:${S3_BUCKET}/second`];
  const { code, stderr } = await runTool('rclone', words, { RCLONE_CONFIG: config });
  assert.is(code, 0, stderr);
}

const REFUSAL = whyNo('restic', 'rclone') ?? whyNoS3('Garage');

testOrSkip(test, 'every version survives the upgrade, a purge, an export, restores and a second copy', REFUSAL, () =>
  withTeam(async (team) => {
    await using s3 = await S3Program.start('Garage');
    const { world } = team;
    const released = unpackRelease('0.12.0', world.dir);
    world.bins = released;
    await team.found(s3.access('first'));
    const bob = await team.member('bob');
    await publish(bob, { ...OTHERS, ...filesAt(0), 'draft.csv': DRAFTS[0]! });
    await team.server.ok('server', 'stop');
    await bob.ok('daemon', 'stop');

    world.bins = BINS;
    await team.server.ok('server', 'start');
    await bob.ok('daemon', 'start');
    await publish(bob, { ...filesAt(1), 'draft.csv': DRAFTS[1]! });
    await team.copy();
    await publish(bob, { ...filesAt(2), 'draft.csv': DRAFTS[2]! });
    await team.server.ok('purge', 'lab', 'draft.csv', '--earlier-versions', '--yes');
    await publish(bob, {});
    const afterThird = new Date().toISOString();
    await publish(bob, filesAt(3));
    await bob.ok('free', 'lab', 'table.csv');
    await bob.die();

    // The first version is stored whole, and the three others share compressed parts.
    const { size } = await untilBucket(team.server, ({ pending }) => pending === 0);
    assert.ok(size < 2 * VERSIONS['table.csv'][0]!.length, `the bucket has ${size} bytes`);
    await expectIntact(team);
    assert.is((await team.server.ok<ExportResult>('server', 'bucket', 'export', 'out')).missing, 0);
    expectWritten(team.server.path('out'));
    await copyBucket(team, s3);
    await team.destroyServer();

    world.bins = released;
    const refused = await team.computer().mt('offsite', 'restore', team.recoveryFile, 'back', '--files-only');
    safety.is.not(refused.code, 0, '0.12.0 has accepted the bucket');
    world.bins = BINS;
    const other = team.computer();
    await other.ok('offsite', 'restore', team.recoveryFile, 'back', '--files-only');
    expectWritten(other.path('back'));

    // The versions that `--until` leaves out stay as unlisted contents, although they share parts with listed ones.
    await team.server.mt('offsite', 'restore', team.recoveryFile, 'back', '--until', afterThird);
    await team.server.ok('server', 'start');
    await untilBucket(team.server, ({ contents, unlisted }) => contents === CONTENT_COUNT && unlisted === 2);
    await team.server.ok('server', 'bucket', 'export', 'out', '--unlisted');
    expectAmong(team.server.path('out'), Object.values(filesAt(3)));
    await team.destroyServer();

    await team.restore();
    await expectServed(team);

    await team.server.ok('offsite', 'start', `${s3.access('first').address}/backups`, '--recovery', team.recoveryFile);
    await team.server.ok('server', 'stop');
    const flags = bucketFlags(team.server, s3.access('second')).slice(0, 4);
    await team.server.ok('server', 'start', ...flags, '--recovery', 'second.recovery');
    await team.server.ok('server', 'bucket', 'take');
    await expectIntact(team);
  }),
);

test.run();
