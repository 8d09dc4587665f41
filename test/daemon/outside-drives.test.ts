// The daemon never enters a drive of `mt mount`. A tmpfs with a drive's source stands for one, since only the mount
// table may decide.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MtError } from '../../codec/errors.ts';
import { diskPathFieldsOf, requireFieldsOutsideDrives } from '../../daemon/control/base/outside-drives.ts';
import { RealDisk } from '../../daemon/folder/disk/real-disk.ts';
import { Watcher } from '../../daemon/folder/disk/watcher.ts';
import { bytesAt } from '../../daemon/folder/selective-sync/fit.ts';
import { diskEntries } from '../../daemon/folder/service/preview-walk.ts';
import { openUpload } from '../../daemon/transfers/shares/upload-source.ts';
import { mountRefusal } from '../harness/mount.ts';
import { safety } from '../harness/safety.ts';
import { testOrSkip } from '../harness/skip.ts';

const test = suite('outside drives');
const { signal } = new AbortController();

/** `root/inner/Drive` is a directory, and a drive with the file `lab/plan` once `mount` is called. */
function withRoot(name: string, body: (root: string, mount: () => void) => Promise<void>): void {
  testOrSkip(test, name, mountRefusal(), async () => {
    const root = realpathSync(mkdtempSync(join(tmpdir(), 'mt-drive-')));
    const drive = join(root, 'inner/Drive');
    mkdirSync(drive, { recursive: true });
    writeFileSync(join(root, 'inner/own'), 'own');
    let isMounted = false;
    try {
      await body(root, () => {
        execFileSync('mount', ['-t', 'tmpfs', 'mini-torrent-1', drive]);
        isMounted = true;
        mkdirSync(join(drive, 'lab'));
        writeFileSync(join(drive, 'lab/plan'), 'of another group');
      });
    } finally {
      if (isMounted) execFileSync('umount', ['-l', drive]);
      rmSync(root, { recursive: true });
    }
  });
}

test('the parameters that name a path on this disk are found in the schemas', () => {
  const expected = {
    sync: ['path'],
    keep: ['path'],
    watch: ['path'],
    set_top_folder: ['path'],
    upload_file: ['path'],
    download_file: ['destination'],
    download_directory: ['destination'],
    download_snapshot: ['directory'],
    pin: [],
  };
  assert.equal(Object.fromEntries(Object.keys(expected).map((name) => [name, diskPathFieldsOf(name)])), expected);
});

withRoot(
  'a request for a path in a drive is refused, and so is a share of a directory above it',
  async (root, mount) => {
    mount();
    const request = (path: string) => () => requireFieldsOutsideDrives({ path: join(root, path) }, ['path']);
    safety.throws(request('inner/Drive/lab/new'), /is in the drive/);
    assert.not.throws(request('inner/own'));
    const error = await openUpload(root, signal).catch((thrown) => thrown);
    safety.ok(error instanceof MtError && /contains the drive/.test(error.message));
  },
);

for (const isLate of [false, true]) {
  withRoot(
    `a folder sees nothing of a drive that was mounted ${isLate ? 'after' : 'before'} it`,
    async (root, mount) => {
      const identity = { path: root, inode: statSync(root, { bigint: true }).ino };
      const disk = new RealDisk(() => identity, new Watcher(() => {}), null as never);
      if (!isLate) mount();
      await disk.open();
      if (isLate) mount();

      safety.is(disk.stat('inner/Drive')?.isDrive, true);
      safety.is(disk.stat('inner/Drive/lab/plan'), null);
      safety.throws(() => disk.list('inner/Drive'), /it is a drive/);
      safety.throws(() => disk.read('inner/Drive/lab/plan'), /it is a drive/);
      assert.is(disk.statsBelow('inner').length, 2);
      disk.release();
    },
  );
}

withRoot('the previews of a first sync leave a drive out', async (root, mount) => {
  mount();
  const entries = await Array.fromAsync(diskEntries(root, () => true, signal));
  safety.equal(
    entries.map(({ path }) => path),
    ['inner', 'inner/own'],
  );
  assert.is(await bytesAt(root, {}), 'own'.length);
});

test.run();
