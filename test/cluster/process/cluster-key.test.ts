import { posix, win32 } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { requireKeyOutside } from '../../../cluster/process/cluster-key.ts';

const test = suite('location of the cluster key');

test('a key inside the data directory is refused, also under a name that starts with two dots', () => {
  for (const path of ['/data/key', '/data/..key', '/data/..keys/key']) {
    assert.throws(() => requireKeyOutside(path, '/data', posix), /must not be inside/, path);
  }
  for (const path of ['c:\\DATA\\key', 'C:\\data\\..key']) {
    assert.throws(() => requireKeyOutside(path, 'C:\\data', win32), /must not be inside/, path);
  }
});

test('a key outside is accepted, also on another drive', () => {
  for (const path of ['/key', '/data2/key', '/data/../key']) {
    assert.not.throws(() => requireKeyOutside(path, '/data', posix));
  }
  for (const path of ['C:\\key', 'D:\\data\\key', '\\\\nas\\share\\key']) {
    assert.not.throws(() => requireKeyOutside(path, 'C:\\data', win32));
  }
});

test.run();
