// Which directories only this computer writes to.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isOnLocalFileSystem } from '../../../../daemon/base/system/local-disks.ts';
import { onlyOnLinux, testOrSkip } from '../../../harness/skip.ts';

const test = suite('local disks');

testOrSkip(
  test,
  'tmpfs counts as a local file system, and an unknown type does not',
  onlyOnLinux('/dev/shm and /proc'),
  async () => {
    assert.equal([await isOnLocalFileSystem('/dev/shm'), await isOnLocalFileSystem('/proc')], [true, false]);
  },
);

test.run();
