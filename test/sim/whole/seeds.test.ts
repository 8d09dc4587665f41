// A few random stories across all features. `npm run sim -- whole` plays more, and shrinks a failing one.
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { safety } from '../../harness/safety.ts';
import { SEED } from '../../harness/seed.ts';
import type { Outcome } from './play.ts';
import { replayCommand, search } from './search.ts';
import { formatStory, parseStory } from './story.ts';

const outcomes: Outcome[] = [];

test('random stories lose and leak nothing, and their counts, answers and folders are right', async () => {
  await search({ start: SEED, seeds: 5, steps: 25, width: 3 }, (_, outcome) => outcomes.push(outcome));
  for (const outcome of outcomes)
    safety.is(outcome.violation, null, `${outcome.violation?.message}\n${replayCommand(outcome)} --shrink`);
  assert.ok(
    outcomes.some(({ undecided }) => undecided === null),
    'no story has a verdict',
  );
});

test("a story's text gives the same steps again", () => {
  for (const { steps } of outcomes) assert.is(formatStory(parseStory(formatStory(steps))), formatStory(steps));
  assert.equal(parseStory('bob get name=d/a version=2 update'), [
    { who: 'bob', kind: 'get', args: { name: 'd/a', version: 2, update: true } },
  ]);
});

test.run();
