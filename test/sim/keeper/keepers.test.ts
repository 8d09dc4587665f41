import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { KeepSim } from './run.ts';

const SEEDS = 60;
const test = suite('simulated keepers');

test('keepers preserve copies, stay within their limits and settle, while others join, fill up and die', () => {
  const first = Number(process.env.SEED ?? 1);
  let givenUp = 0;
  let refused = 0;
  let longTerm = 0;
  for (let seed = first; seed < first + (process.env.SEED ? 1 : Number(process.env.SEEDS ?? SEEDS)); seed++) {
    const sim = new KeepSim(seed);
    try {
      sim.run();
      // The weeks cost more than the day.
      if (seed % 6 === 3) sim.requireUndoPeriods();
    } catch (error) {
      console.error(`SEED=${seed} shows it again`);
      throw error;
    }
    givenUp += sim.givenUp;
    longTerm += sim.longTerm;
    refused += sim.refused;
  }
  console.log(`      ${givenUp} copies were given up, ${refused} had to stay`);
  assert.ok(givenUp > 0);
  assert.ok(longTerm > 0 || process.env.SEED);
});

test.run();
