// What the computer around the programs may be like: signals, a home on the network, a far tracker with a name, an
// address that changes.
import { execFileSync } from 'node:child_process';
import { readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decodeInvitation } from '../../../codec/auth/invitation.ts';
import { formatAddress } from '../../../codec/ids.ts';
import { atHomes, homesRefusal } from '../../harness/homes.ts';
import { whyNoUnmappableDisk, withUnmappableDisk } from '../../harness/mount.ts';
import { describe } from '../../harness/mt.ts';
import { BINS } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('surroundings');
const refusal = homesRefusal();

testOrSkip(
  test,
  "SIGUSR1 does not open Node's debugger",
  refusal,
  atHomes(['carol'], async ({ carol }, _homes, world) => {
    const programs = [carol.program, world.trackers.get(1)!];
    for (const { pid } of programs) process.kill(pid, 'SIGUSR1');
    await carol.ok('create_group', 'both-answer');
    for (const program of programs) {
      await program.stop();
      assert.not.match(program.stderr, /Debugger|inspector/);
    }
  }),
);

testOrSkip(
  test,
  'a tracker whose name has an IPv6 address too is reached over IPv4, when connecting takes a second',
  refusal,
  atHomes(['carol'], async ({ carol }, homes, world) => {
    await carol.program.stop();
    const hosts = join(world.dir, 'hosts');
    writeFileSync(hosts, '198.51.100.10 tracker.test\nfd00:51::10 tracker.test\n');
    // An IPv6 address that leads nowhere makes the resolver return both records.
    homes.ip('carol', 'address', 'add', 'fd00:99::1/64', 'dev', 'pub', 'nodad');
    const firstSynIsLost = `table ip slow {
        set seen { type inet_service; flags dynamic; }
        chain in { type filter hook input priority 0; tcp flags syn tcp sport != @seen add @seen { tcp sport } drop; }
      }`;
    execFileSync('ip', ['netns', 'exec', homes.netns('tracker'), 'nft', '-f', '-'], { input: firstSynIsLost });
    writeFileSync(world.trackerInfo, 'tracker.test:5353\n');
    const dave = await world.daemon('dave', homes.netns('carol')).start('--trust-first-use');

    // `ip netns exec` gives the daemon a mount namespace of its own, so the host's file is untouched.
    const namespace = `/proc/${dave.program.pid}/ns/mnt`;
    safety.ok(readlinkSync(namespace) !== readlinkSync('/proc/self/ns/mnt'));
    execFileSync('nsenter', [`--mount=${namespace}`, 'mount', '--bind', hosts, '/etc/hosts']);
    await dave.ok('create_user', 'dave', 'pw');
  }),
);

testOrSkip(
  test,
  'both programs keep their data on a file system that cannot map files, as some network homes',
  await whyNoUnmappableDisk(),
  inWorld(async (world) => {
    const home = join(world.dir, 'network home');
    await withUnmappableDisk(home, async () => {
      const ann = world.daemon('ann');
      const trackerDir = ['--data-dir', join(home, 'tracker')];
      for (const isFirst of [true, false]) {
        const tracker = world.launchTracker(1, ...trackerDir);
        await tracker.ready();
        await ann.start('--data-dir', join(home, 'peer'));
        if (isFirst) await (await ann.enter()).ok('create_group', 'lab');
        else safety.is((await ann.ok<{ groups: unknown[] }>('list_groups')).groups.length, 1);
        await Promise.all([ann.program.kill(), tracker.kill()]);
      }
      const backup = () => world.spawn('backup', BINS.trackerd, ['backup', 'copy', ...trackerDir]);
      const running = world.launchTracker(1, ...trackerDir);
      await running.ready();
      const refused = backup();
      await refused.exit();
      assert.match(refused.stderr, 'Stop the tracker first');
      await running.stop();
      const made = backup();
      assert.is((await made.exit()).code, 0, made.stderr);
    });
  }, 1),
);

testOrSkip(
  test,
  "mt invite warns once a single tracker's address is gone; after recover, a new code moves the members",
  refusal,
  atHomes(['dave'], async (_people, homes, world) => {
    const there = homes.netns('carol');
    const remote = world.daemon('bob', homes.netns('dave'));
    const state = join(world.env.XDG_STATE_HOME!, 'mini-torrent');
    const start = async () => {
      const tracker = world.spawn('own tracker', BINS.trackerd, [], there);
      await tracker.ready();
      return tracker;
    };
    const mt = async (...args: string[]) => {
      const result = await world.mt('', [...args, '--timeout', '30'], world.dir, {}, '', there);
      assert.is(result.code, 0, describe(result));
      return result;
    };
    const tracker = await start();
    const own = world.spawn('own daemon', BINS.peerd, [join(state, 'trackers.txt')], there);
    await own.ready();
    await mt('create_user', 'ann', 'pw');
    await mt('login', 'ann', 'pw');
    await mt('create_group', 'lab');
    const before = await mt('invite', 'lab');
    assert.not.match(before.stderr, 'Warning');
    writeFileSync(world.trackerInfo, readFileSync(join(state, 'own-tracker.txt')));
    await (await remote.start()).ok('join', before.stdout.trim(), 'bob', 'pw');
    await remote.ok('upload_file', remote.file('f', 1_000).path, 'lab');

    homes.move('carol', 20, 21);
    assert.match((await mt('invite', 'lab')).stderr, 'no tracker answers at 198.51.100.20:5353');

    await tracker.stop();
    const info = join(state, 'own-tracker.txt');
    writeFileSync(info, readFileSync(info, 'utf8').replace('100.20', '100.21'));
    const words = ['recover', info, '1', '--data-dir', join(state, 'own-tracker'), '--yes'];
    assert.is((await world.spawn('recover', BINS.trackerd, words, there).exit()).code, 0);
    await start();
    const code = await until('codes have the new address', async () => {
      const made = (await mt('invite', 'lab')).stdout.trim();
      return decodeInvitation(made).trackers.map(formatAddress).join() === '198.51.100.21:5353' && made;
    });
    await remote.ok('join', code);
    await until(
      'bob seeds again',
      async () => JSON.parse((await mt('list_files', 'lab', '--json')).stdout).files[0].seeders,
    );
    await remote.program.stop();
    await (await remote.start()).ok('list_files', 'lab');
  }),
);

test.run();
