// Offices, homes, rented servers and racks in network namespaces, with a byte counter on every line.
//
//   desk1 … desk6 ── switch ── router ══ 4 MB/s down, 1 up ══╗
//                       ann ── router ══ the same ═══════════╬══ 20 MB/s ══ server
//                       bob ── router ══ the same ═══════════╝
//
// Site n has the public address 198.51.100.n, and its computers have 192.168.n.11 and up. A router has no hairpin, and
// drops unsolicited packets. Headers count, so data that crosses a line once reads about 1.05 times its size.
import { execFileSync } from 'node:child_process';
import { orNull } from '../../codec/or-null.ts';
import { TCP_SETTINGS, WideNetwork } from './wide-network.ts';

/** Rates are bytes per second. `delay` and `queue` are milliseconds, as in wide-lines.c. */
export const DSL = { down: 4e6, up: 1e6, delay: 10, queue: 250 };
export const RENTED = { down: 20e6, up: 20e6, delay: 2, queue: 50 };

export interface Site {
  readonly line: typeof DSL;
  /** The computers behind its router. Without them, the site is one computer with a public address. */
  readonly hosts?: readonly string[];
  /** What each computer may send to the switch, in bytes per second. */
  readonly cableRate?: number;
  /** The first three bytes of its computers' addresses. */
  readonly subnet?: string;
}

interface Host {
  readonly site: string;
  readonly netns: string;
  readonly address: string;
  readonly publicAddress: string;
}

export interface Traffic {
  /** By the name of a site (its line) or of a computer (its cable). */
  readonly bytes: Record<string, { up: number; down: number }>;
  /** TCP connections that were attempted, and that were accepted. */
  dials: number;
  connections: number;
}

export function numbered(name: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${name}${index + 1}`);
}

const ip = (...args: string[]): string => execFileSync('ip', args, { encoding: 'utf8', stdio: 'pipe' });
const shell = (netns: string, script: string): string => ip('netns', 'exec', netns, 'sh', '-ec', script);

export class Sites {
  readonly #layout: Readonly<Record<string, Site>>;
  readonly #lines: WideNetwork;
  readonly #hosts = new Map<string, Host>();
  readonly #atExit = () => this.#removeHosts();

  private constructor(layout: Readonly<Record<string, Site>>, lines: WideNetwork) {
    this.#layout = layout;
    this.#lines = lines;
    process.prependOnceListener('exit', this.#atExit);
  }

  /** Builds the network. It needs root, a C compiler, iproute2 and nftables. */
  static async open(layout: Readonly<Record<string, Site>>): Promise<Sites> {
    const sites = new Sites(layout, await WideNetwork.open(Object.keys(layout).length, { hasPublicAddresses: true }));
    for (const site of Object.keys(layout)) sites.#addSite(site);
    return sites;
  }

  host(name: string): Host {
    return this.#hosts.get(name)!;
  }

  /** The names of all computers. */
  get hosts(): string[] {
    return [...this.#hosts.keys()];
  }

  /** Runs a shell script on a computer. */
  run(name: string, script: string): string {
    return shell(this.host(name).netns, script);
  }

  /** Forwards a port of its router to a computer. @returns the address that other sites dial. */
  forward(name: string, port: number, publicPort = port): string {
    const { site, address, publicAddress } = this.host(name);
    if (site === name) return `${address}:${port}`;
    const rule = `iifname w0 meta l4proto { tcp, udp } th dport ${publicPort} dnat to ${address}:${port}`;
    shell(this.#routerOf(site), `nft 'add rule ip router forwards ${rule}'`);
    return `${publicAddress}:${publicPort}`;
  }

  /** Lets a computer accept connections on one port only. */
  allowOnly(name: string, port: number): void {
    const chain = `type filter hook input priority 0; iifname != lo tcp dport != ${port} ct state new drop;`;
    shell(this.host(name).netns, `nft 'table ip firewall { chain in { ${chain} }; }'`);
  }

  /** Keeps these computers from reaching each other, as a guest Wi-Fi does. */
  isolate(names: readonly string[]): void {
    for (const name of names) shell(this.#routerOf(this.host(name).site), `bridge link set dev ${name} isolated on`);
  }

  /** Runs a step that is not measured, without the lines' rates. */
  async unthrottled(step: () => Promise<unknown>): Promise<void> {
    this.#lines.set(0, { up: 0, down: 0 });
    await step();
    for (const [site, { line }] of Object.entries(this.#layout)) this.#lines.set(this.#numberOf(site), line);
  }

  /** Returns the traffic since an earlier reading, or since the start. */
  async traffic(since?: Traffic): Promise<Traffic> {
    const traffic: Traffic = { bytes: {}, dials: -(since?.dials ?? 0), connections: -(since?.connections ?? 0) };
    const record = (name: string, { up, down }: Traffic['bytes'][string]): void => {
      const before = since?.bytes[name] ?? { up: 0, down: 0 };
      traffic.bytes[name] = { up: up - before.up, down: down - before.down };
    };

    for (const site of Object.keys(this.#layout)) {
      const number = this.#numberOf(site);
      record(site, { up: await this.#lines.sent(number), down: await this.#lines.received(number) });
    }

    for (const [name, { netns }] of this.#hosts) {
      const tables = ip('netns', 'exec', netns, 'cat', '/proc/net/dev', '/proc/net/snmp');
      const cable = /eth0:\s*(.*)/.exec(tables)?.[1]?.split(/\s+/);
      if (cable) record(name, { up: Number(cable[8]), down: Number(cable[0]) });
      const [names, counts] = tables.match(/^Tcp:.*/gm)!.map((line) => line.split(' ')) as [string[], string[]];
      traffic.dials += Number(counts[names.indexOf('ActiveOpens')]);
      traffic.connections += Number(counts[names.indexOf('PassiveOpens')]);
    }
    return traffic;
  }

  /** Kills the programs of all computers, and removes the network. */
  [Symbol.dispose](): void {
    process.off('exit', this.#atExit);
    this.#removeHosts();
    this.#lines.close();
  }

  #removeHosts(): void {
    for (const [name, { site, netns }] of this.#hosts) {
      const pids = ip('netns', 'pids', netns).match(/\d+/g) ?? [];
      // All are stopped first, so that a supervisor restarts none.
      for (const signal of ['SIGSTOP', 'SIGKILL'])
        for (const pid of pids) orNull(() => process.kill(Number(pid), signal));
      if (site !== name) ip('netns', 'delete', netns);
    }
  }

  #numberOf(site: string): number {
    return Object.keys(this.#layout).indexOf(site) + 1;
  }

  #routerOf(site: string): string {
    return this.#lines.netns(this.#numberOf(site));
  }

  #addSite(site: string): void {
    const { line, hosts, cableRate, subnet } = this.#layout[site]!;
    const number = this.#numberOf(site);
    const router = this.#routerOf(site);
    const publicAddress = this.#lines.address(number);
    this.#lines.set(number, line);
    // Cubic is the default of most systems, whatever this machine has.
    shell(router, 'ip route flush dev w0; ip route add default dev w0 congctl cubic');
    if (!hosts) return void this.#hosts.set(site, { site, netns: router, address: publicAddress, publicAddress });

    const lan = subnet ?? `192.168.${number}`;
    shell(
      router,
      `ip link add name lan type bridge; ip addr add ${lan}.1/24 dev lan; ip link set lan up
      sysctl -qew net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=0
      nft 'table ip router {
        chain forwards { type nat hook prerouting priority -100; };
        chain out { type nat hook postrouting priority 100; oifname w0 masquerade; };
        chain in { type filter hook input priority 0; ct state new drop; }; }'`,
    );

    for (const [index, name] of hosts.entries()) {
      const netns = `${router}-${name}`;
      const address = `${lan}.${11 + index}`;
      ip('netns', 'add', netns);
      this.#hosts.set(name, { site, netns, address, publicAddress });
      shell(
        netns,
        `sysctl -qw '${TCP_SETTINGS.join("' '")}'; ip link set lo up
        ip link add eth0 type veth peer name ${name} netns ${router}
        ip addr add ${address}/24 dev eth0; ip link set eth0 up
        ip route replace ${lan}.0/24 dev eth0 src ${address} congctl cubic
        ip route add default via ${lan}.1 congctl cubic`,
      );
      if (cableRate) shell(netns, `tc qdisc add dev eth0 root tbf rate ${cableRate}bps burst 64k latency 50ms`);
      ip('-n', router, 'link', 'set', name, 'master', 'lan', 'up');
    }
  }
}
