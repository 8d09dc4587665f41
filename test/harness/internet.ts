// An office, a rented machine and one more network, each host in a network namespace of its own. Nothing leaves them.
//
//   desk 10.1.0.3 ─┬─ office 198.51.100.1 ─┬─ net ─── away 198.51.100.2 ── laptop 10.2.0.4
//   (server 10.1.0.2)                      └─ (server 198.51.100.10, or 2001:db8::10)
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';

export type ServerPlace = 'office' | 'office with hairpin' | 'rented' | 'IPv6 only' | 'nginx' | 'caddy';
export type LaptopPlace = 'office' | 'home' | 'carried' | 'hotspot' | 'guest' | 'proxy';

const SITES = { office: 1, away: 2 } as const;
const HOSTS = { server: 2, desk: 3, laptop: 4 } as const;
type Site = keyof typeof SITES;
export type Host = keyof typeof HOSTS;
const KNOWN = 'ct state established,related accept; meta l4proto ipv6-icmp accept; iifname "lo" accept;';
/** What a router forwards from its own network. */
const OUTGOING: Partial<Record<LaptopPlace, string>> = { guest: 'tcp dport 443 accept', proxy: 'drop' };

export class Internet {
  readonly #prefix = `mt${randomInt(36 ** 4).toString(36)}`;
  readonly #server: ServerPlace;
  readonly #made: string[] = [];

  constructor(server: ServerPlace) {
    this.#server = server;
  }

  get serverAddress(): string {
    if (this.#server === 'IPv6 only') return '2001:db8::10';
    return this.#server.startsWith('office') ? '198.51.100.1' : '198.51.100.10';
  }

  netns(host: string): string {
    return `${this.#prefix}-${host}`;
  }

  open(laptop: LaptopPlace): void {
    for (const host of ['net', ...Object.keys(SITES), ...Object.keys(HOSTS)]) {
      execFileSync('ip', ['netns', 'add', this.netns(host)], { stdio: 'pipe' });
      this.#made.push(host);
      // Otherwise an IPv6 address is not there for a second.
      this.run(host, 'sysctl -qew net.ipv6.conf.default.accept_dad=0');
      this.#ip(host, 'link set lo up');
    }
    this.#ip('net', 'link add name lan up type bridge');
    this.#router('office', 'office');
    this.#router('away', laptop);
    this.#enter('desk', 'office');
    this.#enter('laptop', laptop === 'office' || laptop === 'carried' ? 'office' : 'away');
    if (this.#server.startsWith('office')) this.#serverInOffice();
    else this.#rentedServer();
  }

  [Symbol.dispose](): void {
    for (const host of this.#made) execFileSync('ip', ['netns', 'delete', this.netns(host)]);
  }

  carryLaptopTo(site: Site): void {
    this.#ip('laptop', 'link delete eth0');
    this.#enter('laptop', site);
  }

  /** Limits what a computer receives, packet headers included. */
  limitDownlink(host: Host, site: Site, bytesPerS: number): void {
    this.run(site, `tc qdisc replace dev ${host} root tbf rate ${bytesPerS}bps burst 128k latency 50ms`);
  }

  /** Runs a command as root in a host's namespace. */
  run(host: string, command: string, input = ''): string {
    const args = ['netns', 'exec', this.netns(host), ...command.split(' ')];
    return execFileSync('ip', args, { input, stdio: 'pipe', encoding: 'utf8' });
  }

  #ip(host: string, ...lines: string[]): void {
    const wanted = lines.filter((line) => this.#server === 'IPv6 only' || !line.includes('2001:'));
    this.run(host, 'ip -batch -', wanted.join('\n'));
  }

  #plug(host: string, into: string): void {
    this.#ip(
      into,
      `link add ${host} type veth peer name eth0 netns ${this.netns(host)}`,
      `link set ${host} master lan up`,
    );
    this.#ip(host, 'link set eth0 up');
  }

  #enter(host: Host, site: Site): void {
    const v4 = `10.${SITES[site]}.0.`;
    const v6 = `2001:db8:${SITES[site]}::`;
    this.#plug(host, site);
    this.#ip(host, `address add ${v4}${HOSTS[host]}/24 dev eth0`, `route add default via ${v4}1`);
    this.#ip(host, `address add ${v6}${HOSTS[host]}/64 dev eth0`, `route add default via ${v6}1`);
  }

  #router(site: Site, kind: LaptopPlace): void {
    const number = SITES[site];
    this.#plug(site, 'net');
    this.#ip(
      site,
      `link add name lan address 02:00:00:00:00:0${number} up type bridge`,
      ...[`address add 198.51.100.${number}/24 dev eth0`, `address add 10.${number}.0.1/24 dev lan`],
      ...[`address add 2001:db8::${number}/64 dev eth0`, `address add 2001:db8:${number}::1/64 dev lan`],
      routeTo(site === 'office' ? 'away' : 'office'),
    );
    this.run(site, 'sysctl -qew net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1');
    const rules = `
      table ip nat {
        chain post { type nat hook postrouting priority srcnat; oifname "eth0" masquerade ${kind === 'hotspot' ? 'fully-random' : ''}; }
      }
      table inet filter {
        chain across { type filter hook forward priority filter; policy drop; ${KNOWN} ct status dnat accept; iifname "lan" ${OUTGOING[kind] ?? 'accept'}; }
        chain inside { type filter hook input priority filter; policy drop; ${KNOWN} iifname "lan" ip daddr 10.0.0.0/8 accept; }
      }`;
    this.run(site, 'nft -f -', rules);
  }

  /** The router forwards the README's two ports. An ordinary user's gateway listens on 8443. */
  #serverInOffice(): void {
    this.#enter('server', 'office');
    const match = `${this.#server === 'office' ? 'iifname "eth0"' : ''} ip daddr ${this.serverAddress} tcp dport`;
    const rules = `
      table ip nat {
        chain pre { type nat hook prerouting priority dstnat; ${match} 5353 dnat to 10.1.0.2; ${match} 443 dnat to 10.1.0.2:8443; }
      }
      add rule ip nat post ip saddr 10.1.0.0/24 ct status dnat masquerade`;
    this.run('office', 'nft -f -', rules);
  }

  #rentedServer(): void {
    this.#plug('server', 'net');
    const address = `${this.serverAddress}/${this.#server === 'IPv6 only' ? 64 : 24}`;
    this.#ip('server', `address add ${address} dev eth0`, routeTo('office'), routeTo('away'));
    this.run('server', 'sysctl -qw net.ipv4.ip_unprivileged_port_start=443');
    const ports = ['nginx', 'caddy'].includes(this.#server) ? '443' : '{ 443, 5353 }';
    const chain = `type filter hook input priority filter; policy drop; ${KNOWN} tcp dport ${ports} accept;`;
    this.run('server', 'nft -f -', `table inet filter {\n chain inside { ${chain} }\n }`);
  }
}

function routeTo(site: Site): string {
  return `route add 2001:db8:${SITES[site]}::/64 via 2001:db8::${SITES[site]}`;
}
