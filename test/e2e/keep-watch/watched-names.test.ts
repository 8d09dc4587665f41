// A watched directory beside everything else that may have the name of one of its files: nothing is replaced that did
// not lie there, and what people ended does not come back by itself.
import { appendFileSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { inLab } from '../../harness/lab.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const test = suite('watched names');

interface Watching {
  waiting: number;
  failed: { file: string; code: string }[];
}
/** What the watches of this daemon refuse, once they have looked at everything. */
async function refused(who: Daemon, ...rows: string[]): Promise<void> {
  const isSo = async () => {
    const { watches } = await who.ok<{ watches: Watching[] }>('watch');
    const found = watches.flatMap(({ failed }) => failed.map(({ file, code }) => `${file} ${code}`)).sort();
    return found.join() === rows.sort().join() && watches.every(({ waiting }) => waiting === 0);
  };
  await until(`refused: ${rows}`, isSo, { everyMs: 100 });
}
async function listed(who: Daemon, ...rows: string[]): Promise<void> {
  let found: string[] = [];
  const isSo = async () => {
    const { files } = await who.ok<{ files: { file_name: string; version: number }[] }>('list_files', 'lab');
    found = files.map(({ file_name, version }) => `${file_name} ${version}`);
    return found.join() === rows.join();
  };
  await until(`the group has ${rows}`, isSo, { everyMs: 100 }).catch(() => assert.equal(found, rows));
}

test(
  'a watched file replaces only what was shared from its place',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    for (const name of ['out', 'other', 'fetched']) mkdirSync(bob.path(name));
    for (const name of ['out/notes', 'other/notes', 'same']) writeFileSync(bob.path(name), name);
    writeFileSync(bob.path('other', 'same'), 'same');
    await bob.ok('upload_file', 'same', 'lab');
    await bob.ok('watch', 'out', 'lab');
    await listed(alice, 'notes 1', 'same 1');
    await bob.ok('watch', 'other', 'lab');
    await refused(bob, 'notes FILE_EXISTS');

    // A correction that is fetched to another place is not undone by the old file.
    await alice.ok('download_file', 'lab', 'notes');
    writeFileSync(alice.path('notes'), 'corrected');
    await alice.ok('upload_file', 'notes', 'lab', '--replace');
    await bob.ok('download_file', 'lab', 'notes', 'fetched');
    await refused(bob, 'notes FILE_EXISTS');
    await listed(alice, 'notes 2', 'same 1');

    // The old log steps aside, and its share with it.
    writeFileSync(bob.path('out', 'log'), 'old');
    await listed(alice, 'log 1', 'notes 2', 'same 1');
    renameSync(bob.path('out', 'log'), bob.path('out', 'log.1'));
    writeFileSync(bob.path('out', 'log'), 'the new log');
    await listed(alice, 'log 2', 'log.1 1', 'notes 2', 'same 1');
  }),
);

test(
  'what was removed or stopped is shared again only when it changes, also after a restart',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    mkdirSync(bob.path('out'));
    const at = (name: string) => bob.path('out', name);
    for (const name of ['a', 'b', 'c', 'd']) writeFileSync(at(name), name);
    await bob.ok('watch', 'out', 'lab');
    await listed(alice, 'a 1', 'b 1', 'c 1', 'd 1');
    await alice.ok('remove_file', 'lab', 'a');
    await bob.ok('stop_share', 'lab', 'b');
    await refused(bob, 'a NO_SUCH_SHARE', 'b NO_SUCH_SHARE');
    await bob.program.kill();
    await alice.ok('remove_file', 'lab', 'c');
    await bob.start();
    await refused(bob, 'a NO_SUCH_SHARE', 'b NO_SUCH_SHARE', 'c NO_SUCH_SHARE');
    await listed(alice, 'd 1');
    appendFileSync(at('a'), 'new');
    await bob.ok('upload_file', at('b'), 'lab');
    await refused(bob, 'c NO_SUCH_SHARE');
    // A name that is used again continues the versions of the removed file.
    await listed(alice, 'a 2', 'b 1', 'd 1');
    await bob.ok('unwatch', 'out');
    await bob.ok('watch', 'out', 'lab');
    await listed(alice, 'a 2', 'b 1', 'c 2', 'd 1');
    assert.is((await bob.ok<{ shares: unknown[] }>('show_shares')).shares.length, 4);
  }),
);

test.run();
