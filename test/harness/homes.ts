// People at home, and the open network between them, each host in a network namespace of its own. Nothing leaves them.
//
//   ann 10.1.0.2 ── router 198.51.100.1 ─┬─ net ─┬─ router 198.51.100.2 ── bob 10.2.0.2
//                  tracker 198.51.100.10 ┘       └ carol 198.51.100.20, dave 198.51.100.30
//
// Routers give all of a home one address, and drop what nobody inside asked for.
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { BINS } from './program.ts';
import { type Daemon, inWorld, type World } from './world.ts';

const ip = (...args: string[]) => void execFileSync('ip', args, { stdio: 'pipe' });
const NET = '198.51.100';
const NET_6 = 'fd00:51::';
const OPEN = { tracker: 10, carol: 20, dave: 30 } as const;
const HOMES = { ann: 1, bob: 2 } as const;
export type Person = keyof typeof HOMES | 'carol' | 'dave';

/**
 * How a router names the connections that leave it: with the port that they had inside if it can, or with any. `ipv6`:
 * there are no routers, and the hosts of the open network have IPv6 addresses only.
 */
export type Router = 'home' | 'carrier' | 'ipv6';

/** Why there can be no such networks here; null: there can. */
export function homesRefusal(): string | null {
  const homes = new Homes('home');
  try {
    homes.open();
    return null;
  } catch (error) {
    return `cannot make routers here (${(error as Error).message.split('\n')[0]})`;
  } finally {
    homes.close();
  }
}

export class Homes {
  readonly #prefix = `mt${randomInt(36 ** 4).toString(36)}`;
  readonly #router: Router;
  readonly #made: string[] = [];

  constructor(router: Router) {
    this.#router = router;
  }

  netns(host: string): string {
    return `${this.#prefix}-${host}`;
  }

  open(): void {
    this.#host('net');
    ip('-n', this.netns('net'), 'link', 'add', 'name', 'lan', 'type', 'bridge');
    ip('-n', this.netns('net'), 'link', 'set', 'lan', 'up');
    for (const [host, number] of Object.entries(OPEN)) this.#openHost(host, number);
    if (this.#router !== 'ipv6') for (const [person, number] of Object.entries(HOMES)) this.#home(person, number);
  }

  /** Of a host of the open network. */
  address(number: number): string {
    return this.#router === 'ipv6' ? `${NET_6}${number}` : `${NET}.${number}`;
  }

  close(): void {
    for (const host of this.#made.reverse()) ip('netns', 'delete', this.netns(host));
  }

  /** Runs `ip` in the namespace of a host. */
  ip(host: string, ...args: string[]): void {
    ip('-n', this.netns(host), ...args);
  }

  /** A host of the open network gets another address, as with a new lease. */
  move(host: string, from: number, to: number): void {
    this.ip(host, 'address', 'del', `${NET}.${from}/24`, 'dev', 'pub');
    this.ip(host, 'address', 'add', `${NET}.${to}/24`, 'dev', 'pub');
  }

  /** The router of a home lets others dial this port of the one who lives there. */
  forward(person: keyof typeof HOMES, port: number): void {
    const inside = `10.${HOMES[person]}.0.2`;
    const rules = `
      table ip nat {
        chain pre { type nat hook prerouting priority dstnat; iifname "pub" tcp dport ${port} dnat to ${inside}; }
      }
      insert rule ip filter across ct status dnat accept`;
    const nft = ['netns', 'exec', this.netns(`r${HOMES[person]}`), 'nft', '-f', '-'];
    execFileSync('ip', nft, { input: rules, stdio: 'pipe' });
  }

  #host(name: string): void {
    ip('netns', 'add', this.netns(name));
    this.#made.push(name);
    this.ip(name, 'link', 'set', 'lo', 'up');
  }

  #openHost(name: string, number: number): void {
    this.#host(name);
    ip('-n', this.netns(name), 'link', 'add', 'pub', 'type', 'veth', 'peer', 'name', name, 'netns', this.netns('net'));
    this.ip('net', 'link', 'set', name, 'master', 'lan', 'up');
    this.ip(name, 'link', 'set', 'pub', 'up');
    // Without `nodad` an IPv6 address is not there for a second.
    const rest = this.#router === 'ipv6' ? ['/64', 'nodad'] : ['/24'];
    this.ip(name, 'address', 'add', `${this.address(number)}${rest[0]}`, 'dev', 'pub', ...rest.slice(1));
  }

  #home(person: string, number: number): void {
    const router = `r${number}`;
    this.#openHost(router, number);
    this.#host(person);
    const inner = this.netns(person);
    ip('-n', this.netns(router), 'link', 'add', 'home', 'type', 'veth', 'peer', 'name', 'eth0', 'netns', inner);
    this.ip(router, 'address', 'add', `10.${number}.0.1/24`, 'dev', 'home');
    this.ip(router, 'link', 'set', 'home', 'up');
    this.ip(person, 'address', 'add', `10.${number}.0.2/24`, 'dev', 'eth0');
    this.ip(person, 'link', 'set', 'eth0', 'up');
    this.ip(person, 'route', 'add', 'default', 'via', `10.${number}.0.1`);
    const inRouter = (command: string, args: string[], input = '') =>
      execFileSync('ip', ['netns', 'exec', this.netns(router), command, ...args], { input, stdio: 'pipe' });
    inRouter('sysctl', ['-qw', 'net.ipv4.ip_forward=1']);
    inRouter('nft', ['-f', '-'], rules(this.#router));
  }
}

function rules(router: Router): string {
  const known = 'ct state established,related accept; iifname "home" accept;';
  return `
    table ip nat {
      chain post { type nat hook postrouting priority srcnat; oifname "pub" masquerade ${router === 'carrier' ? 'fully-random' : ''}; }
    }
    table ip filter {
      chain across { type filter hook forward priority filter; policy drop; ${known} }
      chain inside { type filter hook input priority filter; policy drop; ${known} iifname "lo" accept; }
    }`;
}

/** The scene of a test: a tracker in the open network, these people with a daemon each, all in the group `lab`. */
export function atHomes<const N extends Person>(
  names: readonly [N, ...N[]],
  body: (people: Record<N, Daemon>, homes: Homes, world: World) => Promise<void>,
  router: Router = 'home',
  options: readonly string[] = [],
): () => Promise<void> {
  return async () => {
    const homes = new Homes(router);
    try {
      homes.open();
      const addresses = [{ host: homes.address(OPEN.tracker), port: 5353 }];
      const netns = homes.netns('tracker');
      await inWorld(
        async (world) => {
          await world.spawn('init', BINS.trackerd, ['init']).exit();
          await world.startTracker(1);
          const started = names.map(async (name) => {
            const daemon = await world.daemon(name, homes.netns(name)).start('--trust-first-use', ...options);
            return [name, await daemon.enter()] as const;
          });
          const people = Object.fromEntries(await Promise.all(started)) as Record<N, Daemon>;
          const [owner, ...members] = names.map((name) => people[name]);
          await world.group('lab', owner!, ...members);
          await body(people, homes, world);
        },
        { trackerCount: 1, addresses, netns },
      )();
    } finally {
      homes.close();
    }
  };
}
