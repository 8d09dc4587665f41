// Simulates uploads that yield on an office's line, and prints the range of each case's figures.
//
//   npm run sim -- line [--seeds 20] [--seed 42] [--only TEXT]
import { parseArgs } from 'node:util';
import { CASES, violationsOf } from './cases.ts';
import { type Figures, simulate } from './simulation.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '20' },
    seed: { type: 'string' },
    only: { type: 'string', default: '' },
  },
});
const seeds = values.seed ? [Number(values.seed)] : Array.from({ length: Number(values.seeds) }, (_, seed) => seed);

for (const [name, scenario] of Object.entries(CASES).filter(([name]) => name.includes(values.only))) {
  const runs: Figures[] = [];
  for (const seed of seeds) {
    runs.push(await simulate(scenario, seed));
    const violations = violationsOf(scenario, runs.at(-1)!);
    if (violations.length === 0) continue;
    console.error(`${violations.join(', ')}. Replay with: npm run sim -- line --seed ${seed} --only "${name}"`);
    process.exitCode = 1;
  }
  const range = (figure: keyof Figures, factor = 100): string =>
    [Math.min, Math.max].map((pick) => Math.round(factor * pick(...runs.map((run) => run[figure])))).join('–');
  const used = `${range('used')} % of the line (one desk ${range('usedMin')} %)`;
  console.log(`${name}: ${used}, queue ${range('queueMs', 1)} ms, limited ${range('limited')} % of the time`);
}
