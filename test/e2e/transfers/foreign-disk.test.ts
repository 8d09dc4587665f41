// A USB stick with the rules of Windows as a destination: what it cannot take is refused at the start, in a sentence
// that names the name, and nothing is left there.
import { mkdirSync, readdirSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { sha1Of } from '../../harness/files.ts';
import { inLab } from '../../harness/lab.ts';
import { whyNoDisk, withForeignDisk } from '../../harness/mount.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { makeTree, pictureOf } from '../../harness/trees.ts';
import { until } from '../../harness/until.ts';

const test = suite('foreign disk');

testOrSkip(
  test,
  'names that the destination cannot take are named before anything is fetched; others arrive',
  await whyNoDisk('ntfs'),
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    mkdirSync(alice.path('out'));
    const upload = (name: string) => alice.ok('upload_file', alice.path('out', name), 'lab');
    const files = ['what?.txt', 'name.', 'con', 'README', 'Readme', 'größe.txt'];
    const sums = new Map(files.map((name) => [name, alice.file(`out/${name}`, 3_000_000, name).sha1]));
    for (const name of files) await upload(name);
    makeTree(alice.path('out', 'twins'), { 'deep/Makefile': 10, 'deep/makefile': 20, 'deep/large': 3_000_000 });
    makeTree(alice.path('out', 'odd'), { 'deep/a*b': 10, large: 3_000_000 });
    makeTree(alice.path('out', 'good'), { 'deep/größe': 10, Makefile: 20, 'deep/makefile': 20 });
    for (const name of ['twins', 'odd', 'good']) await upload(name);

    await withForeignDisk('ntfs', bob.path('usb'), async () => {
      const there = () => readdirSync(bob.path('usb')).sort();
      for (const name of ['what?.txt', 'name.', 'con']) {
        const { message } = await bob.fails('INVALID_NAME', 'download_file', 'lab', name, 'usb');
        assert.is(message, `The disk of "${bob.path('usb')}" does not accept the name "${name}"`);
      }
      assert.equal(await bob.ok('show_downloads'), { downloads: [] });
      const twins = await bob.fails('INVALID_NAME', 'download_file', 'lab', 'twins', 'usb');
      assert.match(twins.message, /cannot hold both "Makefile" and "makefile"/);
      const odd = await bob.fails('INVALID_NAME', 'download_file', 'lab', 'odd', 'usb');
      assert.match(odd.message, /does not accept the name "a\*b"/);
      assert.equal(there(), [], 'nothing is left');

      await alice.ok('limits', '--up', '64K');
      await bob.ok('download_file', 'lab', 'README', 'usb', '--detach');
      const beside = await bob.fails('INVALID_NAME', 'download_file', 'lab', 'Readme', 'usb');
      assert.match(beside.message, /cannot hold both "Readme" and "README"/);
      await alice.ok('limits', '--up', '0');
      await until('the first one is complete', () => there().join() === 'readme');
      await bob.fails('DESTINATION_EXISTS', 'download_file', 'lab', 'Readme', 'usb');

      await bob.ok('download_file', 'lab', 'what?.txt', 'usb/what.txt');
      safety.is(sha1Of(bob.path('usb', 'what.txt')), sums.get('what?.txt'));
      await bob.ok('download_file', 'lab', 'größe.txt', 'usb');
      await bob.ok('download_file', 'lab', 'good', 'usb');
      assert.equal(pictureOf(bob.path('usb', 'good')).length, pictureOf(alice.path('out', 'good')).length);
      await bob.program.stop();
    });
  }),
);

test(
  'two files of one name, of two groups, into one directory at once: the second is refused at its start',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    await alice.ok('create_group', 'two');
    await bob.ok('join_group', 'two');
    await alice.ok('accept_request', 'two', 'bob');
    const first = alice.file('f', 3_000_000, 'one');
    await alice.ok('upload_file', first.path, 'lab');
    mkdirSync(alice.path('other'));
    await alice.ok('upload_file', alice.file('other/f', 3_000_000, 'two').path, 'two');
    await alice.ok('limits', '--up', '64K');
    const results = await Promise.all(
      ['lab', 'two'].map((group) => bob.mt('download_file', group, 'f', '.', '--detach', '--json')),
    );
    assert.equal(results.map(({ code }) => code).sort(), [0, 10]);
    assert.match(results.map(({ stdout }) => stdout).join(), /Another file is being downloaded to .* already/);
    await alice.ok('limits', '--up', '0');
    const there = () => readdirSync(bob.dir).filter((name) => name.startsWith('f') || name.startsWith('.mt'));
    // The finished file has both names for a moment.
    await until('the other one is there, and nothing else', () => there().join() === 'f');
  }),
);

test.run();
