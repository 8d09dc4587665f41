import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SharedDisk } from '../../../../daemon/folder/core/shared-disk.ts';

const test = suite('shared disk');

/** Keepers whose spare versions, of 10 bytes each, were retired at these times. */
function keepersWith(disk: SharedDisk, ...archives: number[][]) {
  return archives.map((times) => {
    const keeper = {
      isRunning: true,
      requestCount: 0,
      canPlan: () => keeper.isRunning,
      requestPlan: () => void keeper.requestCount++,
      lack: (neededBytes: number) => disk.reportPlan(keeper, { spare: [], neededBytes, isLacking: neededBytes > 0 }),
    };
    const spare = times.map((retiredAtMs) => ({ retiredAtMs, bytes: 10 }));
    disk.reportPlan(keeper, { spare, neededBytes: 0, isLacking: false });
    return keeper;
  });
}

test('space is requested from the running keepers with the oldest versions, once from each', () => {
  const disk = new SharedDisk();
  const [needy, a, b, c, stopped] = keepersWith(disk, [], [1, 3], [2, 8], [9], [0]);
  stopped.isRunning = false;
  assert.is(disk.beginPlan(needy).spareBytes, 50);
  needy.lack(25);
  assert.equal(
    [a, b, c, stopped].map(({ requestCount }) => requestCount),
    [1, 1, 0, 0],
  );
  assert.equal(
    [a, b, c, a].map((one) => disk.beginPlan(one).requestedBytes),
    [15, 10, 0, 0],
  );
});

test('a shortage that was measured during an eviction causes no second eviction', () => {
  const disk = new SharedDisk();
  const [needy, giver] = keepersWith(disk, [], [1, 2]);
  needy.lack(10);
  assert.equal(disk.beginPlan(giver), { requestedBytes: 10, spareBytes: 0, areLacking: true });
  needy.lack(10);
  disk.endPlan(giver);
  assert.is(needy.requestCount, 1);
  assert.is(disk.beginPlan(giver).requestedBytes, 0);
});

test('no space is requested from other keepers once the shortage has ended', () => {
  const disk = new SharedDisk();
  const [needy, giver] = keepersWith(disk, [], [1]);
  needy.lack(10);
  needy.lack(0);
  assert.is(disk.beginPlan(giver).requestedBytes, 0);
});

test.run();
