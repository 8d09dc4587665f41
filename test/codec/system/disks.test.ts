import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { freeBytes } from '../../../codec/system/disks.ts';

const test = suite('disks');

test('free space is counted in fragments, where the system tells their size', () => {
  const virtiofs = { blocks: 1_000, bavail: 10, bsize: 1_048_576, frsize: 4_096 };
  assert.is(freeBytes(virtiofs), 40_960);
  assert.is(freeBytes({ ...virtiofs, frsize: 0 }), 10_485_760);
  assert.is(freeBytes({ ...virtiofs, blocks: 0 }), null);
});

test.run();
