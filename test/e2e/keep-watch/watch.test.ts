// A watched directory: what appears in it and stops changing is shared, over kill -9, logout and the loss of the
// directory.
import { appendFileSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { inLab } from '../../harness/lab.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const test = suite('watch');

interface Watching {
  path: string;
  group_id: string;
  shared: number;
  waiting: number;
  failed: { file: string; code: string; message: string }[];
  problem: string | null;
}
const watches = async (who: Daemon) => (await who.ok<{ watches: Watching[] }>('watch')).watches;
const namesIn = async (who: Daemon) =>
  (await who.ok<{ files: { file_name: string }[] }>('list_files', 'lab')).files.map(({ file_name }) => file_name);
const shows = (who: Daemon, ...names: string[]) =>
  until(`the group has ${names}`, async () => (await namesIn(who)).join() === names.sort().join(), { everyMs: 100 });

test(
  'new files are shared once they are complete, and nothing else is',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    writeFileSync(bob.path('taken'), "bob's");
    await bob.ok('upload_file', 'taken', 'lab');
    const at = (name: string) => alice.path('out', name);
    mkdirSync(alice.path('out'));
    assert.equal(await watches(alice), []);
    await alice.fails('PATH_NOT_FOUND', 'watch', 'nowhere', 'lab');
    await alice.fails('NO_SUCH_GROUP', 'watch', 'out', 'lob');
    await alice.fails('USAGE', 'watch', 'out');
    writeFileSync(alice.path('plain'), '');
    await alice.fails('INVALID_ARGUMENT', 'watch', 'plain', 'lab');
    await alice.fails('NO_SUCH_SHARE', 'unwatch', 'out');

    writeFileSync(at('first'), 'there before');
    for (const name of ['.hidden', 'movie.part', 'text~', 'page.crdownload', '#edited#']) writeFileSync(at(name), 'x');
    mkdirSync(at('sub'));
    writeFileSync(at('sub/inner'), 'x');
    symlinkSync('/etc/hostname', at('link'));
    writeFileSync(at('taken'), "alice's");
    const watch = await alice.ok('watch', 'out', 'lab', '--no-subdirectories');
    assert.equal(watch, { path: alice.path('out'), group_id: 'lab', new_watch: true, subdirectories: null });
    assert.is((await alice.ok('watch', 'out/', 'lab', '--no-subdirectories')).new_watch, false);

    // One that grows is waited for.
    const growing = setInterval(() => appendFileSync(at('growing'), 'more'), 50);
    await shows(bob, 'first', 'taken');
    clearInterval(growing);
    renameSync(at('movie.part'), at('movie'));
    await shows(bob, 'first', 'taken', 'growing', 'movie');
    // The group may know a moment before the daemon has its answer.
    const settled = async () => (await watches(alice)).find(({ waiting }) => waiting === 0);
    const watching = await until('nothing waits', settled);
    assert.equal({ shared: watching.shared, problem: watching.problem }, { shared: 3, problem: null });
    assert.equal(
      watching.failed.map(({ file, code }) => [file, code]),
      [['taken', 'FILE_EXISTS']],
    );
    assert.match(
      (await alice.mt('watch')).stdout,
      /lab +3 +0 +1 .*out\n.*out: without its subdirectories\ntaken: The group has a different file/,
    );

    // Killed, and logged out and in: it goes on, and also tells of the name again.
    await alice.program.kill();
    await alice.start();
    writeFileSync(at('after a restart'), '1');
    await alice.ok('logout');
    await alice.fails('NOT_LOGGED_IN', 'watch');
    writeFileSync(at('meanwhile'), '2');
    await alice.ok('login', 'alice', 'pw-alice');
    await shows(bob, 'first', 'taken', 'growing', 'movie', 'after a restart', 'meanwhile');

    // Gone, and there again.
    renameSync(alice.path('out'), alice.path('away'));
    const isLost = async () => (await watches(alice))[0]!.problem === 'this directory does not exist';
    await until('its loss is noticed', isLost, { everyMs: 100 });
    renameSync(alice.path('away'), alice.path('out'));
    rmSync(at('taken'));
    await until('it is watched again', async () => (await watches(alice))[0]!.shared === 5, { everyMs: 100 });
    assert.equal((await watches(alice))[0]!.failed, []);

    assert.equal(await alice.ok('unwatch', 'out'), { path: alice.path('out'), group_ids: ['lab'] });
    assert.equal(await watches(alice), []);
    assert.is((await namesIn(bob)).length, 6, 'what was shared stays shared');
  }),
);

test(
  'a watch shares subdirectories once they are enabled, except those that are already shared',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    const at = (path: string) => alice.path('out', path);
    for (const path of ['notes/old', 'photos', 'own', '.git', 'kept/.mt-kept'])
      mkdirSync(at(path), { recursive: true });
    const files = [
      'top',
      'notes/plan',
      'notes/old/draft',
      'photos/cat',
      'own/list',
      '.git/config',
      'kept/film',
      'notes/a∕b',
    ];
    for (const path of files) writeFileSync(at(path), path);
    symlinkSync(alice.path('run'), at('link'));
    writeFileSync(alice.path('run', 'private'), 'x');
    await alice.ok('upload_file', 'out/photos', 'lab');
    await alice.ok('watch', 'out/own', 'lab');
    await alice.ok('watch', 'out', 'lab', '--no-subdirectories');
    await shows(bob, 'photos', 'list', 'top');
    const said = await alice.mt('watch', 'out', 'lab');
    assert.match(said.stdout, /^Already watching .*out and its 3 subdirectories for lab/);
    const all = ['photos', 'list', 'top', 'notes∕plan', 'notes∕old∕draft'];
    await shows(bob, ...all);
    const [, { failed }] = (await watches(alice)) as [Watching, Watching];
    assert.equal(
      failed.map(({ file, code }) => [file, code]),
      [['notes/a∕b', 'INVALID_NAME']],
    );
    assert.is((await alice.ok('watch', 'out/notes', 'lab')).path, alice.path('out'), 'it is watched with that');

    writeFileSync(at('notes/plan'), 'edited');
    const edited = await alice.ok('upload_file', 'out/notes/plan', 'lab', '--replace');
    assert.equal([edited.file_name, edited.version], ['notes∕plan', 2], 'it is known by its path there');

    await bob.ok('download_file', 'lab', 'notes/old/draft', '.');
    safety.is(readFileSync(bob.path('draft'), 'utf8'), 'notes/old/draft');
    for (const name of ['notes/other', '../top']) await bob.fails('INVALID_NAME', 'download_file', 'lab', name, '.');

    // What was removed as a whole does not come back in parts, and a directory that is new is shared.
    await alice.ok('remove_file', 'lab', 'photos');
    mkdirSync(at('new/deep'), { recursive: true });
    writeFileSync(at('new/deep/file'), 'x');
    await shows(bob, ...all.slice(1), 'new∕deep∕file');
  }),
);

test.run();
