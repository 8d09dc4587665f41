// The folder simulator.
//
//   npm run sim -- folders OPTIONS
//
//   --seeds 10000 [--start 1] [--seconds N]   many seeds; --theme NAME: only those of one theme
//   --each 20 [--start 0]                     that many from each range of seeds, always the same
//   --fresh 10000 [--start N] [--seconds N]   that many from all ranges together, from a random offset or N
//   --seed 42 [--pin NAME]                    one seed with its trace; if it fails, shrunk and optionally pinned
//   --pinned TEXT                             the pinned scenario whose name contains the text, with its trace
//   --mutants [TEXT] [--pin]                  whether known bugs are caught; --pin renews their pinned actions
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { huntMutants } from './mutants.ts';
import { pin, readPinned } from './pinned.ts';
import { run, shrink } from './run.ts';
import { RANGES, type Scenario, scenarioOf } from './scenario.ts';

const MUTANT_SEEDS_MAX = 5_000;

const text = { type: 'string' } as const;
const flag = { type: 'boolean' } as const;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: text,
    each: text,
    fresh: text,
    start: text,
    seconds: text,
    seed: text,
    theme: text,
    'no-shrink': flag,
    pin: flag,
    pinned: text,
    mutants: flag,
    catch: text,
    'stop-at-first': flag,
  },
});

async function replay(seed: number): Promise<boolean> {
  let scenario = scenarioOf(seed);
  const { violation } = await run(scenario);
  if (violation && !values['no-shrink']) scenario = await shrink(scenario, violation);
  if (violation && values.pin) pin('regressions', positionals[0] ?? violation.split('\n')[0]!, scenario);
  return trace(`seed ${seed}`, scenario);
}

function replayPinned(part: string): Promise<boolean> {
  const found = [...readPinned('regressions'), ...readPinned('mutants')].find(([name]) => name.includes(part));
  if (!found) throw new Error(`No pinned scenario's name contains "${part}"`);
  return trace(`"${found[0]}"`, found[1]);
}

async function trace(name: string, scenario: Scenario): Promise<boolean> {
  const outcome = await run(scenario);
  console.log(JSON.stringify({ ...scenario, actions: scenario.actions.length }));
  console.log(outcome.lines.join('\n'));
  console.log(outcome.violation ? `${name} FAILED: ${outcome.violation}` : `${name} is clean`);
  return outcome.violation === null;
}

/** Goes on after a failure. @param ranges the first seed of each range; they take turns. */
async function many(ranges: readonly number[], offset: number, count: number): Promise<boolean> {
  const endMs = Number(values.seconds ?? Number.POSITIVE_INFINITY) * 1_000;
  let passed = 0;
  let failed = 0;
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
  console.log(`${passed} passed, ${failed} failed${failed > 0 ? '. Replay: npm run sim -- folders --seed N' : ''}`);
  return failed === 0 && passed > 0;
}

function fresh(count: number): Promise<boolean> {
  const offset = Number(values.start ?? randomInt(1_000, 900_000));
  console.log(`--fresh ${count} --start ${offset}`);
  return many(RANGES, offset, count);
}

/**
 * Runs in a mutated copy of the sources. A change of the engine's schedule can make the pinned actions miss, so seeds
 * follow them.
 */
async function survives(mutant: string): Promise<boolean> {
  const pinned = readPinned('mutants').get(mutant);
  const start = Number(values.start ?? 1);
  const isCaughtBy = async (name: string, scenario: Scenario): Promise<boolean> => {
    const { violation } = await run(scenario);
    if (violation === null) return false;
    if (values.pin && scenario !== pinned) pin('mutants', mutant, await shrink(scenario, violation));
    console.log(`${name} FAILED: ${violation}`);
    return true;
  };
  if (pinned && (await isCaughtBy('pinned actions', pinned))) return false;
  for (let seed = start; seed < start + MUTANT_SEEDS_MAX; seed++)
    if (await isCaughtBy(`seed ${seed}`, scenarioOf(seed))) return false;
  return true;
}

function main(): Promise<boolean> {
  if (values.mutants) return huntMutants(positionals[0] ?? '', values.pin === true);
  if (values.catch) return survives(values.catch);
  if (values.pinned) return replayPinned(values.pinned);
  if (values.seed) return replay(Number(values.seed));
  if (values.each) return many(RANGES, Number(values.start ?? 0), Number(values.each) * RANGES.length);
  if (values.fresh) return fresh(Number(values.fresh));
  return many([0], Number(values.start ?? 1), Number(values.seeds ?? 1_000));
}

process.exitCode = (await main()) ? 0 : 1;
