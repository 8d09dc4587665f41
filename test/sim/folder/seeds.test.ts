// The folder simulator's pinned scenarios. `npm run sim -- folders` runs the seeds, in CI too.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { readPinned } from './pinned.ts';
import { run } from './run.ts';
import { scenarioOf } from './scenario.ts';

const test = suite('folder simulator');
for (const collection of ['regressions', 'mutants'] as const) {
  for (const [name, scenario] of readPinned(collection)) {
    test(collection === 'mutants' ? `without the mutant: ${name}` : name, async () => {
      assert.is((await run(scenario)).violation, null, `npm run sim -- folders --pinned "${name}"`);
    });
  }
}

test('with readers and locks, no forbidden change is committed and no file stays read-only', async () => {
  let protectedCount = 0;
  const seeds = Array.from({ length: 100 }, (_, index) => 61 + index);
  for (const seed of seeds.filter((one) => scenarioOf(one).theme === 'access')) {
    const { violation, lines } = await run(scenarioOf(seed));
    assert.is(violation, null, `npm run sim -- folders --seed ${seed}`);
    protectedCount += lines.filter((line) => line.includes('chmod 444')).length;
  }
  assert.ok(protectedCount > 0);
});

test('a seed replays exactly', async () => {
  // Archived files have random names.
  const traceOf = async () => (await run(scenarioOf(7))).lines.map((line) => line.replaceAll(/-[0-9a-f]{8}\b/g, ''));
  const trace = await traceOf();
  assert.ok(trace.some((line) => line.includes('commits [put')));
  assert.equal(await traceOf(), trace);
});

test.run();
