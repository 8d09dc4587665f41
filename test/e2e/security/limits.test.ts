// What crowds may do to a tracker or a daemon, small enough for every day; `npm run test:limits` runs the same at full
// size, where the promised times are held against it. Most of these wait for a time-out of ours, so they wait at the
// same time.
import { connect, type Socket } from 'node:net';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeCbor } from '../../../codec/wire/cbor.ts';
import { encodeFrame, encodeFrameHeader } from '../../../codec/wire/frames.ts';
import { budget } from '../../harness/budget.ts';
import { BINS } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';
import { atDaemon, atTracker, Crowd, feel, honest, memoryMiB } from '../../limits/scenes.ts';

const FELT_MS_MAX = 250;
const test = suite('limits');

/** Begins with the first test; looked at in its own. */
const begun = (body: () => Promise<void>) => {
  const run = body();
  run.catch(() => {});
  return () => run;
};

const atDaemons = begun(
  inWorld(async (world) => {
    await world.startTracker(1);
    const { open } = await atDaemon(world, 'peers', 60);
    assert.is(open, 60);
    budget('a daemon with 60 peers', memoryMiB(world.daemons[0]!.program), 500, 'MiB');
    // They ask for content and never read it; strangers finish no handshake. Both use the same port.
    const alice = world.daemons[0]!;
    const slow = ['half', 'slow'] as const;
    const crowds = slow.map((mode) => Crowd.gather(world, { mode, count: 60, to: alice.address, addresses: 2 }));
    const sponges = await atDaemon(world, 'sponges', 10);
    assert.is(sponges.open, 10);
    budget('a daemon whose peers do not read', memoryMiB(alice.program), 500, 'MiB');
    await Promise.all(crowds.map((crowd) => crowd.when('strangers are cut', ({ closed }) => closed === 60)));
    await Promise.all(crowds.map((crowd) => crowd.leave()));
    assert.equal(await alice.ok('whoami'), { user_id: 'alice' });
  }, 1),
);

const neverWhole = begun(
  inWorld(async (world) => {
    await world.startTracker(1);
    const crowd = Crowd.gather(world, { mode: 'begun', count: 20, to: world.trackerAddress(1) });
    try {
      await crowd.when('all are cut', ({ closed }) => closed === 20);
    } finally {
      await crowd.leave();
    }
  }, 1),
);

const asTheUserSays = begun(
  inWorld(async (world) => {
    await world.launchTracker(1, '--max-connections', '60', '--max-connections-per-address', '10').ready();
    const member = await honest(world);
    const one = Crowd.gather(world, { mode: 'idle', count: 30, to: world.trackerAddress(1), addresses: 1 });
    await one.when('ten are in', ({ open, closed }) => open === 10 && closed >= 20);
    const many = Crowd.gather(world, { mode: 'idle', count: 80, to: world.trackerAddress(1), addresses: 40 });
    await many.when('the rest is full', ({ open, done }) => done && open <= 50 && open >= 40);
    budget('a command at a full tracker', (await feel(member, 30)).medianMs, FELT_MS_MAX);
    await Promise.all([one.leave(), many.leave()]);
    member.close();
  }, 1),
);

test(
  'a tracker serves members beside idle, half-open, slow, flooding and non-reading connections',
  inWorld(async (world) => {
    await world.startTracker(1);
    const member = await honest(world);
    const options = { samples: 24 };
    // Cut by a time-out of 10 s, meanwhile the rest goes on.
    const slow = Crowd.gather(world, { mode: 'slow', count: 60, to: world.trackerAddress(1) });
    const half = { mode: 'half', count: 700, addresses: 1 } as const;
    const outcomes = [
      await atTracker(world, member, { mode: 'flood', count: 4 }, ({ done }) => done, options),
      await atTracker(world, member, { mode: 'deaf', count: 6 }, ({ done }) => done, options),
      await atTracker(world, member, { mode: 'writes', count: 2 }, ({ open }) => open === 2, options),
      await atTracker(world, member, { mode: 'logins', count: 2 }, ({ done }) => done, options),
      await atTracker(world, member, { mode: 'idle', count: 200 }, ({ open }) => open === 200, options),
      // At most 512 of one address.
      await atTracker(world, member, half, ({ open, done }) => done && open <= 512, options),
    ];
    for (const { scene, medianMs, rssMiB } of outcomes) {
      budget(`a command beside ${scene}`, medianMs, FELT_MS_MAX);
      budget(scene, rssMiB, 600, 'MiB');
    }
    await slow.when('the slow are cut', ({ closed }) => closed === 60);
    await slow.leave();
    member.close();
  }, 1),
);

test(
  'the control socket closes connections that never finish the handshake, and serves others meanwhile',
  begun(
    inWorld(async (world) => {
      const alice = await world.daemon('alice').start();
      const sockets: Socket[] = [];
      let closed = 0;
      const hello = encodeFrame(
        'hello',
        encodeCbor({ versions: { min: 1, max: 99 }, hello: { program: 'x', version: '0' } }),
      );
      const says = [
        Buffer.alloc(0),
        hello.subarray(0, 9),
        Buffer.from('GET / HTTP/1.1\r\n'),
        encodeFrameHeader('hello', 2 ** 31),
      ];
      for (let i = 0; i < 200; i++) {
        // Read, or its end would not be heard.
        const socket = connect(alice.socket)
          .on('error', () => {})
          .resume();
        socket.on('close', () => closed++);
        socket.write(says[i % says.length]!);
        sockets.push(socket);
      }
      assert.equal(await alice.ok('whoami'), { user_id: null });
      await until('all are cut', () => closed === sockets.length);
      assert.equal(await alice.ok('whoami'), { user_id: null });
    }, 1),
  ),
);

test(
  "the operator's limits on groups and files apply to each user, and survive a failover",
  inWorld(async (world) => {
    await world.startTrackers();
    const { alice, bob } = await world.people('alice', 'bob');
    const limits = async (...args: string[]) => {
      const program = world.spawn('limits', BINS.trackerd, [
        'limits',
        '--tracker-info',
        world.trackerInfo,
        '--json',
        ...args,
      ]);
      assert.is((await program.exit()).code, 0, program.stderr);
      return JSON.parse(program.stdout);
    };
    const first = {
      groups_per_user: 100,
      files_per_user: 4_000_000,
      metadata_per_user: 2 ** 34,
      entries_total: 5_000_000,
      history_per_group: 2 ** 32,
      registration: 'open',
      second_factor: 'optional',
      audit_days: 400,
      without_app: ['alice', 'bob'],
    };
    // The first leader has just begun with the rules of this release.
    await until('they are set', async () => (await limits()).groups_per_user === first.groups_per_user);
    assert.equal(await limits(), first);
    await world.group('lab', alice, bob);
    await alice.ok('create_group', 'two');
    assert.equal(await limits('--files-per-user', '2'), { ...first, files_per_user: 2 });
    safety.equal(await limits('--groups-per-user', '3'), { ...first, groups_per_user: 3, files_per_user: 2 });
    for (const name of ['a', 'b', 'c']) alice.file(name, 1_000);
    await alice.ok('upload_file', 'a', 'lab');
    await alice.ok('upload_file', 'b', 'lab');
    const files = await alice.fails('FORBIDDEN', 'upload_file', 'c', 'lab');
    assert.match(files.message, '2');
    await alice.ok('create_group', 'three');
    const groups = await alice.fails('FORBIDDEN', 'create_group', 'four');
    assert.match(groups.message, '3');
    await bob.ok('create_group', 'mine');
    await alice.ok('stop_share', 'lab', 'a');
    await alice.ok('upload_file', 'c', 'lab');
    await world.killLeader(alice);
    assert.equal(await limits(), { ...first, groups_per_user: 3, files_per_user: 2 }, 'it is in the log');
  }),
);

test('a connection whose frame never completes is closed', neverWhole);
test('the configured connection limits apply, in total and for each address', asTheUserSays);
test(
  'peers with tickets that are idle, or ask and never read, and strangers at a daemon: its owner and other peers are served',
  atDaemons,
);

test.run();
