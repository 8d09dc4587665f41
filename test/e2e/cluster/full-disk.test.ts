// Every way in which a disk can be full makes a real tracker read-only, at its start too, and it goes on by itself when
// there is room.
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, run, type TestClient, type TestCluster, type TestTracker, until } from '../../cluster/harness.ts';
import { again, clusterTest, groupsOf, withAnn } from '../../cluster/repairs.ts';
import { safety } from '../../harness/safety.ts';
import { tamper, whyNoTampering } from '../../harness/syscalls.ts';

const test = suite('a full disk under real trackers');

/** Runs `body` with a small file system at `path`. */
async function onSmallDisk(path: string, body: () => Promise<void>): Promise<void> {
  mkdirSync(path, { recursive: true });
  if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=8m,mode=0700', 'tmpfs', path]).status !== 0)
    throw new Error('mount');
  await body().finally(() => spawnSync('umount', ['-l', path]));
}

const trial = mkdtempSync(join(tmpdir(), 'mt-mount-'));
const whyNoMount = await onSmallDisk(trial, async () => {}).then(
  () => null,
  () => 'this user cannot mount a tmpfs',
);
rmSync(trial, { recursive: true });

function fill(directory: string): () => void {
  assert.throws(() => writeFileSync(join(directory, 'filler'), Buffer.alloc(9 << 20)), /ENOSPC/);
  return () => rmSync(join(directory, 'filler'));
}

async function onlyReads(cluster: TestCluster, ann: TestClient, groups: string[]): Promise<TestClient> {
  const client = await again(cluster, 1, ann);
  safety.equal(await groupsOf(client), groups);
  await codeOf(client.call('register_client', {}, { timeoutMs: 200 })); // a running tracker notices only now
  assert.is(await codeOf(client.call('register_client', {}, { timeoutMs: 200 })), 'DISK_FULL');
  assert.match((await client.call('tracker_status', {})).trackers[0]!.note ?? '', 'disk is full');
  return client;
}

async function writes(client: TestClient, group_id: string): Promise<void> {
  await until('it takes commands again', () => client.register().catch(() => null));
  await client.command('create_group', { group_id });
}

clusterTest(test, 'a tracker starts on a full disk', { count: 1, skip: whyNoMount }, (cluster) =>
  onSmallDisk(cluster.tracker(1).dataDir, async () => {
    const tracker = cluster.tracker(1);
    const ann = await withAnn(cluster);
    const groups = ['g'];
    // After a clean stop there is no WAL and no index of it. After a kill, the newest commands are only in the log.
    for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
      await tracker.kill(signal);
      const makeRoom = fill(tracker.dataDir);
      cluster.spawn(1);
      const client = await onlyReads(cluster, ann, groups);
      makeRoom();
      groups.push(`g${groups.length}`);
      await writes(client, groups.at(-1)!);
    }
    await tracker.kill('SIGTERM');

    const temporary = join(cluster.dir, 'temporary');
    await onSmallDisk(temporary, async () => {
      fill(temporary);
      const before = tmpdir();
      process.env.TMPDIR = temporary;
      const backup = run(cluster, 'backup', join(cluster.dir, 'backup'), '--data-dir', tracker.dataDir);
      process.env.TMPDIR = before;
      assert.match((await backup).stderr, `The temporary directory ${temporary} has no room`);
    });
  }),
);

clusterTest(test, 'most trackers restart on full disks', { count: 3, skip: whyNoMount }, (cluster) => {
  const [first, second, third] = cluster.trackers as [TestTracker, TestTracker, TestTracker];
  const restartFull = async (tracker: TestTracker) => {
    await tracker.kill('SIGTERM');
    const makeRoom = fill(tracker.dataDir);
    cluster.spawn(tracker.number);
    return makeRoom;
  };
  const body = async () => {
    const ann = await withAnn(cluster);
    await again(cluster, 1, ann);
    const makeRoom = await restartFull(first);
    await writes(await again(cluster, 2, ann), 'later');
    await again(cluster, 2, ann);
    await restartFull(second);
    await third.kill('SIGTERM');
    cluster.spawn(3);
    for (const number of [2, 3]) safety.equal(await groupsOf(await again(cluster, number, ann)), ['g', 'later']);
    const behind = await cluster.client(1, ann.identity);
    const page = { session: ann.session, after: null, limit: 9 };
    assert.is(await codeOf(behind.call('list_groups', page, { timeoutMs: 500 })), 'NO_QUORUM', 'it lacks a group');
    const client = await again(cluster, 2, ann);
    assert.is(await codeOf(client.call('register_client', {}, { timeoutMs: 200 })), 'DISK_FULL');
    makeRoom();
    await writes(await again(cluster, 3, ann), 'with-room');
    assert.match(await codeOf(client.call('list_groups', page, { timeoutMs: 500 })), /^(NO_QUORUM|CLOSED)$/);
  };
  return onSmallDisk(first.dataDir, () => onSmallDisk(second.dataDir, body));
});

clusterTest(
  test,
  'a tracker over its disk quota serves reads, and writes again afterwards',
  { count: 1, skip: whyNoTampering },
  async (cluster) => {
    const ann = await withAnn(cluster);
    const { process } = cluster.tracker(1);
    const end = await tamper(process!.pid!, 'pwrite64:error=EDQUOT');
    const client = await onlyReads(cluster, ann, ['g']);
    await end();
    await writes(client, 'after');
    assert.is(process!.exitCode, null);
  },
);

test.run();
