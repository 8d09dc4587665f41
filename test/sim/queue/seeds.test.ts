// A sample of the queue's simulation. `npm run sim -- queue` runs more seeds, and names the one that fails.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { ServiceSimulation } from './service.ts';
import { QueueSimulation } from './simulation.ts';

const test = suite('queue simulation');

test('the queue keeps its rules under workloads that fill the slots and both pools', () => {
  const runs = Array.from({ length: 30 }, (_, seed) => new QueueSimulation(seed).run());
  for (const place of ['slot', 'following', 'sourceless'] as const)
    assert.is(Math.max(...runs.map(({ peaks }) => peaks[place])), 16, place);
});

test('the fetch service ends each content once, under workloads that fill batches and reach every stage', async () => {
  const runs: ServiceSimulation[] = [];
  for (let seed = 0; seed < 12; seed++) runs.push(await new ServiceSimulation(seed).run());
  assert.is(new Set(runs.flatMap(({ stages }) => [...stages])).size, 6);
  assert.ok(Math.max(...runs.map(({ batchFilesMax }) => batchFilesMax)) > 300);
});

test.run();
