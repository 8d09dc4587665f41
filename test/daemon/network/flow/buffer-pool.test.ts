// The buffers between disk and sockets: whoever takes nothing keeps others from nothing.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { BufferPool } from '../../../../daemon/network/flow/buffer-pool.ts';

const test = suite('buffer pool');

function takeAll(pool: BufferPool, userId: string): Buffer[] {
  const taken: Buffer[] = [];
  for (let buffer = pool.take(userId); buffer; buffer = pool.take(userId)) taken.push(buffer);
  return taken;
}

test('one user holds at most a quarter of the buffers', () => {
  const pool = new BufferPool();
  const sizes = ['mallory', 'ann', 'bob', 'cat', 'dan'].map((user) => takeAll(pool, user).length);
  assert.equal(sizes, [48, 48, 48, 48, 0]);
});

test('a released buffer wakes the first waiting user who is below the per-user limit', () => {
  const pool = new BufferPool();
  const users = ['mallory', 'ann', 'bob', 'cat'];
  const held = new Map(users.map((user) => [user, takeAll(pool, user)]));
  const woken: string[] = [];
  for (const user of ['mallory', 'dan']) pool.whenFree(user, () => woken.push(user));
  pool.release(held.get('ann')!.pop()!, 'ann');
  assert.equal(woken, ['dan']);
  assert.ok(pool.take('dan'));
  pool.release(held.get('mallory')!.pop()!, 'mallory');
  assert.equal(woken, ['dan', 'mallory']);
});

test.run();
