// How downloads share what there is: the pieces among partial peers, the work among unequal sources.
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MAP_HEADER_SIZE } from '../../../daemon/storage/disk/resume.ts';
import { budget } from '../../harness/budget.ts';
import { sha1Of } from '../../harness/files.ts';
import { inLab } from '../../harness/lab.ts';
import { Meter } from '../../harness/meter.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const MiB = 1 << 20;
const test = suite('transfer-sharing');

/** Which pieces of its only unfinished download a daemon has verified, from the map that it keeps of them. */
function verifiedPieces({ dir }: Daemon): boolean[] {
  const maps = `${dir}/data/downloads`;
  const [map] = readdirSync(maps).map((name) => readFileSync(`${maps}/${name}`));
  // The last 16 bytes say which file it is about.
  return map ? [...map.subarray(MAP_HEADER_SIZE, -16)].map((mark) => mark > 0) : [];
}

test(
  'a slow, a dead and a silent source do not stop a download from a good one; --peer asks one user only',
  inLab(['alice', 'bob', 'carol', 'dave', 'erin'], async ({ alice, bob, carol, dave, erin }) => {
    const size = 20 * MiB;
    const { path, sha1 } = alice.file('f', size);
    await alice.ok('upload_file', path, 'lab');
    for (const other of [carol, dave, erin]) await other.ok('download_file', 'lab', 'f', '.');
    await alice.ok('limits', '--up', '5M');
    await carol.ok('limits', '--up', '64K');
    for (const other of [dave, erin]) await other.ok('limits', '--up', '2M'); // else all is here before anybody looks
    const bound = size / (5 * MiB);
    const take = async (...flags: string[]) => {
      // Nothing of an earlier copy may be taken over.
      await bob.mt('stop_share', 'lab', 'f');
      rmSync(bob.path('f'), { force: true });
      const began = performance.now();
      const { sha1 } = await bob.ok('download_file', 'lab', 'f', '.', '--force', ...flags);
      return { sha1, seconds: (performance.now() - began) / 1000 };
    };
    const others = await Promise.all([carol, dave, erin].map(Meter.of));
    const given = async () => (await Promise.all(others.map((other) => other.moved()))).map(({ up }) => up);
    const before = await given();
    const alone = await take('--peer', 'alice');
    assert.equal(await given(), before, '--peer alice asked nobody else');
    for (const other of others) other.close();
    const slowed = take();
    const meter = await Meter.of(bob);
    await meter.when('two send', 'f', ({ peers, state }) => state === 'downloading' && peers >= 2);
    // In the middle of what they send.
    await dave.program.kill();
    erin.program.freeze();
    const { sha1: found } = await slowed;
    safety.equal([found, sha1Of(bob.path('f'))], [sha1, sha1]);
    // They are still listed, and nobody answers there. Nor must the slow one hold up the end.
    // A source that was waited for would cost 5 s and more.
    budget('what slow, dead and silent sources add', 1_000 * ((await take()).seconds - alone.seconds), 300 * bound);
    meter.close();
  }),
);

test(
  'partial peers give each other the rest when the seeder is gone',
  inLab(['alice', 'bob', 'carol', 'dave'], async ({ alice, bob, carol, dave }) => {
    const { path, sha1 } = alice.file('f', 8 * MiB);
    await alice.ok('upload_file', path, 'lab');
    await alice.ok('limits', '--up', '6M');
    const takers = [bob, carol, dave];
    // Hardly anything passes between them until the seeder is gone.
    for (const taker of takers) await taker.ok('limits', '--up', '64K');
    await Promise.all(takers.map((taker) => taker.ok('download_file', 'lab', 'f', '.', '--detach')));
    await until('together they have every piece', () => {
      const have = takers.map(verifiedPieces);
      return have[0]!.length > 0 && have[0]!.every((_, piece) => have.some((pieces) => pieces[piece]));
    });
    await alice.program.kill();
    const had = takers.map((taker) => verifiedPieces(taker).filter(Boolean).length);
    assert.ok(
      had.every((count) => count < 128),
      `nobody has all of it yet: ${had.join(', ')} of 128`,
    );
    for (const taker of takers) await taker.ok('limits', '--up', '0');
    for (const taker of takers) {
      const meter = await Meter.of(taker);
      await meter.when('it ends', 'f', ({ state }) => state === 'complete');
      safety.is(sha1Of(taker.path('f')), sha1);
      meter.close();
    }
  }),
);

test.run();
