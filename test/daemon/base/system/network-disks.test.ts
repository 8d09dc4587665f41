import { mock } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { parseMounts } from '../../../../codec/system/files/mounts.ts';
import { NetworkMounts } from '../../../../codec/system/files/network-mounts.ts';
import {
  DISK_THREADS_MAX,
  ERROR_MS_MAX,
  NetworkDisk,
  PROBE_MS_MAX,
} from '../../../../daemon/base/system/network-disks.ts';

const test = suite('network disks');

test.before.each(() => mock.timers.enable({ apis: ['setTimeout'] }));
test.after.each(() => mock.timers.reset());

/** A disk whose probes return when the test settles them. */
function slowDisk(): { disk: NetworkDisk; requests: PromiseWithResolvers<void>[] } {
  const requests: PromiseWithResolvers<void>[] = [];
  const request = (): Promise<void> => {
    requests.push(Promise.withResolvers());
    return requests.at(-1)!.promise;
  };
  return { disk: new NetworkDisk('/mnt/nas', request), requests };
}

async function missDeadline(disk: NetworkDisk): Promise<void> {
  const probing = disk.probe();
  mock.timers.tick(PROBE_MS_MAX);
  await probing;
}

test('a disk that misses the deadline is silent, and holds one probe however often it is asked', async () => {
  const { disk, requests } = slowDisk();
  void disk.probe();
  await missDeadline(disk);
  assert.equal({ isSilent: disk.isSilent, probe: disk.probe() }, { isSilent: true, probe: null });
  assert.is(requests.length, 1);
});

test('a late answer does not end the silence, and the next prompt one does', async () => {
  const { disk, requests } = slowDisk();
  await missDeadline(disk);
  requests[0]!.reject(new Error('the timeout of a soft mount'));
  await nextTurn();
  assert.ok(disk.isSilent);
  requests[1]!.resolve();
  await nextTurn();
  assert.equal({ isSilent: disk.isSilent, isBusy: disk.isBusy }, { isSilent: false, isBusy: false });
});

test("a slow error, like an automounter's, is a silence until a prompt one follows", async () => {
  const { disk, requests } = slowDisk();
  const probing = disk.probe();
  const laterMs = performance.now() + ERROR_MS_MAX + 1;
  const clock = mock.method(performance, 'now', () => laterMs);
  requests[0]!.reject(new Error('ENODEV'));
  await probing;
  clock.mock.restore();
  assert.ok(disk.isSilent);
  requests[1]!.reject(new Error('ENOENT'));
  await nextTurn();
  assert.not(disk.isSilent);
});

test('an answer that waited behind a blocked event loop is no silence', async () => {
  const { disk, requests } = slowDisk();
  void disk.probe();
  mock.timers.tick(PROBE_MS_MAX);
  requests[0]!.resolve();
  await nextTurn();
  assert.equal({ isSilent: disk.isSilent, requests: requests.length }, { isSilent: false, requests: 1 });
});

test('a disk runs few calls at once, and a silence refuses the waiting reads but no flush', async () => {
  const { disk } = slowDisk();
  const returned = Promise.withResolvers<string>();
  let startedCount = 0;
  const call = (): Promise<string> => {
    startedCount++;
    return returned.promise;
  };
  const flushes = Array.from({ length: DISK_THREADS_MAX + 2 }, () => disk.run(call));
  const read = (): Promise<string> => disk.runUnlessSilent(call).catch(({ code }) => code);
  const waiting = read();
  await missDeadline(disk);
  assert.equal([await waiting, await read()], ['ETIMEDOUT', 'ETIMEDOUT']);
  assert.is(startedCount, DISK_THREADS_MAX);

  returned.resolve('done');
  assert.equal(new Set(await Promise.all(flushes)), new Set(['done']));
});

test('a path belongs to its innermost visible mount, and a directory also has the mounts below it', () => {
  const table = [
    ['/', '9p'],
    ['/home', 'nfs4'],
    ['/home/ssd', 'ext4'],
    ['/mnt/nas', 'autofs'],
    ['/mnt/nas', 'cifs'],
    ['/mnt/usb', 'fuseblk'],
    ['/mnt/ssh', 'fuse.sshfs'],
  ] as const;
  const mounts = new NetworkMounts(
    table.map(([path, type], id) => ({ id: String(id), path, type, source: '', options: [] })),
    'linux',
  );
  const paths = ['/srv', '/home/ann', '/home/ssd/a', '/mnt/nas', '/mnt/nas2', '/mnt/usb/a'];
  assert.equal(
    paths.map((path) => mounts.at(path)?.path ?? null),
    [null, '/home', null, '/mnt/nas', null, null],
  );
  assert.equal(
    mounts.of('/mnt').map(({ path }) => path),
    ['/mnt/nas', '/mnt/ssh'],
  );
});

test('a disk that autofs has not mounted yet is a network mount, and so is each entry of an indirect map', () => {
  const table = parseMounts(`1 0 0:1 / /mnt/nas rw - autofs systemd-1 rw,fd=50,direct
2 0 0:2 / /net rw - autofs /etc/auto.net rw,fd=6,indirect
3 2 0:3 / /net/on rw - nfs4 on:/ rw
4 2 0:4 / /net/usb rw - ext4 /dev/sdb1 rw
5 0 0:5 / /proc/sys/fs/binfmt_misc rw - autofs systemd-1 rw,fd=29,direct`);
  const mounts = new NetworkMounts(table, 'linux');
  const paths = ['/mnt/nas/a/b', '/net', '/net/off/a', '/net/on/a', '/net/usb/a', '/proc/sys/fs/binfmt_misc'];
  assert.equal(
    paths.map((path) => mounts.at(path)?.path ?? null),
    ['/mnt/nas', '/net', '/net/off', '/net/on', null, null],
  );
});

test('volumes of macOS and shares of Windows are network mounts', () => {
  const macos = new NetworkMounts([], 'macos');
  assert.equal([macos.at('/Volumes/nas/a')?.path, macos.at('/Users/ann')], ['/Volumes/nas', null]);
  const windows = new NetworkMounts([], 'windows');
  assert.equal([windows.at('\\\\nas\\team\\a')?.path, windows.at('C:\\a')], ['\\\\nas\\team\\', null]);
});

test.run();
