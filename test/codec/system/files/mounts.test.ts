// The mount table, and which of its mounts write back.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { parseMounts, unknownMountAt, writeBackProgramAt } from '../../../../codec/system/files/mounts.ts';

const test = suite('mounts');

const MOUNTS = parseMounts(String.raw`28 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw
40 28 0:40 / /mnt/my\040bucket rw,nosuid shared:9 master:2 - fuse.rclone s3:lab rw,user_id=0
41 28 0:41 /groups /data rw - fuse.rclone s3:lab rw,user_id=0
42 28 0:42 / /mnt/dav rw - fuse https://dav.example.org/lab rw
43 28 0:43 / /mnt/moosefs rw - fuse mfs#192.0.2.1:9421 rw
44 28 0:44 / /mnt/s3ql rw - fuse.s3ql s3://lab rw
45 28 0:45 / /mnt/nas rw - nfs4 nas:/lab rw
46 28 0:46 / /mnt/pool rw - fuse.mergerfs pool rw
47 46 8:17 / /mnt/pool/disk rw - ext4 /dev/sdb1 rw
48 28 8:33 / /mnt/usb rw - fuseblk /dev/sdc1 rw
49 28 0:49 / /mnt/gluster rw - fuse.glusterfs nas:/lab rw
50 28 8:49 / /mnt/covered rw - ext4 /dev/sdd1 rw
51 50 0:51 / /mnt/covered rw - fuse /srv/lab rw
`);

test('a line is parsed with any number of optional fields, and with its escapes', () => {
  assert.equal(MOUNTS.slice(0, 2), [
    { id: '28', path: '/', type: 'ext4', source: '/dev/sda1', options: ['rw'] },
    { id: '40', path: '/mnt/my bucket', type: 'fuse.rclone', source: 's3:lab', options: ['rw', 'user_id=0'] },
  ]);
});

test('only the paths at and below a write-back mount have its program', () => {
  const expected = {
    '/mnt/my bucket': 'rclone',
    '/mnt/my bucket/lab/plan.txt': 'rclone',
    '/mnt/my bucket 2/lab': null,
    '/mnt': null,
    '/data/lab': 'rclone',
    '/mnt/dav/lab': 'davfs2',
    '/mnt/s3ql/lab': 'S3QL',
    '/mnt/moosefs/lab': null,
    '/mnt/nas/lab': null,
  };
  const found = Object.keys(expected).map((path) => [path, writeBackProgramAt(path, MOUNTS)]);
  assert.equal(Object.fromEntries(found), expected);
});

test("a FUSE mount is unknown unless it is a distributed file system, and only a path's own mount is judged", () => {
  const expected = {
    '/mnt/pool/lab': '/mnt/pool',
    '/mnt/pool/disk/lab': null,
    '/mnt/covered/lab': '/mnt/covered',
    '/mnt/usb/lab': null,
    '/mnt/gluster/lab': null,
    '/mnt/moosefs/lab': null,
    '/mnt/nas/lab': null,
  };
  const found = Object.keys(expected).map((path) => [path, unknownMountAt(path, MOUNTS)?.path ?? null]);
  assert.equal(Object.fromEntries(found), expected);
});

test.run();
