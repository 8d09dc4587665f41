// The background scrub of folders, and the metrics of a keeper.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { freePorts } from '../../harness/free-ports.ts';
import { textsIn, untilKept } from '../../harness/keepers.ts';
import { inLab } from '../../harness/lab.ts';
import { mountRefusal, withMount } from '../../harness/mount.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const MB = 1024 * 1024;
const noPython = spawnSync('python3', ['-V']).status === 0 ? null : 'python3 is not installed';
/** On tmpfs only the first write through a mapping can set the file's times, even after an fsync. */
const CORRUPTER = `import mmap, sys
f = open(sys.argv[1], 'r+b')
m = mmap.mmap(f.fileno(), 0)
m[:] = b'good'
print(flush=True)
input()
m[:] = b'evil'`;
const test = suite('scrubbing folders');

testOrSkip(
  test,
  'the background scrub repairs a file, and keeps the differing bytes on this computer only',
  noPython ?? mountRefusal(),
  inLab(['ann', 'bob'], ({ ann, bob }) =>
    withMount(ann.path('Team'), 'size=8m', async () => {
      for (const name of ['other', 'plan']) writeFileSync(ann.path('Team', name), 'good');
      const writer = spawn('python3', ['-c', CORRUPTER, ann.path('Team/plan')]);
      const ended = once(writer, 'close');
      try {
        await once(writer.stdout, 'data');
        for (const one of [ann, bob]) await one.ok('sync', 'lab', 'Team');
        await ann.ok('wait', 'lab', '--for', 'bob');
        assert.is((await ann.ok('scrub', 'lab', 'plan')).damaged_pieces, 0);
        await ann.program.stop();
      } finally {
        writer.stdin.end('\n');
        await ended;
      }
      await ann.start('--scrub-interval', '1s');
      const status = () => ann.ok<{ pieces_damaged: number; pieces_repaired: number; shares: unknown[] }>('scrub');
      await until('it is repaired', async () => (await status()).pieces_repaired === 1);
      const { pieces_damaged, shares } = await status();
      assert.equal({ pieces_damaged, shares: shares.length }, { pieces_damaged: 1, shares: 2 });
      safety.is(readFileSync(ann.path('Team/plan'), 'utf8'), 'good');
      assert.ok(Object.values(textsIn(ann.path('Team'))).includes('evil'));
      await ann.fails('NEEDS_ATTENTION', 'wait', 'lab');
      await bob.ok('wait', 'lab');
      assert.equal(textsIn(bob.path('Team')), { other: 'good', plan: 'good' });
    }),
  ),
);

testOrSkip(
  test,
  'the background scrub finds a corrupt earlier version whose stamp is unchanged, and a keeper fetches it again',
  noPython ?? mountRefusal(),
  inLab(['ann', 'bob', 'kim'], ({ ann, bob, kim }) =>
    withMount(kim.path('Kept'), 'size=4g', async () => {
      for (const member of [ann, bob]) await member.ok('sync', 'lab', 'Team');
      await kim.ok('keep', 'lab', 'Kept');
      writeFileSync(ann.path('Team/plan'), 'good');
      await ann.ok('wait', 'lab', '--everyone');
      await ann.ok('snapshot', 'lab', 'signed');
      writeFileSync(ann.path('Team/plan'), 'later');
      await ann.ok('wait', 'lab', '--everyone');

      const archive = kim.path('Kept/.mt-kept/lab');
      const archived = () =>
        readdirSync(archive).flatMap((name) => (/^\w{64}-/.test(name) ? `${archive}/${name}` : []));
      const writer = spawn('python3', ['-c', CORRUPTER, archived()[0]]);
      const ended = once(writer, 'close');
      try {
        await once(writer.stdout, 'data');
        await kim.program.stop();
        await kim.start('--scrub-interval', '1s');
        // Each pass reads the 5 bytes of the current file, and the archived 4 once their new stamp is recorded.
        await until('the archive is scrubbed', async () => (await kim.ok('scrub')).bytes_checked % 5 > 0);
      } finally {
        writer.stdin.end('\n');
        await ended;
      }
      await until('it is repaired', async () => (await kim.ok('scrub')).pieces_repaired === 1);
      safety.ok(archived().some((path) => readFileSync(path, 'utf8') === 'good'));
      safety.equal(textsIn(kim.path('Kept')), { plan: 'later' });
    }),
  ),
);

test(
  "a keeper's metrics count thin and missing files, and the room that is left",
  inLab(['ann', 'kim'], async ({ ann, kim }) => {
    const [port] = await freePorts(1);
    await kim.program.stop();
    await kim.start('--metrics-port', String(port));
    for (const name of ['a', 'b', 'c']) await ann.ok('upload_file', ann.file(name, 2 * MB, name).path, 'lab');
    const scrape = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    assert.match(await scrape(), /^mt_peer_kept_room_bytes \+Inf$/m, 'without a quota, it is not full');
    await kim.ok('keep', 'lab', 'kept', '--room', '3M');
    await kim.ok('wait', 'lab');
    await untilKept(kim, { state: 'full', files: 1 });
    assert.equal((await scrape()).match(/^mt_peer_kept_.*/gm), [
      'mt_peer_kept_thin_files 2',
      'mt_peer_kept_missing_files 2',
      `mt_peer_kept_room_bytes ${MB}`,
    ]);
  }),
);

test.run();
