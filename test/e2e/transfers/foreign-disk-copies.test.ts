// Disks from Windows and cameras, on both sides: shared from one and fetched to another, with a crash and a new version
// in between. What such a disk does not take is refused at the start; all else arrives under its own name.
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { sha1Of } from '../../harness/files.ts';
import { inLab } from '../../harness/lab.ts';
import { Meter } from '../../harness/meter.ts';
import { type ForeignDisk, whyNoDisk, withForeignDisk } from '../../harness/mount.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { makeTree, pictureOf } from '../../harness/trees.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const MiB = 1 << 20;
const DISKS: readonly ForeignDisk[] = ['ntfs', 'exfat', 'vfat'];
/** Each is a file for Linux. */
const ODD_NAMES = ['a:b', 'CON', 'nul.txt', 'dot.', 'space ', 'what?', 'gro\u0308ße', '⛵ boat'];
const test = suite('copies on foreign disks');

/** Fetches a file whose name the disk may refuse. */
async function fetchOdd(bob: Daemon, name: string, sha1: string): Promise<void> {
  // Hidden ones are drivers' and ours, of what was replaced a moment ago.
  const names = () => readdirSync(bob.path('usb')).filter((other) => !other.startsWith('.'));
  const before = names();
  const { code, stdout } = await bob.mt('download_file', 'lab', name, 'usb', '--json');
  if (code === 0) {
    const shared = name.normalize('NFC');
    assert.ok(names().includes(shared), `"${name}" has its own name`);
    safety.is(sha1Of(bob.path('usb', shared)), sha1, name);
  } else {
    assert.match(stdout, /INVALID_NAME.*does not accept the name/, name);
    assert.equal(names(), before, `nothing is left of "${name}"`);
  }
}

async function oddNames({ alice, bob }: Record<'alice' | 'bob', Daemon>): Promise<void> {
  mkdirSync(alice.path('odd'));
  for (const name of ODD_NAMES) {
    const { path, sha1 } = alice.file(`odd/${name}`, 1_000);
    await alice.ok('upload_file', path, 'lab');
    await fetchOdd(bob, name, sha1);
  }
  // Another file whose name is the same to the disk does not touch the one that lies there.
  const kept = sha1Of(bob.path('usb', 'Film'));
  await alice.ok('upload_file', alice.file('odd/FILM', 1_000).path, 'lab');
  await bob.fails('DESTINATION_EXISTS', 'download_file', 'lab', 'FILM', 'usb');
  safety.is(sha1Of(bob.path('usb', 'Film')), kept);
}

for (const kind of DISKS) {
  testOrSkip(
    test,
    `${kind}: files arrive intact between two such disks, across kill -9 and a new version`,
    await whyNoDisk(kind),
    inLab(['alice', 'bob'], async ({ alice, bob }) => {
      const copies = async () => {
        const { path, sha1 } = alice.file('usb/Film', 12 * MiB);
        makeTree(alice.path('usb', 'Album'), { 'Größe/Makefile': 10, large: 2 * MiB, 'deep/er/note': 'old' });
        await alice.ok('upload_file', path, 'lab');
        await alice.ok('upload_file', alice.path('usb', 'Album'), 'lab');
        await bob.ok('download_file', 'lab', 'Album', 'usb');
        const album = () => [pictureOf(bob.path('usb', 'Album')), pictureOf(alice.path('usb', 'Album'))];
        assert.equal(...(album() as [string[], string[]]));

        await alice.ok('limits', '--up', '3M');
        await bob.ok('download_file', 'lab', 'Film', 'usb', '--detach');
        const isPart = ({ bytes_done }: { bytes_done: number }) => bytes_done > 3 * MiB;
        await (await Meter.of(bob)).when('a part is there', 'Film', isPart);
        await bob.program.kill();
        await bob.start();
        await alice.ok('limits', '--up', '0');
        await (await Meter.of(bob)).when('it ends', 'Film', ({ state }) => state === 'complete');
        safety.is(sha1Of(bob.path('usb', 'Film')), sha1);

        writeFileSync(path, 'another end', { flag: 'a' });
        writeFileSync(alice.path('usb', 'Album', 'deep', 'er', 'note'), 'new');
        for (const name of ['Film', 'Album']) {
          await alice.ok('upload_file', alice.path('usb', name), 'lab', '--replace');
          await bob.ok('download_file', 'lab', name, 'usb');
        }
        safety.is(sha1Of(bob.path('usb', 'Film')), sha1Of(path));
        assert.equal(...(album() as [string[], string[]]));
        // A directory's packed content goes when the directory is surely on the disk.
        const ours = () => readdirSync(bob.path('usb')).filter((name) => /^\.mt-|\.part$/.test(name));
        await until('nothing unfinished is left', () => ours().length === 0);
        await oddNames({ alice, bob });
        await until('nothing is left of odd names either', () => ours().length === 0);
        for (const daemon of [alice, bob]) await daemon.program.stop();
      };
      await withForeignDisk(kind, alice.path('usb'), () => withForeignDisk(kind, bob.path('usb'), copies));
    }),
  );
}

test.run();
