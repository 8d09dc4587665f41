// The state file of real trackers under faults: crashes while it is sent, a full disk while it is saved, and damage
// without another tracker.
import { closeSync, existsSync, openSync, readdirSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { STATE_FILE } from '../../../../cluster/persistence/state-file.ts';
import { safety } from '../../../harness/safety.ts';
import { testOrSkip } from '../../../harness/skip.ts';
import { killedAt, tamper, whyNoTampering } from '../../../harness/syscalls.ts';
import { codeOf, run, type TestClient, TestCluster, until } from '../../harness.ts';
import { Publisher, pathOf } from '../../publisher.ts';

const WAIT = { timeoutMs: 120_000 };
const test = suite('the state file under faults');

function onCluster(count: number, body: (cluster: TestCluster, ann: TestClient, folder: Publisher) => Promise<void>) {
  return async () => {
    const cluster = await TestCluster.make(count);
    try {
      await cluster.start();
      const ann = (await (await cluster.client(1)).signUp('ann')).staysOnline();
      await ann.command('create_group', { group_id: 'g' });
      await body(cluster, ann, new Publisher(ann, 'g'));
    } finally {
      await cluster.stop();
    }
  };
}

async function hasFiles(cluster: TestCluster, number: number, ann: TestClient, count: number): Promise<void> {
  const client = await cluster.client(number, ann.identity);
  client.session = ann.session;
  const paths: string[] = [];
  for await (const { kind, path } of new Publisher(client, 'g').changes()) if (kind === 'file') paths.push(path);
  assert.ok(
    paths.sort().join() ===
      Array.from({ length: count }, (_, i) => pathOf(i))
        .sort()
        .join(),
    `${paths.length} files`,
  );
  const verified = await run(cluster, 'verify', '--data-dir', cluster.tracker(number).dataDir);
  assert.is(verified.code, 0, verified.stderr);
}

testOrSkip(
  test,
  'a follower that crashes while it receives or installs a checkpoint ends with the whole state',
  whyNoTampering,
  onCluster(3, async (cluster, ann, folder) => {
    const third = cluster.tracker(3);
    await third.kill('SIGTERM');
    let count = 0;
    const snapshotsOf = (number: number) => cluster.tracker(number).stderr.split('snapshot taken').length - 1;
    for (; snapshotsOf(1) < 2 || snapshotsOf(2) < 2; count += 1_000) await folder.publish(count, count + 1_000);
    const received = () => readdirSync(third.dataDir).filter((name) => /^state\.sqlite\.\d+$/.test(name));

    cluster.spawn(3);
    await until('a part has arrived', () => received().length > 0, { ...WAIT, everyMs: 2 });
    await third.kill();

    // The log has the snapshot by then, and the old file is gone.
    third.wrapper = killedAt('rename', 1);
    const { process } = cluster.spawn(3);
    await until('it is killed', () => process!.signalCode, WAIT);
    safety.not.ok(existsSync(join(third.dataDir, STATE_FILE)));
    assert.is(received().length, 1);

    third.wrapper = [];
    cluster.spawn(3);
    await until('it is ready', () => third.isReady, WAIT);
    assert.not.match(third.stderr, /damage/);
    assert.equal(received(), []);
    await hasFiles(cluster, 3, ann, count);
  }),
);

testOrSkip(
  test,
  'a disk that is full when the state is saved stops commands, loses nothing, and needs no restart',
  whyNoTampering,
  onCluster(1, async (cluster, ann, folder) => {
    const { process, dataDir } = cluster.tracker(1);
    const end = await tamper(process!.pid!, 'pwrite64:error=ENOSPC', join(dataDir, `${STATE_FILE}-wal`));
    const isFull = async () => /disk is full/.test((await ann.call('tracker_status', {})).trackers[0]!.note ?? '');
    let count = 0;
    // One commit at a time. The save may fail between the status and the next commit.
    for (; !(await isFull()); count += 250)
      if ((await codeOf(folder.publish(count, count + 250, 250))) === 'DISK_FULL') break;
    assert.is(await codeOf(ann.command('create_group', { group_id: 'no-room' })), 'DISK_FULL');
    await hasFiles(cluster, 1, ann, count);
    await end();
    await until('there is room', async () => !(await isFull()), WAIT);
    await folder.publish(count, count + 1);
    await cluster.tracker(1).kill();
    cluster.spawn(1);
    await cluster.allReady();
    await hasFiles(cluster, 1, ann, count + 1);
  }),
);

test(
  'a single tracker builds a damaged or missing state file again from its log',
  onCluster(1, async (cluster, ann, folder) => {
    const tracker = cluster.tracker(1);
    const path = join(tracker.dataDir, STATE_FILE);
    await folder.publish(0, 100);
    await tracker.kill('SIGTERM');
    const fd = openSync(path, 'r+');
    const bytes = readFileSync(fd);
    for (let at = bytes.indexOf('file-42'); at >= 0; at = bytes.indexOf('file-42', at + 1)) writeSync(fd, 'g', at);
    closeSync(fd);
    cluster.spawn(1);
    await until('the scrub has found it', () => /Damaged data/.test(tracker.stderr));
    await until('it serves again', () =>
      hasFiles(cluster, 1, ann, 100).then(
        () => true,
        () => false,
      ),
    );

    await tracker.kill('SIGTERM');
    rmSync(path);
    cluster.spawn(1);
    await cluster.allReady();
    await hasFiles(cluster, 1, ann, 100);
  }),
);

test(
  'events, replay and backup of a running tracker have the command that it has just answered',
  onCluster(1, async (cluster, ann) => {
    const { dataDir } = cluster.tracker(1);
    const backup = join(cluster.dir, 'backup');
    await ann.command('create_group', { group_id: 'latest' });
    cluster.tracker(1).process!.kill('SIGSTOP');
    assert.is((await run(cluster, 'backup', backup, '--data-dir', dataDir)).code, 0);
    for (const source of [dataDir, backup]) {
      for (const command of ['events', 'replay'])
        assert.match((await run(cluster, command, '--json', '--data-dir', source)).stdout, '"latest"');
    }
  }),
);

test.run();
