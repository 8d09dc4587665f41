// What a release has stored for its gateway opens whole: links, logins, app passwords, spooled and partial uploads, and
// a backup.
import { readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import { gatewayDataAddresses, gatewayDataOf } from '../../fixtures/folder-data.ts';
import { expectEverywhere, Folder, settle } from '../../harness/folders.ts';
import { basic, Gateway, hostIn } from '../../harness/gateway.ts';
import { BINS } from '../../harness/program.ts';
import { releasesSince } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { restoreWorldAtItsDate } from '../../harness/saved-world.ts';
import { tus } from '../../harness/tus.ts';
import { until } from '../../harness/until.ts';
import { DavApp } from '../../harness/webdav.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('gateway upgrade');

/** What `useNewer` of test/fixtures/make-gateway-data.ts has left. */
interface Newer {
  readonly apps: Record<'reader' | 'writer' | 'ended', ConstructorParameters<typeof DavApp>[1]>;
  readonly lockToken: string;
  readonly partial: string;
  readonly live: { readonly bytes: string };
}

/** App passwords keep their rights, and a save and an upload that the release had begun are finished. */
async function finishNewer(gateway: Gateway, team: Folder, { apps, lockToken, partial, live }: Newer): Promise<void> {
  const reader = new DavApp(gateway, apps.reader);
  const writer = new DavApp(gateway, apps.writer);
  safety.is(await reader.text('plan.txt'), 'plan');
  safety.ok((await reader.put('plan.txt', 'by a reader')) >= 400);
  safety.ok((await writer.status('GET', '/dav/lab/plan.txt')) >= 400);
  safety.is(await new DavApp(gateway, apps.ended).status('GET', 'plan.txt'), 401);
  safety.is(await writer.move('save.tmp', 'report.txt', { if: `<${writer.url}report.txt> (${lockToken})` }), 204);
  safety.is(await writer.status('UNLOCK', 'report.txt', { 'lock-token': lockToken }), 204);
  await team.untilHas('out/report.txt', 'third report');
  safety.is((await reader.visitor.send(`${live.bytes}/report.txt`)).text, 'third report');
  safety.is((await tus(gateway.visitor()).patch(partial, 'two '.length, 'halves')).status, 204);
}

for (const release of releasesSince('0.4.0'))
  test(
    `${release}: links, a login and the spool work, and the backup restores`,
    inWorld(
      async (world) => {
        const ann = world.daemon('ann');
        const bob = world.daemon('bob');
        restoreWorldAtItsDate(gatewayDataOf(release), world);
        const { links, cookie, newer, job } = JSON.parse(readFileSync(join(world.dir, 'addresses.json'), 'utf8'));
        const tracker = await world.startTracker(1);
        const team = new Folder(await ann.start(), 'lab', ann.path('Team'));
        await settle(team);

        const gateway = new Gateway(world);
        // A gateway's directory is named after its address, which depends on how many this process has made.
        renameSync(join(world.dir, `gateway-${hostIn(world, 200)}`), gateway.dataDir);
        const visitor = gateway.visitor();
        const textAt = async (path: string, headers = {}) => (await visitor.send(path, { headers })).text;
        await gateway.start();
        safety.is(await textAt(links.fixed.bytes), 'plan');
        safety.is(await textAt(`${links.newest.bytes}/report.txt`), 'second report');
        safety.is(await textAt(links.guarded.bytes, basic('any', 'sesame')), 'plan');
        safety.equal(
          { guarded: await visitor.status(links.guarded.bytes), revoked: await visitor.status(links.revoked.bytes) },
          { guarded: 401, revoked: 404 },
        );
        safety.is((await visitor.put(`${links.upload.bytes}/new.txt`, 'new')).status, 201);
        safety.is(await textAt('/api/download?group_id=inbox&path=member.txt', { cookie }), 'by a member');
        if (newer) await finishNewer(gateway, team, newer);
        if (job)
          safety.is(await textAt('/snapshots/lab/paper/out/report.txt', basic('', job.password)), 'second report');
        const inbox = await new Folder(await bob.start(), 'inbox').sync();
        const uploads = {
          'member.txt': 'by a member',
          'visitor.txt': 'by a visitor',
          ...(newer && { 'resumed.txt': 'two halves' }),
        };
        await expectEverywhere([inbox], { ...uploads, 'new.txt': 'new' });
        await until('the spool is empty', () => gateway.filesIn('spool').length === 0);

        await tracker.kill();
        rmSync(join(world.dir, 'state', 'mini-torrent'), { recursive: true });
        const restore = world.spawn('restore', BINS.trackerd, ['restore', 'lab.backup', world.trackerInfo, '1']);
        safety.is((await restore.exit()).code, 0, restore.stderr);
        await world.startTracker(1);
        await settle(team);
        safety.equal(await team.listed(), ['out/report.txt', 'plan.txt']);
        safety.equal(await team.listed('--removed'), []);
        const { members } = await team.ok<{ members: { role: string }[] }>('list_members');
        safety.equal(members.map(({ role }) => role).sort(), ['admin', 'owner']);
        await until('the plain link works again', async () => (await textAt(links.fixed.bytes)) === 'plan');
      },
      { trackerCount: 1, addresses: gatewayDataAddresses(release) },
    ),
  );

test.run();
