// A server whose store is in a bucket is lost, and restored from its last off-site copy and the archived log.
import { cpSync, existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { untilBucket } from '../../harness/bucket-team.ts';
import { contentOf } from '../../harness/folders.ts';
import { whyNo } from '../../harness/gateway.ts';
import { BINS } from '../../harness/program.ts';
import { POLL, publish, type Team, withTeam } from '../../harness/recovery-team.ts';
import { unpackRelease } from '../../harness/release.ts';
import { S3Program, whyNoS3 } from '../../harness/s3-programs.ts';
import { S3Server } from '../../harness/s3-server.ts';
import { safety } from '../../harness/safety.ts';
import type { Computer } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('the log archive in a bucket');

function story(name: string, body: (team: Team) => Promise<void>, refusal: string | null = null): void {
  if (name.includes(process.env.CASE ?? '')) testOrSkip(test, name, refusal ?? whyNo('restic'), () => withTeam(body));
}

async function free(member: Computer, name: string): Promise<void> {
  await member.ok('free', 'lab', name);
  assert.not.ok(existsSync(member.path('Team', name)), `${name} is freed`);
}

story(
  'Garage: a rewind, renames, a purge, a removal and a file that was just freed all survive',
  async (team) => {
    await using s3 = await S3Program.start('Garage');
    await team.found(s3.access());
    const bob = await team.member('bob');
    const cat = await team.member('cat');
    await publish(bob, { 'plan.txt': 'good', 'old.txt': 'moved', 'gone.txt': 'deleted', 'secret.txt': 'purged' });
    await team.server.ok('snapshot', 'lab', 'good');
    await team.copy();

    await publish(bob, { 'plan.txt': 'garbled' });
    await team.server.ok('rewind', 'lab', '--to', 'good', '--yes');
    await team.server.ok('remove_snapshot', 'lab', 'good');
    await team.server.ok('remove_member', 'lab', 'cat', '--yes');
    renameSync(bob.path('Team/old.txt'), bob.path('Team/new.txt'));
    for (const name of ['gone.txt', 'secret.txt']) rmSync(bob.path('Team', name));
    await publish(bob, { 'after.txt': 'not for cat' });
    await team.server.ok('purge', 'lab', 'secret.txt', '--yes');
    for (const name of ['first', 'second']) {
      await publish(bob, { 'scan.pdf': name });
      renameSync(bob.path('Team/scan.pdf'), bob.path(`Team/${name}.pdf`));
      await bob.ok('wait', 'lab');
      await free(bob, `${name}.pdf`);
    }
    await team.destroyServer();

    await team.restore();
    await team.server.ok('server', 'bucket', 'take');
    await team.server.ok('sync', 'lab', 'Team', '--yes');
    await publish(team.server, {});
    const kept = { 'plan.txt': 'good', 'new.txt': 'moved', 'after.txt': 'not for cat' };
    safety.equal(contentOf(team.server.path('Team')), { ...kept, 'first.pdf': 'first', 'second.pdf': 'second' });
    safety.equal(contentOf(bob.path('Team')), kept);
    safety.is.not((await team.server.mt('restore_file', 'lab', 'secret.txt')).code, 0);
    await cat.fails('NOT_MEMBER', 'list_files', 'lab');
    safety.not.ok(existsSync(cat.path('Team/after.txt')));
    assert.is((await untilBucket(team.server, ({ pending }) => pending === 0)).unlisted, 0);
  },
  whyNoS3('Garage'),
);

story('a server that has gone back to a disk image closes and writes nothing, until it is restored', async (team) => {
  await using s3 = await S3Server.start();
  await team.found(s3.access());
  const { server } = team;
  const bob = await team.member('bob');
  await publish(bob, { 'plan.txt': 'first' });
  await team.copy();
  await server.ok('server', 'stop');
  const image = join(team.world.dir, 'image');
  cpSync(server.state(), image, { recursive: true });
  await server.ok('server', 'start');
  await publish(bob, { 'plan.txt': 'second' });
  await free(bob, 'plan.txt');
  await server.die();

  rmSync(server.state(), { recursive: true });
  renameSync(image, server.state());
  s3.takeCounts();
  await server.mt('server', 'start');
  const { is_closed, warnings } = await server.status();
  safety.equal([is_closed, warnings.some(({ code }) => code === 'LOG_AHEAD')], [true, true]);
  await server.ok('server', 'stop');
  safety.equal(
    s3.calls.filter(({ operation, key }) => (operation === 'PUT' || operation === 'DELETE') && key !== 'owner'),
    [],
  );

  await server.ok('offsite', 'restore', team.recoveryFile, 'back', '--replace');
  await server.ok('server', 'start');
  await server.ok('server', 'open');
  await server.ok('login', 'ann', 'pw-ann');
  await team.expectServed('second', 'plan.txt');
});

story(
  'a second restore of one copy names the server that the first one made, and only --yes opens it',
  async (team) => {
    await using s3 = await S3Server.start();
    await team.found(s3.access());
    await team.copy();
    await team.destroyServer();
    await team.restore();
    await team.server.ok('server', 'bucket', 'take');
    await team.server.text('trackerd', 'users', 'suspend', 'ann');
    await team.server.ok('server', 'stop');
    await team.destroyServer();

    const { server } = team;
    safety.match(
      (await server.mt('offsite', 'restore', team.recoveryFile, 'back')).stderr,
      'Another server has gone on',
    );
    safety.match(await server.fails('NEEDS_ATTENTION', 'server', 'open'), s3.access().address);
    await server.ok('server', 'open', '--yes');
  },
);

story('--until names a file that was brought back later, and the bucket keeps it as unlisted', async (team) => {
  await using s3 = await S3Server.start();
  await team.found(s3.access());
  await team.server.ok('sync', 'lab', 'Team');
  await publish(team.server, { 'back.txt': 'brought back', 'gone.txt': 'stays deleted' });
  await team.copy();
  for (const name of ['back.txt', 'gone.txt']) rmSync(team.server.path('Team', name));
  await team.server.ok('wait', 'lab', '--everyone');
  const stop = new Date().toISOString();
  await team.server.ok('restore_file', 'lab', 'back.txt');
  await team.server.ok('wait', 'lab', '--everyone');
  await free(team.server, 'back.txt');
  await team.destroyServer();

  const { server } = team;
  const { stderr } = await server.mt('offsite', 'restore', team.recoveryFile, 'back', '--until', stop);
  safety.match(stderr.replace(/\s+/g, ' '), /1 file was brought back .*: lab\/back\.txt\./);
  await server.ok('server', 'start');
  await untilBucket(server, ({ unlisted }) => unlisted === 1);
  await server.ok('server', 'bucket', 'export', 'out', '--unlisted');
  safety.equal(Object.values(contentOf(server.path('out'))), ['brought back']);
});

story('after a gap the whole Trash is unlisted, and its files can still be brought back or purged', async (team) => {
  await using s3 = await S3Server.start();
  await team.found(s3.access());
  await team.server.ok('sync', 'lab', 'Team');
  const names = ['back.txt', 'secret.txt', 'stays.txt'];
  await publish(team.server, Object.fromEntries(names.map((name) => [name, `the text of ${name}`])));
  for (const name of names) rmSync(team.server.path('Team', name));
  await team.server.ok('wait', 'lab', '--everyone');
  await team.copy();
  await publish(team.server, { 'later.txt': 'after the copy' });
  await team.destroyServer();
  const lastSegment = [...s3.objects.keys()]
    .filter((key) => key.startsWith('log/'))
    .sort()
    .at(-1)!;
  s3.objects.set(lastSegment, Buffer.from('damaged'));

  const { server } = team;
  const { stderr } = await server.mt('offsite', 'restore', team.recoveryFile, 'back', '--until', 'backup');
  safety.match(stderr.replace(/\s+/g, ' '), 'Any file in the Trash');
  await server.ok('server', 'start');
  await server.ok('server', 'bucket', 'take');
  await server.ok('server', 'open');
  await server.ok('login', 'ann', 'pw-ann');
  await untilBucket(server, ({ unlisted }) => unlisted === 4);

  await server.ok('restore_file', 'lab', 'back.txt');
  await team.expectServed('the text of back.txt', 'back.txt');
  await server.mt('purge', 'lab', 'secret.txt', '--yes');
  await untilBucket(server, ({ unlisted }) => unlisted === 2);
  const contentCount = (): number => [...s3.objects.keys()].filter((key) => key.endsWith('.h')).length;
  await until('the purged content has left the bucket', () => contentCount() === 3, POLL);
  await server.ok('server', 'bucket', 'export', 'out', '--unlisted');
  safety.equal(Object.values(contentOf(server.path('out'))).sort(), ['after the copy', 'the text of stays.txt']);
});

story('a rehearsal writes nothing to the bucket, and the original server goes on', async (team) => {
  await using s3 = await S3Server.start();
  await team.found(s3.access());
  const { server } = team;
  await server.ok('sync', 'lab', 'Team');
  await team.copy();
  await publish(server, { 'plan.txt': 'after the copy' });
  await server.ok('server', 'stop');

  const before = new Map(s3.objects);
  team.server = team.computer();
  await team.restore();
  await team.expectServed('after the copy', 'plan.txt');
  await team.server.ok('create_group', 'rehearsed');
  await team.server.ok('server', 'stop');
  safety.equal(s3.objects, before);

  await server.ok('server', 'start');
  await publish(server, { 'plan.txt': 'after the rehearsal' });
  await free(server, 'plan.txt');
  assert.is((await server.status()).is_closed, false);
});

story('a bucket of 0.11.0 has no log, so its later saves stay unlisted, and can be exported', async (team) => {
  await using s3 = await S3Server.start();
  team.world.bins = unpackRelease('0.11.0', team.world.dir);
  await team.found(s3.access());
  await team.server.ok('sync', 'lab', 'Team');
  await publish(team.server, { 'plan.txt': 'first' });
  await team.copy();
  await publish(team.server, { 'plan.txt': 'second' });
  await team.destroyServer();

  team.world.bins = BINS;
  await team.restore();
  const { server } = team;
  await untilBucket(server, ({ unlisted }) => unlisted === 1);
  await team.expectServed('first', 'plan.txt');
  assert.match(await server.text('server', 'bucket', 'export', 'out', '--unlisted'), '1 unlisted content');
  safety.equal(Object.values(contentOf(server.path('out'))), ['second']);
});

story('a server of 0.11.0 begins its archive at the upgrade, and makes the copy that it continues', async (team) => {
  await using s3 = await S3Server.start();
  team.world.bins = unpackRelease('0.11.0', team.world.dir);
  await team.found(s3.access());
  const { server } = team;
  await server.ok('sync', 'lab', 'Team');
  await team.copy();
  await publish(server, { 'plan.txt': 'before the upgrade' });
  await server.ok('server', 'stop');

  team.world.bins = BINS;
  await server.ok('server', 'start');
  await until('it has a base', async () => (await server.status()).log_archives?.[0]?.has_base, POLL);
  await publish(server, { 'late.txt': 'after the upgrade' });
  await free(server, 'late.txt');
  await team.destroyServer();
  await team.restore();
  await team.expectServed('before the upgrade', 'plan.txt');
  await team.expectServed('after the upgrade', 'late.txt');
});

test.run();
