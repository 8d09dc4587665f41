// What follows a renamed directory, with real programs. test/sim/folder/directory-moves.test.ts has many more
// combinations.

import { existsSync } from 'node:fs';
import * as assert from 'uvu/assert';
import { expectEverywhere, type Folder, runSideBySide, settle } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';

async function selectionOf(folder: Folder) {
  const { only, skip, pinned = [] } = await folder.status();
  return { only, skip, pinned };
}

runSideBySide('renamed directories', [
  {
    name: 'a selection follows a rename by another member, and one made here while the daemon was off',
    async run(scene) {
      const members = [scene.ann, await scene.member('bob')] as const;
      const content = { 'docs/a': 'a', 'docs/video/big': 'big', 'docs/video/small': 'small', other: 'other' };
      const [a, b] = await scene.join({ members });
      a.write(content);
      await settle(await a.sync(), await b.sync('--only', 'docs', '--skip', 'docs/video'));
      a.rename('docs', 'papers');
      await settle(a, b);
      safety.equal(b.content(), { 'papers/a': 'a' });
      assert.equal(await selectionOf(b), { only: ['papers'], skip: ['papers/video'], pinned: [] });

      await b.member.program.stop();
      b.rename('papers', 'mine');
      a.write({ 'papers/new': 'new' });
      await a.ok('wait');
      await b.member.start();
      await settle(b, a);
      safety.equal(b.content(), { 'mine/a': 'a', 'mine/new': 'new' });
      assert.equal(await selectionOf(b), { only: ['mine'], skip: ['mine/video'], pinned: [] });
      safety.equal(await a.listed(), ['mine/a', 'mine/new', 'mine/video/big', 'mine/video/small', 'other']);
      safety.not.ok(existsSync(a.path('papers')));
    },
  },
  {
    name: 'the only copy of a file that is no longer shared stays when its directory is renamed while the daemon is off',
    async run(scene) {
      const [a, b] = await scene.join({ members: [await scene.member('ann'), scene.bob] });
      a.write({ 'd/m': 'only', 'd/other': 'other' });
      await settle(await a.sync());
      await a.ok('stop_share', 'd/m');
      await settle(a);
      await a.member.program.stop();
      a.rename('d', 'e');
      await a.member.start();
      await settle(a, await b.sync());
      safety.equal([a.content(), a.archived()], [{ 'e/m': 'only', 'e/other': 'other' }, []]);
      safety.equal(b.content(), { 'e/other': 'other' });
    },
  },
  {
    name: 'mt free of a file ends when the file is deleted, and that of a directory does not',
    async run(scene) {
      const [a, b] = await scene.pair({ 'a.txt': 'first', 'big/x': 'x' });
      await b.ok('free', 'a.txt', 'big');
      assert.equal(await selectionOf(b), { only: [], skip: ['a.txt', 'big'], pinned: [] });
      for (const path of ['a.txt', 'big']) a.remove(path);
      await settle(a, b);
      a.write({ 'a.txt': 'another', 'big/y': 'y' });
      await settle(a, b);
      safety.equal(b.content(), { 'a.txt': 'another' });
      assert.equal(await selectionOf(b), { only: [], skip: ['big'], pinned: [] });
    },
  },
  {
    name: 'a lock refuses the rename of a directory, which is taken back whole',
    async run(scene) {
      const content = { 'p/plan.odt': 'plan', 'p/sub/b': 'b' };
      const [a, b] = await scene.pair(content);
      await a.ok('lock', 'p/plan.odt');
      const inode = b.inodeOf('p');
      b.rename('p', 'q');
      b.write({ 'q/new': 'new' });
      await settle(b);
      await expectEverywhere([b, a], { ...content, 'p/new': 'new' });
      assert.is(b.inodeOf('p'), inode);
    },
  },
  {
    name: 'ignored files, deleted files and history move along when a new directory takes the old name',
    async run(scene) {
      const [a, b] = await scene.pair({ 'current/notes': 'old', 'current/gone': 'gone' });
      b.write({ 'current/.git/HEAD': 'ref' });
      a.remove('current/gone');
      await settle(a, b);
      a.rename('current', 'y2026');
      a.write({ 'current/notes': 'new' });
      await settle(a, b);
      await b.ok('restore_file', 'y2026/');
      await settle(a, b);
      const shared = { 'current/notes': 'new', 'y2026/gone': 'gone', 'y2026/notes': 'old' };
      safety.equal([a.content(), b.content()], [shared, { ...shared, 'y2026/.git/HEAD': 'ref' }]);
      safety.is((await a.versionsOf('current/notes')).length, 1);
    },
  },
]);
