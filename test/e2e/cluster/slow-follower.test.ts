// A large state on real trackers: a follower behind a slow link catches up, and later repairs its state with and
// without the others.
import { connect, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import Database from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeManifest } from '../../../codec/content/manifest.ts';
import { until } from '../../cluster/harness.ts';
import { again, clusterTest, flipInState, groupsOf, inLog, says, setAsideBy, succeeds } from '../../cluster/repairs.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { safety } from '../../harness/safety.ts';

const HOST = '127.0.0.1';
const MIB = 1024 * 1024;
const STATE_BYTES = 23 * MIB;
const LINK_BYTES_PER_MS = 6 * 1024;
const PIECE_COUNT = 4_000;
const test = suite('a slow follower');

/** Passes connections on, toward the tracker at the link's rate. It reports how many bytes went through. */
async function slowLink(from: number, to: number, onBytes: (count: number) => void): Promise<Server> {
  const carry = async (near: Socket, far: Socket): Promise<void> => {
    let dueMs = 0;
    for await (const chunk of near) {
      dueMs = Math.max(dueMs, performance.now() - 20) + chunk.length / LINK_BYTES_PER_MS;
      if (dueMs > performance.now()) await sleep(dueMs - performance.now());
      far.write(chunk);
      onBytes(chunk.length);
    }
  };
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ host: HOST, port: to, noDelay: true });
    far.on('error', () => near.destroy()).pipe(near);
    void carry(near, far)
      .catch(() => {})
      .then(() => far.destroy());
  });
  await new Promise<void>((resolve) => server.listen(from, HOST, resolve));
  return server.unref();
}

clusterTest(test, 'it catches up from one checkpoint, and its log repairs its state', { count: 3 }, async (cluster) => {
  await cluster.start();
  const limits = ['limits', '--metadata-per-user', '1G', '--tracker-info', cluster.infoFile];
  await succeeds(cluster, ...limits);
  const third = cluster.tracker(3);
  await third.kill('SIGTERM');
  const ann = (await (await cluster.client(1)).signUp('ann-lee')).staysOnline();
  await ann.command('create_group', { group_id: 'g' });
  let written = 0;
  let fileCount = 0;
  const share = async (): Promise<void> => {
    const rows = Buffer.alloc(52 * PIECE_COUNT, `${++fileCount} `);
    const sizes = { size: PIECE_COUNT * MIB, pieceSize: MIB, pieceCount: PIECE_COUNT };
    const manifest = encodeManifest({ ...sizes, sha1: rows.subarray(0, 20), rows });
    await ann.command('share_file', { group_id: 'g', file_name: `file ${fileCount}`, manifest });
    written += manifest.length;
  };
  // Large entries that cost little to apply. They also push earlier ones out of the leader's memory, which manifests do
  // not.
  const remove = Array.from({ length: 1_000 }, (_, i) => `${i}`.padEnd(250, 'x'));
  const write = async (): Promise<void> => {
    await ann.command('change_ignore_rules', { group_id: 'g', add: [], remove });
    written += 250 * remove.length;
  };
  while (written < STATE_BYTES) await share();
  while (written < STATE_BYTES + 5 * MIB) await write();

  // The cluster writes half of what the link carries.
  const [port] = await freePorts(1);
  let carried = 2 * written;
  await slowLink(third.port, port!, (count) => (carried += count));
  const start = () => cluster.spawn(3, '--listen', `${HOST}:${port}`);
  start();
  const sentCount = () =>
    cluster.trackers.reduce((sum, one) => sum + one.stderr.split('sends a snapshot').length - 1, 0);
  await until(
    'it has caught up',
    async () => {
      while (2 * written < carried) await write();
      assert.ok(sentCount() < 2, 'the leader has cut its log past the first checkpoint');
      return (await ann.call('tracker_status', {})).trackers[2]!.lag === 0;
    },
    { timeoutMs: 120_000 },
  );
  assert.is(sentCount(), 1);

  const lacking = `SELECT count(*) FROM entries WHERE attachment_size > 0 AND log_index NOT IN (SELECT log_index FROM attachments)`;
  await says(third, /the history is complete again/);
  await until('its history has the manifests', () => inLog(third, lacking) === 0, { everyMs: 200 });
  await third.kill('SIGTERM');
  flipInState(third, 'ann-lee');
  start();
  await says(third, /the state was rebuilt from the log/);
  await until('it is ready', () => third.isReady);

  // Without its history it needs another tracker's state. A reader keeps tracker 1 from giving it yet, and its vote is
  // needed meanwhile.
  const reader = new Database(join(cluster.tracker(1).dataDir, 'state.sqlite'), { readonly: true });
  reader.exec('BEGIN').pragma('user_version');
  await ann.command('create_group', { group_id: 'earlier' });
  await again(cluster, 1, ann);
  // The third goes first, so that the log of tracker 1 is not the shorter one.
  await third.kill('SIGTERM');
  await again(cluster, 1, ann);
  await Promise.all([1, 2].map((number) => cluster.tracker(number).kill()));
  inLog(third, 'DELETE FROM entries WHERE log_index < 4');
  flipInState(third, 'ann-lee');
  start();
  await says(third, /waits for a copy of the state from tracker 1 .* or tracker 2 .*mt trackerd recover/);
  cluster.spawn(1);
  await (await (await again(cluster, 1, ann)).register()).command('create_group', { group_id: 'meanwhile' });
  assert.not.ok(third.isReady, 'it has voted and appended without a state');
  reader.close();
  await says(third, /the state was copied from tracker 1/);
  safety.equal(await groupsOf(await again(cluster, 3, ann)), ['earlier', 'g', 'meanwhile']);
  assert.match(await succeeds(cluster, 'verify', '--data-dir', third.dataDir), `${fileCount} manifests are right`);
  assert.equal(setAsideBy(third), ['state.sqlite', 'state.sqlite']);
});

test.run();
