// A sample of the queue's simulation. `npm run sim -- queue` runs more seeds, and names the one that fails.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { QueueSimulation } from './simulation.ts';

const test = suite('queue simulation');

test('the queue keeps its rules under workloads that fill the slots and both pools', () => {
  const runs = Array.from({ length: 30 }, (_, seed) => new QueueSimulation(seed).run());
  for (const place of ['slot', 'following', 'sourceless'] as const)
    assert.is(Math.max(...runs.map(({ peaks }) => peaks[place])), 16, place);
});

test.run();
