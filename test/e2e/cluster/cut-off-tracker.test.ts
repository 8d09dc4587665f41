// A tracker that is cut off from the other two, but not from its daemons. Each tracker has a network namespace, and the
// daemons run in a fourth one, which has the bridge.
import { execFileSync } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { formatAddress } from '../../../codec/ids.ts';
import { Folder } from '../../harness/folders.ts';
import { Gateway } from '../../harness/gateway.ts';
import { netnsRefusal, withNetns } from '../../harness/netns.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, inWorld, type World } from '../../harness/world.ts';

const test = suite('a cut-off tracker');
/** The bound of docs/operate/trackers.md. */
const MOVE_MS_MAX = 15_000;
const TRACKERS = ['10.77.0.1', '10.77.0.2', '10.77.0.3'];
const DAEMON_HOST = '10.77.0.100';
const GATEWAY_HOST = '10.77.0.200';
const ADDRESSES = [
  ...TRACKERS.map((host) => ({ host, port: 5353 })),
  ...[0, 1, 2, 3].map((index) => ({ host: DAEMON_HOST, port: 18_000 + index })),
];

function ip(netns: string, command: string): string {
  return execFileSync('ip', ['-n', netns, ...command.split(' ')], { encoding: 'utf8' });
}

/** Runs `body` with the namespace of the daemons, and that of each tracker. */
function withBridge(body: (hub: string, hosts: string[]) => Promise<void>, made: string[] = []): Promise<void> {
  if (made.length <= TRACKERS.length) return withNetns([], (name) => withBridge(body, [...made, name]));
  const [hub, ...hosts] = made as [string, ...string[]];
  ip(hub, 'link add br0 up type bridge');
  for (const host of [DAEMON_HOST, GATEWAY_HOST]) ip(hub, `addr add ${host}/24 dev br0`);
  for (const [index, netns] of hosts.entries()) {
    ip(hub, `link add t${index} up master br0 type veth peer name eth0 netns ${netns}`);
    ip(netns, `addr add ${TRACKERS[index]}/24 dev eth0`);
    ip(netns, 'link set eth0 up');
  }
  return body(hub, hosts);
}

function blackhole(netns: string, action: 'add' | 'del', hosts: readonly string[]): void {
  for (const host of hosts) ip(netns, `route ${action} blackhole ${host}`);
}

async function trackerOf(daemon: Daemon): Promise<string | null> {
  return (await daemon.ok<{ tracker: { address: string | null } }>('status')).tracker.address;
}

async function cutOff(world: World, hub: string, hosts: string[]): Promise<void> {
  const init = world.spawn('mt-trackerd init', world.bins.trackerd, ['init']);
  await init.exit();
  appendFileSync(world.trackerInfo, `${/^key .*$/m.exec(init.stdout)![0]}\n`);
  const trackers = hosts.map((netns, index) =>
    world.spawn(`mt-trackerd ${index + 1}`, world.bins.trackerd, [world.trackerInfo, String(index + 1)], netns),
  );
  await Promise.all(trackers.map((tracker) => tracker.ready()));

  // Everybody connects to tracker 1.
  blackhole(hub, 'add', TRACKERS.slice(1));
  const { ann, bob } = await world.people('ann', 'bob');
  const readers = [bob];
  await ann.ok('create_group', 'lab', '--team');
  for (const reader of readers) {
    await reader.ok('join_group', 'lab');
    await ann.ok('accept_request', 'lab', reader.name);
  }
  const anns = await new Folder(ann, 'lab').sync();
  const folders = await Promise.all(readers.map((reader) => new Folder(reader, 'lab').sync()));
  const follower = world.spawn('mt changes', world.bins.mt, ['changes', 'lab', '--follow', '--socket', bob.socket]);
  await new Gateway(world).start();
  anns.write({ 'before.txt': 'before' });
  await anns.ok('wait', '--everyone');
  await until('the first row', () => follower.stdout.includes('before.txt'));
  for (const reader of readers) assert.is(await trackerOf(reader), formatAddress(ADDRESSES[0]!));
  blackhole(hub, 'del', TRACKERS.slice(1));

  // Only the publisher sends a request, since a failed one also makes a daemon move.
  blackhole(hosts[0]!, 'add', TRACKERS.slice(1));
  for (const netns of hosts.slice(1)) blackhole(netns, 'add', TRACKERS.slice(0, 1));
  anns.write({ 'after.txt': 'after' });
  const connections = () =>
    execFileSync('ss', ['-N', hub, '-Htn', 'state', 'established', 'dst', TRACKERS[0]!], { encoding: 'utf8' });
  assert.is.not(connections(), '');
  await until('the daemons and the gateway have left', () => connections() === '', {
    timeoutMs: MOVE_MS_MAX,
    everyMs: 250,
  });
  await until('the second row', () => follower.stdout.includes('after.txt'));
  for (const folder of folders) await until(`${folder.root} has the file`, () => folder.read('after.txt') === 'after');
}

testOrSkip(test, 'its daemons and its gateway move within 15 s, and streams and folders continue', netnsRefusal(), () =>
  withBridge((hub, hosts) => inWorld((world) => cutOff(world, hub, hosts), { addresses: ADDRESSES, netns: hub })()),
);

test.run();
