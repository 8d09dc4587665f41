// Classifies this computer's network interfaces, and identifies its local network. The order of dialling, the scope of
// rate limits, the trackers' sites and a server's own address all follow from it.

import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { BlockList, isIPv4, type Socket, SocketAddress } from 'node:net';
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { isLoopback } from '../../auth/tracker-info.ts';
import { plainHost } from '../../ids.ts';
import { orNull } from '../../or-null.ts';
import { ipv6Groups } from '../../subnets.ts';
import { MINUTE_MS } from '../../time.ts';
import { type Lan, ROUTER_ID_LENGTH } from '../../tracker/reach.ts';
import { SYSTEM } from '../base/kind.ts';
import { subscribeToAddressChanges } from './address-changes.ts';
import { type Route, readRoutes, readRoutesNow } from './routes.ts';
import { readDefaultSource, readTransientHosts } from './source-address.ts';

/** How long the list of interfaces is cached. Reading it takes milliseconds on Windows. */
const CACHE_MS = 2_000;
/** Routes appear after their interface, so they are read again at doubling intervals, up to this one. */
const ROUTES_AGE_MS_MAX = 5 * MINUTE_MS;

/** The names of VPN and mobile devices that imitate Ethernet. */
const TUNNEL_NAME = /^(tap|zt|feth|ham|ww)|vpn|zerotier|tailscale|hamachi|cellular/i;
/** Layer 3 devices have no hardware address. The prefixes are those of TAP-Windows, Cisco, Fortinet and Palo Alto. */
const TUNNEL_MAC = /^(00:00:00:00:00:00|00:ff:|00:05:9a:3c:7a|00:09:0f:(aa|fe):00|02:50:41:00)/;
/** The names of the networks that container engines and hypervisors create. */
const BRIDGE_NAME =
  /^(docker|br-[\da-f]{12}|virbr|podman|cni|lx[cd]br|incusbr|vboxnet|vmnet|vnic|bridge1\d\d|vEthernet|VirtualBox|VMware)/;
/** VirtualBox's host-only adapter, which Windows may name like any other. */
const BRIDGE_MAC = /^0a:00:27:/;
/** Hardware addresses that unrelated routers share: VRRP, HSRP, GLBP, the NAT of QEMU and VirtualBox, Azure, Calico. */
const COMMON_MAC = /^(00:00:5e:|00:00:0c:(07:ac|9f:f)|00:07:b4:|52:54:00:12:35|52:55:|12:34:56:78:9a:bc|ee:ee:ee:)/;

/** RFC 1918 and link-local addresses. A public subnet, or a carrier's 100.64/10, may span a provider's customers. */
const PRIVATE_IPV4 = /^(10|192\.168|172\.(1[6-9]|2\d|3[01])|169\.254)\./;
const LINK_LOCAL = /^(fe[89ab][\da-f]:|169\.254\.)/i;
/** The size of an IPv6 link. An address from DHCPv6 reports /128 instead. */
const IPV6_PREFIX = 64;

/**
 * - `physical`: leads to a local network, also through a bridge, a bond, a VLAN or a container's veth.
 * - `tunnel`: a VPN or a mobile line, whose subnet says nothing about distance.
 * - `bridge`: a network within this computer, for containers or virtual machines.
 */
export type InterfaceKind = 'physical' | 'tunnel' | 'bridge' | 'loopback';

/** An address of this computer. */
export interface OwnAddress {
  readonly host: string;
  readonly prefixLength: number;
  readonly kind: InterfaceKind;
  /** Its interface's preferred route to other networks. */
  readonly route: Route | null;
}

/** What Linux reveals about a device. `uplink`: a bridge with a port that leads to hardware. */
export type DeviceType = 'tunnel' | 'bridge' | 'uplink' | null;

type Interfaces = NodeJS.Dict<Pick<NetworkInterfaceInfo, 'address' | 'cidr' | 'mac' | 'internal'>[]>;

/** Returns the addresses of these interfaces, the likeliest to be reachable first. */
export function classify(
  interfaces: Interfaces,
  routes: readonly Route[],
  typeOf: (name: string) => DeviceType = readDeviceType,
): OwnAddress[] {
  const addresses = Object.entries(interfaces).flatMap(([label, rows = []]) => {
    // Linux lists an alias as "eth0:1".
    const name = label.replace(/:\w+$/, '');
    const route =
      routes.find(({ device }) => device === name || rows.some(({ address }) => address === device)) ?? null;
    const type = typeOf(name);
    return rows.map(({ address, cidr, mac, internal }): OwnAddress => {
      const kind = internal ? 'loopback' : kindOf({ name, mac, type, route });
      const prefixLength = isIPv4(address) ? Number(cidr?.split('/')[1] ?? 32) : IPV6_PREFIX;
      return { host: address, prefixLength, kind, route };
    });
  });

  // IPv4 precedes IPv6, but an address that no other computer can reach precedes neither.
  const rank = ({ kind, host }: OwnAddress): number =>
    ({ physical: 0, tunnel: 1, loopback: 4, bridge: 5 })[kind] + (isIPv4(host) ? 0 : 2);
  const routeRank = ({ route }: OwnAddress): number => (route ? routes.indexOf(route) : routes.length);
  return addresses.sort((own, other) => rank(own) - rank(other) || routeRank(own) - routeRank(other));
}

function kindOf(device: { name: string; mac: string; type: DeviceType; route: Route | null }): InterfaceKind {
  const { name, mac, type, route } = device;
  if (type === 'tunnel' || TUNNEL_NAME.test(name) || TUNNEL_MAC.test(mac)) return 'tunnel';
  if (type === 'uplink' || route?.isDefault) return 'physical';
  // A VPN that replaces the default route keeps a route to its own server through the local router.
  const isInternal = BRIDGE_NAME.test(name) || BRIDGE_MAC.test(mac) || (type === 'bridge' && route === null);
  return isInternal ? 'bridge' : 'physical';
}

function readDeviceType(name: string): DeviceType {
  if (SYSTEM !== 'linux') return null;
  const path = `/sys/class/net/${name}`;
  const type = /^DEVTYPE=(.*)/m.exec(orNull(() => readFileSync(`${path}/uevent`, 'utf8')) ?? '')?.[1] ?? '';
  if (type === 'bridge') return leadsToHardware(path) ? 'uplink' : 'bridge';
  // Rootless Podman imitates the host's network card with a TAP device of the same name.
  const isTap = existsSync(`${path}/tun_flags`) && !/^(eth|en|wl)/.test(name);
  return isTap || /^(wwan|vxlan|geneve|gretap)$/.test(type) ? 'tunnel' : null;
}

/** Reports whether a device in sysfs is a network card, or is stacked on one. */
function leadsToHardware(path: string): boolean {
  const names = orNull(() => readdirSync(path)) ?? [];
  return names.some((name) => name === 'device' || (name.startsWith('lower_') && leadsToHardware(`${path}/${name}`)));
}

/** The cache. `listing` is the interfaces as JSON, and times are by performance.now(). */
const cached = {
  listing: '',
  addresses: [] as readonly OwnAddress[],
  listedAtMs: Number.NEGATIVE_INFINITY,
  changedAtMs: 0,
  routesDueAtMs: 0,
  /** Resolves once `addresses` reflects the routes. */
  routed: Promise.resolve(),
};

/** Tells whether the interfaces may have changed since its last call. Null without the system's reports. */
let mayHaveChanged: (() => boolean) | null = null;

/**
 * Lists the interfaces only after the system has reported a change, where it does. For a process that polls them.
 * @param onReport called when the next poll will find a report.
 */
export function followAddressChanges(onReport: () => void): void {
  mayHaveChanged = orNull(() => subscribeToAddressChanges(onReport));
  cached.routesDueAtMs = 0;
}

/** Reports whether `followAddressChanges` is in force. */
export function areChangesReported(): boolean {
  return mayHaveChanged !== null;
}

/** Returns this computer's addresses without waiting. On macOS and Windows, new ones lack their routes at first. */
function currentAddresses(ageMsMax = CACHE_MS): readonly OwnAddress[] {
  const nowMs = performance.now();
  if (nowMs - cached.listedAtMs < ageMsMax) return cached.addresses;
  cached.listedAtMs = nowMs;
  // A listing that has failed is empty, and is repeated.
  const isUnchanged = mayHaveChanged?.() === false;
  if (isUnchanged && nowMs < cached.routesDueAtMs && cached.addresses.length > 0) return cached.addresses;

  const interfaces = orNull(networkInterfaces) ?? {};
  const listing = JSON.stringify(interfaces);
  const hasChanged = listing !== cached.listing;
  if (!hasChanged && nowMs < cached.routesDueAtMs) return cached.addresses;
  if (hasChanged) cached.changedAtMs = nowMs;
  cached.listing = listing;
  cached.routesDueAtMs = nowMs + Math.min(CACHE_MS + nowMs - cached.changedAtMs, ROUTES_AGE_MS_MAX);

  const routes = readRoutesNow();
  if (routes || hasChanged) cached.addresses = classify(interfaces, routes ?? []);
  if (!routes) {
    cached.routed = readRoutes().then((later) => {
      if (cached.listing === listing) cached.addresses = classify(interfaces, later);
    });
  }
  return cached.addresses;
}

/**
 * Returns the addresses that other computers may reach, the likeliest first: all but loopback and link-local ones. The
 * loopback interface is included, because routers and load balancers assign routable addresses to it.
 */
export function routableAddresses(addresses = currentAddresses(0)): OwnAddress[] {
  return addresses.filter(({ host }) => !isLoopback(host) && !LINK_LOCAL.test(host));
}

export function ownHosts(): string[] {
  return routableAddresses().map(({ host }) => host);
}

/** Returns the addresses for a choice that lasts, such as a server's, the best first. It waits for the routes. */
export async function readRoutableAddresses(): Promise<OwnAddress[]> {
  currentAddresses(0);
  await cached.routed;
  const addresses = routableAddresses(cached.addresses);
  const source = await readDefaultSource(isIPv4(addresses[0]?.host ?? '0.0.0.0') ? 'udp4' : 'udp6');
  return rankForServer(addresses, { source, transient: readTransientHosts() });
}

/**
 * Puts the kernel's source address first, with two exceptions. A transient address is replaced by a lasting one of its
 * subnet, and a VPN that has taken the default route does not replace the network that it runs over.
 */
export function rankForServer(
  addresses: readonly OwnAddress[],
  { source, transient }: { source: string | null; transient: readonly string[] },
): OwnAddress[] {
  const lasting = addresses.filter(({ host }) => !transient.includes(host));
  const usable = lasting.some(({ kind }) => kind !== 'bridge') ? lasting : [...addresses];
  const chosen = usable.find(({ host }) => host === source) ?? usable.find((own) => source && isInSubnet(source, own));
  const isOverlay = chosen?.kind === 'tunnel' && usable.some(({ kind, route }) => kind === 'physical' && route);
  return chosen && !isOverlay ? [chosen, ...usable.filter((own) => own !== chosen)] : usable;
}

/** Reports whether another computer with this address would be on a physical network of this one. */
export function isInPhysicalSubnet(host: string, addresses = currentAddresses()): boolean {
  const isOwn = addresses.some((own) => own.host === host);
  return !isOwn && addresses.some((own) => own.kind === 'physical' && isInSubnet(host, own));
}

/** Reports whether an address is IPv4, and neither loopback nor private. 100.64/10 counts as public. */
export function isPublicIPv4(host: string): boolean {
  return isIPv4(host) && !isLoopback(host) && !PRIVATE_IPV4.test(host);
}

/**
 * Reports whether a socket's peer is on the local network. Loopback and the router do not count, because proxies,
 * container engines and NAT forward connections from anywhere under those addresses. A doubtful peer counts as far:
 * that only costs speed, while the opposite mistake would exempt internet traffic from the rate limits.
 */
export function isOnLocalNetwork(
  socket: Pick<Socket, 'localAddress' | 'remoteAddress'>,
  readAddresses: () => readonly OwnAddress[] = currentAddresses,
): boolean {
  const local = plainHost(socket.localAddress ?? '');
  const remote = plainHost(socket.remoteAddress ?? '');
  if (remote === '' || isLoopback(remote) || (isIPv4(local) && !PRIVATE_IPV4.test(remote))) return false;

  const own = readAddresses().find(({ host }) => host === local);
  if (own?.kind !== 'physical' && own?.kind !== 'bridge') return false;
  return remote !== own.route?.router && isInSubnet(remote, own);
}

/**
 * Describes the local network for the trackers; null if this computer is on none.
 * @param facing the local address of the tracker connection.
 * @param announced the address that peers dial. A private one that is not this computer's means that the daemon runs
 * in a container or a virtual machine, whose own network is not the one that it shares with its neighbours.
 */
export function ownLan(
  { facing, announced }: { facing: string | null; announced: string | null },
  addresses = currentAddresses(),
): Lan | null {
  const find = (host: string | null) => addresses.find((own) => own.host === host);
  const own = routableAddresses(addresses).find(({ kind }) => kind === 'physical');
  if (!own || (PRIVATE_IPV4.test(announced ?? '') && !find(announced))) return null;

  const subnet = subnetOf(own);
  return { subnet, router: routerIdOf(own, subnet), via_vpn: find(facing)?.kind === 'tunnel' };
}

/**
 * Derives what distinguishes networks with the same subnet. The hash is too short to yield the router's hardware
 * address, by which a place can be located.
 */
function routerIdOf({ host, route }: OwnAddress, subnet: string): string | null {
  const hash = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, ROUTER_ID_LENGTH);
  // An IPv6 prefix is unique by itself.
  if (!isIPv4(host)) return hash(subnet);
  const mac = route?.routerMac;
  return mac && PRIVATE_IPV4.test(host) && !COMMON_MAC.test(mac) ? hash(`${subnet} ${mac}`) : null;
}

/** Returns a subnet in CIDR notation, in the same spelling on every system. */
function subnetOf({ host, prefixLength }: OwnAddress): string {
  if (isIPv4(host)) {
    const hostBits = (index: number): number => Math.min(8, Math.max(0, 8 * (index + 1) - prefixLength));
    const bytes = host.split('.').map((byte, index) => (Number(byte) >> hostBits(index)) << hostBits(index));
    return `${bytes.join('.')}/${prefixLength}`;
  }
  const network = ipv6Groups(host).slice(0, IPV6_PREFIX / 16);
  const { address } = new SocketAddress({ address: `${network.join(':')}::`, family: 'ipv6' });
  return `${address}/${prefixLength}`;
}

function isInSubnet(host: string, own: OwnAddress): boolean {
  // `isIP` would compile its large pattern for IPv6. `check` refuses whatever is no address.
  if (isIPv4(host) !== isIPv4(own.host)) return false;
  const family = isIPv4(host) ? 'ipv4' : 'ipv6';
  const subnet = new BlockList();
  subnet.addSubnet(own.host, own.prefixLength, family);
  return subnet.check(host, family);
}
