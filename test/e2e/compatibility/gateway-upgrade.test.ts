// What a release has stored for its gateway opens whole: links, logins, spooled uploads and a backup. Its gateway works with today's tracker.
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { gatewayDataAddresses, gatewayDataOf } from '../../fixtures/folder-data.ts';
import { expectEverywhere, Folder, settle } from '../../harness/folders.ts';
import { basic, Gateway } from '../../harness/gateway.ts';
import { BINS } from '../../harness/program.ts';
import { unpackRelease } from '../../harness/release.ts';
import { restoreWorld } from '../../harness/saved-world.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('gateway upgrade from 0.4.0');
const RELEASE = '0.4.0';

test(
  'links, a login and the spool work with either gateway, and the backup restores',
  inWorld(
    async (world) => {
      const [ann, bob] = [world.daemon('ann'), world.daemon('bob')];
      restoreWorld(gatewayDataOf(RELEASE), world.dir);
      const { links, cookie } = JSON.parse(readFileSync(join(world.dir, 'addresses.json'), 'utf8'));
      const tracker = await world.startTracker(1);
      const team = new Folder(await ann.start(), 'lab', ann.path('Team'));
      await settle(team);

      const gateway = new Gateway(world);
      const visitor = gateway.visitor();
      const textAt = async (path: string, headers = {}) => (await visitor.send(path, { headers })).text;
      for (const [name, bins] of Object.entries({ old: unpackRelease(RELEASE, world.dir), new: BINS })) {
        if (gateway.programs.length > 0) await gateway.program.stop();
        world.bins = bins;
        await gateway.start();
        world.bins = BINS;
        assert.is(await textAt(links.fixed.bytes), 'plan', name);
        assert.is(await textAt(`${links.newest.bytes}/report.txt`), 'second report', name);
        assert.is(await textAt(links.guarded.bytes, basic('any', 'sesame')), 'plan', name);
        assert.equal(
          [await visitor.status(links.guarded.bytes), await visitor.status(links.revoked.bytes)],
          [401, 404],
        );
        assert.is((await visitor.put(`${links.upload.bytes}/${name}.txt`, name)).status, 201, name);
        assert.is(await textAt('/api/download?group_id=inbox&path=member.txt', { cookie }), 'by a member', name);
      }
      const inbox = await new Folder(await bob.start(), 'inbox').sync();
      const uploads = { 'member.txt': 'by a member', 'visitor.txt': 'by a visitor' };
      await expectEverywhere([inbox], { ...uploads, 'new.txt': 'new', 'old.txt': 'old' });
      await until('the spool is empty', () => gateway.filesIn('spool').length === 0);

      await tracker.kill();
      rmSync(join(world.dir, 'state', 'mini-torrent'), { recursive: true });
      const restore = world.spawn('restore', BINS.trackerd, ['restore', 'lab.backup', world.trackerInfo, '1']);
      assert.is((await restore.exit()).code, 0, restore.stderr);
      await world.startTracker(1);
      await settle(team);
      assert.equal(await team.listed(), ['out/report.txt', 'plan.txt']);
      assert.equal(await team.listed('--removed'), []);
      const { members } = await team.ok<{ members: { role: string }[] }>('list_members');
      assert.equal(members.map(({ role }) => role).sort(), ['admin', 'owner']);
      await until('the plain link works again', async () => (await textAt(links.fixed.bytes)) === 'plan');
    },
    { trackerCount: 1, addresses: gatewayDataAddresses(RELEASE) },
  ),
);

test.run();
