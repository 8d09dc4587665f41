// --room, --copies, --versions and a full disk, through the real programs.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { sha1Of } from '../harness/files.ts';
import { copiesIn, untilKept } from '../harness/keepers.ts';
import { inLab } from '../harness/lab.ts';
import { mountRefusal, withMount } from '../harness/mount.ts';
import { testOrSkip } from '../harness/skip.ts';
import { until } from '../harness/until.ts';

const MB = 1024 * 1024;
const test = suite('keeper limits');

test(
  'a full keeper evicts removed files first, then files with two other copies, and never a last copy',
  inLab(['ann', 'bob', 'kim'], async ({ ann, bob, kim }) => {
    const isKept = (name: string): boolean => existsSync(kim.path('kept', name));
    const share = (name: string) => ann.ok('upload_file', ann.file(name, MB, name).path, 'lab');
    for (const name of ['removed', 'common', 'rare']) await share(name);
    await bob.ok('download_file', 'lab', 'common', '.');
    await kim.ok('keep', 'lab', 'kept', '--room', '3M');
    await kim.ok('wait', 'lab');
    await ann.ok('remove_file', 'lab', 'removed');
    await untilKept(kim, { state: 'complete', files: 2, used: 3 * MB });
    await share('first');
    await untilKept(kim, { state: 'complete', files: 3, used: 3 * MB });
    await share('second');
    await until('the rarer file has replaced the common one', () => isKept('second'));
    const full = await untilKept(kim, { state: 'full', files: 3, missing: 1, used: 3 * MB });
    assert.is(full.reason, 'There is no room for 1 file');
    assert.equal(await copiesIn(ann), { common: 2, first: 2, rare: 2, second: 2 });
    await kim.ok('wait', 'lab', '--everyone', '--timeout', '30');

    await ann.ok('stop_share', 'lab', 'rare');
    await kim.ok('keep', 'lab', 'kept', '--room', '4K');
    await untilKept(kim, { state: 'full', files: 1, missing: 3 });
    assert.equal(['first', 'second', 'rare'].filter(isKept), ['rare']);
  }),
);

test(
  'a synced folder with a quota publishes no deletion for what it evicts, and keeps its own files',
  inLab(['ann', 'bob'], async ({ ann, bob }) => {
    await ann.ok('allow_edits', 'lab', 'everyone');
    for (const one of [ann, bob]) {
      await one.ok('sync', 'lab', 'Team');
      one.file(`Team/${one.name}`, MB, one.name);
      await one.ok('wait', 'lab', '--everyone');
    }
    await bob.ok('keep', 'lab', 'Team', '--room', '4K');
    await untilKept(bob, { state: 'full', files: 1, missing: 1 });
    await bob.ok('wait', 'lab', '--everyone');
    assert.equal(await copiesIn(ann), { ann: 1, bob: 2 });
    await bob.ok('keep', 'lab', 'Team');
    await bob.ok('wait', 'lab');
    assert.is(sha1Of(bob.path('Team/ann')), sha1Of(ann.path('Team/ann')));
  }),
);

test(
  'a keeper never evicts a file that its user uploaded from its directory',
  inLab(['ann', 'kim'], async ({ ann, kim }) => {
    await ann.ok('upload_file', ann.file('theirs', MB, 'theirs').path, 'lab');
    await kim.ok('keep', 'lab', 'kept');
    await kim.ok('upload_file', kim.file('kept/own', MB, 'own').path, 'lab');
    await ann.ok('download_file', 'lab', 'own', '.');
    await kim.ok('wait', 'lab');
    await kim.ok('keep', 'lab', 'kept', '--room', '4K');
    await untilKept(kim, { state: 'full', files: 1, missing: 1 });
    assert.equal(await copiesIn(ann), { own: 2, theirs: 1 });
  }),
);

test(
  '--versions fetches earlier versions, and --copies leaves out what other keepers have',
  inLab(['ann', 'bob', 'kim'], async ({ ann, bob, kim }) => {
    await bob.ok('keep', 'lab', 'kept');
    const versions = [];
    for (const size of [100, 5 * MB, 200, 300]) {
      rmSync(ann.path('plan'), { force: true });
      versions.push(ann.file('plan', size, String(size)));
      await ann.ok('upload_file', ann.path('plan'), 'lab', '--replace');
      await bob.ok('wait', 'lab');
    }
    await kim.ok('keep', 'lab', 'kept', '--copies', '1', '--versions', '2');
    await kim.ok('wait', 'lab');
    await untilKept(kim, { state: 'complete', files: 0, missing: 1 });
    await bob.program.kill();
    for (const version of [2, 3]) {
      await ann.ok('download_file', 'lab', 'plan', `v${version}`, '--version', String(version), '--peer', 'kim');
      assert.is(sha1Of(ann.path(`v${version}`)), versions[version - 1]!.sha1);
    }
  }),
);

testOrSkip(
  test,
  'a keeper leaves a reserve on its disk, says so, and continues when space is freed',
  mountRefusal(),
  inLab(['ann', 'kim'], ({ ann, kim }) =>
    withMount(kim.path('disk'), 'size=72m', async () => {
      writeFileSync(kim.path('disk/ballast'), Buffer.alloc(5 * MB));
      await kim.ok('keep', 'lab', 'disk/kept');
      for (const name of ['one', 'two']) await ann.ok('upload_file', ann.file(name, 2 * MB, name).path, 'lab');
      const { reason } = await untilKept(kim, { state: 'full', files: 1, missing: 1 });
      assert.match(reason!, /no room for 1 file on the disk/);
      await kim.fails('NEEDS_ATTENTION', 'wait', 'lab');
      rmSync(kim.path('disk/ballast'));
      await kim.ok('wait', 'lab');
      assert.ok(readFileSync(kim.path('disk/kept/two')).equals(readFileSync(ann.path('two'))));
    }),
  ),
);

test.run();
