// A cluster of release 0.1.0 becomes one of today, tracker by tracker, while people of both releases work on it. Every program of one
// release talks to every program of the other on the way, and nothing that was acknowledged is lost.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { sha1Of } from '../../harness/files.ts';
import { BINS } from '../../harness/program.ts';
import { unpackRelease } from '../../harness/release.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, inWorld, type World } from '../../harness/world.ts';

const test = suite('rolling upgrade');
const NUMBERS = [1, 2, 3] as const;
const SLOW = { timeoutMs: 60_000, everyMs: 200 };

/** Makes groups until told to stop. @returns ends it, with the names of all that were acknowledged. */
function load(daemon: Daemon): () => Promise<string[]> {
  const made: string[] = [];
  let isOver = false;
  const running = (async () => {
    for (let i = 0; !isOver; i++) {
      const name = `${daemon.name}-${i}`;
      const { code, stdout } = await daemon.mt('create_group', name, '--json', '--timeout', '60');
      if (code !== 0) throw new Error(`${name}: ${stdout}`);
      made.push(name);
    }
  })();
  running.catch(() => {});
  return async () => {
    isOver = true;
    await running;
    return made;
  };
}

async function restartTracker(world: World, number: number, from: Daemon): Promise<void> {
  await world.trackers.get(number)!.stop();
  await world.startTracker(number);
  await until(
    `tracker ${number} has caught up`,
    async () => {
      const { trackers, leader } = await world.status(from);
      return leader !== null && trackers[number - 1]!.lag === 0;
    },
    SLOW,
  );
}

/** One fetches what the other shares. */
async function exchange(from: Daemon, to: Daemon): Promise<void> {
  const name = `${from.name}-for-${to.name}`;
  const { path, sha1 } = from.file(name, 2_000_000);
  await from.ok('upload_file', path, 'team', '--timeout', '60');
  await to.ok('download_file', 'team', name, to.path(`got-${name}`), '--timeout', '60');
  assert.is(sha1Of(to.path(`got-${name}`)), sha1, name);
}

async function filesOf(daemon: Daemon): Promise<string[]> {
  const { stdout } = await daemon.mt('list_files', 'team', '--json');
  return (JSON.parse(stdout) as { files: { file_name: string }[] }).files.map(({ file_name }) => file_name);
}

/** Old trackers know no versions: the group's file stays what it was. */
async function cannotReplace(publisher: Daemon, name: string): Promise<void> {
  const listed = async () => {
    const { files } = await publisher.ok<{ files: { file_name: string; sha1: string }[] }>('list_files', 'team');
    return files.map(({ file_name, sha1 }) => `${file_name} ${sha1}`);
  };
  const before = await listed();
  const { path } = publisher.file(name, 2_000_001, 'too early');
  const { message } = await publisher.fails(
    'PROTOCOL_VERSION',
    'upload_file',
    path,
    'team',
    '--replace',
    '--timeout',
    '60',
  );
  assert.match(message, /tracker/);
  assert.equal(await listed(), before);
}

/** A file gets a new version while an old daemon has the first one: that copy stays, and the daemon lists and fetches the new one. */
async function replace(publisher: Daemon, name: string, old: Daemon): Promise<void> {
  const first = sha1Of(old.path(`got-${name}`));
  const { path, sha1 } = publisher.file(name, 2_000_002, 'second version');
  assert.is((await publisher.ok('upload_file', path, 'team', '--replace')).version, 2);
  const { files } = await old.ok<{ files: { file_name: string; sha1: string }[] }>('list_files', 'team');
  assert.is(files.find(({ file_name }) => file_name === name)?.sha1, sha1);
  await old.ok('download_file', 'team', name, old.path(`new-${name}`), '--force');
  assert.equal([sha1Of(old.path(`got-${name}`)), sha1Of(old.path(`new-${name}`))], [first, sha1]);
}

test(
  'from release 0.1.0, under load',
  inWorld(async (world) => {
    const old = unpackRelease('0.1.0', world.dir);
    world.bins = old;
    await world.startTrackers();
    // Today's rules allow a user 100, and the load may make more.
    const args = ['limits', '--tracker-info', world.trackerInfo, '--groups-per-user', '10000'];
    const limits = world.spawn('limits', old.trackerd, args);
    assert.is((await limits.exit()).code, 0, limits.stderr);
    const { ann, bob } = await world.people('ann', 'bob');
    await world.group('team', ann, bob);
    await exchange(ann, bob);

    // The first tracker is of today. So are a new colleague and everybody's `mt`: old daemons answer it.
    const ofAnn = load(ann);
    world.bins = BINS;
    await restartTracker(world, 1, bob);
    const { carol } = await world.people('carol');
    await carol.ok('join_group', 'team');
    await ann.ok('accept_request', 'team', 'carol');
    await exchange(ann, carol);
    await exchange(carol, bob);
    const shared = await filesOf(ann);
    assert.ok(shared.length > 0);
    assert.equal(await filesOf(carol), shared);
    const early = await carol.mt('invite', '--json');
    assert.match(early.stdout, /PROTOCOL_VERSION/, 'what old trackers cannot apply is refused, with a sentence');
    await cannotReplace(carol, 'carol-for-bob');

    // An old tracker that is started again meets the new one, and an old `mt` the new daemon.
    const ofCarol = load(carol);
    world.bins = old;
    await restartTracker(world, 2, bob);
    assert.equal(await carol.ok('whoami'), { user_id: 'carol' });
    assert.equal(await filesOf(carol), shared);
    assert.ok((await carol.ok<{ groups: unknown[] }>('list_groups')).groups.length > 1);

    world.bins = BINS;
    await restartTracker(world, 2, bob);
    await restartTracker(world, 3, bob);
    await until('what is new works', async () => (await carol.mt('invite', '--json')).code === 0, SLOW);
    await replace(carol, 'carol-for-bob', bob);
    await exchange(bob, ann);

    // Daemons follow, each when its user likes: they are who they were.
    await bob.program.stop();
    await bob.start();
    assert.equal(await bob.ok('whoami'), { user_id: 'bob' });
    await exchange(bob, carol);

    const made = [...(await ofAnn()), ...(await ofCarol())];
    const { groups } = await bob.ok<{ groups: { group_id: string }[] }>('list_groups');
    const known = new Set(groups.map(({ group_id }) => group_id));
    assert.equal(
      made.filter((name) => !known.has(name)),
      [],
      'nothing that was acknowledged is lost',
    );
    assert.ok(made.length > 6, `${made.length} groups were made`);
    assert.not.match(
      world.logs(),
      /damaged|another state|is not known to this program|(cannot read|does not know) this command/i,
    );
    for (const number of NUMBERS) assert.ok(world.trackers.get(number)!.isRunning);
  }),
);

test.run();
