// A file leaves a computer only after another daemon has confirmed its copy, and never under a program that writes to
// it.
import {
  closeSync,
  copyFileSync,
  existsSync,
  ftruncateSync,
  linkSync,
  openSync,
  renameSync,
  rmSync,
  writeSync,
} from 'node:fs';
import { makeFile } from '../../harness/files.ts';
import { expectEverywhere, Folder, runSideBySide, type Scene, settle, undated } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

const CONTENT = { 'video/film': 'frames', top: 'text' };
const STAYS = /stays on this computer/;
const noHandles = process.platform === 'linux' ? null : 'only Linux shows open files';

async function alone(scene: Scene, content: Record<string, string>): Promise<[Folder, Folder]> {
  const [a, b] = await scene.join();
  a.write(content);
  await settle(await a.sync());
  return [a, b];
}

/** The folder deselects `video`, and the file keeps its name. */
async function expectToStay(folder: Folder): Promise<void> {
  await folder.ok('sync', '--skip', 'video');
  await folder.untilTrouble('video/film', STAYS);
  safety.is(folder.read('video/film'), 'frames');
}

async function expectToLeave(folder: Folder, path = 'video/film'): Promise<void> {
  await until(`${path} has left`, () => !existsSync(folder.path(path)) && folder.archived().length === 0);
}

async function revisionOf(folder: Folder): Promise<number> {
  return (await folder.ok<{ revision: number }>('wait')).revision;
}

runSideBySide('folder proof', [
  {
    name: 'a file that a program creates in a skipped directory is published and stays, whenever the program writes',
    async run(scene) {
      const [a, b] = await scene.pair({ 'results/old': 'old' });
      await b.ok('sync', '--skip', 'results');
      await expectToLeave(b, 'results');
      b.write({ results: null });
      const handle = openSync(b.path('results/out.csv'), 'w');
      await settle(b, a);
      safety.is(a.read('results/out.csv'), '');
      writeSync(handle, '42\n');
      closeSync(handle);
      await a.untilHas('results/out.csv', '42\n');
      a.write({ 'results/out.csv': '43\n' });
      await settle(a, b);
      safety.equal(b.content(), { 'results/out.csv': '43\n' });
      await b.untilStatus('up_to_date');
    },
  },
  {
    name: 'a deselected file stays until its writer closes it',
    skip: noHandles,
    async run(scene) {
      const [a, b] = await scene.pair(CONTENT);
      const handle = openSync(b.path('video/film'), 'a');
      await b.ok('sync', '--skip', 'video');
      await b.untilTrouble('video/film', /open for writing/);
      writeSync(handle, ' and more');
      closeSync(handle);
      await a.untilHas('video/film', 'frames and more');
    },
  },
  {
    name: 'an equal file elsewhere on this computer is no reason to delete the last copy',
    async run(scene) {
      const [a, b] = await alone(scene, CONTENT);
      copyFileSync(a.path('video/film'), a.path('copy'));
      await settle(a);
      await expectToStay(a);
      a.write({ copy: 'edited' });
      await settle(a);
      await expectEverywhere([await b.sync()], { ...CONTENT, copy: 'edited' });
      await expectEverywhere([a], { top: 'text', copy: 'edited' });
    },
  },
  {
    name: 'a deselected last copy stays although another computer has the same content under another name',
    async run(scene) {
      const [a, b] = await alone(scene, { ...CONTENT, copy: 'frames' });
      await settle(await b.sync('--skip', 'video'));
      await expectToStay(a);
    },
  },
  {
    name: 'a folder that was deleted confirms nothing, and the others see that it is missing',
    async run(scene) {
      const [a, b] = await scene.pair(CONTENT);
      rmSync(b.root, { recursive: true });
      await b.untilStatus('attention');
      await expectToStay(a);
      await a.untilSees(b, 'missing');
      await a.member.fails('NEEDS_ATTENTION', 'wait', a.group, '--for', b.member.name);
      b.write({});
      await expectEverywhere([await b.sync()], CONTENT);
      await expectEverywhere([a], { top: 'text' });
    },
  },
  {
    name: 'a paused folder confirms nothing until it continues',
    async run(scene) {
      const [a, b] = await scene.pair(CONTENT);
      await b.ok('sync', '--pause');
      await expectToStay(a);
      await b.ok('sync', '--resume');
      await expectToLeave(a);
    },
  },
  {
    name: 'a holder that is stopped confirms nothing, and neither does it for a file that was edited meanwhile',
    async run(scene) {
      const [a, b] = await scene.pair(CONTENT, { members: [scene.ann, await scene.member('off')] });
      await b.member.program.kill();
      await expectToStay(a);
      b.write({ 'video/film': 'edited' });
      await b.member.start();
      await settle(b, a);
      safety.equal([a.content(), a.archived()], [{ top: 'text' }, ['frames']]);
    },
  },
  {
    name: 'of two computers that deselect the same files at once, one keeps each',
    async run(scene) {
      const paths = Array.from({ length: 30 }, (_, index) => `video/${index}`);
      const [a, b] = await scene.pair(Object.fromEntries(paths.map((path) => [path, path])));
      await Promise.all([a, b].map((folder) => folder.ok('sync', '--skip', 'video')));
      await settle(a, b);
      safety.equal(
        paths.filter((path) => a.read(path) === null && b.read(path) === null),
        [],
      );
    },
  },
  {
    name: 'a large file leaves the folder and then the archive, and returns whole',
    async run(scene) {
      const [a, b] = await scene.pair({ video: null });
      makeFile(a.path('video/film'), 9 * 2 ** 20, 'film');
      await settle(a, b);
      await a.ok('sync', '--skip', 'video');
      await expectToLeave(a);
      await a.ok('sync', '--all');
      await settle(a);
      safety.ok(a.read('video/film') === b.read('video/film'));
    },
  },
  {
    name: 'a deselected last copy causes no further revisions, and its rename and deletion are published',
    async run(scene) {
      const [a] = await alone(scene, { ...CONTENT, 'video/clip': 'clip' });
      await expectToStay(a);
      a.rename('video/film', 'video/movie');
      a.remove('video/clip');
      const revision = await revisionOf(a);
      safety.equal(await a.listed(), ['top', 'video/movie']);
      safety.equal([await revisionOf(a), a.content()], [revision, { top: 'text', 'video/movie': 'frames' }]);
    },
  },
  {
    name: 'what a program writes to a log that another member has rotated becomes a conflict copy',
    async run(scene) {
      const [a, b] = await scene.pair({ 'run.log': 'line 1\n' });
      const handle = openSync(b.path('run.log'), 'a');
      copyFileSync(a.path('run.log'), a.path('run.log.1'));
      const own = openSync(a.path('run.log'), 'r+');
      ftruncateSync(own);
      closeSync(own);
      await settle(a, b);
      // A change of the limit starts a collection.
      await b.ok('sync', '--archive-limit', '1G');
      await settle(b);
      writeSync(handle, 'line 2\n');
      closeSync(handle);
      await until('ann has the line', () => Object.values(a.content()).includes('line 1\nline 2\n'));
      safety.equal(undated(a.content()), {
        'run.log': '',
        'run.log.1': 'line 1\n',
        'run (bob DATE).log': 'line 1\nline 2\n',
      });
    },
  },
  {
    name: 'an edit under another hard link does not change the archived version',
    async run(scene) {
      const [a, b] = await scene.pair({ plan: 'one' });
      const outside = new Folder(b.member, b.group, `${b.root}-outside`);
      outside.write({});
      linkSync(b.path('plan'), outside.path('plan'));
      a.write({ plan: 'two' });
      await settle(a, b);
      outside.write({ plan: 'private' });
      await a.ok('restore_file', 'plan', '--version', '1');
      await expectEverywhere([b, a], { plan: 'one' });
    },
  },
  {
    name: 'a keeper whose disk is not mounted is no copy',
    async run(scene) {
      const [a, b] = await alone(scene, CONTENT);
      await b.ok('keep', b.root);
      await settle(b);
      renameSync(b.root, `${b.root}-disk`);
      await expectToStay(a);
      renameSync(`${b.root}-disk`, b.root);
      await expectToLeave(a);
    },
  },
]);
