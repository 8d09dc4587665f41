// Who can fetch from whom, wherever they are: behind routers, with addresses that change. Real routers, in namespaces
// of their own.
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { DownloadRow } from '../../../codec/control/control-api.ts';
import { budget, timed } from '../../harness/budget.ts';
import { sha1Of } from '../../harness/files.ts';
import { atHomes, homesRefusal } from '../../harness/homes.ts';
import { BINS } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const test = suite('homes');
const refusal = homesRefusal();
const SMALL_FILES = 100;
const SIZE = 4 * 1024 * 1024;
const MOVE_MS_MAX = 15_000;
/** A call that is lost costs 12 s; one that works takes about 1 s on a quiet machine. */
const NO_LOST_CALL_MS_MAX = 10_000;

/** Shares a new file and fetches it; answers how long that took. */
async function passes(from: Daemon, to: Daemon, name = `${from.name}-${to.name}`): Promise<number> {
  const { path, sha1 } = from.file(name, SIZE);
  await from.ok('upload_file', path, 'lab');
  return fetches(to, name, sha1);
}

async function fetches(to: Daemon, name: string, sha1: string): Promise<number> {
  const beganAtMs = performance.now();
  await to.ok('download_file', 'lab', name, '.');
  safety.is(sha1Of(to.path(name)), sha1);
  return performance.now() - beganAtMs;
}

testOrSkip(
  test,
  'a daemon whose address changes is reached again, and reaches others, by itself',
  refusal,
  atHomes(['carol', 'dave'], async ({ carol, dave }, homes) => {
    await passes(carol, dave, 'before');
    const { path, sha1 } = carol.file('after', SIZE);
    await carol.ok('upload_file', path, 'lab');
    homes.move('carol', 20, 21);
    const tookMs = await fetches(dave, 'after', sha1);
    budget('a download after the seeder has moved', tookMs, MOVE_MS_MAX);
    const { address } = await carol.ok<{ address: string }>('status');
    assert.is(address, '198.51.100.21:18000');
    // Whoever fetches may move as well.
    homes.move('dave', 30, 31);
    budget('a download after the downloader has moved', await passes(carol, dave, 'moved'), MOVE_MS_MAX);
    // A network that is gone for a while.
    homes.ip('carol', 'link', 'set', 'pub', 'down');
    await until(
      'the daemon noticed',
      async () => !(await carol.ok<{ tracker: { connected: boolean } }>('status')).tracker.connected,
    );
    homes.ip('carol', 'link', 'set', 'pub', 'up');
    budget('a download after the network has returned', await passes(carol, dave, 'back'), MOVE_MS_MAX);
  }),
);

testOrSkip(
  test,
  'a download that calls a seeder at the moment it moves calls again as soon as the trackers know',
  refusal,
  atHomes(['dave', 'carol'], async ({ carol, dave }, homes, world) => {
    await carol.program.stop();
    const pinned = world.spawn('carol', BINS.peerd, ['198.51.100.20:18000', ...carol.args], carol.netns);
    await pinned.ready();
    const { path, sha1 } = carol.file('f', SIZE);
    await carol.ok('upload_file', path, 'lab');
    const seeders = () => dave.ok<{ seeders: { open?: boolean }[] }>('list_seeders', 'lab', 'f');
    await until('she can be dialled', async () => (await seeders()).seeders[0]?.open, { everyMs: 100 });
    pinned.freeze();
    homes.move('carol', 20, 21);
    await dave.ok('download_file', 'lab', 'f', '.', '--detach');
    // Nothing shows that the call has left, 700 ms after the dial, for her dead connection to the tracker.
    await sleep(1_000);
    pinned.thaw();
    const row = async () => (await dave.ok<{ downloads: DownloadRow[] }>('show_downloads')).downloads[0]!;
    const isWhole = async () => (await row()).state === 'complete';
    await timed('a download whose call was lost', NO_LOST_CALL_MS_MAX, until('it is whole', isWhole, { everyMs: 100 }));
    safety.is(sha1Of(dave.path('f')), sha1);
  }),
);

/** Both at once, as people do. */
const bothWays = (one: Daemon, other: Daemon) => Promise.all([passes(one, other), passes(other, one)]);

testOrSkip(
  test,
  'a daemon behind NAT and a public one download from each other',
  refusal,
  atHomes(['ann', 'carol'], async ({ ann, carol }) => {
    await bothWays(ann, carol);
  }),
);

testOrSkip(
  test,
  'a daemon that reaches its tracker over loopback downloads from one behind NAT',
  refusal,
  atHomes(['ann'], async ({ ann }, homes, world) => {
    await world.trackers.get(1)!.stop();
    await world.launchTracker(1, '--listen', '0.0.0.0:5353').ready();
    const owen = world.daemon('owen', homes.netns('tracker'));
    writeFileSync(owen.path('trackers.txt'), '127.0.0.1:5353\n');
    const args = owen.args.map((arg) => (arg === world.trackerInfo ? owen.path('trackers.txt') : arg));
    await world.spawn('mt-peerd owen', BINS.peerd, args, owen.netns).ready();
    await owen.enter();
    await owen.ok('join_group', 'lab');
    await ann.ok('accept_request', 'lab', 'owen');
    assert.is((await owen.ok<{ tracker: { address: string } }>('status')).tracker.address, '127.0.0.1:5353');
    await passes(ann, owen);
  }),
);

testOrSkip(
  test,
  'a keeper fetches many small files from behind NAT without a delay for each',
  refusal,
  atHomes(['ann', 'carol'], async ({ ann, carol }) => {
    const photos = ann.path('photos');
    mkdirSync(photos);
    for (let i = 0; i < SMALL_FILES; i++) ann.file(`photos/${i}`, 1_000);
    await ann.ok('watch', photos, 'lab');
    const count = async () => (await carol.ok<{ files: unknown[] }>('list_files', 'lab')).files.length;
    // One after the other, and each waits for the disks of two programs.
    await until('all are shared', async () => (await count()) === SMALL_FILES, { timeoutMs: 120_000, everyMs: 200 });
    await carol.ok('keep', 'lab', carol.path('kept'));
    // At one in 2 s, most of them would take more than two minutes.
    const isHere = () => readdirSync(carol.path('kept')).filter((name) => /^\d+$/.test(name)).length === SMALL_FILES;
    await until('all are here', isHere, { everyMs: 200 });
  }),
);

testOrSkip(
  test,
  'two daemons behind different NATs download several files from each other at once',
  refusal,
  atHomes(['ann', 'bob'], async ({ ann, bob }) => {
    const wanted: { to: Daemon; name: string; sha1: string }[] = [];
    for (const [from, to] of [
      [ann, bob],
      [bob, ann],
    ] as const) {
      for (const name of [1, 2, 3].map((n) => `${from.name}-${n}`)) {
        const { path, sha1 } = from.file(name, SIZE / 2);
        await from.ok('upload_file', path, 'lab');
        wanted.push({ to, name, sha1 });
      }
    }
    const tookMs = await Promise.all(wanted.map(({ to, name, sha1 }) => fetches(to, name, sha1)));
    budget('downloads that call each other at once', Math.max(...tookMs), NO_LOST_CALL_MS_MAX);
  }),
);

testOrSkip(
  test,
  'behind carrier-grade NAT doctor names mt trackerd --relay, and that option is enough',
  refusal,
  atHomes(
    ['ann', 'bob'],
    async ({ ann, bob }, _homes, world) => {
      const { path, sha1 } = ann.file('f', SIZE);
      await ann.ok('upload_file', path, 'lab');
      await bob.ok('download_file', 'lab', 'f', '.', '--detach');
      const row = async () => (await bob.ok<{ downloads: DownloadRow[] }>('show_downloads')).downloads[0]!;
      const isExplained = async () => (await row()).reason?.endsWith('mt doctor');
      await until('the relay is named', isExplained, { everyMs: 200 });
      assert.match((await bob.mt('doctor', '--json')).stdout, /"transfers","level":"broken"[^}]*mt trackerd --relay/);
      await bob.ok('pause_download', 'lab', 'f');
      await world.trackers.get(1)!.stop();
      const tracker = world.launchTracker(1, '--relay');
      await until('the relay is offered', () => tracker.stderr.includes('the tracker knows of this relay'));
      await ann.ok('list_files', 'lab');
      await bob.ok('resume_download', 'lab', 'f');
      await until('it is whole', async () => (await row()).state === 'complete', { timeoutMs: 60_000, everyMs: 200 });
      safety.is(sha1Of(bob.path('f')), sha1);
      await tracker.stop();
    },
    'carrier',
  ),
);

testOrSkip(
  test,
  "behind symmetric NAT, a download uses the relay, and survives the relay's restart",
  refusal,
  atHomes(
    ['ann', 'bob'],
    async ({ ann, bob }, homes, world) => {
      const start = async (rate: string) => {
        const listen = ['--listen', '198.51.100.10:5400', '--rate', rate];
        const relay = world.spawn(
          'relay',
          BINS.trackerd,
          ['relay', world.trackerInfo, ...listen],
          homes.netns('tracker'),
        );
        await relay.ready();
        return relay;
      };
      const relay = await start('200K');
      const { path, sha1 } = ann.file('f', SIZE);
      await ann.ok('upload_file', path, 'lab');
      await bob.ok('download_file', 'lab', 'f', '.', '--detach');
      const row = async () => (await bob.ok<{ downloads: DownloadRow[] }>('show_downloads')).downloads[0]!;
      const isMoving = async () => {
        const { bytes_done, state } = await row();
        return state === 'complete' || bytes_done > SIZE / 8;
      };
      await until('it moves', isMoving, { everyMs: 100 });
      const { via, state } = await row();
      assert.equal([via, state], ['relay', 'downloading']);
      await relay.kill();
      await until('the way is gone', async () => (await row()).via === null, { everyMs: 200 });
      const again = await start('20M');
      await until('it is whole', async () => (await row()).state === 'complete', { timeoutMs: 60_000, everyMs: 200 });
      safety.is(sha1Of(bob.path('f')), sha1);
      await again.stop();
    },
    'carrier',
  ),
);

testOrSkip(
  test,
  'daemons exchange files in an IPv6-only network',
  refusal,
  atHomes(
    ['carol', 'dave'],
    async ({ carol, dave }) => {
      await bothWays(carol, dave);
      assert.is((await carol.ok<{ address: string }>('status')).address, '[fd00:51::20]:18000');
    },
    'ipv6',
  ),
);

testOrSkip(
  test,
  'a transfer leaves the relay, without losing a piece, as soon as a better way opens',
  refusal,
  atHomes(
    ['ann', 'bob'],
    async ({ ann, bob }, homes, world) => {
      const listen = ['--listen', '198.51.100.10:5400', '--rate', '100K'];
      const relay = world.spawn(
        'relay',
        BINS.trackerd,
        ['relay', world.trackerInfo, ...listen],
        homes.netns('tracker'),
      );
      await relay.ready();
      const { path, sha1 } = ann.file('f', SIZE);
      await ann.ok('upload_file', path, 'lab');
      await bob.ok('download_file', 'lab', 'f', '.', '--detach');
      const row = async () => (await bob.ok<{ downloads: DownloadRow[] }>('show_downloads')).downloads[0]!;
      await until('it uses the relay', async () => (await row()).via === 'relay', { everyMs: 100 });
      homes.forward('ann', 18_000);
      const whole = until('it is whole', async () => (await row()).state === 'complete', { everyMs: 100 });
      await timed('a download that leaves the relay, which would need 40 s', 35_000, whole);
      safety.is(sha1Of(bob.path('f')), sha1);
    },
    'carrier',
  ),
);

test.run();
