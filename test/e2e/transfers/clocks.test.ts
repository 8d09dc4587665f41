// Computers whose clocks are wrong: whoever is an hour or a year off fetches, serves and logs in as everybody else.

import { existsSync, readdirSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Finding } from '../../../cli/doctor/checks.ts';
import { DAY_MS, HOUR_MS } from '../../../codec/time.ts';
import { clockOffBy } from '../../harness/clock.ts';
import { atHomes, homesRefusal } from '../../harness/homes.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, inWorld, type World } from '../../harness/world.ts';

const test = suite('wrong clocks');

/** Programs that are started by `start` have a calendar that is off by so much. */
async function withClock<T>(world: World, offMs: number, start: () => Promise<T>): Promise<T> {
  world.env.NODE_OPTIONS = clockOffBy(offMs);
  try {
    return await start();
  } finally {
    delete world.env.NODE_OPTIONS;
  }
}

async function fetches(from: Daemon, to: Daemon): Promise<void> {
  const name = `${from.name}-${to.name}`;
  await from.ok('upload_file', from.file(name, 300_000).path, 'team');
  await to.ok('download_file', 'team', name, to.path(`got ${name}`), '--timeout', '30');
}

test(
  'peers that are an hour ahead or behind fetch from others, and others from them',
  inWorld(async (world) => {
    await world.startTracker(1);
    const { ann } = await world.people('ann');
    const early = await withClock(world, -HOUR_MS, () => world.daemon('early').start());
    const late = await withClock(world, HOUR_MS, () => world.daemon('late').start());
    for (const daemon of [early, late]) await daemon.enter();
    await world.group('team', ann, early, late);
    for (const other of [early, late]) {
      await fetches(ann, other);
      await fetches(other, ann);
    }
    await fetches(early, late);
  }, 1),
);

testOrSkip(
  test,
  'a seeder behind NAT calls back although its clock is an hour ahead or behind',
  homesRefusal(),
  atHomes(['ann', 'carol'], async ({ ann, carol }, _, world) => {
    for (const offMs of [-HOUR_MS, HOUR_MS]) {
      await ann.program.stop();
      await withClock(world, offMs, () => ann.start());
      const name = `off by ${offMs}`;
      await ann.ok('upload_file', ann.file(name, 300_000).path, 'lab');
      await carol.ok('download_file', 'lab', name, '.');
    }
    const { stdout } = await ann.mt('doctor', '--json');
    const { checks } = JSON.parse(stdout) as { checks: Finding[] };
    assert.is(checks.find(({ check }) => check === 'clock')!.level, 'warning');
  }),
);

test(
  'a tracker that was started in 1970 is trusted by daemons with the right time',
  inWorld(async (world) => {
    await withClock(world, HOUR_MS - Date.now(), () => world.startTracker(1));
    const { ann } = await world.people('ann');
    assert.equal(await ann.ok('whoami'), { user_id: 'ann' });
  }, 1),
);

test(
  'a tracker whose clock is 400 days ahead is reported, and causes no lasting login lockout',
  inWorld(async (world) => {
    await withClock(world, 400 * DAY_MS, async () => world.launchTracker(1));
    await Promise.all([2, 3].map((number) => world.startTracker(number)));
    await world.trackers.get(1)!.ready();
    const { ann } = await world.people('ann');
    const stranger = await world.daemon('stranger').start();
    await until('it is named', async () => {
      const [first] = (await world.status(ann)).trackers;
      return /its clock is 400 days ahead of the other trackers/.test(first!.note ?? '');
    });
    for (let i = 0; i < 6; i++) await stranger.fails('BAD_CREDENTIALS', 'login', 'ann', `wrong ${i}`);
    await world.trackers.get(1)!.kill();
    await ann.ok('logout');
    await ann.ok('login', 'ann', 'pw-ann');
    await until('the wait is over', async () => (await stranger.mt('login', 'ann', 'pw-ann')).code === 0, {
      everyMs: 300,
    });
  }),
);

test(
  'a tracker whose clock jumps ahead makes no keeper delete what can still be brought back',
  inWorld(async (world) => {
    const tracker = await world.startTracker(1);
    const { ann, bob } = await world.people('ann', 'bob');
    await world.group('team', ann, bob);
    for (const name of ['gone', 'plan']) await ann.ok('upload_file', ann.file(name, 1_000).path, 'team');
    const directory = bob.path('kept');
    await bob.ok('keep', 'team', directory);
    const isKept = async (count: number) =>
      (await bob.ok<{ kept: [{ files: number }] }>('show_kept')).kept[0].files === count;
    await until('it has both', () => isKept(2));
    await ann.ok('remove_file', 'team', 'gone');
    const hidden = () => readdirSync(`${directory}/.mt-kept/team`).filter((name) => !name.startsWith('.')).length;
    await until('one is hidden', () => hidden() === 1);
    await tracker.stop();
    await withClock(world, 400 * DAY_MS, () => world.startTracker(1));
    await ann.ok('upload_file', ann.file('new', 1_000).path, 'team');
    await until('it has looked', async () => (await isKept(2)) && existsSync(`${directory}/new`));
    await ann.ok('remove_file', 'team', 'new');
    await until('it has looked again', () => !existsSync(`${directory}/new`));
    assert.is(hidden(), 2);
  }, 1),
);

test.run();
