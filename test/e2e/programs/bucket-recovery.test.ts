// A server whose store is in a bucket is destroyed and restored, and a directory store moves into a bucket and back.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ExportResult } from '../../../cli/server/offsite/bucket-export.ts';
import { readRecovery } from '../../../cli/server/offsite/variables.ts';
import { bucketFlags, untilBucket } from '../../harness/bucket-team.ts';
import { contentOf, manyFiles } from '../../harness/folders.ts';
import { MIB, whyNo } from '../../harness/gateway.ts';
import { answerOf, writeFiles } from '../../harness/offsite.ts';
import { POLL, publish, type Team, withTeam } from '../../harness/recovery-team.ts';
import { unpackRelease } from '../../harness/release.ts';
import { S3Server } from '../../harness/s3-server.ts';
import { forSafety, safety } from '../../harness/safety.ts';
import type { Computer } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('recovery with a bucket');
const LARGE = 'a line of a large file\n'.repeat((9 * MIB) / 23);

function story(name: string, body: (team: Team, s3: S3Server) => Promise<void>): void {
  if (!name.includes(process.env.CASE ?? '')) return;
  testOrSkip(test, name, whyNo('restic'), async () => {
    await using s3 = await S3Server.start();
    await withTeam((team) => body(team, s3));
  });
}

/** Gives lab current files, an earlier version, a snapshot and a file in the Trash. */
async function makeHistory(bob: Computer): Promise<void> {
  await publish(bob, { 'plan.txt': 'first', 'gone.txt': 'trash', 'old.txt': 'of v1', large: LARGE, empty: '' });
  await bob.ok('snapshot', 'lab', 'v1');
  rmSync(bob.path('Team/gone.txt'));
  symlinkSync('plan.txt', bob.path('Team/link'));
  await publish(bob, { 'plan.txt': 'second', 'old.txt': 'after v1', 'notes/a.txt': 'note' });
}

async function expectHistory(team: Team): Promise<void> {
  await team.expectServed('first', 'plan.txt', '--version', '1');
  await team.expectServed('of v1', 'old.txt', '--at', 'v1');
  await team.server.ok('restore_file', 'lab', 'gone.txt');
  await team.expectServed('trash', 'gone.txt');
}

function untilLeftoverNamed(server: Computer, place: string): Promise<unknown> {
  const isNamed = async () =>
    (await server.status()).warnings.some(({ code, message }) => code === 'STORE_LEFTOVER' && message.includes(place));
  return forSafety(until(`the status names ${place}`, isNamed, POLL));
}

/** Returns lab as a new folder on the server receives it. */
async function syncedOnServer({ server }: Team): Promise<ReturnType<typeof contentOf>> {
  await server.ok('sync', 'lab', 'Team');
  await server.ok('wait', 'lab');
  return contentOf(server.path('Team'));
}

story('a new server serves every file from the recovery file, with the saves after the backup', async (team, s3) => {
  await team.found(s3.access());
  const bob = await team.member('bob');
  await makeHistory(bob);
  await team.copy();
  const { state, groups } = await answerOf(team.server, 0, 'offsite');
  safety.equal([state, groups[0]!.files, groups[0]!.in_bucket], ['complete', 0, 5]);
  const backup = join(team.world.dir, 'lab.backup');
  await team.server.ok('server', 'backup', backup);

  await publish(bob, { 'plan.txt': 'third', 'new/late.txt': 'late', 'secret.txt': 'to be purged' });
  await publish(bob, { 'plan.txt': 'fourth' });
  rmSync(bob.path('Team/secret.txt'));
  await publish(bob, {});
  const { contents } = await untilBucket(team.server, ({ pending }) => pending === 0);
  await team.server.ok('purge', 'lab', 'secret.txt', '--yes');
  await untilBucket(team.server, (bucket) => bucket.contents < contents);
  const expected = contentOf(bob.path('Team'));
  await bob.die();
  await team.destroyServer();

  const { HOME } = team.computer().env;
  const released = unpackRelease('0.10.0', team.world.dir).mt;
  for (const words of [`server restore ${backup}`, `offsite restore ${team.recoveryFile} ${HOME}/back`]) {
    const { status } = spawnSync(process.execPath, [released, ...words.split(' ')], {
      env: { HOME, PATH: process.env.PATH },
    });
    safety.ok(status, `0.10.0 has accepted ${words}`);
  }
  safety.not.ok(existsSync(`${HOME}/.local/state/mini-torrent/server/options.json`));

  // Until it takes the bucket, the new server writes nothing there.
  s3.takeCounts();
  const { steps } = await team.restore();
  assert.match(steps.join('\n'), 'mt server bucket take');
  await team.expectServed('fourth', 'plan.txt');
  await team.expectServed('third', 'plan.txt', '--version', '3');
  safety.equal(await syncedOnServer(team), expected);
  await team.server.ok('offsite', 'start', `${s3.access().address}/backups`, '--recovery', team.recoveryFile);
  safety.match(await team.server.fails('NEEDS_ATTENTION', 'offsite', 'run'), 'mt server bucket take');
  safety.equal(
    s3.calls.filter(({ operation }) => operation === 'PUT' || operation === 'DELETE'),
    [],
  );

  await team.server.ok('server', 'bucket', 'take');
  await expectHistory(team);
  await team.copy();
  assert.is((await untilBucket(team.server, ({ pending }) => pending === 0)).unlisted, 0);

  // The laptop that made those saves returns without a conflict.
  await bob.ok('daemon', 'start');
  await publish(bob, { 'plan.txt': 'fifth' });
  safety.equal(contentOf(bob.path('Team')), { ...expected, 'plan.txt': 'fifth', 'gone.txt': 'trash' });

  // The copy also has the folder of the server's own daemon, so the store's files go apart.
  const other = team.computer();
  await other.ok('offsite', 'restore', team.recoveryFile, 'back', '--files-only');
  safety.equal(contentOf(other.path('back/+store/lab')), contentOf(bob.path('Team')));
});

story('--files-only fails if the log in the bucket has a gap', async (team, s3) => {
  await team.found(s3.access());
  const bob = await team.member('bob');
  await publish(bob, { 'plan.txt': 'first' });
  await team.copy();
  const segments = () => [...s3.objects.keys()].filter((key) => key.startsWith('log/'));
  const before = segments();
  for (const text of ['second', 'third', 'fourth']) {
    const count = segments().length;
    await publish(bob, { 'plan.txt': text });
    await until('a segment is archived', () => segments().length > count, POLL);
  }
  await bob.die();
  await team.destroyServer();
  for (const key of segments().slice(0, -1)) if (!before.includes(key)) s3.objects.delete(key);

  const other = team.computer();
  const { code, stdout } = await other.mt('offsite', 'restore', team.recoveryFile, 'back', '--files-only', '--json');
  safety.equal([code, JSON.parse(stdout).lacks_changes], [9, true]);
});

story('mt server restore uses the log in the bucket, and changes nothing while that is silent', async (team, s3) => {
  await team.found(s3.access());
  const bob = await team.member('bob');
  await publish(bob, { 'plan.txt': 'first' });
  const backup = join(team.world.dir, 'lab.backup');
  await team.server.ok('server', 'backup', backup);
  await publish(bob, { 'plan.txt': 'second' });
  await bob.die();
  await team.destroyServer();

  const { server } = team;
  s3.fault = () => ({ status: 503, code: 'SlowDown' });
  safety.is.not((await server.mt('server', 'restore', backup)).code, 0);
  s3.fault = () => null;
  assert.match(await server.text('server', 'restore', backup), 'mt server bucket take');
  await server.ok('server', 'start');
  await server.ok('server', 'open');
  await server.ok('login', 'ann', 'pw-ann');
  safety.equal(await syncedOnServer(team), { 'plan.txt': 'second' });
});

story('a directory store moves into a bucket through a kill, and back out, with its history', async (team, s3) => {
  await team.found(null);
  const { server } = team;
  const bob = await team.member('bob');
  await makeHistory(bob);
  await publish(bob, manyFiles('many', 40));
  writeFiles(bob.home, { 'bundle/in/a.txt': 'bundled' });
  await bob.ok('upload_file', 'bundle', 'lab');
  await publish(bob, {});
  const expected = contentOf(bob.path('Team'));
  await bob.die();
  const former = (await server.status()).store!.path;
  await server.ok('server', 'stop');

  // The bucket takes ten objects. Meanwhile the directory serves, and no copy claims that the bucket has the files.
  const uploads = (): string[] => [...s3.objects.keys()].filter((key) => /\.[0h]$/.test(key));
  s3.fault = ({ operation, key }) =>
    operation === 'PUT' && /\.[0h]$/.test(key) && uploads().length >= 10 ? 'hang' : null;
  await server.ok('server', 'start', ...bucketFlags(server, s3.access()));
  await until('the move has begun', () => uploads().length >= 10, POLL);
  await team.expectServed('first', 'plan.txt', '--version', '1');
  const copied = await answerOf(server, 9, 'offsite', 'run');
  safety.equal([copied.state, copied.groups[0]!.in_bucket], ['incomplete', undefined]);
  await server.fails('NEEDS_ATTENTION', 'server', 'bucket', 'export', 'out');
  await server.die();

  const uploaded = uploads();
  s3.fault = () => null;
  s3.takeCounts();
  await server.ok('server', 'start');
  await untilBucket(server, ({ pending, contents }) => pending === 0 && contents > 0);
  assert.equal(
    s3.calls.filter(({ operation, key }) => operation === 'PUT' && uploaded.includes(key)),
    [],
  );
  safety.equal(contentOf(join(former, 'lab')), expected);
  await untilLeftoverNamed(server, former);
  renameSync(former, `${former}.unused`);
  await team.expectServed(LARGE, 'large');
  await team.expectServed('of v1', 'old.txt', '--at', 'v1');
  safety.is(readRecovery(server.path('lab.recovery')).store?.address, s3.access().address);

  assert.is((await server.ok<ExportResult>('server', 'bucket', 'export', 'out')).missing, 0);
  safety.equal(contentOf(server.path('out/lab')), expected);
  await bob.ok('daemon', 'start');
  await publish(bob, { 'plan.txt': 'after the export' });
  await bob.die();
  await server.ok('server', 'stop');
  const copyRequest = server.state('server/offsite-due.json');
  rmSync(copyRequest, { force: true });
  await server.ok('server', 'start', '--store', 'out');
  assert.ok(existsSync(copyRequest), 'the last off-site copy has no files, so another one is requested');

  s3.objects.clear();
  await team.expectServed('second', 'plan.txt', '--version', '2');
  safety.equal(await syncedOnServer(team), { ...expected, 'plan.txt': 'after the export' });
  await expectHistory(team);
  await untilLeftoverNamed(server, s3.access().address);
  await server.ok('remove_file', 'lab', 'bundle');
  const purge = async () => (await server.mt('purge', 'lab', 'bundle', '--yes')).code;
  safety.is(await purge(), 9);
  await server.ok('server', 'bucket', 'forget', '--left');
  const hasNoWarning = async (): Promise<boolean> =>
    !(await server.status()).warnings.some(({ code }) => /^(NOT_STORED|STORE_|BUCKET)/.test(code));
  await forSafety(until('the store has no warning', hasNoWarning, POLL));
  assert.is(await purge(), 0);
  assert.equal(readdirSync(server.path('out')).sort(), ['.mt-kept', 'lab']);
  assert.is(readFileSync(server.path('out/lab/gone.txt'), 'utf8'), 'trash');
});

story('a purge exits with 9 from the first moment after a move, until the left place is given up', async (team, s3) => {
  await team.found(null);
  const { server } = team;
  const bob = await team.member('bob');
  writeFiles(bob.home, { secret: 'secret' });
  await bob.ok('upload_file', 'secret', 'lab');
  await publish(bob, { 'plan.txt': 'plan' });
  await bob.die();
  await server.ok('remove_file', 'lab', 'secret');
  const purge = async () => (await server.mt('purge', 'lab', 'secret', '--yes')).code;
  const giveUp = async (): Promise<void> => {
    await server.ok('server', 'bucket', 'forget', '--left');
    await until('a purge succeeds', async () => (await purge()) === 0, POLL);
  };
  const former = (await server.status()).store!.path;
  await server.ok('server', 'stop');

  await server.ok('server', 'start', ...bucketFlags(server, s3.access()));
  safety.is(await purge(), 9);
  await untilLeftoverNamed(server, former);
  await server.fails('INVALID_ARGUMENT', 'server', 'bucket', 'forget', '--left');
  renameSync(former, `${former}.unmounted`);
  await untilLeftoverNamed(server, 'forget --left');
  safety.is(await purge(), 9);
  await giveUp();

  await server.ok('server', 'bucket', 'export', 'out');
  await server.ok('server', 'stop');
  await server.ok('server', 'start', '--store', 'out');
  safety.is(await purge(), 9);
  await giveUp();
});

test.run();
