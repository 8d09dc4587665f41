// Paths in a group and the optional group, through the real programs: every command reads them the same way.
import { symlinkSync } from 'node:fs';
import * as assert from 'uvu/assert';
import { type Folder, runSideBySide, type Scene, settle } from '../../harness/folders.ts';
import { describe, parseError } from '../../harness/mt.ts';
import { safety } from '../../harness/safety.ts';

/** Runs `mt` in a directory of the folder, or in an absolute one. */
function typedIn({ world }: Scene, folder: Folder, directory: string) {
  const cwd = directory.startsWith('/') ? directory : folder.path(directory);
  const run = (...words: string[]) => world.mt(folder.member.socket, [...words, '--timeout', '60'], cwd);
  return {
    async ok(...words: string[]) {
      const result = await run(...words);
      assert.is(result.code, 0, `${words.join(' ')}: ${describe(result)}`);
      return result.stdout + result.stderr;
    },
    async fails(code: string, ...words: string[]) {
      const result = await run(...words, '--json');
      const error = parseError(result.stdout);
      assert.is(error?.code, code, `${words.join(' ')}: ${describe(result)}`);
      return `${error!.message} ${error!.suggestion}`;
    },
  };
}

runSideBySide('paths and the optional group', [
  {
    name: 'a path with two readings is refused by every command, and both suggestions work',
    async run(scene) {
      const [a, b] = await scene.pair({ 'plan.txt': 'top 1', 'docs/plan.txt': 'docs 1' });
      a.write({ 'plan.txt': 'top 2', 'docs/plan.txt': 'docs 2' });
      await settle(a, b);
      const docs = typedIn(scene, a, 'docs');
      const { group } = scene;
      for (const words of [
        ...['restore_file', 'remove_file', 'history', 'list_versions', 'lock', 'download_file', 'stop_share'].map(
          (command) => [command, group, 'plan.txt'],
        ),
        ['rewind', group, 'plan.txt', '--to', '1s', '--yes'],
        ['sync', group, '--skip', 'plan.txt'],
        ['ignore', group, '--why', 'plan.txt'],
        ['history', 'plan.txt'],
      ]) {
        assert.match(await docs.fails('INVALID_ARGUMENT', ...words), /Type \.\/plan\.txt .* or \/plan\.txt /);
      }
      assert.match(await docs.ok('restore_file', group, './plan.txt'), 'Restored docs/plan.txt');
      await a.untilHas('docs/plan.txt', 'docs 1');
      safety.is(a.read('plan.txt'), 'top 2');
      assert.match(await docs.ok('restore_file', group, '/plan.txt'), 'Restored plan.txt');
      await a.untilHas('plan.txt', 'top 1');
    },
  },
  {
    name: 'a deleted file is a second reading only for commands about the past',
    async run(scene) {
      const [a, b] = await scene.pair({ 'plan.txt': 'top', 'docs/plan.txt': 'docs', 'docs/old/x': 'x', 'docs/y': 'y' });
      a.remove('docs/plan.txt');
      a.remove('docs/old');
      await settle(a, b);
      const docs = typedIn(scene, a, 'docs');
      await docs.fails('INVALID_ARGUMENT', 'restore_file', 'plan.txt');
      assert.match(await docs.ok('lock', 'plan.txt'), 'locked plan.txt');
      assert.match(await docs.ok('restore_file', 'old'), 'docs/old/');
      await a.untilHas('docs/old/x', 'x');
    },
  },
  {
    name: 'every spelling names the same entry, also one that is not on this disk',
    async run(scene) {
      const [a, b] = await scene.pair({ 'docs/café.txt': 'x', 'docs/big/raw': 'y', 'src/main.c': 'z' });
      await b.ok('sync', '--skip', 'docs/big');
      await b.untilHas('docs/big/raw', null);
      symlinkSync(b.root, `${b.root}-link`);
      const docs = typedIn(scene, b, `${b.root}-link/docs`);
      for (const typed of [
        'cafe\u0301.txt',
        '../src/../docs/café.txt',
        'docs∕café.txt',
        `file://${b.path('docs/caf%C3%A9.txt')}`,
      ]) {
        assert.match(await docs.ok('list_versions', typed), 'versions of docs/café.txt');
      }
      assert.match(await docs.ok('list_seeders', 'big/raw'), 'docs/big/raw');
      assert.match(await docs.ok('lock', 'src/main.c'), 'locked src/main.c');
      assert.match(await docs.fails('INVALID_NAME', 'lock', 'src\\main.c'), 'slashes: src/main.c');
      assert.match(await docs.fails('INVALID_ARGUMENT', 'lock', a.member.path('outside')), 'is not in a folder');
    },
  },
  {
    name: 'the group may be left out inside its folder, but not to destroy anything',
    async run(scene) {
      const { group, ann } = scene;
      await ann.ok('create_group', `${group}-other`);
      const [a] = await scene.pair({ 'plan.md': 'x', [`${group}-other`]: 'named like a group', 'build/o': 'o' });
      const inside = typedIn(scene, a, 'build');
      const outside = typedIn(scene, a, ann.dir);
      assert.match(await inside.ok('wait'), `${group} is up to date`);
      assert.match(await inside.ok('history'), 'published');
      assert.match(await inside.ok('history', 'plan.md'), /^(.* plan\.md\n)+$/);
      assert.match(await inside.ok('snapshot', 'first'), `first of ${group}`);
      assert.match(await inside.ok('scrub', 'o'), 'build/o is undamaged');
      assert.match(await inside.ok('download_file', 'plan.md', ann.path(`${group}.md`), '--force'), 'Fetched');
      assert.not.match(await inside.ok('history', `${group}-other`), 'published', 'a group comes before a path');
      await inside.fails('NO_SUCH_GROUP', 'history', 'typo');
      assert.match(await inside.fails('NO_SUCH_GROUP', 'ignore', 'node_modules'), `mt ignore ${group} node_modules`);
      assert.match(
        await inside.fails('NO_SUCH_SHARE', 'ignore', 'node_modules', '*.o', '--local'),
        `Did you mean: mt ignore ${group} node_modules '*.o' --local`,
      );
      assert.match(await inside.fails('USAGE', 'snapshot', group), '<name>');
      for (const words of [
        ['leave_group'],
        ['remove_member', 'bob'],
        ['remove_file', 'plan.md'],
        ['remove_snapshot', 'first'],
      ]) {
        await inside.fails('USAGE', ...words);
      }
      assert.match(await outside.fails('USAGE', 'wait'), 'or run the command inside');
      assert.match(await outside.ok('lock', a.path('plan.md')), 'locked plan.md');
    },
  },
  {
    name: "a user's only group may be left out anywhere",
    async run(scene) {
      const solo = await scene.member('solo');
      assert.match((await solo.fails('USAGE', 'list_files')).suggestion!, 'not in any group');
      await solo.ok('create_group', scene.group);
      await solo.ok('upload_file', solo.file('a.txt', 5).path, scene.group);
      safety.is((await solo.ok<{ files: unknown[] }>('list_files')).files.length, 1);
      assert.is((await solo.ok<{ events: unknown[] }>('history', 'a.txt')).events.length, 1);
      assert.is((await solo.ok('invite')).group_id, null);
    },
  },
]);
