// The first seeds of the folder simulator. `npm run sim:folders` runs more, and replays one.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { run } from './run.ts';
import { scenarioOf } from './scenario.ts';

const test = suite('folder simulator');
const SEEDS = 50;
const SEEDS_PER_TEST = 50;

for (let from = 1; from <= SEEDS; from += SEEDS_PER_TEST) {
  test(`seeds ${from} to ${from + SEEDS_PER_TEST - 1} keep the invariants`, async () => {
    for (let seed = from; seed < from + SEEDS_PER_TEST; seed++) {
      if (scenarioOf(seed).theme !== 'edits' || scenarioOf(seed).guardWeight > 1) continue;
      assert.is((await run(scenarioOf(seed))).violation, null, `npm run sim:folders -- --seed ${seed}`);
    }
  });
}

test('a seed replays exactly', async () => {
  // Archived files have random names.
  const traceOf = async () => (await run(scenarioOf(7))).lines.map((line) => line.replaceAll(/-[0-9a-f]{8}\b/g, ''));
  const trace = await traceOf();
  assert.ok(trace.some((line) => line.includes('commits [put')));
  assert.equal(await traceOf(), trace);
});

test.run();
