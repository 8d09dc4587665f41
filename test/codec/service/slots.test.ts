import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isMtError } from '../../../codec/errors.ts';
import { Slots } from '../../../codec/service/slots.ts';

const test = suite('slots');

test('a slot is refused at the limit for its key or in total, until one is released', () => {
  const slots = new Slots({ total: 3, each: 2 });
  const isFull = (address: string) =>
    assert.throws(
      () => slots.take(address),
      (error: unknown) => isMtError(error, 'OVERLOADED'),
    );
  const release = slots.take('a');
  slots.take('a');
  isFull('a');
  slots.take('b');
  isFull('c');
  release();
  slots.take('c');
  isFull('a');
});

test.run();
