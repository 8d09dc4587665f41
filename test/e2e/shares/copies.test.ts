// How many others have a file: what an upload says and waits for, and what `mt status` names.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { inLab } from '../../harness/lab.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const test = suite('copies');

test(
  'an upload waits for others, and the status names what exists on one computer only',
  inLab(['alice', 'bob', 'carol'], async ({ alice, bob, carol }) => {
    const { path } = alice.file('plan.bin', 200_000);
    // The trackers have to take it within that time, too.
    await alice.fails('TIMEOUT', 'upload_file', path, 'lab', '--copies', '1', '--timeout', '3');
    const film = alice.file('film.bin', 300_000).path;
    const waiting = alice.ok('upload_file', film, 'lab', '--copies', '2', '--timeout', '60');
    waiting.catch(() => {}); // heard of below
    for (const who of [bob, carol]) {
      while ((await who.mt('download_file', 'lab', 'film.bin', '.', '--json')).code !== 0);
    }
    assert.is((await waiting).copies, 2);
    const again = await alice.ok('upload_file', film, 'lab', '--copies', '2');
    assert.equal(again, { ...(await waiting), new_file: false });
    await alice.fails('ALREADY_SHARED', 'upload_file', film, 'lab');
    // A tracker that does not answer at once leaves the last count.
    const onlyHere = (who: Daemon, count: number) =>
      until(`${count} files are only here`, async () => (await who.ok('status')).only_here === count);
    await onlyHere(alice, 1);
    assert.match((await alice.mt('status')).stdout, /1 file exists only on this computer: plan\.bin\n/);
    const { shares } = await alice.ok<{ shares: { file_name: string }[] }>('show_shares', '--only-here');
    assert.equal(
      shares.map(({ file_name }) => file_name),
      ['plan.bin'],
    );
    const said = await alice.mt('upload_file', alice.file('notes.bin', 5).path, 'lab');
    assert.match(
      said.stdout,
      /^Shared notes\.bin in lab .*\nNobody else has it yet\. .* while this computer is on\.\n$/,
    );
    await bob.ok('download_file', 'lab', 'plan.bin', '.');
    await bob.ok('download_file', 'lab', 'notes.bin', '.');
    await onlyHere(alice, 0);
    await onlyHere(bob, 0);
  }),
);

test.run();
