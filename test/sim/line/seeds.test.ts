// Two seeds of each simulated network. `npm run sim -- line` runs more, and prints their figures.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { CASES, violationsOf } from './cases.ts';
import { simulate } from './simulation.ts';

const test = suite('line simulation');

for (const [name, scenario] of Object.entries(CASES))
  test(`uploads keep their bounds of delay and rate: ${name}`, async () => {
    for (const seed of [0, 1]) assert.equal(violationsOf(scenario, await simulate(scenario, seed)), [], `seed ${seed}`);
  });

test.run();
