// --room, --copies, --versions and a full disk, through the real programs.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import * as assert from 'uvu/assert';
import { sha1Of } from '../../harness/files.ts';
import { runSideBySide, settle } from '../../harness/folders.ts';
import { copiesIn, untilKept } from '../../harness/keepers.ts';
import { mountRefusal, withMount } from '../../harness/mount.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

const MB = 1024 * 1024;

runSideBySide('keeper limits', [
  {
    name: 'a full keeper evicts removed files first, then files with two other copies, and never a last copy',
    async run(scene) {
      const { ann, bob, kim } = await scene.lab(['ann', 'bob', 'kim']);
      const isKept = (name: string): boolean => existsSync(kim.path(`kept/${name}`));
      const share = (name: string) => ann.upload(ann.file(name, MB, name).path);
      for (const name of ['removed', 'common', 'rare']) await share(name);
      // Only a folder that receives confirms a copy.
      await ann.ok('keep', ann.path('kept'));
      await bob.sync('--only', 'common');
      for (const one of [ann, bob]) await one.ok('wait');
      await kim.ok('keep', kim.path('kept'), '--room', '3M');
      await kim.ok('wait');
      await ann.ok('remove_file', 'removed');
      await untilKept(kim, { state: 'complete', files: 2, used: 3 * MB });
      await share('first');
      await untilKept(kim, { state: 'complete', files: 3, used: 3 * MB });
      await share('second');
      await ann.ok('wait');
      await until('the rarer file has replaced the common one', () => isKept('second'));
      const full = await untilKept(kim, { state: 'full', files: 3, missing: 1, used: 3 * MB });
      assert.is(full.reason, 'There is no room for 1 file');
      assert.equal(await copiesIn(ann), { common: 2, first: 2, rare: 2, second: 2 });
      await kim.ok('wait', '--everyone');

      await ann.ok('sync', ann.path('kept'), '--skip', 'rare');
      await ann.ok('stop_share', 'rare');
      await kim.ok('keep', kim.path('kept'), '--room', '4K');
      await untilKept(kim, { state: 'full', files: 1, missing: 3 });
      assert.equal(['first', 'second', 'rare'].filter(isKept), ['rare']);
    },
  },
  {
    name: 'a synced folder with a quota publishes no deletion for what it evicts, and keeps its own files',
    async run(scene) {
      const { ann, bob } = await scene.lab(['ann', 'bob']);
      await ann.ok('allow_edits', 'everyone');
      for (const one of [ann, bob]) {
        await one.ok('sync', one.path('Team'));
        one.file(`Team/${one.member.name}`, MB);
        await one.ok('wait', '--everyone');
      }
      await bob.ok('keep', bob.path('Team'), '--room', '4K');
      await untilKept(bob, { state: 'full', files: 1, missing: 1 });
      await bob.ok('wait', '--everyone');
      assert.equal(await copiesIn(ann), { ann: 1, bob: 2 });
      await bob.ok('keep', bob.path('Team'), '--room', 'off');
      await bob.ok('wait');
      safety.is(sha1Of(bob.path('Team/ann')), sha1Of(ann.path('Team/ann')));
    },
  },
  {
    name: 'a keeper never evicts a file that its user uploaded from its directory',
    async run(scene) {
      const { ann, bob } = await scene.lab(['ann', 'bob']);
      ann.file('theirs', MB, 'theirs');
      await settle(await ann.sync());
      await bob.ok('keep', bob.path('kept'));
      await bob.upload(bob.file('kept/own', MB, 'own').path);
      await settle(ann, bob);
      await bob.ok('keep', bob.path('kept'), '--room', '4K');
      await untilKept(bob, { state: 'full', files: 1, missing: 1 });
      assert.equal(await copiesIn(ann), { own: 2, theirs: 1 });
    },
  },
  {
    name: '--versions fetches earlier versions, and --copies leaves out what other keepers have',
    async run(scene) {
      const { ann, bob, kim } = await scene.lab(['ann', 'bob', 'kim'], ['bob']);
      await bob.ok('keep', bob.path('kept'));
      const versions = [];
      for (const size of [100, 5 * MB, 200, 300]) {
        rmSync(ann.path('plan'), { force: true });
        versions.push(ann.file('plan', size, String(size)));
        await ann.upload(ann.path('plan'), '--replace');
        await bob.ok('wait');
      }
      await kim.ok('keep', kim.path('kept'), '--copies', '1', '--versions', '2');
      await kim.ok('wait');
      await untilKept(kim, { state: 'complete', files: 0, missing: 1 });
      await bob.member.program.kill();
      for (const version of [2, 3]) {
        await ann.ok(
          'download_file',
          'plan',
          ann.path(`v${version}`),
          '--version',
          String(version),
          '--peer',
          kim.member.name,
        );
        safety.is(sha1Of(ann.path(`v${version}`)), versions[version - 1]!.sha1);
      }
    },
  },
  {
    name: 'a keeper leaves a reserve on its disk, says so, and continues when space is freed',
    skip: mountRefusal(),
    async run(scene) {
      const { ann, bob } = await scene.lab(['ann', 'bob']);
      await withMount(bob.path('disk'), 'size=72m', async () => {
        writeFileSync(bob.path('disk/ballast'), Buffer.alloc(5 * MB));
        await bob.ok('keep', bob.path('disk/kept'));
        for (const name of ['one', 'two']) await ann.upload(ann.file(name, 2 * MB, name).path);
        const { reason } = await untilKept(bob, { state: 'full', files: 1, missing: 1 });
        assert.match(reason!, /no room for 1 file on the disk/);
        await bob.member.fails('NEEDS_ATTENTION', 'wait', bob.group);
        rmSync(bob.path('disk/ballast'));
        await bob.ok('wait');
        safety.ok(readFileSync(bob.path('disk/kept/two')).equals(readFileSync(ann.path('two'))));
      });
    },
  },
]);
