// Colleagues on the same computer who may write where we share and fetch: nothing private leaves by their links, and
// nothing lands where they lead. They race real programs.
import { chmodSync, existsSync, mkdirSync, readdirSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import { DEBOUNCE_MS } from '../../../daemon/folder/engine/base/debounce.ts';
import { Colleague } from '../../harness/colleague.ts';
import { inLab } from '../../harness/lab.ts';
import { safety } from '../../harness/safety.ts';
import { makeTree, pictureOf } from '../../harness/trees.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const test = suite('colleagues');
const SECRET = 12_345;

interface Listed {
  file_name: string;
  size: number;
}
const filesOf = async (who: Daemon) => (await who.ok<{ files: Listed[] }>('list_files', 'lab')).files;
interface Watching {
  problem: string | null;
}
const watchOf = async (who: Daemon) => (await who.ok<{ watches: Watching[] }>('watch')).watches[0];

/** A home with things that nobody else may read. */
function homeOf(who: Daemon): string {
  const home = who.path('home');
  makeTree(home, { secret: SECRET, '.profile': 'mine', 'sub/f1': 'mine' });
  for (const name of ['secret', '.profile']) chmodSync(join(home, name), 0o600);
  return home;
}

test(
  'a watched directory, or a file in it, that a colleague replaces: nothing private is ever shared',
  inLab(['alice'], async ({ alice }) => {
    const colleague = new Colleague();
    try {
      const home = homeOf(alice);
      const out = join(colleague.place, 'out');
      mkdirSync(out);
      chmodSync(out, 0o777);
      writeFileSync(join(out, 'first'), 'for all');
      await alice.ok('watch', out, 'lab');
      await until('the first is shared', async () => (await filesOf(alice)).length === 1);

      const noticed = async () => {
        const files = await filesOf(alice);
        safety.equal(
          files.map(({ file_name }) => file_name),
          ['first'],
        );
        return /Something else has taken the place of/.test((await watchOf(alice))?.problem ?? '');
      };
      await colleague.does('swap(args[0], args[1])', out, home);
      await until('the link is noticed', noticed, { everyMs: 100 });
      // A directory of hers that lies there too needs no link.
      const notes = join(colleague.place, 'notes');
      makeTree(notes, { secret: SECRET });
      chmodSync(notes, 0o700);
      await colleague.does('fs.unlinkSync(args[0]); fs.renameSync(args[1], args[0])', out, notes);
      await alice.program.stop();
      await alice.start();
      await until('the other directory is noticed', noticed, { everyMs: 100 });
      renameSync(out, notes);
      await colleague.does('fs.renameSync(aside(args[0]), args[0])', out);

      const names = Array.from({ length: 12 }, (_, i) => `f${i}`);
      // A swap changes the ctime, which restarts the debounce. So the swaps come in bursts, about when the files are
      // read.
      const stop = await colleague.keepsDoing(
        `Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
        if (Date.now() < globalThis.burstAtMs) continue;
        for (let count = 0; count < 20; count++)
          for (const path of args.slice(1)) { if (tryTo(() => swap(path, args[0]))) putBack(path); }
        globalThis.burstAtMs = Date.now() + ${DEBOUNCE_MS - 200} + Math.random() * 400;`,
        join(home, 'secret'),
        ...names.map((name) => join(out, name)),
      );
      for (const name of names) writeFileSync(join(out, name), 'for all');
      // Files that keep changing are not read, so a quiet one shows that the folder has scanned them.
      writeFileSync(join(out, 'quiet'), 'for all');
      const isScanned = async () => (await filesOf(alice)).some(({ file_name }) => file_name === 'quiet');
      await until('the quiet file is shared', isScanned, { everyMs: 100 });
      await stop();
      const all = async () => (await filesOf(alice)).length === names.length + 2;
      await until('all are shared', all, { everyMs: 200, timeoutMs: 60_000 });
      safety.equal([...new Set((await filesOf(alice)).map(({ size }) => size))], [7]);
    } finally {
      colleague.close();
    }
  }),
);

test(
  'if another local user redirects a destination, nothing is written there, and the download can resume',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    const colleague = new Colleague();
    try {
      const home = homeOf(bob);
      const before = pictureOf(home);
      const { mode } = statSync(home);
      const unharmed = () => safety.equal([pictureOf(home), statSync(home).mode], [before, mode]);
      const files = Object.fromEntries(Array.from({ length: 2_000 }, (_, i) => [`sub/f${i}`, 'theirs']));
      makeTree(alice.path('tree'), { '.bash_profile': 'theirs', ...files });
      await alice.ok('upload_file', 'tree', 'lab');
      const into = join(colleague.place, 'in');
      mkdirSync(into);
      chmodSync(into, 0o777);

      // A hidden directory is unpacked there first.
      const stop = await colleague.keepsDoing(
        `for (const name of fs.readdirSync(args[0])) {
          if (/^.mt-[0-9]/.test(name)) tryTo(() => swap(args[0] + '/' + name, args[1]));
        }`,
        into,
        home,
      );
      await bob.fails('DESTINATION_EXISTS', 'download_file', 'lab', 'tree', into);
      await stop();
      unharmed();
      const [link] = readdirSync(into).filter((name) => name.startsWith('.mt-'));
      await colleague.does('fs.unlinkSync(args[0])', join(into, link!));
      await bob.ok('resume_download', 'lab', 'tree');
      await until('it is there', () => existsSync(join(into, 'tree')));
      safety.equal(pictureOf(join(into, 'tree')), pictureOf(alice.path('tree')));

      // The daemon returns, and its directory leads elsewhere.
      await alice.ok('upload_file', alice.file('.bash_profile', 400_000).path, 'lab');
      await bob.ok('limits', '--down', '100K');
      await bob.ok('download_file', 'lab', '.bash_profile', into, '--detach');
      await bob.program.kill();
      await colleague.does('swap(args[0], args[1])', into, home);
      await bob.start();
      const states = async () => (await bob.ok<{ downloads: { state: string }[] }>('show_downloads')).downloads;
      await until('it waits', async () => (await states()).some(({ state }) => state === 'paused'), { everyMs: 100 });
      unharmed();
      await colleague.does('putBack(args[0])', into);
      await bob.ok('limits', '--down', '0');
      await bob.ok('resume_download', 'lab', '.bash_profile');
      await until('it is whole', () => existsSync(join(into, '.bash_profile')));
      unharmed();
    } finally {
      colleague.close();
    }
  }),
);

test.run();
