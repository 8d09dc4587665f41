import { setImmediate as nextTurn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { forEachConcurrently } from '../../../../daemon/base/system/concurrently.ts';

const test = suite('forEachConcurrently');

test('jobs start in order, and no two running jobs have the same worker number', async () => {
  const started = [];
  const busy = new Set();
  const used = new Set();
  await forEachConcurrently(Array(20).keys(), 3, async (item, worker) => {
    assert.not(busy.has(worker));
    busy.add(worker);
    used.add(worker);
    started.push(item);
    for (let turn = 0; turn <= (item * 7) % 4; turn++) await nextTurn();
    busy.delete(worker);
  });
  assert.equal(started, [...Array(20).keys()]);
  assert.equal([busy.size, [...used].sort()], [0, [0, 1, 2]]);
});

test('after a failure no job starts, and the error waits for the running jobs', async () => {
  const ended = [];
  const error = await forEachConcurrently([0, 1, 2, 3], 2, async (item) => {
    await nextTurn();
    if (item === 0) throw new Error('first');
    await nextTurn();
    ended.push(item);
  }).catch((caught) => caught);
  assert.equal([error.message, ended], ['first', [1]]);
});

test.run();
