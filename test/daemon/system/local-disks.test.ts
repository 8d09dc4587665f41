// Which directories only this computer writes to.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isLocal } from '../../../daemon/system/local-disks.ts';

const test = suite('local disks');

test('memory is a disk of this computer; what is unknown may be anybody’s', async () => {
  assert.equal([await isLocal('/dev/shm'), await isLocal('/proc')], [true, false]);
});

test.run();
