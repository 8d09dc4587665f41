// Ordinary events with real programs: a new disk, a new installation, a withdrawn upload and renumbered photos.
import { cpSync, renameSync } from 'node:fs';
import * as assert from 'uvu/assert';
import { contentOf, expectEverywhere, Folder, manyFiles, runSideBySide, settle } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';

/** As `cp -a`. */
const copy = (from: string, to: string) => cpSync(from, to, { recursive: true, preserveTimestamps: true });

runSideBySide('everyday events', [
  {
    name: 'a keeper that was copied to a new disk serves its bundle, and gets the next version',
    async run(scene) {
      const { ann, bob, keeper } = await scene.lab(['ann', 'bob', 'keeper'], ['keeper']);
      ann.write({ 'site/index': 'one', 'site/img/logo': 'logo', 'site/empty': '' });
      await ann.upload(ann.path('site'));
      await keeper.ok('keep', keeper.root);
      await keeper.ok('wait');
      await keeper.member.program.kill();
      renameSync(keeper.root, `${keeper.root}.old`);
      copy(`${keeper.root}.old`, keeper.root);
      await keeper.member.start();
      await keeper.ok('wait');
      assert.is((await keeper.status()).status, 'up_to_date');
      await ann.ok('stop_share', 'site');
      await bob.ok('download_file', 'site', bob.root);
      safety.equal(contentOf(bob.path('site')), contentOf(ann.path('site')));
      ann.write({ 'site/index': 'two' });
      await ann.upload(ann.path('site'), '--replace', '--force');
      await expectEverywhere([keeper], ann.content());
    },
  },
  {
    name: 'a new installation restores a version from the archive of the old one',
    async run(scene) {
      const [old, fresh] = await Promise.all([scene.member('old'), scene.member('new')]);
      const [a, b] = await scene.pair({ plan: 'one' }, { members: [scene.ann, old] });
      a.write({ plan: 'two' });
      await settle(a, b);
      await old.program.kill();
      await a.ok('remove_member', old.name);
      await scene.admit(scene.ann, fresh);
      const c = new Folder(fresh, scene.group);
      copy(b.root, c.root);
      await (await c.sync()).ok('wait');
      await a.ok('restore_file', 'plan', '--version', '1');
      await expectEverywhere([a, c], { plan: 'one' });
    },
  },
  {
    name: 'a withdrawn upload leaves the file of a folder that was off, and missing files of equal content name themselves',
    async run(scene) {
      const cat = await scene.member('cat');
      const [c, b] = await scene.join({ members: [cat, scene.bob] });
      const content = { 'plan.txt': 'one', 'twin.txt': 'one' };
      c.write(content);
      await (await c.sync()).ok('wait');
      await cat.program.kill();
      const outside = new Folder(scene.bob, scene.group, scene.bob.path('outside'));
      outside.write({ 'plan.txt': 'two' });
      await outside.upload(outside.path('plan.txt'), '--replace', '--force');
      await outside.ok('stop_share', 'plan.txt');
      safety.equal(await b.listed(), Object.keys(content));
      await b.sync();
      for (const path of Object.keys(content)) assert.match(await b.untilTrouble(path, /"/), `"${path}"`);
      await cat.start();
      await settle(c, b);
      safety.equal([c.content(), b.content(), outside.read('plan.txt')], [content, content, 'two']);
    },
  },
  {
    name: "renaming each of 150 files to its successor's name leaves both folders equal",
    async run(scene) {
      const [a, b] = await scene.pair(manyFiles('photos', 150));
      for (let number = 149; number >= 0; number--) a.rename(`photos/${number}`, `photos/${number + 1}`);
      await expectEverywhere([a, b], a.content());
    },
  },
]);
