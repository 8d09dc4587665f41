import { writeSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { errnoOf } from '../../../../codec/system/base/errno.ts';

const test = suite('codec/system errno');

test('a failed write keeps its code when closing fails too', () => {
  const write = () => {
    using _ = { [Symbol.dispose]: () => assert.unreachable('closing fails') };
    writeSync(2 ** 30, 'text');
  };
  assert.throws(write, (error: Error) => error.name === 'SuppressedError' && errnoOf(error) === 'EBADF');
});

test.run();
