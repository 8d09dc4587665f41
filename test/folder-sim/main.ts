// The folder simulator.
//
//   npm run sim:folders -- --seeds 10000 [--start 1] [--seconds N]   many seeds; --theme NAME: only those of one theme
//   npm run sim:folders -- --fresh 10000 [--start N] [--seconds N]   as many from every range of seeds, from a random offset or N
//   npm run sim:folders -- --seed 42                                one seed, shrunk if it fails, with its trace
//   npm run sim:folders -- --mutants                                whether known bugs are caught
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { huntMutants } from './mutants.ts';
import { run, shrink } from './run.ts';
import { RANGES, scenarioOf } from './scenario.ts';

const text = { type: 'string' } as const;
const flag = { type: 'boolean' } as const;
const { values } = parseArgs({
  options: {
    seeds: text,
    fresh: text,
    start: text,
    seconds: text,
    seed: text,
    theme: text,
    'no-shrink': flag,
    mutants: flag,
    'stop-at-first': flag,
  },
});

async function replay(seed: number): Promise<boolean> {
  let scenario = scenarioOf(seed);
  const { violation } = await run(scenario);
  if (violation && !values['no-shrink']) scenario = await shrink(scenario, violation);
  const outcome = await run(scenario);
  console.log(JSON.stringify({ ...scenario, actions: scenario.actions.length }));
  console.log(outcome.lines.join('\n'));
  console.log(outcome.violation ? `seed ${seed} FAILED: ${outcome.violation}` : `seed ${seed} is clean`);
  return outcome.violation === null;
}

/** Goes on after a failure. @param ranges the first seed of each range; they take turns. */
async function many(ranges: readonly number[], offset: number, count: number): Promise<boolean> {
  const endMs = Number(values.seconds ?? Number.POSITIVE_INFINITY) * 1_000;
  let [passed, failed] = [0, 0];
  for (let index = 0; index < count && performance.now() < endMs; index++) {
    const seed = ranges[index % ranges.length]! + offset + Math.floor(index / ranges.length);
    const scenario = scenarioOf(seed);
    if (values.theme && scenario.theme !== values.theme) continue;
    const { violation } = await run(scenario).catch((error: Error) => ({ violation: `${error.stack}` }));
    if (violation === null) passed++;
    else {
      failed++;
      console.log(`seed ${seed} FAILED: ${violation.split('\n')[0]}`);
      if (values['stop-at-first']) break;
    }
  }
  console.log(`${passed} passed, ${failed} failed${failed > 0 ? '. Replay: npm run sim:folders -- --seed N' : ''}`);
  return failed === 0;
}

function fresh(count: number): Promise<boolean> {
  const offset = Number(values.start ?? randomInt(1_000, 900_000));
  console.log(`--fresh ${count} --start ${offset}`);
  return many(RANGES, offset, count);
}

const isClean = values.mutants
  ? await huntMutants()
  : values.seed
    ? await replay(Number(values.seed))
    : values.fresh
      ? await fresh(Number(values.fresh))
      : await many([0], Number(values.start ?? 1), Number(values.seeds ?? 1_000));
process.exitCode = isClean ? 0 : 1;
