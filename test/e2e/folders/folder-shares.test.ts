// The commands for single files, used on the files of a folder.
import { renameSync, writeFileSync } from 'node:fs';
import * as assert from 'uvu/assert';
import type { ShareRow } from '../../../codec/control/control-api.ts';
import { expectEverywhere, Folder, runSideBySide, settle } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

interface Listed {
  group_path: string;
  copies: number;
  seeders: number;
  path?: string;
  outdated?: boolean;
}

async function sharesOf({ member, group }: Folder, ...flags: string[]): Promise<string[]> {
  const { shares } = await member.ok<{ shares: ShareRow[] }>('show_shares', ...flags);
  return shares
    .filter(({ group_id }) => group_id === group)
    .map(({ file_name, state, path }) => `${file_name} ${state} ${path}`)
    .sort();
}

async function rowOf(folder: Folder, path: string): Promise<Listed> {
  return (await folder.ok<{ files: Listed[] }>('list_files')).files.find(({ group_path }) => group_path === path)!;
}

async function watch(folder: Folder): Promise<void> {
  await folder.member.ok('watch', folder.root, folder.group);
  await folder.ok('wait');
}

runSideBySide('single-file commands in folders', [
  {
    name: 'upload_file publishes a file under its path at once, and later edits sync',
    run: async (scene) => {
      const [a, b] = await scene.pair({ old: 'old' });
      await a.member.fails('ALREADY_SHARED', 'upload_file', a.path('old'), a.group);
      a.write({ 'notes/plan': 'one', 'photos/cat': 'meow' });
      const shared = await a.member.ok('upload_file', a.path('notes/plan'), a.group, '--copies', '1');
      assert.equal(
        { file_name: shared.file_name, version: shared.version, copies: shared.copies },
        { file_name: 'notes∕plan', version: 1, copies: 1 },
      );
      assert.is((await a.member.ok('upload_file', a.path('photos'), a.group, '--copies', '1')).copies, 1);
      a.write({ 'notes/plan': 'two' });
      assert.is((await a.member.ok('upload_file', a.path('notes/plan'), a.group, '--replace')).version, 2);
      a.write({ 'notes/plan': 'three' });
      await expectEverywhere([a, b], { old: 'old', 'notes/plan': 'three', 'photos/cat': 'meow' });
      safety.equal(await a.listed(), ['notes/plan', 'old', 'photos/cat']);
    },
  },
  {
    name: 'a watched file that is outdated is replaced by download_file, or published with --force',
    run: async (scene) => {
      const [a, b] = await scene.join();
      a.write({ fetched: 'one', forced: 'one' });
      await watch(a);
      await b.sync();
      await settle(b);
      b.write({ fetched: 'two', forced: 'two' });
      await settle(b, a);
      const { path, outdated } = await rowOf(a, 'fetched');
      assert.equal([path, outdated], [a.path('fetched'), true]);
      await a.ok('download_file', 'fetched', a.root);
      safety.is(a.read('fetched'), 'two');
      await a.member.fails('ALREADY_DOWNLOADED', 'download_file', a.group, 'fetched', a.member.path('elsewhere'));
      a.write({ forced: 'three' });
      await a.member.fails('DESTINATION_EXISTS', 'download_file', a.group, 'forced', a.root);
      await a.member.fails('VERSION_CONFLICT', 'upload_file', a.path('forced'), a.group, '--replace');
      await a.member.ok('upload_file', a.path('forced'), a.group, '--force');
      a.write({ fetched: 'four' });
      await expectEverywhere([a, b], { fetched: 'four', forced: 'three' });
    },
  },
  {
    name: 'download_file --force keeps an edit that the group never received',
    run: async (scene) => {
      const [a, b] = await scene.pair({ plan: 'one' }, { team: false });
      b.write({ plan: 'not allowed' });
      await b.untilStatus('attention');
      await b.ok('download_file', 'plan', b.root, '--force');
      await expectEverywhere([b, a], { plan: 'one', 'plan.old': 'not allowed' });
    },
  },
  {
    name: 'stop_share by the last holder removes the entry and keeps the file',
    run: async (scene) => {
      const [a] = await scene.join();
      a.write({ kept: 'kept', stopped: 'one' });
      await settle(await a.sync());
      const rows = ['kept', 'stopped'].map((name) => `${name} shared ${a.path(name)}`);
      assert.equal([await sharesOf(a), await sharesOf(a, '--only-here')], [rows, rows]);
      await a.ok('stop_share', 'stopped');
      await expectEverywhere([a], { kept: 'kept', stopped: 'one' });
      safety.equal([await a.listed(), await sharesOf(a)], [['kept'], rows.slice(0, 1)]);
      assert.equal((await a.status()).ignored_paths, [{ path: 'stopped', rule: 'mt stop_share' }]);
      await a.member.fails('NO_SUCH_SHARE', 'stop_share', a.group, 'stopped');
      a.write({ stopped: 'two' });
      await settle(a);
      safety.equal(await a.listed(), ['kept', 'stopped']);
    },
  },
  {
    name: 'status counts the files of folders, and show_shares lists them after a logout',
    run: async (scene) => {
      const [a] = await scene.join({ members: [await scene.member('cy'), scene.bob] });
      a.write({ one: '1', 'sub/two': '2' });
      writeFileSync(a.member.path('single'), '3');
      await a.member.ok('upload_file', 'single', a.group);
      await settle(await a.sync());
      const { shares, only_here } = await a.member.ok('status');
      assert.equal({ shares, only_here }, { shares: 3, only_here: 3 });
      await a.member.ok('logout');
      assert.ok((await sharesOf(a)).includes(`sub∕two not_shared ${a.path('sub/two')}`));
    },
  },
  {
    name: 'relocate serves a file that left a watched directory from its new place',
    run: async (scene) => {
      const [a, b] = await scene.join();
      a.write({ film: 'film' });
      await watch(a);
      const moved = a.member.path(`${a.group}-film`);
      renameSync(a.path('film'), moved);
      await settle(a);
      assert.equal(await sharesOf(a), [`film missing ${a.path('film')}`]);
      await a.ok('relocate', 'film', moved);
      assert.equal(await sharesOf(a), [`film shared ${moved}`]);
      await expectEverywhere([await b.sync()], { film: 'film' });
    },
  },
  {
    name: 'a single share that is moved into a folder belongs to the folder, and stays counted',
    run: async (scene) => {
      const [a, b] = await scene.join();
      const outside = new Folder(a.member, a.group, a.member.path(`${a.group}-outside`));
      outside.write({ plan: 'one' });
      await a.member.ok('upload_file', outside.path('plan'), a.group);
      await expectEverywhere([await a.sync()], { plan: 'one' });
      renameSync(outside.path('plan'), a.path('plan'));
      const isOwn = async () => (await sharesOf(a)).join() === `plan shared ${a.path('plan')}`;
      await until('the folder has it', isOwn, { everyMs: 200 });
      await expectEverywhere([await b.sync(), a], { plan: 'one' });
      const { copies, seeders } = await rowOf(a, 'plan');
      assert.equal({ copies, seeders }, { copies: 2, seeders: 2 });
    },
  },
  {
    name: 'a folder takes over what was shared from its directory before, and leaves ignored files shared',
    run: async (scene) => {
      const [a, b] = await scene.join({ team: false });
      const content = { plan: 'one', 'photos/cat': 'meow', 'sub/flat': 'flat' };
      a.write({ ...content, 'draft.tmp': 'draft' });
      for (const path of ['plan', 'photos', 'sub/flat', 'draft.tmp'])
        await a.member.ok('upload_file', a.path(path), a.group);
      a.write({ plan: 'two' });
      await settle(await a.sync());
      await expectEverywhere([await b.sync()], { ...content, plan: 'two', flat: 'flat' });
      safety.equal(await a.listed(), ['draft.tmp', 'flat', 'photos', 'plan', 'sub/flat']);
      assert.is((await rowOf(a, 'draft.tmp')).copies, 1);
      safety.is((await a.versionsOf('plan')).length, 2);
    },
  },
]);
