// What keepers accumulate at the trackers over time: old versions, and computers that never return.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { KEEPERS_PER_MEMBER_MAX, SESSIONS_PER_USER_MAX } from '../../../cluster/state/base/limits.ts';
import { changes } from '../../../cluster/state/queries/tree-queries.ts';
import { safety } from '../../harness/safety.ts';
import { TestFolder } from './folder.ts';
import { fingerprintOf, hashHex, ok, refused, StateWorld } from './world.ts';

const test = suite('cluster/state long-lived keepers');
const G = { group_id: 'g' };

function team(rules?: number): { world: StateWorld; ann: TestFolder } {
  const world = StateWorld.ofToday(rules).people('ann', 'node').group('g', 'ann', 'node');
  const ann = new TestFolder(world, 'ann');
  ann.commit([ann.put('data')]);
  return { world, ann };
}

/** Logs in from a new disk, keeps the group, and disappears unless it stays online. */
function runJob(world: StateWorld, name: string, hold = ['data'], staysOnline = false): TestFolder {
  world.at += 60_000;
  ok(world.login('node', name));
  const folder = Object.assign(new TestFolder(world, name), { mode: 'receive' });
  folder.commit([], { hold });
  const { id: session, epoch } = world.state.sessions.get(world.session(name))!;
  if (!staysOnline) world.runCluster('expire', { sessions: [{ session, epoch }] });
  return folder;
}

function isKeeper({ state }: StateWorld, name: string): boolean {
  return state.keepers.items().some(({ daemon }) => daemon.fingerprint === fingerprintOf(name));
}

test('500 jobs from wiped disks all keep the group, and leave a bounded number of records', () => {
  const { world, ann } = team();
  for (let job = 0; job < 500; job++) runJob(world, `job ${job}`);
  assert.equal(
    [435, 436].map((job) => isKeeper(world, `job ${job}`)),
    [false, true],
  );
  assert.equal(ann.copies('data'), [`v1:${KEEPERS_PER_MEMBER_MAX + 1}`]);
  const { shareCount, daemons } = world.state.users.get('node')!;
  assert.equal([shareCount, world.state.folders.size - 1], [KEEPERS_PER_MEMBER_MAX, KEEPERS_PER_MEMBER_MAX]);
  assert.ok(daemons.size <= SESSIONS_PER_USER_MAX + 1);
  const hash = hashHex(world.state);
  world.restart();
  assert.is(hashHex(world.state), hash);
});

test('no only copy is dropped, and a dropped keeper is asked to declare its copies again', () => {
  const { world, ann } = team();
  ann.commit([ann.put('rare'), ann.put('plan', 'first')]);
  runJob(world, 'vault', ['rare']);
  const attic = runJob(world, 'attic', ['data', 'first']);
  ann.commit([ann.put('plan', 'second')], { release: ['rare', 'first'] });
  const joined = (): unknown => changes(world.state, world.actor('attic'), { ...G, since: 0, after: null }).joined;
  const before = joined();
  for (let job = 1; job < KEEPERS_PER_MEMBER_MAX; job++) runJob(world, `job ${job}`);
  safety.equal([isKeeper(world, 'vault'), isKeeper(world, 'attic')], [true, false]);
  safety.equal([ann.copies('rare'), ann.copies('plan')], [['v1:1'], ['v2:1', 'v1:1']]);
  assert.is.not(joined(), before);
  attic.commit([], { hold: ['data'] });
  assert.ok(isKeeper(world, 'attic'));
});

test("a keeper stays if the only other copy of a file is a guest's", () => {
  const world = StateWorld.ofToday().people('ann', 'node', 'gil').group('g', 'ann', 'node', 'gil');
  ok(world.runCluster('set_guest', { user_id: 'gil', on: true }));
  const guest = new TestFolder(world, 'gil');
  guest.commit([guest.put('report')]);
  runJob(world, 'vault', ['report']);
  for (let job = 0; job < KEEPERS_PER_MEMBER_MAX; job++) runJob(world, `job ${job}`, []);
  safety.equal([isKeeper(world, 'vault'), isKeeper(world, 'job 0')], [true, false]);
});

test('the 65th is still refused while all are online, and under log rules 7', () => {
  for (const rules of [8, 7]) {
    const { world } = team(rules);
    for (let job = 0; job < KEEPERS_PER_MEMBER_MAX; job++) runJob(world, `job ${job}`, [], rules === 8);
    refused(world.run('node', 'keep_group', G), 'FORBIDDEN');
  }
});

test('old versions that a keeper holds cost about one log entry a day, and expire once it lets them go', () => {
  const { world, ann } = team();
  const paths = Array.from({ length: 250 }, (_, index) => `f${index}`);
  const months = Array.from({ length: 13 }, (_, month) => paths.map((path) => `${path} ${month}`));
  const keeper = runJob(world, 'keeper', [], true);
  for (const [month, texts] of months.entries()) {
    ann.pull();
    ann.commit(
      paths.map((path, index) => ann.putAsPulled(path, texts[index])),
      { release: months[month - 1] ?? [] },
    );
    keeper.commit([], { hold: texts });
    world.finishJobs();
  }
  world.passHours(32 * 24);
  const { counts } = world.state.groups.get('g')!;
  const { index } = world;
  world.passHours(12 * 24);
  safety.is(counts.versions, 3_000);
  assert.ok(world.index - index <= 12 * 25, `${world.index - index - 12 * 24} entries in 12 days`);
  keeper.commit([], { release: months[0]! });
  world.passHours(7 * 24);
  assert.is(counts.versions, 2_750);
});

test.run();
