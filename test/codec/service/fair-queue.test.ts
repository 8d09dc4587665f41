import { setImmediate as settled } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isMtError } from '../../../codec/errors.ts';
import { FairQueue } from '../../../codec/service/fair-queue.ts';

const test = suite('fair queue');

/** Jobs that end when they are told to, by name, and the order in which they began. */
function scene(atOnce: number, waitingMax: number) {
  const queue = new FairQueue({ total: atOnce, each: atOnce, waitingMax });
  const began: string[] = [];
  const refused: string[] = [];
  const ends = new Map<string, () => void>();
  const ask = (asker: string, name: string) => {
    const job = () => {
      began.push(name);
      return new Promise<void>((resolve) => ends.set(name, resolve));
    };
    return queue.run(asker, job).catch((error) => {
      assert.ok(isMtError(error, 'OVERLOADED'));
      refused.push(name);
    });
  };
  const end = async (name: string) => {
    ends.get(name)!();
    await new Promise((resolve) => setImmediate(resolve));
  };
  return { ask, end, began, refused };
}

test('beyond the concurrency limit, waiting jobs start round-robin by requester', async () => {
  const { ask, end, began } = scene(2, 10);
  for (const name of ['m1', 'm2', 'm3', 'm4', 'm5']) void ask('mallory', name);
  void ask('alice', 'a1');
  void ask('bob', 'b1');
  void ask('alice', 'a2');
  assert.equal(began, ['m1', 'm2']);
  for (const name of ['m1', 'm2', 'm3', 'a1', 'b1', 'm4']) await end(name);
  assert.equal(began, ['m1', 'm2', 'm3', 'a1', 'b1', 'm4', 'a2', 'm5']);
});

test('a full queue refuses or drops a job of the requester who has the most', async () => {
  const { ask, end, began, refused } = scene(1, 3);
  for (const name of ['m1', 'm2', 'm3', 'm4']) void ask('mallory', name);
  await ask('mallory', 'm5');
  assert.equal(refused, ['m5']);
  void ask('alice', 'a1');
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(refused, ['m5', 'm4']);
  for (const name of ['m1', 'm2', 'a1']) await end(name);
  assert.equal(began, ['m1', 'm2', 'a1', 'm3']);
});

test('a job that fails frees its slot', async () => {
  const queue = new FairQueue({ total: 1, each: 1, waitingMax: 3 });
  const failing = queue.run('a', () => Promise.reject(new Error('oh'))).catch((error: Error) => error.message);
  assert.is(await queue.run('b', async () => 'done'), 'done');
  assert.is(await failing, 'oh');
});

test('requesters take turns, none holds all, and a job that is aborted leaves the queue', async () => {
  const queue = new FairQueue({ total: 3, each: 2 });
  const begun = new Map<string, () => void>();
  const gone = new AbortController();
  const add = (name: string, signal = new AbortController().signal) =>
    queue.run(name[0]!, () => new Promise<void>((end) => begun.set(name, end)), signal).catch(() => 'left');
  const left = ['a1', 'a2', 'a3', 'a4', 'a5', 'b1', 'b2', 'c1'].map((name) =>
    add(name, name === 'a4' ? gone.signal : undefined),
  )[3];
  await settled();
  assert.equal([...begun.keys()], ['a1', 'a2', 'b1']);
  gone.abort();
  assert.is(await left, 'left');
  for (const end of begun.values()) await settled(end());
  assert.equal([...begun.keys()], ['a1', 'a2', 'b1', 'a3', 'b2', 'c1', 'a5']);
});

test.run();
