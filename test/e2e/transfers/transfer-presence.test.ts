// How soon a download notices that a source has come, stopped, been killed or gone silent, and what it loses by it: nothing.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { sha1Of } from '../../harness/files.ts';
import { inLab } from '../../harness/lab.ts';
import { Meter } from '../../harness/meter.ts';
import type { Daemon } from '../../harness/world.ts';

const MiB = 1 << 20;
const SOON_MS = 1_000;
const SILENCE_MS = 5_000;
const TRIES = 3;
const test = suite('transfer-presence');

async function seedersOf(daemon: Daemon): Promise<string[]> {
  const { seeders } = await daemon.ok<{ seeders: { user_id: string }[] }>('list_seeders', 'lab', 'f');
  return seeders.map(({ user_id }) => user_id).sort();
}

/** Once in time is enough: another try may have met somebody else's work on this machine. @param undo brings back what was before. */
async function assertWithin(limitMs: number, what: string, act: () => Promise<number>, undo: () => Promise<unknown>) {
  const took: number[] = [];
  for (;;) {
    took.push(Math.round(await act()));
    if (took.at(-1)! < limitMs) return;
    assert.ok(took.length < TRIES, `${what} after ${took.join(', ')} ms`);
    await undo();
  }
}

test(
  'a source that comes, stops or is killed is used or forgotten within a second, a silent one within 5 s',
  inLab(['alice', 'bob', 'carol'], async ({ alice, bob, carol }) => {
    const { path, sha1 } = alice.file('f', 160 * MiB);
    await alice.ok('upload_file', path, 'lab');
    await carol.ok('download_file', 'lab', 'f', '.');
    for (const seeder of [alice, carol]) await seeder.ok('limits', '--up', '2M');
    await carol.program.stop();
    assert.equal(await seedersOf(alice), ['alice'], 'who stops says goodbye to the trackers');

    await bob.ok('download_file', 'lab', 'f', '.', '--detach');
    const meter = await Meter.of(bob);
    const uses = (count: number) => meter.when(`${count} sources`, 'f', ({ peers }) => peers === count);
    await uses(1);
    const come = async () => {
      await carol.start();
      return (await uses(2)).ms;
    };
    const stop = async () => {
      const stopped = carol.program.stop();
      const { ms } = await uses(1);
      await stopped;
      return ms;
    };
    const die = async () => {
      await carol.program.kill();
      return (await uses(1)).ms;
    };
    const fallSilent = async () => {
      const before = await meter.moved();
      carol.program.freeze();
      const { ms } = await uses(1);
      const after = await meter.moved();
      const rate = ((after.down - before.down) * 1000) / (after.atMs - before.atMs);
      assert.ok(rate > 1.5 * MiB, `the other source went on meanwhile: ${rate} of 2 MiB a second`);
      return ms;
    };
    const wake = async () => {
      carol.program.thaw();
      await uses(2);
    };
    const comes = () => assertWithin(SOON_MS, 'a source that came was used', come, stop);

    await comes();
    await assertWithin(SOON_MS, 'a source that stops was forgotten', stop, come);
    await comes();
    await assertWithin(SOON_MS, 'a killed source was forgotten', die, come);
    await comes();
    await assertWithin(SILENCE_MS, 'a silent source was forgotten', fallSilent, wake);
    await wake();

    for (const seeder of [alice, carol]) await seeder.ok('limits', '--up', '0');
    await meter.when('it ends', 'f', ({ state }) => state === 'complete');
    assert.is(sha1Of(bob.path('f')), sha1);
    meter.close();
  }),
);

test.run();
