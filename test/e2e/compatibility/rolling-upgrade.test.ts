// A cluster of the last release becomes one of today, tracker by tracker, while its daemons work. Nothing that was
// acknowledged is lost.

import { setTimeout as sleep } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { RULES_VERSION } from '../../../codec/versions.ts';
import { expectEverywhere, Scene, startFrom } from '../../harness/folders.ts';
import { BINS, type Bins } from '../../harness/program.ts';
import { LAST_RELEASE, unpackRelease } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { sceneOfRelease } from '../../harness/upgrade.ts';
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
  const { bins } = world;
  world.bins = BINS;
  const starting = world.startTracker(number);
  world.bins = bins;
  await starting;
  await until(
    `tracker ${number} has caught up`,
    async () => {
      const { trackers, leader } = await world.status(from);
      return leader !== null && trackers[number - 1]!.lag === 0;
    },
    SLOW,
  );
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
  `a rolling upgrade from ${LAST_RELEASE} loses nothing under load, while folders of both releases sync`,
  inWorld(async (world) => {
    const old = await startRelease(world, LAST_RELEASE);
    const { ann, bob } = await world.people('ann', 'bob');
    const content: Record<string, string> = { plan: 'before' };
    const [a, b] = await new Scene(world, 'team', { ann, bob }).pair(content);
    const { code } = await bob.ok<{ code: string }>('invite');
    const stopLoad = load(bob);
    const hasNewRules = () =>
      [...world.trackers.values()].some(({ stderr }) => stderr.includes(`"version":${RULES_VERSION}`));
    const leadWith = async (number: number) => {
      const args = ['transfer-leader', String(number), '--tracker-info', world.trackerInfo];
      const leads = async () =>
        (await world.leader(bob)) === number || (await world.spawn('transfer', old.trackerd, args).exit()).code === 0;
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
    await ann.program.stop();
    await startFrom(world, BINS, ann);
    b.write({ 'bob/large': 'x'.repeat(3_000_000) });
    content['bob/large'] = b.read('bob/large')!;
    a.write({ plan: 'after' });
    await expectEverywhere([a, b], { ...content, plan: 'after' });
    await expectWhole(world, bob, await stopLoad());
    await ann.ok('logout');
    safety.is((await ann.ok('join', code, 'carol', 'pw-of-carol')).user_id, 'carol');
  }),
);

test(
  'trackers of 0.5.0 are upgraded together, and folders sync while a dead one holds back the newest rules',
  inWorld(async (world) => {
    const scene = await sceneOfRelease(world, '0.5.0');
    const [a, b] = await scene.pair({ plan: 'before' });
    await Promise.all(
      [...world.trackers.values(), scene.ann.program, scene.bob.program].map((program) => program.stop()),
    );

    world.bins = BINS;
    await Promise.all([world.startTracker(1), world.startTracker(2), scene.ann.start(), scene.bob.start()]);
    a.write({ plan: 'after', 'new/file': 'x'.repeat(3_000_000) });
    await expectEverywhere([a, b], a.content());
    b.rename('new', 'moved');
    b.remove('plan');
    await expectEverywhere([b, a], b.content());
    const notes = async () =>
      (await world.status(scene.ann)).trackers.map(({ note }) => /new features/.test(note ?? ''));
    assert.equal(await notes(), [false, false, true]);
    assert.match((await scene.ann.mt('tracker_status')).stderr, 'Tracker 3: new features wait');

    await world.startTracker(3);
    await until('the newest rules are in force', () => world.logs().includes(`"version":${RULES_VERSION}`));
  }),
);

test.run();
