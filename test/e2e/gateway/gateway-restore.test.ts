// Uploads that only the gateway's spool has, after the tracker was restored to a time before them. It follows
// docs/operate/network.md.
import { copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Folder, settle } from '../../harness/folders.ts';
import { Gateway, linkTo } from '../../harness/gateway.ts';
import { BINS } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('a gateway after a restore');

test(
  'after a restore, newer uploads are reported and can be rescued, and the spool counts as no copy of delivered ones',
  inWorld(async (world) => {
    const trackerd = async (...args: string[]) => {
      const program = world.spawn(`mt-trackerd ${args[0]}`, BINS.trackerd, args);
      assert.is((await program.exit()).code, 0, program.stderr);
    };
    const tracker = await world.startTracker(1);
    const [gateway, { ann, bob }] = await Promise.all([new Gateway(world).start(), world.people('ann', 'bob')]);
    await world.group('lab', ann, bob);
    const a = new Folder(ann, 'lab');
    const browser = await gateway.browserOf(ann);
    const link = await linkTo(new Folder(bob, 'lab'), '/', '--upload');
    // The backup has a spool of ann's, and none of bob's.
    assert.is((await browser.upload('lab', 'before.txt', 'before')).status, 200);
    await world.group('drained', ann, bob);
    assert.is((await browser.upload('drained', 'left.txt', 'left')).status, 200);
    const backup = join(world.dir, 'lab.backup');
    await trackerd('backup', backup, '--with-key');
    const b = await new Folder(bob, 'drained').sync();
    await until('it has left the spool', () => gateway.filesIn('spool').length === 1);
    await bob.program.stop();
    assert.is((await browser.upload('lab', 'member.txt', 'member')).status, 200);
    assert.is((await gateway.visitor().put(`${link.bytes}/visitor.txt`, 'visitor')).status, 201);

    await tracker.kill();
    rmSync(join(world.dir, 'state', 'mini-torrent'), { recursive: true });
    await trackerd('restore', backup, world.trackerInfo, '1');
    await world.startTracker(1);
    await until('both are stranded', async () => (await gateway.metric('spool_stranded_files')) === 2);
    await bob.start();
    await settle(await a.sync(), b);
    await until('the one that the backup has is fetched', () => gateway.filesIn('spool').length === 2);

    assert.match(JSON.stringify(await ann.ok('remove_member', 'drained', 'bob')), 'left.txt');

    const lines = gateway.program.stderr.split('\n').filter((line) => line.includes('an upload is stranded'));
    const warnings = lines.map((line) => JSON.parse(line));
    assert.equal(warnings.map(({ group, path, user }) => `${group} ${path} ${user}`).sort(), [
      'lab member.txt ann',
      'lab visitor.txt bob',
    ]);
    const stranded = async (...args: string[]) => {
      const program = world.spawn('mt gateway --stranded', BINS.mt, [
        'gateway',
        '--stranded',
        '--data-dir',
        gateway.dataDir,
        ...args,
      ]);
      return { code: (await program.exit()).code, text: program.stdout };
    };
    await until('the command lists them', async () =>
      /lab\/member\.txt\n.*lab\/visitor\.txt\n/.test((await stranded()).text),
    );
    const rescued = new Folder(ann, 'lab', join(world.dir, 'rescued'));
    rescued.write({ lab: 'a file is in the way' });
    assert.is.not((await stranded('--copy-to', rescued.root, '--discard', 'all')).code, 0);
    safety.equal(
      { code: (await stranded('--discard', 'f'.repeat(24))).code, spooled: gateway.filesIn('spool').length },
      { code: 6, spooled: 2 },
    );
    rescued.remove('lab');
    rescued.write({ 'lab/visitor.txt': 'another file' });
    await stranded('--copy-to', rescued.root);
    const rows = JSON.parse((await stranded('--copy-to', rescued.root, '--discard', 'all', '--json')).text).stranded;
    safety.equal(rescued.content(), {
      'lab/member.txt': 'member',
      [`lab/visitor (${rows[1].id}).txt`]: 'visitor',
      'lab/visitor.txt': 'another file',
    });
    safety.is((await stranded()).text, 'No upload is stranded.\n');
    for (const { copied_to, path } of rows) copyFileSync(copied_to, a.path(path));
    await settle(a);
    for (const name of ['before', 'member', 'visitor'])
      assert.is((await bob.mt('cat', 'lab', `${name}.txt`, '--timeout', '60')).stdout, name);
    for (const name of ['spool_stranded_files', 'spool_bytes'])
      await until(`${name} is 0`, async () => (await gateway.metric(name)) === 0);
  }, 1),
);

test.run();
