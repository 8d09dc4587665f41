// `mt top_folder --move` between real file systems. The group must see no change.

import { rejects } from 'node:assert/strict';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findTool } from '../../../codec/system/base/tools.ts';
import { finishMoves } from '../../../daemon/folder/top-folder/move.ts';
import { Folder, manyFiles } from '../../harness/folders.ts';
import { mountRefusal, withMount } from '../../harness/mount.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('moving a top folder');
const FILES = Object.fromEntries(
  Array.from({ length: 30 }, (_, index) => [`data/${index}`, `${index}`.repeat(50_000)]),
);

testOrSkip(
  test,
  'a small disk is refused, and a move that stops half-way is finished on another disk',
  mountRefusal(),
  inWorld(
    async (world) => {
      await world.startTrackers();
      const { ann } = await world.people('ann');
      await ann.ok('create_group', 'lab', '--team');
      await ann.ok('top_folder', ann.path('Acme'));
      const before = new Folder(ann, 'lab', ann.path('Acme/lab'));
      await before.ok('ignore', '/secret', '--local');
      const content = { ...FILES, secret: 'mine' };
      before.write(content);
      const reached = await before.ok('wait');

      await withMount(ann.path('small'), 'size=5m', async () => {
        await ann.fails('DISK_FULL', 'top_folder', ann.path('small/Acme'), '--move');
        assert.not.ok(existsSync(ann.path('small/Acme/lab')));
      });
      await withMount(ann.path('half'), 'size=100m,nr_inodes=25', async () => {
        await ann.fails('DISK_FULL', 'top_folder', ann.path('half/Acme'), '--move');
        await withMount(ann.path('large'), 'size=100m', async () => {
          await ann.ok('top_folder', ann.path('large/Acme'), '--move');
          const after = new Folder(ann, 'lab', ann.path('large/Acme/lab'));
          for (const [path, text] of Object.entries(content)) safety.ok(after.read(path) === text, path);
          assert.not.ok(existsSync(before.path('data')));
          safety.equal(await after.ok('wait'), reached);

          await withMount(ann.path('full'), 'size=100m,nr_inodes=100', async () => {
            const other = new Folder(ann, 'lab', ann.path('full/other'));
            other.write(manyFiles('junk', 75));
            await ann.fails('DISK_FULL', 'top_folder', ann.path('full/Acme'), '--move');
            other.remove('junk');
            await ann.ok('top_folder', ann.path('full/Acme'), '--move');
            safety.equal(await after.ok('wait'), reached);
          });
        });
      });
    },
    { trackerCount: 1 },
  ),
);

for (const asMacos of [false, true]) {
  testOrSkip(
    test,
    `a file that is open for writing loses no line by a move to another disk${asMacos ? ', as on macOS' : ''}`,
    mountRefusal() ?? (asMacos && !findTool('lsof') ? 'needs lsof' : null),
    inWorld(
      async (world) => {
        await world.startTrackers();
        const { ann } = await world.people('ann');
        const folderIn = (top: string) => new Folder(ann, 'lab', ann.path(`${top}/lab`));
        const name = 'Messung ä.log'.normalize('NFD');
        await ann.ok('create_group', 'lab', '--team');
        await ann.ok('top_folder', ann.path('First'));
        folderIn('First').write({ ...FILES, [name]: '1' });
        await folderIn('First').ok('wait');

        // Within one disk, the writer follows its file.
        const early = openSync(folderIn('First').path(name), 'a');
        await ann.ok('top_folder', ann.path('Acme'), '--move');
        const before = folderIn('Acme');

        await withMount(ann.path('disk'), 'size=100m,nr_inodes=100', async () => {
          const move = ['top_folder', ann.path('disk/Acme'), '--move'];
          assert.match((await ann.fails('NEEDS_ATTENTION', ...move)).message, `${name.normalize()} open for writing`);
          await ann.fails('NEEDS_ATTENTION', 'keep', 'lab', ann.path('disk/kept'));
          writeSync(early, '2');
          closeSync(early);
          safety.is(before.read(name), '12');

          // The full disk stops the move, so that the next writer comes after the check.
          folderIn('disk').write(manyFiles('junk', 75));
          await ann.fails('DISK_FULL', ...move);
          const late = openSync(before.path(name), 'a');
          const reader = openSync(before.path('data/0'), 'r');
          folderIn('disk').remove('junk');
          await until('the move ends', () => !existsSync(before.path('.mt-kept')));
          writeSync(late, '3');
          for (const fd of [late, reader]) closeSync(fd);
          safety.equal(before.content(), { [name]: '123' });
          safety.is(folderIn('disk/Acme').read(name), '12');
        });
      },
      { trackerCount: 1, asMacos },
    ),
  );
}

test("a file that a synced folder's move has left behind is reported", async () => {
  const path = mkdtempSync(join(tmpdir(), 'mt-move-'));
  using _ = { [Symbol.dispose]: () => rmSync(path, { recursive: true, force: true }) };
  const finish = (isWhole: boolean) => finishMoves([], [{ path, inode: '1', isWhole }]);
  mkdirSync(join(path, '.mt-kept'));
  await finish(true);
  writeFileSync(join(path, 'report'), 'saved during the move');
  await finish(false);
  await rejects(finish(true), { code: 'NEEDS_ATTENTION' });
});

test.run();
