import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, posix, win32 } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { init } from '../../../cluster/admin/init.ts';
import { requireKeyOutside } from '../../../cluster/process/cluster-key.ts';
import { lockDataDir } from '../../../cluster/process/data-dir.ts';
import { safety } from '../../harness/safety.ts';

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

test('a new key or data directory is refused inside a folder, which would publish it', () => {
  const folder = mkdtempSync(join(tmpdir(), 'mt-key-'));
  try {
    mkdirSync(join(folder, '.mt-kept'));
    const tracker = { dataDir: join(folder, 'data'), number: 1, trackerInfoShown: 'trackers.txt' };
    assert.throws(() => init.run(['--cluster-key', join(folder, 'key')], process.env), /synced or watched folder/);
    assert.throws(() => lockDataDir(tracker, 1), /synced or watched folder/);
    safety.equal(readdirSync(folder), ['.mt-kept']);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test.run();
