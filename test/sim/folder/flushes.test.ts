// What a folder flushes before it publishes, and what follows a flush that fails.
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { COMMIT_STEPS_USUAL } from '../../../codec/tracker/tree-rpc.ts';
import { type Desk, scripted } from './script.ts';
import { sh } from './shell.ts';

const test = suite('flushes');

/** @returns the directories of each flush from now on. */
function watchFlushes({ computer }: Desk): string[][] {
  const { disk } = computer.running!;
  const flush = disk.flush.bind(disk);
  const flushes: string[][] = [];
  mock.method(disk, 'flush', (...args: Parameters<typeof flush>) => {
    flushes.push([...args[1]].sort());
    return flush(...args);
  });
  return flushes;
}

test(
  'a file whose flush has failed is published only after it was written again',
  scripted({ plan: 'first', other: 'first' }, async ({ sim, ann, bob }) => {
    const { computer } = ann;
    ann.write({ plan: 'second', other: 'second too' });
    computer.fs.find('plan')!.failsFlush = true;
    await sim.rest();
    computer.kill();
    await sim.settle();
    assert.equal(bob.content(), { plan: 'first', other: 'second too' });
    assert.is(computer.engine!.view.rows.get('plan').problem?.cause, 'failed_flush');

    ann.write({ plan: 'second' });
    await sim.rest();
    assert.equal([bob.content().plan, ann.status().status], ['second', 'up_to_date']);
    for (let scans = 0; scans < 2; scans++) {
      void computer.engine!.rescan();
      await sim.rest();
    }
    assert.is(computer.engine!.view.progress.failedFlushes, undefined);
  }),
);

test(
  'new directories are flushed, and synced ancestors are not',
  scripted({ 'a/old': 'text' }, async ({ sim, ann, bob }) => {
    const flushes = [ann, bob].map(watchFlushes);
    sh(ann, 'put a/b/c/new');
    await sim.rest();
    for (const each of flushes) assert.equal([...new Set(each.flat())].sort(), ['a', 'a/b', 'a/b/c']);
  }),
);

test(
  'one flush of the whole disk covers the commits of one scan, and no later edit',
  scripted({}, async ({ sim, ann, bob }) => {
    const { fs, running, engine } = ann.computer;
    bob.computer.kill();
    const flushes = watchFlushes(ann);
    ann.write(Object.fromEntries(Array.from({ length: COMMIT_STEPS_USUAL + 1 }, (_, at) => [`f${at}`, `${at}`])));
    await sim.rest();
    assert.equal([flushes.length, sim.trackers.tree().length], [1, COMMIT_STEPS_USUAL + 1]);

    ann.write({ f0: 'edited without an event' });
    running!.events.length = 0;
    void engine!.rescan();
    await sim.rest();
    assert.is(fs.find('f0')!.durableText, 'edited without an event');
  }),
);

test.run();
