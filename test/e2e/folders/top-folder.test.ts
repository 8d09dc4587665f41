// A person's team groups appear in the top folder, and nothing else happens to the disk or to the groups.
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as assert from 'uvu/assert';
import type { TopFolderStatus } from '../../../codec/control/top-folder-api.ts';
import { expectEverywhere, Folder, runSideBySide } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const topFolder = (member: Daemon, ...words: string[]) => member.ok<TopFolderStatus>('top_folder', ...words);
const namesIn = (directory: string): string[] =>
  readdirSync(directory)
    .filter((name) => name !== '.mt-kept')
    .sort();

/** A team group with one file. @returns its owner's folder. */
async function team(owner: Daemon, group: string): Promise<Folder> {
  await owner.ok('create_group', group, '--team');
  const folder = new Folder(owner, group);
  folder.write({ plan: group });
  await (await folder.sync()).ok('wait');
  return folder;
}

async function admit({ member: owner, group }: Folder, member: Daemon): Promise<void> {
  await member.ok('join_group', group);
  await owner.ok('accept_request', group, member.name);
}

/** No command is run meanwhile, since `mt top_folder` would check for arrivals by itself. */
async function arrives(member: Daemon, group: string, root: string): Promise<Folder> {
  const folder = new Folder(member, group, root);
  await folder.untilHas('plan', group);
  return folder;
}

runSideBySide('top folder', [
  {
    name: 'a team group arrives once, in a new directory, and a large one waits',
    run: async (scene) => {
      const { ann, world } = scene;
      const cat = await scene.member('cat');
      const top = cat.path('Acme');
      new Folder(cat, 'hr', top).write({ 'HR/secret': 'mine' });
      await topFolder(cat, top);
      await world.group('plain', ann, cat);
      const anns = await team(ann, 'hr');
      await admit(anns, cat);
      const cats = await arrives(cat, 'hr', join(top, 'hr (2)'));
      cats.write({ reply: 'yes' });
      await expectEverywhere([cats, anns], { plan: 'hr', reply: 'yes' });
      const status = await topFolder(cat);
      assert.equal([status.arrived, status.loose], [[{ group_id: 'hr', path: cats.root }], ['HR']]);

      await cats.ok('unsync');
      rmSync(cats.root, { recursive: true });
      await topFolder(cat, '--ask-above', '1K');
      const large = await team(ann, 'large');
      large.write({ video: 'x'.repeat(2_000) });
      await large.ok('wait');
      await admit(large, cat);
      await cat.program.stop();
      await cat.start();
      const { waiting } = await topFolder(cat);
      assert.equal(
        waiting.map(({ group_id, size, cause }) => ({ group_id, size, cause })),
        [{ group_id: 'large', size: 2_005, cause: 'size' }],
      );
      assert.equal(namesIn(top), ['HR']);
      await cat.ok('sync', 'large', cat.path('large'));
      assert.equal((await topFolder(cat)).waiting, []);
    },
  },
  {
    name: 'a missing top folder is not made again, and a moved one takes its folders along',
    run: async (scene) => {
      const dan = await scene.member('dan');
      const top = dan.path('Acme');
      const moved = dan.path('Moved');
      const first = await team(scene.ann, 'first');
      await admit(first, dan);
      await topFolder(dan, top);
      await arrives(dan, 'first', join(top, 'first'));
      renameSync(top, moved);
      await admit(await team(scene.ann, 'second'), dan);
      assert.is((await topFolder(dan)).state, 'missing');
      assert.not.ok(existsSync(top));
      mkdirSync(top);
      assert.is((await topFolder(dan)).state, 'missing');
      assert.equal(readdirSync(top), [], 'a bare mount point stays empty');

      await topFolder(dan, moved);
      await arrives(dan, 'second', join(moved, 'second'));
      first.write({ more: 'later' });
      await expectEverywhere([first, new Folder(dan, 'first', join(moved, 'first'))], { plan: 'first', more: 'later' });
    },
  },
  {
    name: 'another directory ends an arrived folder, unless its user has worked in it',
    run: async (scene) => {
      const eve = await scene.member('eve');
      const top = eve.path('Dropbox');
      assert.match((await topFolder(eve, top)).notes.join(), 'Dropbox');
      for (const group of ['synced', 'kept', 'edited']) {
        await admit(await team(scene.bob, group), eve);
        await arrives(eve, group, join(top, group));
      }
      const { stdout } = await eve.mt('sync', 'synced', join(top, 'Own'));
      assert.match(stdout, `${join(top, 'synced')} no longer syncs`);
      await arrives(eve, 'synced', join(top, 'Own'));
      assert.match((await eve.mt('top_folder')).stdout, `synced: ${join(top, 'Own')}`);
      const created = await eve.mt('create_group', 'made', '--team');
      assert.match(created.stdout, `The folder of made is ${join(top, 'made')}`);
      await eve.ok('keep', 'kept', eve.path('kept'));
      assert.is((await (await arrives(eve, 'kept', eve.path('kept'))).status()).mode, 'receive');

      const edited = new Folder(eve, 'edited', join(top, 'edited'));
      await edited.ok('sync', '--pause');
      edited.write({ draft: 'unpublished' });
      await eve.fails('INVALID_ARGUMENT', 'sync', 'edited', eve.path('edited'));
      await edited.ok('sync', '--resume');
      await edited.ok('wait');
      await eve.fails('INVALID_ARGUMENT', 'sync', 'edited', eve.path('edited'));
      assert.equal((await topFolder(eve)).loose, ['kept', 'synced']);
    },
  },
  {
    name: 'no folder publishes a top folder, and none contains one',
    run: async (scene) => {
      const fay = await scene.member('fay');
      const own = await team(fay, 'own');
      const home = scene.world.env.HOME!;
      for (const place of [own.root, own.path('inner'), home, dirname(home)])
        await fay.fails('INVALID_ARGUMENT', 'top_folder', place);
      assert.not.ok(existsSync(own.path('inner')));
      const top = fay.path('Acme');
      await topFolder(fay, top);
      writeFileSync(join(top, 'loose'), 'private');
      await fay.ok('create_group', 'other');
      await fay.fails('INVALID_ARGUMENT', 'sync', 'other', top);
      await fay.fails('INVALID_ARGUMENT', 'watch', top, 'other');

      const outer = new Folder(fay, 'outer');
      outer.write({ 'Firm/loose': 'private' });
      await topFolder(fay, outer.path('Firm'));
      await fay.ok('create_group', 'outer');
      await outer.sync();
      await topFolder(fay, '--off');
      await outer.ok('wait');
      safety.equal(await outer.listed(), [], 'a former top folder stays private');

      renameSync(top, own.path('Acme'));
      await own.ok('wait');
      safety.equal(await own.listed(), ['plan']);
      assert.match((await own.status()).ignored_paths[0]!.rule, 'top folder');

      const watched = new Folder(fay, 'other');
      watched.write({});
      await fay.ok('watch', watched.root, 'other');
      rmSync(watched.root, { recursive: true });
      renameSync(own.path('Acme'), watched.root);
      await until('the watch refuses', async () => /top folder/.test((await fay.mt('wait', 'other')).stderr));
      safety.equal(await watched.listed(), []);
    },
  },
  {
    name: 'mt wait --everyone waits for a folder that is in its first scan',
    run: async (scene) => {
      const [anns, bobs] = await scene.join();
      anns.write({ plan: 'one' });
      await (await anns.sync()).ok('wait');
      bobs.write(Object.fromEntries(Array.from({ length: 300 }, (_, index) => [`old/${index}`, `${index}`])));
      await bobs.ok('keep', bobs.root);
      await anns.ok('wait', '--everyone');
      assert.is(bobs.read('plan'), 'one');
    },
  },
]);
