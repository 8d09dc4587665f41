// Random stories across all features, on a real tracker and real daemons in this process.
//
//   npm run sim -- whole [--seeds 40] [--start 1] [--seconds N]   stops at the first failure, and shrinks its story
//   npm run sim -- whole --seed 42                                one seed, with its trace
//   npm run sim -- whole --story 'ann sync path=Team; …'          replays a story; --shrink shortens it
//   npm run sim -- whole --mutants [--only TEXT]                  planted faults, which the stories must find
//
//   --steps 40           the steps of each story
//   --width 4            the stories that run side by side
//   --steady 20          the seconds for which a count or a folder must stay wrong
//   --same-theme         only the seeds with the first one's theme (author.ts)
//   --with a,b           features that every story has
//   --tolerate a,b       kinds of violation that end no story (oracles/violation.ts)
//   --trace              prints every story's trace
//   --first              stops at the first failure, and does not shrink it
//   --all                goes on after a failure, and shrinks none
import { parseArgs } from 'node:util';
import { THEMES } from './author.ts';
import { huntMutants } from './mutants.ts';
import { type Outcome, STEADY_MS_DEFAULT } from './play.ts';
import { replayCommand, search } from './search.ts';
import { replay, shrink } from './shrink.ts';
import { parseStory } from './story.ts';

const SHRINK_MS_MAX = 120_000;

const { values: flags } = parseArgs({
  options: {
    seed: { type: 'string' },
    start: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '40' },
    seconds: { type: 'string', default: 'Infinity' },
    steps: { type: 'string', default: '40' },
    width: { type: 'string', default: '4' },
    steady: { type: 'string', default: String(STEADY_MS_DEFAULT / 1000) },
    with: { type: 'string' },
    tolerate: { type: 'string' },
    story: { type: 'string' },
    'same-theme': { type: 'boolean', default: false },
    trace: { type: 'boolean', default: false },
    mutants: { type: 'boolean', default: false },
    only: { type: 'string', default: '' },
    first: { type: 'boolean', default: false },
    shrink: { type: 'boolean', default: false },
    all: { type: 'boolean', default: false },
  },
});
const options = { tolerated: flags.tolerate?.split(',') ?? [], steadyMs: Number(flags.steady) * 1000 };
const tally = { passed: 0, undecided: 0, steps: 0 };
const failures: Outcome[] = [];

if (flags.mutants) process.exit((await huntMutants(flags.only)) ? 0 : 1);
if (flags.story) record('the story', await replay(parseStory(flags.story), options));
else await searchSeeds();

if (failures[0] && (flags.story ? flags.shrink : !flags.all && !flags.first)) {
  const shortest = await shrink(failures[0], options, performance.now() + SHRINK_MS_MAX);
  console.log(`${shortest.trace.join('\n')}\n${shortest.violation!.kind}: ${shortest.violation!.message}`);
  console.log(`Shrunk to ${shortest.steps.length} steps:\n  ${replayCommand(shortest, options)}`);
}
const { user, system } = process.cpuUsage();
const cost = `${tally.steps} steps in ${((user + system) / 1e6).toFixed(0)} CPU s`;
console.log(
  `${tally.passed} passed, ${failures.length} failed (stories; ${tally.undecided} without a verdict; ${cost})`,
);
process.exit(failures.length > 0 || tally.passed === 0 ? 1 : 0);

function searchSeeds(): Promise<void> {
  const range = {
    start: Number(flags.seed ?? flags.start),
    seeds: flags.seed ? 1 : Number(flags.seeds),
    stride: flags['same-theme'] ? THEMES.length : 1,
    steps: Number(flags.steps),
    width: Number(flags.width),
    features: flags.with?.split(',') ?? [],
    isOver: () => performance.now() > Number(flags.seconds) * 1000 || (failures.length > 0 && !flags.all),
  };
  return search({ ...options, ...range }, (seed, outcome) => record(`seed ${seed}`, outcome));
}

function record(name: string, outcome: Outcome): void {
  const { steps, violation, undecided, trace } = outcome;
  tally.steps += steps.length;
  // A failure may depend on timing, and then no replay shows its trace.
  if (flags.seed || flags.story || flags.trace || violation) console.log(trace.join('\n'));
  if (violation) {
    failures.push(outcome);
    console.log(
      `${name} FAILED: ${violation.kind} at step ${steps.length} (${tally.steps} in all): ${violation.message}`,
    );
    console.log(`  ${replayCommand(outcome, options)}`);
  } else if (undecided) {
    tally.undecided++;
    console.log(`${name} has no verdict after step ${steps.length}: ${undecided}`);
  } else {
    tally.passed++;
  }
}
