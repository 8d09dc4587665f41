// The bytes on a team's lines, with real programs in the networks of harness/sites.ts. It needs root, a C compiler,
// iproute2, nftables and ping.
//
//   npm run bench -- sites [--cases documents,large] [--products mt,syncthing,syncthing-always,libtorrent]
//
//   --list                    names the cases, which run in the given order in one world; the default is all
//   --desks 6, --nodes 24     the size of the office and of the rack
//   --logs DIR                keeps the debug logs there
//   --release 0.9.0           every program is of that release
//   --failover                three trackers, whose leader is killed 2 s into each measurement
//   --server-in-office        behind its router, which forwards ports 443 and 5353
//   --only-443                the server accepts no other port
//   --store on|off|full       a rack has no store
//   --isolated                the desks cannot reach each other
//   --network hub             a set-up of sites-networks.ts, which --list names too. VPNs need wg and wireguard-go
//
// ↑ and ↓ are a line's bytes divided by the size of the new data, where 1.05 is ideal without compression.
// `syncthing-always` is Syncthing with `compression=always`.
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import * as v from 'valibot';
import { type Delivery, type Measurement, measure } from '../harness/site-delivery.ts';
import { SiteTeam } from '../harness/site-team.ts';
import { DSL, numbered, RENTED, type Site, Sites } from '../harness/sites.ts';
import { World } from '../harness/world.ts';
import { CASES, type Scene } from './sites-cases.ts';
import { NETWORKS } from './sites-networks.ts';
import { startLibtorrent, startSyncthing } from './sites-rivals.ts';

const { values: flags } = parseArgs({
  options: {
    list: { type: 'boolean' },
    cases: { type: 'string', default: Object.keys(CASES).join() },
    products: { type: 'string', default: 'mt' },
    desks: { type: 'string', default: '6' },
    nodes: { type: 'string', default: '24' },
    logs: { type: 'string' },
    release: { type: 'string' },
    failover: { type: 'boolean' },
    'server-in-office': { type: 'boolean' },
    'only-443': { type: 'boolean' },
    store: { type: 'string', default: 'on' },
    isolated: { type: 'boolean' },
    network: { type: 'string', default: 'plain' },
  },
});
const NAMES = v.parse(v.array(v.picklist(Object.keys(CASES))), flags.cases.split(','));
const PRODUCTS = v.parse(
  v.array(v.picklist(['mt', 'syncthing', 'syncthing-always', 'libtorrent'])),
  flags.products.split(','),
);
const STORE = v.parse(v.picklist(['on', 'off', 'full']), flags.store);
const NETWORK = NETWORKS[v.parse(v.picklist(Object.keys(NETWORKS)), flags.network)]!;
const DESKS = numbered('desk', Number(flags.desks));
const NODES = numbered('node', Number(flags.nodes));
const MEMBERS = [...DESKS, 'ann', 'bob'];
const TRACKERS = flags.failover ? numbered('tracker', 3) : [];
const FAILOVER_AFTER_MS = 2_000;
/** 100 Mbit/s. */
const RACK_CABLE_RATE = 12_500_000;

function layoutOf(isRack: boolean): Record<string, Site> {
  if (isRack)
    return { rack: { line: RENTED, hosts: ['server', ...TRACKERS, 'origin', ...NODES], cableRate: RACK_CABLE_RATE } };

  const branch = NETWORK.hasBranch ? DESKS.slice(DESKS.length / 2) : [];
  const office = [...DESKS.filter((desk) => !branch.includes(desk)), 'laptop'];
  const rented = ['pinged', ...TRACKERS];
  (flags['server-in-office'] ? office : rented).push('server');
  return {
    office: { line: DSL, hosts: office },
    annHome: { line: DSL, hosts: ['ann'], ...NETWORK.homes },
    bobHome: { line: DSL, hosts: ['bob'], ...NETWORK.homes },
    ...(NETWORK.hasBranch && { branch: { line: DSL, hosts: branch, subnet: '192.168.1' } }),
    ...Object.fromEntries(rented.map((name) => [name, { line: RENTED }])),
  };
}

async function startTeam(world: World, sites: Sites, isRack: boolean): Promise<SiteTeam> {
  if (flags['only-443']) sites.allowOnly('server', 443);
  const team = new SiteTeam(world, sites, {
    store: isRack ? 'off' : STORE,
    releaseOf: () => flags.release,
    serverAddress: isRack ? undefined : NETWORK.serverAddress,
    ...(flags.failover && { trackers: TRACKERS }),
    ...(flags.logs && { logLevel: 'debug' }),
  });
  const { logs } = flags;
  if (logs) process.prependOnceListener('exit', () => team.saveLogs(logs));
  await team.start(isRack ? ['origin'] : MEMBERS);
  if (isRack) await team.join(NODES);
  return team;
}

async function measureWithFailover(sites: Sites, team: SiteTeam, delivery: Delivery): Promise<Measurement> {
  const killing = sleep(FAILOVER_AFTER_MS).then(() => team.killLeader());
  const [measurement, restart] = await Promise.all([measure(sites, delivery), killing]);
  await restart();
  return measurement;
}

async function runWorld(product: string, names: readonly string[], isRack: boolean): Promise<void> {
  const world = new World({ trackerCount: 0 });
  // At the exit, so that an interrupted run is removed too, after its logs are saved.
  process.once('exit', () => rmSync(world.dir, { recursive: true, force: true, maxRetries: 3 }));
  using sites = await Sites.open(layoutOf(isRack));
  if (flags.isolated && !isRack) sites.isolate([...DESKS, 'laptop']);
  if (!isRack) NETWORK.build(sites, world.dir);

  const hosts = isRack ? ['origin', ...NODES] : [...MEMBERS, ...(STORE === 'on' ? ['server'] : [])];
  const team = product === 'mt' ? await startTeam(world, sites, isRack) : null;
  const startRival = () =>
    product === 'libtorrent'
      ? startLibtorrent(sites, hosts, world.dir)
      : startSyncthing(sites, hosts, world.dir, product === 'syncthing' ? 'metadata' : 'always');
  const scene: Scene = {
    sites,
    hosts,
    team,
    prepare: team ? (from, files) => team.prepare(from, files) : await startRival(),
    measure: (delivery) =>
      team && flags.failover ? measureWithFailover(sites, team, delivery) : measure(sites, delivery),
  };
  for (const name of names) console.log(`| ${name} | ${product} | ${await CASES[name]!.run(scene)} |`);
}

async function main(): Promise<void> {
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
  for (const product of PRODUCTS) {
    const possible = NAMES.filter((name) => product === 'mt' || CASES[name]!.rivals?.includes(product));
    for (const [isRack, names] of Map.groupBy(possible, (name) => CASES[name]!.isRack === true))
      await runWorld(product, names, isRack);
  }
}

function list(): void {
  for (const [name, { what }] of Object.entries(CASES)) console.log(name.padEnd(18) + what);
  for (const [name, { what }] of Object.entries(NETWORKS)) console.log(`--network ${name}`.padEnd(26) + what);
}

if (flags.list) list();
else await main();
