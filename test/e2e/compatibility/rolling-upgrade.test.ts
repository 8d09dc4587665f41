// A cluster of a release becomes one of today, tracker by tracker, while people of both releases work on it. Every
// program of one release talks to every program of the other on the way, and nothing that was acknowledged is lost.

import { setTimeout as sleep } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { RULES_VERSION } from '../../../codec/versions.ts';
import { sha1Of } from '../../harness/files.ts';
import { expectEverywhere, Scene, startFrom } from '../../harness/folders.ts';
import { BINS, type Bins } from '../../harness/program.ts';
import { LAST_RELEASE, unpackRelease } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, inWorld, type World } from '../../harness/world.ts';

const test = suite('rolling upgrade');
const NUMBERS = [1, 2, 3] as const;
const SLOW = { everyMs: 200 };
/** Leaves the CPU to the upgrade. */
const LOAD_PAUSE_MS = 200;

/** Makes groups until told to stop. @returns ends it, with the names of all that were acknowledged. */
function load(daemon: Daemon): () => Promise<string[]> {
  const made: string[] = [];
  let isOver = false;
  const running = (async () => {
    for (let i = 0; !isOver; i++) {
      const name = `${daemon.name}-${i}`;
      await daemon.ok('create_group', name);
      made.push(name);
      await sleep(LOAD_PAUSE_MS);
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
  safety.is(sha1Of(to.path(`got-${name}`)), sha1, name);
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
  safety.equal(await listed(), before);
}

/**
 * A file gets a new version while an old daemon has the first one: that copy stays, and the daemon lists and fetches
 * the new one.
 */
async function replace(publisher: Daemon, name: string, old: Daemon): Promise<void> {
  const first = sha1Of(old.path(`got-${name}`));
  const { path, sha1 } = publisher.file(name, 2_000_002, 'second version');
  safety.is((await publisher.ok('upload_file', path, 'team', '--replace')).version, 2);
  const { files } = await old.ok<{ files: { file_name: string; sha1: string }[] }>('list_files', 'team');
  safety.is(files.find(({ file_name }) => file_name === name)?.sha1, sha1);
  await old.ok('download_file', 'team', name, old.path(`new-${name}`), '--force');
  safety.equal([sha1Of(old.path(`got-${name}`)), sha1Of(old.path(`new-${name}`))], [first, sha1]);
}

/** Starts the trackers of a release, whose programs the world then uses. */
async function startRelease(world: World, release: string): Promise<Bins> {
  world.bins = unpackRelease(release, world.dir);
  await world.startTrackers();
  // Today's rules allow a user 100, and the load may make more.
  const args = ['limits', '--tracker-info', world.trackerInfo, '--groups-per-user', '10000'];
  const limits = world.spawn('limits', world.bins.trackerd, args);
  safety.is((await limits.exit()).code, 0, limits.stderr);
  return world.bins;
}

/** @param made the groups that were acknowledged. */
async function expectWhole(world: World, member: Daemon, made: readonly string[]): Promise<void> {
  const { groups } = await member.ok<{ groups: { group_id: string }[] }>('list_groups');
  const known = new Set(groups.map(({ group_id }) => group_id));
  safety.equal(
    made.filter((name) => !known.has(name)),
    [],
    'nothing that was acknowledged is lost',
  );
  safety.ok(made.length > 6, `${made.length} groups were made`);
  safety.not.match(
    world.logs(),
    /damaged|another state|is not known to this program|(cannot read|does not know) this command/i,
  );
  for (const number of NUMBERS) safety.ok(world.trackers.get(number)!.isRunning);
}

test(
  'a rolling upgrade from release 0.1.0 under load loses nothing',
  inWorld(async (world) => {
    const old = await startRelease(world, '0.1.0');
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
    safety.ok(shared.length > 0);
    safety.equal(await filesOf(carol), shared);
    const early = await carol.mt('invite', '--json');
    assert.match(early.stdout, /PROTOCOL_VERSION/, 'what old trackers cannot apply is refused, with a sentence');
    await cannotReplace(carol, 'carol-for-bob');

    // An old tracker that is started again meets the new one, and an old `mt` the new daemon.
    const ofCarol = load(carol);
    world.bins = old;
    await restartTracker(world, 2, bob);
    safety.equal(await carol.ok('whoami'), { user_id: 'carol' });
    safety.equal(await filesOf(carol), shared);
    safety.ok((await carol.ok<{ groups: unknown[] }>('list_groups')).groups.length > 1);

    world.bins = BINS;
    await restartTracker(world, 2, bob);
    await restartTracker(world, 3, bob);
    await until('what is new works', async () => (await carol.mt('invite', '--json')).code === 0, SLOW);
    await replace(carol, 'carol-for-bob', bob);
    await exchange(bob, ann);

    // Daemons follow, each when its user likes: they are who they were.
    await bob.program.stop();
    await bob.start();
    safety.equal(await bob.ok('whoami'), { user_id: 'bob' });
    await exchange(bob, carol);

    await expectWhole(world, bob, [...(await ofAnn()), ...(await ofCarol())]);
  }),
);

test(
  `a rolling upgrade from ${LAST_RELEASE} loses nothing under load, while folders of both releases sync`,
  inWorld(async (world) => {
    const old = await startRelease(world, LAST_RELEASE);
    world.bins = BINS;
    const ann = await (await startFrom(world, old, world.daemon('ann'))).enter();
    const { bob } = await world.people('bob');
    const content: Record<string, string> = { plan: 'before' };
    const [a, b] = await new Scene(world, 'team', { ann, bob }).pair(content);
    const { code } = await bob.ok<{ code: string }>('invite');
    const loads = [ann, bob].map(load);
    const hasNewRules = () =>
      [...world.trackers.values()].some(({ stderr }) => stderr.includes(`"version":${RULES_VERSION}`));
    const leadWith = async (number: number) => {
      const args = ['transfer-leader', String(number), '--tracker-info', world.trackerInfo];
      const leads = async () =>
        (await world.leader(bob)) === number || (await world.spawn('transfer', BINS.trackerd, args).exit()).code === 0;
      await until(`tracker ${number} leads`, leads, SLOW);
    };
    // Today's tracker leads two old ones, and then an old one leads two of today's.
    for (const number of NUMBERS) {
      safety.not(hasNewRules(), 'the new rules wait for the last tracker');
      await restartTracker(world, number, bob);
      if (number < 3) await leadWith(number === 1 ? 1 : 3);
      for (const folder of [a, b]) {
        const added = { [`${folder.member.name}/${number}`]: `${folder.member.name} beside ${number}` };
        folder.write(added);
        Object.assign(content, added);
        await folder.member.ok('invite');
      }
      await expectEverywhere([a, b], content);
    }
    await until('the new rules are in force', hasNewRules);
    a.write({ plan: 'after' });
    await expectEverywhere([a, b], { ...content, plan: 'after' });
    await expectWhole(world, bob, (await Promise.all(loads.map((stop) => stop()))).flat());
    await ann.ok('logout');
    safety.is((await ann.ok('join', code, 'carol', 'pw-of-carol')).user_id, 'carol');
  }),
);

test.run();
