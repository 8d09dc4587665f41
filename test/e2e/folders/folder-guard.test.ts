// The guard with real programs: it holds a mass change until the user confirms or undoes it.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { ARCHIVE, type Content, expectEverywhere, type Folder, runSideBySide, settle } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';

function files(from: number, to: number, text = 'text', directory = 'docs'): Content {
  const numbers = Array.from({ length: to - from }, (_, index) => from + index);
  return Object.fromEntries(numbers.map((number) => [`${directory}/${number}.txt`, `${text} ${number}`]));
}

function encrypt(folder: Folder, content: Content): void {
  for (const path of Object.keys(content)) {
    folder.write({ [path]: `encrypted ${path}` });
    folder.rename(path, `${path}.locked`);
  }
}

/** `mt wait` fails once the folder has come to rest. @returns the deleted, overwritten, added and published files. */
async function heldIn(folder: Folder): Promise<Record<string, number>> {
  await folder.member.fails('NEEDS_ATTENTION', 'wait', folder.group);
  const { status, held } = await folder.status();
  safety.is(status, 'held');
  const { deleted, overwritten, added, published } = held!;
  return { deleted, overwritten, added, published };
}

runSideBySide('the guard', [
  {
    name: 'a mass deletion is held across a restart while changes arrive, until it is confirmed; history has it in one line',
    async run(scene) {
      const cat = await scene.member('cat');
      const content = { ...files(0, 110), plan: 'one' };
      const [a, b] = await scene.pair(content, { members: [cat, scene.bob] });
      a.remove('docs');
      // A new file that is quiet before the deletion is would be published before the hold begins.
      await a.untilStatus('held');
      a.write({ note: 'new' });
      safety.equal(await heldIn(a), { deleted: 110, overwritten: 0, added: 1, published: 0 });
      await cat.program.kill();
      await cat.start();
      b.write({ plan: 'two', 'docs/late': 'late' });
      await a.untilHas('plan', 'two');
      await a.untilHas('docs/late', 'late');
      safety.equal(await heldIn(a), { deleted: 110, overwritten: 0, added: 1, published: 0 });
      await cat.fails('NEEDS_ATTENTION', 'unkeep', a.group);
      safety.is((await b.listed()).length, 112);
      await a.ok('sync', '--confirm');
      await expectEverywhere([a, b], { 'docs/late': 'late', note: 'new', plan: 'two' });

      b.rename('plan', 'agenda');
      await settle(b);
      const { stdout } = await b.member.mt('history', b.group);
      assert.match(stdout, new RegExp(`${cat.name} removed 110 files in docs/ +\\[before: r\\d+\\]\n`));
      assert.match(stdout, /bob renamed plan to agenda\n/);
      const removed = await b.ok<{ files: { removed_by: string }[] }>('list_files', '--removed');
      safety.equal([...new Set(removed.files.map(({ removed_by }) => removed_by))], [cat.name]);
      assert.match((await b.member.mt('list_files', b.group, '--removed')).stdout, new RegExp(` ${cat.name} +\\d{4}-`));
    },
  },
  {
    name: 'files that are overwritten and renamed reach nobody, and --undo archives them',
    async run(scene) {
      const content = { ...files(0, 110), ...files(0, 2, 'other', 'moved'), plan: 'one' };
      const [a, b] = await scene.pair(content);
      encrypt(a, files(0, 110));
      a.rename('moved', 'elsewhere');
      a.write({ plan: 'encrypted plan', 'elsewhere/0.txt': 'encrypted in a renamed directory' });
      await heldIn(a);
      assert.match(
        (await a.member.mt('sync', a.group, '--undo')).stdout,
        /112 edited or new files.*\n(.*\n)? {2}plan\n/,
      );
      await a.ok('wait');
      safety.is((await a.ok<{ archived: unknown[] }>('sync')).archived.length, 112, 'they are listed at once');
      await expectEverywhere([a, b], content);
      safety.equal(await b.listed('--removed'), []);
      safety.is((await b.versionsOf('plan')).length, 1);
      const archive = a.path(join(ARCHIVE, a.group));
      const names = readdirSync(archive).filter((name) => !name.startsWith('.'));
      safety.is(names.filter((name) => readFileSync(join(archive, name), 'utf8').startsWith('encrypted')).length, 112);
    },
  },
  {
    name: 'one confirmation publishes files that are overwritten and renamed',
    async run(scene) {
      const [a, b] = await scene.pair(files(0, 110));
      encrypt(a, files(0, 110));
      await heldIn(a);
      await a.ok('sync', '--confirm');
      const paths = Object.keys(files(0, 110));
      await expectEverywhere([a, b], Object.fromEntries(paths.map((path) => [`${path}.locked`, `encrypted ${path}`])));
    },
  },
  {
    name: 'a slow change adds up against the size that the folder had, and putting the files back ends the hold',
    async run(scene) {
      const [a, b] = await scene.pair(files(0, 330));
      for (const part of [files(0, 60), files(60, 109)]) {
        for (const path of Object.keys(part)) a.remove(path);
        await a.ok('wait');
      }
      a.write(files(109, 110, 'changed'));
      safety.equal(await heldIn(a), { deleted: 0, overwritten: 1, added: 0, published: 109 });
      a.write(files(109, 110));
      await expectEverywhere([a, b], files(109, 330));
    },
  },
  {
    name: 'renames do not count, and neither does anything while the guard is off',
    async run(scene) {
      const [a, b] = await scene.pair(files(0, 110));
      a.rename('docs', 'papers');
      await settle(a);
      a.write({ docs: null });
      for (const path of Object.keys(files(0, 110))) a.rename(path.replace('docs', 'papers'), path);
      await settle(a);
      await a.ok('sync', '--guard', 'off');
      a.write(files(0, 110, 'changed'));
      await expectEverywhere([a, b], { ...files(0, 110, 'changed'), papers: null });
    },
  },
  {
    name: 'outside a team group it is off until it is turned on, and turning it off publishes',
    async run(scene) {
      const [a, b] = await scene.pair(files(0, 100), { team: false });
      safety.is((await a.status()).guard, false);
      await a.sync('--guard', 'on');
      a.write(files(0, 100, 'changed'));
      safety.equal(await heldIn(a), { deleted: 0, overwritten: 100, added: 0, published: 0 });
      await a.ok('sync', '--guard', 'off');
      await expectEverywhere([a, b], files(0, 100, 'changed'));
    },
  },
]);
