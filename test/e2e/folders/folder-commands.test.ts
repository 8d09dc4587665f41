// What people type about a folder, through the real programs: the first sync, ignore rules, history and times.
import { writeFileSync } from 'node:fs';
import * as assert from 'uvu/assert';
import { RunningMt } from '../../cli/run-mt.ts';
import { Folder, runSideBySide, settle } from '../../harness/folders.ts';
import { describe } from '../../harness/mt.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

async function typed(folder: Folder, command: string, ...words: string[]): Promise<{ stdout: string; stderr: string }> {
  const result = await folder.member.mt(command, folder.group, ...words, '--timeout', '60');
  assert.is(result.code, 0, describe(result));
  return result;
}

runSideBySide('folder commands', [
  {
    name: 'the first sync says what goes to whom, and asks only at a terminal',
    async run(scene) {
      const [a, b] = await scene.join();
      a.write({ 'a.txt': '12345', 'docs/b.txt': '678', 'draft.tmp': 'ignored', '.git/config': 'x', 'out/c': 'x' });
      await a.ok('ignore', 'out/');
      const answering = async (answer: string) => {
        const mt = new RunningMt(['sync', scene.group, a.root, '--quiet'], {
          socket: a.member.socket,
          terminal: true,
          env: scene.world.env,
        });
        await mt.shows('Sync it? (y/n)');
        assert.match(mt.stdout, `publishes 2 files (8 B) to 1 other person in ${scene.group}`);
        mt.type(answer);
        return (await mt.done).exit;
      };
      assert.is(await answering('\r'), 130);
      await a.member.fails('NO_SUCH_SHARE', 'sync', scene.group);
      assert.is(await answering('y\r'), 0);
      assert.is((await typed(a, 'sync', a.root)).stderr, '', 'only the first time');
      b.write({ 'own.txt': 'x' });
      assert.match((await typed(b, 'sync', b.root)).stderr, /^Warning: Syncing .* publishes 1 file/);
      await settle(a, b);
      safety.equal(await b.listed(), ['a.txt', 'docs/b.txt', 'own.txt']);
      await b.ok('unsync', '--yes');
      assert.is((await typed(b, 'sync', b.root, '--yes')).stderr, '');
    },
  },
  {
    name: 'an ignore rule applies however its path was typed, or a warning says why not',
    async run(scene) {
      const [a] = await scene.join();
      assert.match((await typed(a, 'ignore', '~/Team/private')).stderr, 'no folder of the group is there');
      await a.sync('--pause');
      a.write({ 'private [1]/x': '', 'p/keys/x': '', 'pem/k.pem': '', 'sub/deep/x': '', 'q/.env': '', a: '', b: '' });
      assert.match((await typed(a, 'ignore', a.path('private [1]'))).stdout, '/private \\[1\\] (matches 2 paths)');
      assert.is((await typed(a, 'ignore', 'p\\keys', 'pem\\*.pem', 'q\\.env')).stderr, '');
      const fromSub = await scene.world.mt(a.member.socket, ['ignore', 'deep/x'], a.path('sub'));
      assert.match(fromSub.stdout, '/sub/deep/x (matches 1 path)');
      assert.match((await typed(a, 'ignore', 'a,b')).stderr, /matches nothing now\. A comma/);
      const longest = 'x'.repeat(256);
      await a.ok('ignore', longest);
      await a.ok('sync', '--resume');
      await a.ok('wait');
      safety.equal(await a.listed(), ['a', 'b']);
      await a.ok('ignore', '--remove', a.path('private [1]'), longest, '~/Team/private', '--yes');
      await a.ok('wait');
      safety.equal(await a.listed(), ['a', 'b', 'private [1]/x']);
    },
  },
  {
    name: 'history takes a directory, names a mistyped path, and hides fetches; text has real slashes',
    async run(scene) {
      const [a, b] = await scene.pair({ 'docs/plan.txt': '1', 'docs2/other.txt': '2' });
      for (const path of ['docs/', 'docs'])
        assert.match((await typed(a, 'history', path)).stdout, /^.* published docs\/plan\.txt\n$/);
      assert.match((await typed(a, 'history', 'docs', '--fetches')).stdout, 'bob fetched docs/plan.txt');
      assert.is((await a.ok<{ events: unknown[] }>('history', 'docs/')).events.length, 2);
      assert.match(
        (await typed(a, 'history', 'docs/plna.txt')).stderr,
        /no file or directory docs\/plna\.txt.* docs\/plan\.txt\n/,
      );
      assert.match((await typed(b, 'list_files')).stdout, /^docs\/plan\.txt /m);
      const refused = await b.member.mt('list_versions', scene.group, 'docs/none');
      assert.match(refused.stderr, 'docs/none');
      assert.not.match((await b.member.mt('show_shares')).stdout, 'plan.txt');
    },
  },
  {
    name: "an age counts by the trackers' clock, and a snapshot's name comes before a time",
    async run(scene) {
      const slow = scene.ann.path('slow-clock.cjs');
      writeFileSync(slow, 'const now = Date.now; Date.now = () => now() - 3_600_000;');
      const [a] = await scene.join();
      const late = scene.world.daemon(`late-${scene.group}`);
      // The daemon takes its environment as it is spawned, before another case can start a program.
      scene.world.env.NODE_OPTIONS = `--require=${slow}`;
      const started = late.start();
      scene.world.env.NODE_OPTIONS = undefined;
      await scene.admit(a.member, await (await started).enter());
      a.write({ 'a.txt': '1' });
      await settle(await a.sync());
      const words = ['rewind', scene.group, '--to', '0s', '--dry-run', '--json'];
      const { stdout } = await scene.world.mt(late.socket, words, late.dir, { NODE_OPTIONS: `--require=${slow}` });
      assert.is(JSON.parse(stdout).removed, 0, stdout);

      const member = new Folder(late, scene.group);
      assert.match(
        (await typed(member, 'rewind', '--to', '0seconds', '--dry-run')).stdout,
        / to \d{4}-[\d-]+ [\d:]{8} \(r\d+\)/,
      );
      const early = await late.fails('INVALID_ARGUMENT', 'rewind', scene.group, '--to', 'yesterday');
      assert.match(early.message, /^\d{4}-[\d-]+ [\d:]{8} is before/);
      await a.ok('snapshot', 'yesterday');
      assert.match((await typed(member, 'rewind', '--to', 'yesterday', '--dry-run')).stdout, 'the snapshot yesterday');
      assert.match(
        (await late.fails('NO_SUCH_SNAPSHOT', 'rewind', scene.group, '--to', 'monday')).suggestion!,
        '1h30m',
      );
    },
  },
  {
    name: 'a download inside the folder goes to its place, and changes nothing else of the selection',
    async run(scene) {
      const content = { 'Data/x': 'x', 'Data/y': 'y', 'Data/sub/z': 'z', 'docs/a': 'a' };
      const [a, b] = await scene.join();
      a.write(content);
      await settle(await a.sync(), await b.sync('--skip', 'Data'));
      const get = (cwd: string, ...words: string[]) =>
        scene.world.mt(b.member.socket, ['download_file', ...words, '--json'], b.path(cwd));
      const fetched = await get('', scene.group, 'Data/x');
      assert.is(JSON.parse(fetched.stdout).destination, b.path('Data/x'), describe(fetched));
      safety.equal(b.content(), { 'Data/x': 'x', 'docs/a': 'a' });
      assert.is(JSON.parse((await get('Data', 'sub')).stdout).files, 1);
      assert.is((await get('docs', 'Data/x')).code, 10);
      assert.is((await get('', 'Data/none')).code, 2);
      a.write({ 'Data/x': 'newer', 'Data/new': 'n', later: 'l' });
      await settle(a, b);
      safety.equal(b.content(), { 'Data/sub/z': 'z', 'Data/x': 'newer', 'docs/a': 'a', later: 'l' });
      safety.equal(await a.listed(), ['Data/new', 'Data/sub/z', 'Data/x', 'Data/y', 'docs/a', 'later']);
      assert.match((await typed(b, 'sync')).stdout, 'everything except Data; also Data/x, Data/sub');
      await b.ok('sync', '--pause');
      assert.is((await get('', 'Data/y')).code, 9);
    },
  },
  {
    name: 'an archive limit says what it will delete, and none means no limit',
    async run(scene) {
      const beganMs = Date.now();
      const [a, b] = await scene.pair({ 'a.txt': 'a first version, of more than twenty bytes' });
      const { undo_since, undo_limited } = await b.status();
      assert.equal(
        { isAfterStart: undo_since! >= beganMs, isPast: undo_since! <= Date.now(), undo_limited },
        { isAfterStart: true, isPast: true, undo_limited: false },
      );
      a.write({ 'a.txt': 'second' });
      await settle(a, b);
      const mt = new RunningMt(['sync', scene.group, '--archive-limit', '20'], {
        socket: b.member.socket,
        terminal: true,
      });
      await mt.shows('Set this limit?');
      assert.match(mt.stdout, /deletes 1 earlier version .*\(42 B\)[\s\S]*write 20G/);
      mt.type('n\r');
      assert.is((await mt.done).exit, 130);
      for (const limit of ['none', '5G', 'default'])
        assert.is((await typed(b, 'sync', '--archive-limit', limit)).stderr, '');
      const refused = await b.member.mt('sync', b.group, '--archive-limit', '0');
      safety.is(refused.code, 9);
      assert.match(refused.stderr, /\(42 B\).* for good[\s\S]*--yes/);
      await b.ok('sync', '--archive-limit', '0', '--yes');
      await until('undo reaches less far', async () => (await b.status()).undo_limited, { everyMs: 200 });
      assert.ok((await b.status()).undo_since! > undo_since!);
    },
  },
  {
    name: 'history lists an edit after the rewind that preceded it',
    async run(scene) {
      const files = (text: string) => Object.fromEntries(['a', 'b', 'c', 'd'].map((name) => [name, text + name]));
      const [a, b] = await scene.pair({ ...files('1'), e: '1' });
      await a.ok('snapshot', 'start');
      a.write(files('22'));
      await settle(a, b);
      await a.ok('rewind', '--to', 'start', '--yes');
      await settle(a);
      a.write({ e: '333' });
      await settle(a);
      assert.match(
        (await typed(a, 'history')).stdout,
        /replaced 4 files.*\n.* restored 4 files.*\n.* replaced e .*\n$/,
      );
    },
  },
]);
