// The folder simulator.
//
//   npm run sim:folders -- --seeds 10000 [--start 1] [--seconds N]   many seeds; --theme NAME: only those of one theme
//   npm run sim:folders -- --seed 42                                one seed, shrunk if it fails, with its trace
//   npm run sim:folders -- --mutants                                whether known bugs are caught
import { parseArgs } from 'node:util';
import { huntMutants } from './mutants.ts';
import { run, shrink } from './run.ts';
import { scenarioOf } from './scenario.ts';

const text = { type: 'string' } as const;
const flag = { type: 'boolean' } as const;
const { values } = parseArgs({
  options: {
    seeds: text,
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

async function many(from: number, count: number, seconds: number): Promise<boolean> {
  let [passed, failed] = [0, 0];
  for (let seed = from; seed < from + count && performance.now() < seconds * 1_000; seed++) {
    const scenario = scenarioOf(seed);
    if (values.theme && scenario.theme !== values.theme) continue;
    const { violation } = await run(scenario);
    if (violation === null) passed++;
    else
      console.log(
        `seed ${seed} FAILED: ${violation}`,
        ++failed === 1 ? `\n  Replay: npm run sim:folders -- --seed ${seed}` : '',
      );
    if (violation && values['stop-at-first']) break;
  }
  console.log(`${passed} passed, ${failed} failed`);
  return failed === 0;
}

const isClean = values.mutants
  ? await huntMutants()
  : values.seed
    ? await replay(Number(values.seed))
    : await many(
        Number(values.start ?? 1),
        Number(values.seeds ?? 1_000),
        Number(values.seconds ?? Number.POSITIVE_INFINITY),
      );
process.exitCode = isClean ? 0 : 1;
