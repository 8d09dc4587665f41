// npm run bench -- rates: how exact real daemons' rate limits are, how they are shared out, and what they must not hold
// up. The target is 3 % over 5 s, on an idle machine. test/daemon/network/flow/limiter.test.ts checks the arithmetic
// with an injected clock.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { encodePeerFrame } from '../../codec/peer/peer-messages.ts';
import { Leecher } from '../harness/hostile-leecher.ts';
import { Member } from '../harness/hostile-member.ts';
import { inLab } from '../harness/lab.ts';
import { Meter } from '../harness/meter.ts';
import { until } from '../harness/until.ts';
import { type Daemon, inWorld, type World } from '../harness/world.ts';

const KiB = 1024;
const MiB = 1024 * KiB;
const WINDOW_MS = 5_000;
const WINDOWS_MAX = 2;
/**
 * What one read of a socket may bring: so much a connection may be ahead when one looks, and pays for it before it
 * reads on.
 */
const READ_BYTES = 64 * KiB;
const test = suite('rate limits');

interface Window {
  readonly bytesPerS: number;
  readonly limit: number;
  /** Connections of a limited download; none: of a limited upload, which is exact. */
  readonly readers?: number;
}

function isExact({ bytesPerS, limit, readers = 0 }: Window): boolean {
  const off = Math.abs(bytesPerS - limit) - (readers * READ_BYTES * 1000) / WINDOW_MS;
  return off <= 0.03 * limit;
}

/**
 * A window that somebody else's work on this machine disturbs is no word about the limit: of two in a row, one must
 * meet the target.
 */
async function assertWindow<W>(
  what: string,
  measure: () => Promise<W>,
  isRight: (window: W) => boolean,
): Promise<void> {
  const seen: W[] = [];
  while (seen.length < WINDOWS_MAX) {
    const window = await measure();
    if (isRight(window)) return;
    seen.push(window);
  }
  assert.unreachable(`${what}: ${JSON.stringify(seen)}`);
}

function assertExact(meter: Meter, what: string, direction: 'up' | 'down', limit: number, readers = 0): Promise<void> {
  const measure = async () => ({ bytesPerS: await meter.rate(direction, WINDOW_MS), limit, readers });
  return assertWindow(what, measure, isExact);
}

async function share(seeder: Daemon, name: string, size: number): Promise<void> {
  await seeder.ok('upload_file', seeder.file(name, size).path, 'lab');
}

/**
 * A seeder with an upload limit that changes on the way. First one daemon takes from it, then a user with five
 * connections too: three daemons for the same file, and two more files. Each user gets half.
 */
async function upwards(seeder: Daemon, modest: Daemon, greedy: readonly [Daemon, ...Daemon[]]): Promise<void> {
  // All are made at once: it holds up this process, and with it what the other scenes measure.
  const sizes = { up: 160 * MiB, 'up-2': 24 * MiB, 'up-3': 24 * MiB };
  const files = Object.entries(sizes).map(([name, size]) => seeder.file(name, size));
  for (const { path } of files) await seeder.ok('upload_file', path, 'lab');
  const takers = [modest, ...greedy];
  // They give nothing to each other, so that all they get is the seeder's.
  await Promise.all(takers.map((taker) => taker.ok('limits', '--up', '1')));
  const meter = await Meter.of(seeder);
  await meter.ask('limits', { up: 64 * KiB, down: null });
  await modest.ok('download_file', 'lab', 'up', '.', '--detach');
  await until('it begins', async () => (await meter.moved()).up > 0);
  await assertExact(meter, 'up, 64K', 'up', 64 * KiB);
  await meter.ask('limits', { up: 6 * MiB, down: null });
  await assertExact(meter, 'up, raised on the way', 'up', 6 * MiB);
  await meter.ask('limits', { up: 3 * MiB, down: null });
  await Promise.all(greedy.map((taker) => taker.ok('download_file', 'lab', 'up', '.', '--detach')));
  for (const name of ['up-2', 'up-3']) await greedy[0].ok('download_file', 'lab', name, '.', '--detach');
  const meters = await Promise.all(takers.map(Meter.of));
  await Promise.all(meters.map((one) => one.when('it comes', 'up', ({ bytes_done }) => bytes_done > 0)));
  const both = async () => {
    const [bytesPerS, own] = await Promise.all([meter.rate('up', WINDOW_MS), meters[0]!.rate('down', WINDOW_MS)]);
    return { bytesPerS, limit: 3 * MiB, own };
  };
  await assertWindow('up, lowered, several connections; half for the user with one', both, (window) => {
    return isExact(window) && Math.abs(window.own / window.bytesPerS - 0.5) < 0.05;
  });
  for (const one of [meter, ...meters]) one.close();
}

/** The same of a download limit, with one seeder and with two. */
async function downwards(leecher: Daemon, one: Daemon, other: Daemon): Promise<void> {
  await share(one, 'down', 70 * MiB);
  await other.ok('download_file', 'lab', 'down', '.');
  const meter = await Meter.of(leecher);
  await meter.ask('limits', { up: null, down: 5 * MiB });
  await leecher.ok('download_file', 'lab', 'down', '.', '--detach', '--peer', one.name);
  await meter.when('it comes', 'down', ({ bytes_done }) => bytes_done > 0);
  await assertExact(meter, 'down, one connection', 'down', 5 * MiB, 1);
  await leecher.ok('cancel_download', 'lab', 'down');
  await leecher.ok('download_file', 'lab', 'down', '.', '--detach');
  await meter.when('both send', 'down', ({ peers }) => peers === 2);
  await assertExact(meter, 'down, two connections', 'down', 5 * MiB, 2);
  await meter.ask('limits', { up: null, down: MiB });
  await assertExact(meter, 'down, lowered on the way', 'down', MiB, 2);
  meter.close();
}

/** Notifications and pings of a daemon that may hardly send or receive. */
async function undisturbed(world: World, limited: Daemon, seeder: Daemon): Promise<void> {
  await share(seeder, 'slow', 8 * MiB);
  await limited.ok('limits', '--down', '64K', '--up', '64K');
  await limited.ok('download_file', 'lab', 'slow', '.', '--detach');
  const meter = await Meter.of(limited);
  await meter.when('it comes', 'slow', ({ bytes_done }) => bytes_done > 0);
  const { address } = world.daemon('nobody');
  const member = await Member.join({ tracker: world.trackerAddress(1), address, user: 'mallory', isNew: true });
  await member.joinGroup('lab');
  await world.daemons[0]!.ok('accept_request', 'lab', 'mallory');
  const { ticket, file } = await member.locate('lab', 'slow');
  const hello = { group_id: 'lab', file_name: 'slow', manifest_hash: file.manifest_hash, ticket };
  const taker = new Leecher({ to: limited.address, identity: member.identity, hello, pieceCount: 128 });
  try {
    await until('it takes from the limited one', () => taker.contentBytes > 0);
    const waits: number[] = [];
    for (let turn = 0; turn < 20; turn++) {
      const askedAtMs = performance.now();
      taker.say(encodePeerFrame('ping', [turn + 1]));
      await until('it answers', () => taker.pongAtMs >= askedAtMs);
      waits.push(taker.pongAtMs - askedAtMs);
      const { haves } = taker;
      const { bytes_done: done, peers } = (await meter.row('slow'))!;
      assert.is(peers, 1, 'a source that is hardly read from is not taken for dead');
      if (turn % 10 > 0) continue;
      await meter.when('another piece', 'slow', ({ bytes_done }) => bytes_done > done);
      const verifiedAtMs = performance.now();
      await until('and others know', () => taker.haves > haves);
      waits.push(performance.now() - verifiedAtMs);
    }
    const worst = Math.max(...waits);
    assert.ok(worst < 250, `an answer or a notification took ${worst} ms`);
  } finally {
    taker.close();
    member.close();
    meter.close();
  }
}

test(
  'limits hold within 3 % over 5 s in both directions and after a change, users share equally, and notifications are not delayed',
  inWorld(async (world) => {
    await world.startTracker(1);
    const { alice, modest, hog, dave, erin, frank, carol } = await world.people(
      ...(['alice', 'modest', 'hog', 'dave', 'erin', 'frank', 'carol'] as const),
    );
    await world.group('lab', alice, modest, hog, dave, erin, frank, carol);
    const hogs = [world.daemon('hog-2'), world.daemon('hog-3')];
    await Promise.all(hogs.map(async (daemon) => (await daemon.start()).ok('login', 'hog', 'pw-hog')));
    await Promise.all([
      upwards(alice, modest, [hog, ...hogs]),
      downwards(dave, erin, frank),
      undisturbed(world, carol, frank),
    ]);
  }, 1),
);

test(
  'several downloads share a rate limit equally, whatever their sources',
  inLab(['alice', 'bob', 'carol'], async ({ alice, bob, carol }) => {
    const names = ['one', 'two', 'three'];
    for (const name of names) await alice.ok('upload_file', alice.file(name, 24 * MiB).path, 'lab');
    await carol.ok('download_file', 'lab', 'one', '.'); // this one has two sources
    const meter = await Meter.of(bob);
    const assertShares = async (what: string, rateMin: number) => {
      const done = async () => Promise.all(names.map(async (name) => (await meter.row(name))!.bytes_done));
      await until(`${what}: all move`, async () => (await done()).every((bytes) => bytes > 0));
      const seen: string[] = [];
      while (seen.length < 2 * WINDOWS_MAX) {
        const before = await done();
        const rate = await meter.rate('down', WINDOW_MS / 2);
        const gained = (await done()).map((bytes, i) => bytes - before[i]!);
        const all = gained.reduce((sum, bytes) => sum + bytes, 0);
        if (rate > rateMin && gained.every((bytes) => Math.abs(bytes / all - 1 / 3) < 0.05)) return;
        seen.push(`${gained.join(', ')} bytes of ${all}, ${Math.round(rate)} a second`);
      }
      assert.unreachable(`${what}: ${seen.join('; ')}`);
    };
    await bob.ok('limits', '--down', '64K'); // none is far ahead when the last one begins
    for (const name of names) await bob.ok('download_file', 'lab', name, '.', '--detach');
    await bob.ok('limits', '--down', '4M');
    await assertShares('download limit', 0);
    await carol.program.stop();
    await alice.ok('limits', '--up', '4M');
    await bob.ok('limits', '--down', '0');
    await assertShares('upload limit of the seeder, and the line is full', 0.95 * 4 * MiB);
    meter.close();
  }),
);

test.run();
