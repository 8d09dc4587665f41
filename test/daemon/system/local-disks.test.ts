// Which directories only this computer writes to.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DirectoryHandle } from '../../../daemon/system/directory-handle.ts';
import { isOnOwnDisk } from '../../../daemon/system/local-disks.ts';

const test = suite('local disks');

test('memory is a disk of this computer; what is unknown, or has other disks in it, may be anybody’s', async () => {
  const isOwn = async (path: string, ...devices: bigint[]) => {
    const directory = await DirectoryHandle.open(path);
    return await isOnOwnDisk(directory, devices).finally(() => directory.close());
  };
  assert.equal(
    [await isOwn('/dev/shm'), await isOwn('/proc'), await isOwn('/dev/shm', 1n << 40n)],
    [true, false, false],
  );
});

test.run();
