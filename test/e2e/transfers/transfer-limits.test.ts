// Which rate limits a daemon has after a restart. test/bench/rate-limits.ts measures how exact they are.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { inWorld } from '../../harness/world.ts';

const MiB = 1 << 20;
const test = suite('transfer-limits');

test(
  "limits set with mt limits survive a restart, and the daemon's flags override them",
  inWorld(async (world) => {
    await world.startTracker(1);
    const alice = await world.daemon('alice').start('--upload-limit', '3M');
    assert.equal(await alice.ok('limits'), { up: 3 * MiB, down: 0, scope: 'all', yield: true });
    assert.equal(await alice.ok('limits', '--down', '2M'), { up: 3 * MiB, down: 2 * MiB, scope: 'all', yield: true });
    assert.match((await alice.mt('limits', '--down', '2M')).stdout, 'mt limits --scope internet');
    await alice.program.kill();
    await alice.start();
    assert.equal(
      await alice.ok('limits'),
      { up: 0, down: 2 * MiB, scope: 'all', yield: true },
      'a flag is not remembered',
    );
    await alice.ok('limits', '--up', '1M', '--scope', 'internet');
    await alice.program.stop();
    await alice.start('--download-limit', '0');
    assert.equal(await alice.ok('limits'), { up: MiB, down: 0, scope: 'internet', yield: true });
  }, 1),
);

test.run();
