// The set-ups of `bench -- sites --network`: VPNs and address translation, added to the networks of harness/sites.ts.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Site, Sites } from '../harness/sites.ts';

const WIREGUARD_PORT = 51820;

interface Network {
  readonly what: string;
  /** The address at which members reach the server, if not its public one. */
  readonly serverAddress?: string;
  /** Half of the desks are in a second office with the same subnet. */
  readonly hasBranch?: true;
  readonly homes?: Pick<Site, 'subnet'>;
  /** @param directory takes configuration files. */
  readonly build: (sites: Sites, directory: string) => void;
}

export const NETWORKS: Readonly<Record<string, Network>> = {
  plain: { what: 'each site has one public address', build: () => {} },
  hub: {
    what: 'a WireGuard hub on the server',
    serverAddress: '10.8.0.1',
    build: (sites, directory) => addWireGuard(sites, directory, { prefix: '10.8.0', length: 24 }),
  },
  mesh: {
    what: "WireGuard with Tailscale's addresses, direct within a site. The homes have the office's subnet",
    serverAddress: '100.64.0.1',
    homes: { subnet: '192.168.1' },
    build: (sites, directory) => addWireGuard(sites, directory, { prefix: '100.64.0', length: 32, isMesh: true }),
  },
  'full-tunnel': {
    what: 'the hub also carries the default route of every member',
    build: (sites, directory) => addWireGuard(sites, directory, { prefix: '10.8.0', length: 24, isFull: true }),
  },
  'same-subnet': {
    what: "two offices with one subnet, and a server whose container hides callers' addresses",
    hasBranch: true,
    build: (sites) => hideCallers(sites, '172.17.0.1'),
  },
  'carrier-nat': {
    what: 'the server sees the office and both homes at one public address',
    build: (sites) => hideCallers(sites, '203.0.113.1'),
  },
};

/** Makes all connections to the server seem to come from one address. */
function hideCallers(sites: Sites, address: string): void {
  const chain = `type nat hook input priority 100; iifname w0 meta l4proto tcp snat to ${address};`;
  sites.run('server', `nft 'table ip proxy { chain in { ${chain} }; }'`);
}

interface Vpn {
  /** The first three bytes of its addresses. The server has the first address. */
  readonly prefix: string;
  readonly length: number;
  /** Computers of one site are each other's peers. The rest passes the server, as it would a relay of Tailscale. */
  readonly isMesh?: true;
  readonly isFull?: true;
}

function addWireGuard(sites: Sites, directory: string, { prefix, length, isMesh, isFull }: Vpn): void {
  const members = sites.hosts.filter((name) => sites.host(name).site !== name && name !== 'server');
  const [hub, ...spokes] = ['server', ...members].map((name, index) => {
    const key = execFileSync('wg', ['genkey'], { encoding: 'utf8' });
    const publicKey = execFileSync('wg', ['pubkey'], { encoding: 'utf8', input: key });
    return { ...sites.host(name), name, key, publicKey, inner: `${prefix}.${index + 1}` };
  });
  const hubEndpoint = sites.forward('server', WIREGUARD_PORT);

  for (const own of [hub!, ...spokes]) {
    const lines = ['[Interface]', `PrivateKey = ${own.key}`, `ListenPort = ${WIREGUARD_PORT}`];
    if (own !== hub) {
      const endpoint = own.site === hub!.site ? `${hub!.address}:${WIREGUARD_PORT}` : hubEndpoint;
      lines.push('[Peer]', `PublicKey = ${hub!.publicKey}`, `Endpoint = ${endpoint}`);
      lines.push('AllowedIPs = 0.0.0.0/0', 'PersistentKeepalive = 25');
    }
    for (const peer of spokes) {
      const isNeighbour = isMesh && peer !== own && peer.site === own.site;
      if (own === hub || isNeighbour)
        lines.push('[Peer]', `PublicKey = ${peer.publicKey}`, `AllowedIPs = ${peer.inner}`);
      if (isNeighbour) lines.push(`Endpoint = ${peer.address}:${WIREGUARD_PORT}`);
    }
    const file = join(directory, `${own.name}.conf`);
    writeFileSync(file, lines.join('\n'));

    // wireguard-go makes its control socket in /run. `ip netns exec` gives this script a mount namespace of its own.
    sites.run(
      own.name,
      `mount -n -t tmpfs run /run
      ip link add wg0 type wireguard || wireguard-go wg0 >/dev/null 2>&1
      wg setconf wg0 '${file}'
      ip addr add ${own.inner}/${length} dev wg0; ip link set wg0 mtu 1420 up
      ip route replace ${prefix}.0/24 dev wg0 congctl cubic`,
    );
    if (own === hub) sites.run(own.name, 'sysctl -qw net.ipv4.ip_forward=1');
    else if (isFull) routeEverything(sites, own.name);
  }
}

/** Overrides the default route, as wg-quick does. Only WireGuard's own packets still take the local router. */
function routeEverything(sites: Sites, name: string): void {
  sites.run(
    name,
    `ip route add default dev wg0 table 100 congctl cubic
    ip rule add table 100 priority 30
    ip rule add table main suppress_prefixlength 0 priority 20
    ip rule add ipproto udp dport ${WIREGUARD_PORT} table main priority 10`,
  );
}
