// A keeper fetches small files over one connection. Whatever becomes of that, all of them arrive.
import { readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { suite } from 'uvu';
import { inLab } from '../../harness/lab.ts';
import { until } from '../../harness/until.ts';

/** Longer than a connection is kept that nobody asks for anything, and shorter than it may take to come about. */
const FROZEN_MS = 7_500;
const test = suite('small files');

test(
  'small files reach a keeper from a holder that answers late, and after that holder restarts',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    await bob.ok('keep', 'lab', 'kept');
    const share = async (...names: string[]) =>
      await Promise.all(names.map((name) => alice.ok('upload_file', alice.file(name, 5_000).path, 'lab')));
    const arrived = (...names: string[]) =>
      until(`${names} are there`, () => names.every((name) => readdirSync(bob.path('kept')).includes(name)));
    bob.program.freeze();
    await share('one', 'two', 'three');
    alice.program.freeze();
    bob.program.thaw();
    await sleep(FROZEN_MS);
    alice.program.thaw();
    await arrived('one', 'two', 'three');
    await alice.program.stop();
    await alice.start();
    await share('four', 'five');
    await arrived('four', 'five');
  }),
);

test.run();
