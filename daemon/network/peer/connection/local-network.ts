// Decides from a socket's addresses whether its peer is on the same local network. A doubtful peer counts as far: that
// only costs speed, while the opposite mistake would exempt internet traffic from the rate limits.
import { BlockList, isIPv4, type Socket } from 'node:net';
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { isLoopback } from '../../../../codec/auth/tracker-info.ts';
import { plainHost } from '../../../../codec/ids.ts';
import { orNull } from '../../../../codec/or-null.ts';
import { defaultGateway, readLinuxGateway } from '../../../../codec/system/network/gateway.ts';

/** How long the list of interfaces is cached. Reading it takes milliseconds on Windows. */
const CACHE_MS = 2_000;
/** The hardware address of a layer 3 device, such as WireGuard's or PPP's. */
const NO_MAC = '00:00:00:00:00:00';
/** The names of VPN and mobile devices that imitate Ethernet. */
const VIRTUAL_NAME = /^(tap|zt|feth|ham|ww)|vpn|zerotier|hamachi|cellular/i;
/** RFC 1918 and link-local addresses. A public subnet, or a carrier's 100.64/10, may span a provider's customers. */
const PRIVATE_IPV4 = /^(10|192\.168|172\.(1[6-9]|2\d|3[01])|169\.254)\./;
/** The size of an IPv6 link. An address from DHCPv6 reports /128 instead. */
const IPV6_PREFIX = 64;

type SocketEnds = Pick<Socket, 'localAddress' | 'remoteAddress'>;

export interface LocalNetwork {
  readonly interfaces: NodeJS.Dict<Pick<NetworkInterfaceInfo, 'address' | 'cidr' | 'mac'>[]>;
  /** The default gateway's address, if it is known. */
  readonly router: string | null;
}

let cached: LocalNetwork = { interfaces: {}, router: null };
let cachedAtMs = Number.NEGATIVE_INFINITY;

/**
 * Reports whether the socket's peer is in the subnet of a physical interface. Loopback and the router do not count,
 * because proxies, container engines and NAT forward connections from anywhere under those addresses.
 */
export function isOnLocalNetwork(socket: SocketEnds, readNetwork: () => LocalNetwork = currentNetwork): boolean {
  const local = plainHost(socket.localAddress ?? '');
  const remote = plainHost(socket.remoteAddress ?? '');
  const family = isIPv4(local) ? 'ipv4' : 'ipv6';
  if (remote === '' || isLoopback(remote) || (family === 'ipv4' && !PRIVATE_IPV4.test(remote))) return false;

  const { interfaces, router } = readNetwork();
  const own = Object.entries(interfaces)
    .flatMap(([name, rows = []]) => (VIRTUAL_NAME.test(name) ? [] : rows))
    .find(({ address, mac }) => address === local && mac !== NO_MAC);
  if (!own?.cidr || remote === router) return false;

  const subnet = new BlockList();
  subnet.addSubnet(local, family === 'ipv4' ? Number(own.cidr.split('/')[1]) : IPV6_PREFIX, family);
  return subnet.check(remote, family);
}

function currentNetwork(): LocalNetwork {
  if (performance.now() - cachedAtMs < CACHE_MS) return cached;
  cachedAtMs = performance.now();
  const interfaces = orNull(networkInterfaces) ?? {};
  if (JSON.stringify(interfaces) === JSON.stringify(cached.interfaces)) return cached;

  // Other systems start a program to find the router, so it is known only for later connections.
  const network = { interfaces, router: orNull(readLinuxGateway) };
  void defaultGateway().then((router) => {
    network.router = router;
  });
  cached = network;
  return cached;
}
