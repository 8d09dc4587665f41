import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import Database from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { STATE_FILE } from '../../../../cluster/persistence/state-file.ts';
import { DATABASE_FILE, TrackerDatabase } from '../../../../cluster/persistence/tracker-database.ts';
import { encodeManifest } from '../../../../codec/content/manifest.ts';
import { encodeCbor } from '../../../../codec/wire/cbor.ts';
import { safety } from '../../../harness/safety.ts';
import { type TestClient, TestCluster, type TestTracker, until } from '../../harness.ts';

const test = suite<{ cluster: TestCluster; ann: TestClient }>('damaged disks of real trackers');
let groupCount = 20;
// The cases share one cluster, and each leaves it whole. The last two do not.
test.before(async (context) => {
  context.cluster = await TestCluster.make(3);
  await context.cluster.start();
  context.ann = (await (await context.cluster.client(1)).signUp('ann')).staysOnline();
  for (let i = 0; i < groupCount; i++) await context.ann.command('create_group', { group_id: `g${i}` });
});
test.after(({ cluster }) => cluster.stop());

const asideIn = ({ dataDir }: TestTracker) => readdirSync(dataDir).filter((name) => name.startsWith('damaged-'));

/** Tracker 3 said so, is a voter again, and has everything. */
async function isWholeAgain(cluster: TestCluster, ann: TestClient, said = /damaged data was set aside/): Promise<void> {
  const third = cluster.tracker(3);
  await until('tracker 3 is whole again', async () => {
    if (!third.isReady || !said.test(third.stderr)) return false;
    const { trackers } = await ann.call('tracker_status', {});
    return trackers.length === 3 && trackers[2]!.role === 'follower' && trackers[2]!.lag === 0;
  });
  safety.ok(asideIn(third).length > 0);
  await cluster.tracker(2).kill();
  await ann.command('create_group', { group_id: `after-${++groupCount}` });
  const client = await cluster.client(3, ann.identity);
  client.session = ann.session;
  safety.is((await client.read('list_groups', {})).groups.length, groupCount);
  cluster.spawn(2);
  await until('tracker 2 is back', async () =>
    (await ann.call('tracker_status', {})).trackers.every(({ lag }) => lag === 0),
  );
  for (const name of asideIn(third)) rmSync(join(third.dataDir, name), { recursive: true });
}

test('a flipped byte in a log row is noticed at start; the tracker refills from the others', async ({
  cluster,
  ann,
}) => {
  const third = cluster.tracker(3);
  await third.kill();
  const db = new Database(join(third.dataDir, DATABASE_FILE));
  const { data } = db.prepare('SELECT data FROM entries WHERE log_index = 9').get() as { data: Buffer };
  data[20]! ^= 1;
  db.prepare('UPDATE entries SET data = ? WHERE log_index = 9').run(data);
  db.close();
  cluster.spawn(3);
  await isWholeAgain(cluster, ann);
});

test('a tracker detects commits lost to a flipped byte in its WAL, and refills', async ({ cluster, ann }) => {
  const third = cluster.tracker(3);
  await third.kill();
  const path = join(third.dataDir, `${DATABASE_FILE}-wal`);
  const wal = readFileSync(path);
  wal[Math.floor(wal.length * 0.7)]! ^= 1;
  writeFileSync(path, wal);
  cluster.spawn(3);
  await isWholeAgain(cluster, ann);
});

test('a tracker whose database is overwritten with garbage refills from the others', async ({ cluster, ann }) => {
  const third = cluster.tracker(3);
  await third.kill();
  for (const suffix of ['-wal', '-shm']) rmSync(join(third.dataDir, DATABASE_FILE + suffix), { force: true });
  writeFileSync(join(third.dataDir, DATABASE_FILE), Buffer.alloc(8192, 7));
  cluster.spawn(3);
  await isWholeAgain(cluster, ann);
});

test('damage that the scrub finds while it runs: the process goes on, the state is rebuilt', async ({
  cluster,
  ann,
}) => {
  const third = cluster.tracker(3);
  const rows = Buffer.alloc(52, 1);
  const manifest = encodeManifest({ size: 60_000, pieceSize: 65_536, pieceCount: 1, sha1: Buffer.alloc(20, 1), rows });
  const file = { group_id: 'g0', file_name: 'a file' };
  await ann.command('share_file', { ...file, manifest });
  const served = async () => {
    const client = await cluster.client(3, ann.identity);
    client.session = ann.session;
    return Buffer.from((await client.read('get_manifest', file)).manifest);
  };
  safety.ok((await served()).equals(manifest));

  await third.kill('SIGTERM');
  const db = new Database(join(third.dataDir, STATE_FILE));
  const { data } = db.prepare('SELECT data FROM manifests').get() as { data: Buffer };
  data[30]! ^= 1;
  db.prepare('UPDATE manifests SET data = ?').run(data);
  db.close();
  const { pid } = cluster.spawn(3).process!;
  await isWholeAgain(cluster, ann, /the state was rebuilt from the log/);
  safety.is(third.process!.pid, pid, 'it was never restarted');
  safety.ok((await served()).equals(manifest));
});

test('tracker_status shows a refilling tracker as a learner, and names the damage', async ({ cluster, ann }) => {
  const third = cluster.tracker(3);
  await third.kill();
  // Alone, nobody lets it in: what it says can be read at leisure.
  await cluster.tracker(2).kill();
  const db = new Database(join(third.dataDir, DATABASE_FILE));
  db.prepare("UPDATE records SET checksum = checksum + 1 WHERE name = 'hard_state'").run();
  db.close();
  cluster.spawn(3);
  const row = await until('it is seen', async () => {
    const { trackers } = await ann.call('tracker_status', {});
    return trackers[2]!.note ? trackers[2] : null;
  });
  safety.is(row.role, 'learner');
  assert.match(row.note!, /refills after damage was found.*hard_state/);
  safety.equal(asideIn(third), [], 'no leader has answered yet');
  cluster.spawn(2);
  await isWholeAgain(cluster, ann);
  safety.is((await cluster.client(1).then((c) => c.call('tracker_status', {}))).trackers[2]!.note, undefined);
});

test('a command that this program does not know halts the tracker, and says why', async ({ cluster }) => {
  const third = cluster.tracker(3);
  await third.kill();
  const store = new TrackerDatabase(third.dataDir, 3, 'f'.repeat(32));
  const term = store.hardState.term;
  const future = encodeCbor(['share_hologram', 1, null, 0, 0, null, null, {}]);
  const data = new Uint8Array(9 + future.length);
  data[0] = 1;
  data.set(future, 9);
  const index = store.log.lastIndex() + 1;
  const append = [{ index, term, kind: 'command' as const, data, sizeBytes: data.length }];
  const write = { id: 1, hardState: null, snapshot: null, truncateFrom: null, append };
  store.commit({ writes: [write], received: () => null });
  store.noteCommit(index);
  store.close();
  cluster.spawn(3);
  safety.is(await third.exit, 3);
  third.process = null;
  assert.match(third.stderr, /Log command "share_hologram" is not known to this program: update it/);
  safety.not.match(third.stderr, /\n {4}at /);
});

test('no leader is elected after two of three trackers were wiped, and the third says why', async ({
  cluster,
  ann,
}) => {
  await Promise.all([2, 3].map((number) => cluster.tracker(number).kill()));
  for (const number of [2, 3]) {
    rmSync(cluster.tracker(number).dataDir, { recursive: true });
    cluster.spawn(number);
  }
  await until('both wait', () => [2, 3].every((n) => /Waits to be taken in/.test(cluster.tracker(n).stderr)));
  // A leader that hears nobody gives up after an election timeout.
  const { trackers } = await until('nobody leads', async () => {
    const status = await ann.call('tracker_status', {});
    return status.leader === null ? status : null;
  });
  safety.is(trackers.filter(({ role }) => role === 'leader').length, 0);
  safety.not.ok(cluster.tracker(2).isReady);
  await until('the survivor says why', () =>
    /Nobody can lead: of 3 voters, tracker 2 came back without its data, tracker 3 came back without its data/.test(
      cluster.tracker(1).stderr,
    ),
  );
  assert.match(cluster.tracker(1).stderr, /mt trackerd recover/);
  safety.ok(existsSync(cluster.tracker(1).dataDir));
});

test.run();
