// Three real trackers with a crowd of light daemons: what an edit, a reconnection and a stall cost, in log entries,
// redials and elections.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Crowd } from '../../crowd.ts';
import { TestCluster, until } from '../../harness.ts';
import { put } from '../../publisher.ts';

const test = suite('many daemons');
const MEMBERS = 60;
/** Longer than any election timeout, and shorter than a daemon's patience. */
const STALL_MS = 1_000;
const STALL = `process.on('SIGUSR2',()=>{Atomics.wait(new(Int32Array)(new(SharedArrayBuffer)(4)),0,0,${STALL_MS});console.log('stalled')})`;

process.env.MT_NODE_ARGS = `--import=data:text/javascript,${encodeURIComponent(STALL)}`;
const cluster = await TestCluster.make(3);
const crowd = new Crowd();
test.before(() => crowd.start(cluster, [MEMBERS, 2]).then(() => {}));
test.after(() => crowd.close().finally(() => cluster.stop()));

async function position(): Promise<{ index: number; term: number }> {
  const { trackers } = await crowd.daemons[0]!.client.read('tracker_status', {});
  const most = (field: 'commit_index' | 'term') => Math.max(...trackers.map((tracker) => tracker[field] ?? 0));
  return { index: most('commit_index'), term: most('term') };
}

test('the members of a large group share log entries for their reports, and every copy counts', async () => {
  const [author] = crowd.daemons;
  const group_id = author!.account.groupId;
  const before = await position();
  await crowd.untilAtRest(group_id, await author!.publish([put('plan.txt', 'first')]));
  const entries = (await position()).index - before.index;
  assert.ok(entries < MEMBERS / 2, `${entries} entries`);
  const { versions } = await author!.client.read('list_versions', { group_id, file_name: 'plan.txt' });
  assert.is(versions[0]!.copies, MEMBERS);
});

test('a stall of the leader, or of both followers, causes no election', async () => {
  const leader = await cluster.leader();
  const { term } = await position();
  for (const isLeader of [true, false]) {
    const stalled = cluster.trackers.filter(({ number }) => (number === leader) === isLeader);
    for (const tracker of stalled) {
      tracker.stdout = '';
      tracker.process!.kill('SIGUSR2');
    }
    await until('the stall is over', () => stalled.every(({ stdout }) => stdout.includes('stalled')));
    await crowd.daemons[0]!.client.read('list_devices', { group_id: 'group-0' });
    assert.is((await position()).term, term);
  }
});

test("the daemons of a killed leader move, and the log gets only the new leader's own entries", async () => {
  await crowd.untilAtRest();
  const leader = cluster.tracker(await cluster.leader());
  const moved = crowd.daemons.filter(({ client }) => client.tracker?.number === leader.number);
  const before = await position();
  const resets = moved.map(({ counts }) => counts.resets);
  await leader.kill();
  await until('they are back', () => moved.every(({ counts }, at) => counts.resets > resets[at]!));
  await crowd.untilAtRest();
  const after = await position();
  // One entry begins each term, and one more may carry the log's clock.
  assert.ok(after.index - before.index <= after.term - before.term + 1);
  assert.is(crowd.sum('expiries'), 0);
});

test.run();
