// Real trackers whose files are damaged. A repair never discards a whole log, and never founds a cluster.
import { copyFileSync, cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import Database from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { STATE_FILE } from '../../../cluster/persistence/state-file.ts';
import { DATABASE_FILE, WATERMARK_FILE } from '../../../cluster/persistence/tracker-database.ts';
import { codeOf, run, type TestClient, type TestCluster, type TestTracker } from '../../cluster/harness.ts';
import {
  again,
  clusterTest,
  flipInState,
  groupsOf,
  inLog,
  says,
  setAsideBy,
  succeeds,
  withAnn,
} from '../../cluster/repairs.ts';
import { safety } from '../../harness/safety.ts';

const test = suite('repairs');

const stop = (trackers: readonly TestTracker[]) => Promise.all(trackers.map((one) => one.kill('SIGTERM')));
const helloOf = (client: TestClient) => client.rpc.ready;

clusterTest(
  test,
  'trackers recover from three damaged states, from three damaged logs, and as a single survivor',
  { count: 3 },
  async (cluster) => {
    const ann = await withAnn(cluster);
    const { trackers } = cluster;
    const [first] = trackers as [TestTracker];
    const identities = () => Promise.all(trackers.map(({ number }) => again(cluster, number, ann).then(helloOf)));
    const before = await identities();

    await stop(trackers);
    for (const one of trackers) flipInState(one, 'ann-lee');
    const report = await succeeds(cluster, 'verify', '--data-dir', first.dataDir);
    assert.match(report, /the log is whole, but the state file is not/);
    for (const { number } of trackers) cluster.spawn(number);
    safety.equal(await identities(), before, 'the same members of the same cluster');
    for (const one of trackers) safety.equal(setAsideBy(one), [STATE_FILE]);

    await stop(trackers);
    for (const one of trackers) inLog(one, 'UPDATE entries SET term = term + 1 WHERE log_index = 3');
    for (const { number } of trackers) cluster.spawn(number);
    for (const one of trackers)
      await says(one, /damaged log.*waits for tracker \d.* or tracker \d.*mt trackerd recover/);
    safety.is(await codeOf((await cluster.client(1)).register()), 'NO_QUORUM');
    await stop(trackers);
    for (const one of trackers) {
      safety.equal(setAsideBy(one), [STATE_FILE], 'nobody could refill it, so its log stays');
      inLog(one, 'UPDATE entries SET term = term - 1 WHERE log_index = 3');
      cluster.spawn(one.number);
    }
    safety.equal(await identities(), before);

    for (const number of ['3', '2'])
      await succeeds(cluster, 'members', 'remove', number, '--tracker-info', cluster.infoFile);
    await stop(trackers);
    flipInState(first, 'ann-lee');
    cluster.spawn(1);
    safety.equal(await groupsOf(await again(cluster, 1, ann)), ['g']);

    // Its log says that it is alone, although its file names three.
    await stop([first]);
    inLog(first, 'UPDATE entries SET term = term + 1 WHERE log_index = 3');
    safety.is(await cluster.spawn(1).exit, 8);
    assert.match(first.stderr, 'no other tracker has a copy');
    inLog(first, 'UPDATE entries SET term = term - 1 WHERE log_index = 3');

    flipInState(first, 'ann-lee');
    await succeeds(cluster, 'recover', cluster.infoFile, '1', '--data-dir', first.dataDir, '--yes');
    cluster.spawn(1);
    safety.equal(await groupsOf(await again(cluster, 1, ann)), ['g']);
  },
);

clusterTest(
  test,
  'a tracker detects a stale WAL, and refuses to start with an outdated or missing log',
  { count: 1 },
  async (cluster) => {
    const ann = await withAnn(cluster);
    const tracker = cluster.tracker(1);
    const wal = join(tracker.dataDir, `${STATE_FILE}-wal`);
    const stale = join(cluster.dir, 'stale-wal');
    const kept = join(cluster.dir, 'kept');
    // A reader keeps the tracker from deleting its WAL when it stops.
    const reader = new Database(join(tracker.dataDir, STATE_FILE), { readonly: true });
    reader.pragma('user_version');
    await stop([tracker]);
    copyFileSync(wal, stale);
    reader.close();
    const older = readFileSync(join(tracker.dataDir, DATABASE_FILE));
    safety.ok(readFileSync(stale).length > 0);
    cluster.spawn(1);
    await (await (await again(cluster, 1, ann)).register()).command('create_group', { group_id: 'later' });
    await stop([tracker]);
    copyFileSync(stale, wal);
    cluster.spawn(1);
    safety.equal(await groupsOf(await again(cluster, 1, ann)), ['g', 'later']);
    await says(tracker, /the state is at entry \d+, but was saved at \d+/);

    await stop([tracker]);
    cpSync(tracker.dataDir, kept, { recursive: true });
    rmSync(join(tracker.dataDir, WATERMARK_FILE));
    writeFileSync(join(tracker.dataDir, DATABASE_FILE), older);
    safety.is(await cluster.spawn(1).exit, 8);
    assert.match(tracker.stderr, /the log ends at \d+, but the state has applied \d+/);
    rmSync(join(tracker.dataDir, DATABASE_FILE));
    for (const start of ['first', 'second'])
      safety.is(await cluster.spawn(1).exit, 8, `the ${start} start founds nothing`);
    safety.equal(readFileSync(join(tracker.dataDir, STATE_FILE)), readFileSync(join(kept, STATE_FILE)));
  },
);

/** Makes `apply` throw when it tells of the group `poison`, as a bug would. */
const BUG = `const { push } = Array.prototype;
Array.prototype.push = function (...items) {
  if (items[0]?.type === 'group_created' && items[0].group_id === 'poison') throw new TypeError('a planted bug');
  return push.apply(this, items);
};`;
const NAMED = /Log entry (\d+) \(create_group, from the computer [0-9a-f]{64} of user ann-lee\) cannot be applied/;

function plantBug({ dir }: TestCluster, tracker: TestTracker): void {
  writeFileSync(join(dir, 'bug.cjs'), BUG);
  tracker.wrapper = ['env', `NODE_OPTIONS=--require=${join(dir, 'bug.cjs')}`];
}

clusterTest(
  test,
  'a tracker that cannot apply an entry copies the state from one that can',
  { count: 3 },
  async (cluster) => {
    const third = cluster.tracker(3);
    plantBug(cluster, third);
    const ann = await withAnn(cluster);
    await ann.command('create_group', { group_id: 'poison' });
    await says(third, NAMED);
    await says(third, /the state was copied from tracker/);
    safety.equal(await groupsOf(await again(cluster, 3, ann)), ['g', 'poison']);

    // An operator may also cut a log that was applied and backed up beyond the entry.
    const backup = join(cluster.dir, 'backup');
    await stop(cluster.trackers);
    await succeeds(cluster, 'backup', backup, '--data-dir', third.dataDir);
    const before = NAMED.exec(third.stderr)![1]!;
    const { dataDir } = cluster.tracker(2);
    rmSync(dataDir, { recursive: true });
    await succeeds(cluster, 'restore', backup, cluster.infoFile, '2', '--data-dir', dataDir);
    await succeeds(cluster, 'recover', cluster.infoFile, '2', '--data-dir', dataDir, '--before', before, '--yes');
    cluster.spawn(2);
    safety.equal(await groupsOf(await again(cluster, 2, ann)), ['g']);
    await succeeds(cluster, 'verify', '--data-dir', dataDir);
  },
);

clusterTest(test, 'recover --before drops an entry that no tracker can apply', { count: 1 }, async (cluster) => {
  const tracker = cluster.tracker(1);
  plantBug(cluster, tracker);
  const ann = await withAnn(cluster);
  await codeOf(ann.command('create_group', { group_id: 'poison' }));
  safety.is(await tracker.exit, 1);
  safety.is(await cluster.spawn(1).exit, 1);
  const before = NAMED.exec(tracker.stderr)![1]!;
  assert.match(tracker.stderr, `--before ${before}`);
  const recover = ['recover', cluster.infoFile, '1', '--data-dir', tracker.dataDir, '--yes', '--before'];
  for (const wrong of ['1', '9999', 'x']) safety.is((await run(cluster, ...recover, wrong)).code, 2, wrong);
  assert.match(await succeeds(cluster, ...recover, before), `entries from ${before} on`);
  cluster.spawn(1);
  const client = await (await again(cluster, 1, ann)).register();
  await client.command('create_group', { group_id: 'after' });
  safety.equal(await groupsOf(client), ['after', 'g']);
});

test.run();
