// The kinds of interfaces, and what follows from them: which peers are local, and what identifies a network.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  classify,
  type DeviceType,
  isInPhysicalSubnet,
  isOnLocalNetwork,
  type OwnAddress,
  ownLan,
  rankForServer,
} from '../../../../codec/system/network/interfaces.ts';
import type { Route } from '../../../../codec/system/network/routes.ts';
import { netnsRefusal, withNetns } from '../../../harness/netns.ts';
import { safety } from '../../../harness/safety.ts';
import { testOrSkip } from '../../../harness/skip.ts';

const test = suite('network interfaces');
const NO_MAC = '00:00:00:00:00:00';
const ROUTER_MAC = '3c:a6:2f:01:02:03';

interface Device {
  readonly name?: string;
  readonly cidr: string;
  readonly mac?: string;
  readonly type?: DeviceType;
  readonly route?: Partial<Route>;
}

/** Classifies devices. Their routes are preferred in the given order. */
function computer(...devices: Device[]): OwnAddress[] {
  const named = devices.map((device) => ({ name: 'eth0', mac: '02:00:00:00:00:01', ...device }));
  const interfaces = Object.fromEntries(
    named.map(({ name, cidr, mac }) => [name, [{ address: cidr.split('/')[0]!, cidr, mac, internal: false }]]),
  );
  const routes = named.flatMap(({ name, route }) =>
    route ? { device: name, router: '192.168.1.1', routerMac: ROUTER_MAC, isDefault: true, ...route } : [],
  );
  return classify(interfaces, routes, (name) => named.find((device) => device.name === name)?.type ?? null);
}

const LAN: Device = { cidr: '192.168.1.5/24', route: {} };
const VPN: Device = { name: 'wg0', cidr: '10.8.0.5/24', mac: NO_MAC };
const DOCKER: Device = { name: 'docker0', cidr: '172.17.0.1/16', type: 'bridge' };

const KINDS: [what: string, device: Omit<Device, 'cidr'>, kind: string][] = [
  ['a second network card', { name: 'enp3s0' }, 'physical'],
  ['a VLAN on a bond', { name: 'bond0.12' }, 'physical'],
  ['a bridge with a network card', { name: 'vmbr1', type: 'uplink' }, 'physical'],
  [
    "a bridge with the route to a VPN's server",
    { name: 'br0', type: 'bridge', route: { isDefault: false } },
    'physical',
  ],
  ["Hyper-V's external switch", { name: 'vEthernet (LAN)', route: { device: '10.0.0.5' } }, 'physical'],
  ["WSL's switch", { name: 'vEthernet (WSL)' }, 'bridge'],
  ["libvirt's bridge with a route to nested guests", { name: 'virbr0', route: { isDefault: false } }, 'bridge'],
  ['a bridge of any name without a way out', { name: 'lab', type: 'bridge' }, 'bridge'],
  ["macOS's bridge for virtual machines", { name: 'bridge100' }, 'bridge'],
  ['a layer 3 VPN with the default route', { name: 'utun4', mac: NO_MAC, route: {} }, 'tunnel'],
  ['a TAP device of any name', { name: 'office', type: 'tunnel', route: {} }, 'tunnel'],
  ["OpenVPN's TAP adapter on Windows", { name: 'Ethernet 2', mac: '00:ff:12:34:56:78' }, 'tunnel'],
  ['ZeroTier on macOS', { name: 'feth1234' }, 'tunnel'],
];
for (const [what, device, kind] of KINDS)
  test(`${what} has the kind ${kind}`, () => assert.is(computer({ ...device, cidr: '10.0.0.5/24' })[0]!.kind, kind));

test('the physical default route comes first, and a bridge comes after IPv6', () => {
  const storage = { name: 'eth1', cidr: '10.9.0.5/24' };
  const ipv6 = { name: 'eth2', cidr: '2001:db8::5/64' };
  assert.equal(
    computer(DOCKER, ipv6, { ...VPN, route: {} }, storage, LAN).map(({ host }) => host),
    ['192.168.1.5', '10.9.0.5', '10.8.0.5', '2001:db8::5', '172.17.0.1'],
  );
});

const PEERS = [
  { peer: 'the next desk', cidr: '192.168.1.5/24', remote: '192.168.1.6', isNear: true },
  { peer: 'the next desk on a dual-stack socket', cidr: '10.1.0.5/16', remote: '::ffff:10.1.9.6', isNear: true },
  { peer: 'the next desk over IPv6', cidr: '2001:db8:0:1::5/128', remote: '2001:db8:0:1:a::6', isNear: true },
  { peer: 'a link-local peer', cidr: 'fe80::5/64', remote: 'fe80::6%eth0', isNear: true },
  { peer: 'a container on this computer', ...DOCKER, route: undefined, remote: '172.17.0.2', isNear: true },
  { peer: 'another IPv6 link', cidr: '2001:db8:0:1::5/48', remote: '2001:db8:0:2::6' },
  { peer: 'a branch behind the VPN of a router', cidr: '192.168.1.5/24', remote: '192.168.2.6' },
  { peer: 'a connection that the router translated', ...LAN, remote: '192.168.1.1' },
  { peer: 'a customer of the same provider', cidr: '198.51.100.5/24', remote: '198.51.100.6' },
  { peer: 'a customer behind the same carrier NAT', cidr: '100.64.0.5/10', remote: '100.64.0.6' },
  { peer: 'a WireGuard peer', ...VPN, remote: '10.8.0.6' },
  { peer: 'a ZeroTier peer', name: 'ztabcdef', cidr: '10.8.0.5/24', remote: '10.8.0.6' },
  { peer: 'a proxy on loopback', cidr: '::1/128', remote: '::1' },
  { peer: 'a stream without an address', cidr: '192.168.1.5/24', remote: undefined },
];
for (const { peer, remote, isNear = false, ...device } of PEERS) {
  test(`${peer} is ${isNear ? 'near' : 'far'}`, () => {
    const socket = { localAddress: device.cidr.split('/')[0], remoteAddress: remote };
    assert.is(
      isOnLocalNetwork(socket, () => computer(device as Device)),
      isNear,
    );
  });
}

test("of a peer's addresses, only another computer's in the physical subnet is a neighbour's", () => {
  const hosts = ['10.8.0.6', '172.17.0.2', '192.168.1.5', '192.168.1.6', '192.168.2.6', 'files.example.org', '::1'];
  assert.equal(
    hosts.filter((host) => isInPhysicalSubnet(host, computer(DOCKER, VPN, LAN))),
    ['192.168.1.6'],
  );
});

const lanOf = (device: Device, facing: string | null = null, announced: string | null = null) =>
  ownLan({ facing, announced }, computer(DOCKER, VPN, device));

test('desks behind one router report one network, and those behind another router do not', () => {
  assert.equal(lanOf({ ...LAN, cidr: '192.168.1.77/24' }), lanOf(LAN));
  assert.is.not(lanOf({ ...LAN, route: { routerMac: '3c:a6:2f:01:02:04' } })!.router, lanOf(LAN)!.router);
  assert.is(lanOf({ cidr: '10.1.23.4/20' })!.subnet, '10.1.16.0/20');
  assert.equal(lanOf({ cidr: '2001:db8::5/128' }), lanOf({ cidr: '2001:db8:0:0:1:2:3:4/64' }));
});

test("a report has too few bits for the router's hardware address", () => {
  safety.ok(/^[\da-f]{6}$/.test(lanOf(LAN)!.router!));
});

test("a virtual router and a provider's router identify no network", () => {
  assert.is(lanOf({ ...LAN, route: { routerMac: '00:00:5e:00:01:01' } })!.router, null);
  assert.is(lanOf({ cidr: '100.64.3.4/10', route: {} })!.router, null);
});

test('a report says whether the trackers are reached through a VPN', () => {
  assert.equal([lanOf(LAN, '10.8.0.5')!.via_vpn, lanOf(LAN, '192.168.1.5')!.via_vpn], [true, false]);
});

test("a container that announces its host's address reports no network", () => {
  assert.is(lanOf({ cidr: '172.18.0.2/16', route: {} }, null, '192.168.1.5'), null);
  assert.ok(lanOf(LAN, null, '198.51.100.7'));
});

test("a server takes the kernel's source, unless it is temporary or a VPN's over a routed network", () => {
  const first = (addresses: OwnAddress[], source: string, transient: string[] = []) =>
    rankForServer(addresses, { source, transient })[0]!.host;
  const storage = { name: 'eth1', cidr: '10.9.0.5/24' };
  assert.is(first(computer(LAN, storage), '10.9.0.5'), '10.9.0.5');
  assert.is(first(computer(LAN, { ...VPN, route: {} }), '10.8.0.5'), '192.168.1.5');
  assert.is(first(computer(storage, { ...VPN, route: {} }), '10.8.0.5'), '10.8.0.5');
  const ipv6 = ['2001:db8::abcd', 'fd00::5', '2001:db8::5'].map((host, at) => ({
    name: `eth${at}`,
    cidr: `${host}/64`,
  }));
  assert.is(first(computer(...ipv6), '2001:db8::abcd', ['2001:db8::abcd']), '2001:db8::5');
});

const NETWORKS = {
  'a default route without a router': [
    '10.2.0.5',
    'ip addr add 10.1.0.5/24 dev a; ip addr add 10.2.0.5/24 dev b; ip route add default dev b',
  ],
  'a default route with a source': [
    '10.2.0.6',
    `ip addr add 10.2.0.5/24 dev b; ip addr add 10.2.0.6/24 dev b; ip route add default via 10.2.0.1 src 10.2.0.6`,
  ],
  'a temporary IPv6 address': [
    '2001:db8::5',
    `echo 2 > /proc/sys/net/ipv6/conf/b/use_tempaddr; echo 0 > /proc/sys/net/ipv6/conf/b/accept_dad
    ip addr add fd00::5/64 dev a nodad; ip addr add 2001:db8::5/64 dev b nodad mngtmpaddr; ip -6 route add default dev b
    ip addr show dev b | grep -q 'global temporary'`,
  ],
};
for (const [name, [expected, setUp]] of Object.entries(NETWORKS)) {
  testOrSkip(test, `a server finds its address with ${name}`, netnsRefusal(), () =>
    withNetns([], async (netns) => {
      const module = JSON.stringify(import.meta.resolve('../../../../codec/system/network/interfaces.ts'));
      // A device is listed only once its carrier is up.
      const print = `const { readRoutableAddresses } = await import(${module});
        while (!os.networkInterfaces().b) await timers.promises.setTimeout(10);
        console.log((await readRoutableAddresses())[0].host);`;
      const script = `ip link add name a up type veth peer name b; ip link set dev b up; ${setUp}; exec "$@"`;
      const command = ['netns', 'exec', netns, 'sh', '-ec', script, 'sh', process.execPath, '-e', print];
      assert.is(execFileSync('ip', command, { encoding: 'utf8', timeout: 60_000 }).trim(), expected);
    }),
  );
}

testOrSkip(test, 'a daemon lists the interfaces only after a change, and finds that at once', netnsRefusal(), () =>
  withNetns([], async (netns) => {
    const module = JSON.stringify(import.meta.resolve('../../../../codec/system/network/interfaces.ts'));
    // The injected clock stands still, so that the routes are never due.
    const print = `const list = os.networkInterfaces;
      let count = 0;
      os.networkInterfaces = () => (count++, list());
      process.getBuiltinModule('node:module').syncBuiltinESMExports();
      performance.now = () => 1;
      const { followAddressChanges, ownHosts } = await import(${module});
      let onReport;
      followAddressChanges(() => onReport());
      const after = (command) => (child_process.execSync(command), ownHosts());
      // Linux reports a new IPv6 address from a work queue, which then adds its local route.
      const addIpv6 = 'ip addr add fd00::5 dev lo nodad; until ip -6 route show table local | grep -q fd00::5; do :; done';
      const seen = ['true', 'true', 'ip addr add 10.1.0.5/32 dev lo', 'true', addIpv6, 'ip link set lo down'];
      console.log(JSON.stringify(seen.map((command) => [after(command), count])));
      // Each further change must wake the process.
      const alive = setInterval(() => {}, 60_000);
      for (const host of ['10.1.0.6', '10.1.0.7']) {
        child_process.execSync('ip addr add ' + host + ' dev lo');
        await new Promise((resolve) => (onReport = resolve));
        ownHosts();
      }
      clearInterval(alive);`;
    const command = ['netns', 'exec', netns, process.execPath, '-e', print];
    const seen = JSON.parse(execFileSync('ip', command, { encoding: 'utf8', timeout: 60_000 }));
    const one = ['10.1.0.5'];
    assert.equal(seen, [
      [[], 1],
      [[], 1],
      [one, 2],
      [one, 2],
      [[...one, 'fd00::5'], 3],
      [[], 4],
    ]);
  }),
);

const whyNoDevices = netnsRefusal() ?? (existsSync('/dev/net/tun') ? null : 'there is no /dev/net/tun');
testOrSkip(test, "Linux's devices are classified by type and route, whatever their names", whyNoDevices, () =>
  withNetns([], async (netns) => {
    const moduleOf = (name: string) =>
      JSON.stringify(import.meta.resolve(`../../../../codec/system/network/${name}.ts`));
    // Node lists no device without a carrier, so the list is given.
    const print = `const { classify } = await import(${moduleOf('interfaces')});
      const { readRoutesNow } = await import(${moduleOf('routes')});
      const rows = ['guests', 'branch', 'office'].map((name) => [name, [{ address: name, mac: '02:00:00:00:00:01' }]]);
      const addresses = classify(Object.fromEntries(rows), readRoutesNow());
      console.log(JSON.stringify(addresses.map(({ host, kind, route }) => [host, kind, route?.routerMac])));`;
    const script = `ip link add guests type bridge; ip link add office up type bridge; ip tuntap add branch mode tap
      ip addr add 192.168.1.5/24 dev office; ip route add default via 192.168.1.1
      ip neigh add 192.168.1.1 lladdr ${ROUTER_MAC} dev office; exec "$@"`;
    const command = ['netns', 'exec', netns, 'sh', '-ec', script, 'sh', process.execPath, '-e', print];
    assert.equal(JSON.parse(execFileSync('ip', command, { encoding: 'utf8' })), [
      ['office', 'physical', ROUTER_MAC],
      ['branch', 'tunnel', null],
      ['guests', 'bridge', null],
    ]);
  }),
);

test.run();
