// Files of a watched directory that get other names: the old one leaves the group after the new one has come, and
// nothing else does.
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { sha1Of } from '../../harness/files.ts';
import { inLab } from '../../harness/lab.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const test = suite('watched renames');

async function listing(who: Daemon): Promise<string[]> {
  const { files } = await who.ok<{ files: { file_name: string; version: number }[] }>('list_files', 'lab');
  return files.map(({ file_name, version }) => `${file_name} ${version}`);
}
const listed = (who: Daemon, ...rows: string[]) =>
  until(`the group has ${rows}`, async () => (await listing(who)).join() === rows.join(), { everyMs: 50 }).catch(
    async () => assert.equal(await listing(who), rows),
  );

/** Bob watches a directory with these files, each with its name as content. */
async function watching(bob: Daemon, ...names: string[]): Promise<(name: string) => string> {
  const at = (name: string) => bob.path('out', name);
  mkdirSync(bob.path('out'));
  for (const name of names) writeFileSync(at(name), name);
  await bob.ok('watch', 'out', 'lab');
  await listed(bob, ...names.map((name) => `${name} 1`));
  return at;
}

test(
  "a rename in a watch moves the entry; a deletion, copy, swap or editor's save removes none",
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    const at = await watching(bob, 'copied', 'deleted', 'left', 'old', 'right', 'text');
    copyFileSync(at('copied'), at('copy'));
    await listed(alice, 'copied 1', 'copy 1', 'deleted 1', 'left 1', 'old 1', 'right 1', 'text 1');
    rmSync(at('copied'));
    rmSync(at('deleted'));
    renameSync(at('left'), at('.aside'));
    renameSync(at('right'), at('left'));
    renameSync(at('.aside'), at('right'));
    renameSync(at('text'), at('text.bak'));
    // It is not shared yet when the old text has its new name.
    const editing = setInterval(() => appendFileSync(at('text'), 'edited'), 50);
    const others = ['copied 1', 'copy 1', 'deleted 1', 'left 2', 'old 1', 'right 2', 'text 1', 'text.bak 1'];
    await listed(alice, ...others).finally(() => clearInterval(editing));
    others[6] = 'text 2';
    await listed(alice, ...others);
    // Old names go one after the other: when this one has gone, any other would have, too.
    renameSync(at('old'), at('new'));
    const after = others.map((row) => row.replace('old', 'new')).sort();
    await listed(alice, ...after);

    // The rename is a move, so the file keeps its history and nothing counts as removed.
    await alice.fails('NO_SUCH_FILE', 'restore_file', 'lab', 'old');
    await alice.ok('download_file', 'lab', 'new');
    safety.is(readFileSync(alice.path('new'), 'utf8'), 'old');
    renameSync(at('new'), at('old'));
    await listed(alice, ...others);
    renameSync(at('old'), at('new'));
    await listed(alice, ...after);
  }),
);

test(
  "many files are renamed at once; somebody else's old name stays",
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    const names = Array.from({ length: 200 }, (_, i) => `photo ${String(i).padStart(3, '0')}`);
    const at = await watching(bob, ...names);
    writeFileSync(alice.path('hers'), 'hers');
    await alice.ok('upload_file', 'hers', 'lab');
    await bob.ok('download_file', 'lab', 'hers', 'out');
    renameSync(at('hers'), at('his'));
    await listed(alice, 'hers 1', 'his 1', ...names.map((name) => `${name} 1`));
    for (const name of names) renameSync(at(name), at(name.replace('photo', 'trip')));
    await listed(alice, 'hers 1', 'his 1', ...names.map((name) => `${name.replace('photo', 'trip')} 1`));
    const { watches } = await bob.ok<{ watches: { failed: unknown[] }[] }>('watch');
    assert.equal(watches[0]!.failed, []);
  }),
);

test(
  'a keeper has the new name, and fetches nothing again',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    const at = await watching(bob);
    const { sha1 } = bob.file('out/film', 3_000_000);
    await alice.ok('keep', 'lab', alice.path('kept'));
    const isKept = (name: string) => () => existsSync(alice.path('kept', name));
    await until('it is kept', isKept('film'));
    const fetched = async () => (await alice.ok<{ bytes_downloaded: number }>('status')).bytes_downloaded;
    const before = await fetched();
    assert.ok(before >= 3_000_000);
    renameSync(at('film'), at('our film'));
    await until('it has its new name', isKept('our film'));
    await until('the old one is out of sight', () => !isKept('film')());
    safety.is(sha1Of(alice.path('kept', 'our film')), sha1);
    assert.is(await fetched(), before);
  }),
);

test(
  'a rename is found after a restart, also when the trackers were away before it',
  inLab(['alice', 'bob'], async ({ alice, bob }, world) => {
    const at = await watching(bob, 'one', 'two');
    await bob.program.kill();
    renameSync(at('one'), at('1'));
    await bob.start();
    await listed(alice, '1 1', 'two 1');

    await world.trackers.get(1)!.kill();
    renameSync(at('two'), at('2'));
    const isFound = async () => {
      const { shares } = await bob.ok<{ shares: { file_name: string; state: string }[] }>('show_shares');
      return shares.some(({ file_name, state }) => file_name === 'two' && state === 'missing');
    };
    await until('the daemon has seen it', isFound, { everyMs: 100 });
    await bob.program.kill();
    await bob.start();
    await world.startTracker(1);
    await listed(alice, '1 1', '2 1');
  }),
);

test.run();
