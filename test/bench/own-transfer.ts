// One run of a transfer scenario through mini-torrent's real programs, as `download_file` or in a synced folder. The
// clock starts with a request on an open control connection: like the other products, running daemons are told to
// begin, and no process is started, except by the way `typed`.
import { existsSync, linkSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { ControlApi } from '../../codec/control/control-api.ts';
import type { Result } from '../../codec/wire/rpc.ts';
import { makeFile } from '../harness/files.ts';
import { Meter } from '../harness/meter.ts';
import { unpackRelease } from '../harness/release.ts';
import { until } from '../harness/until.ts';
import { type Daemon, World } from '../harness/world.ts';
import { ControlProbe } from './control-probe.ts';
import { scrape } from './tracker-metrics.ts';
import { type Contender, MIB, type Payload, type Run, type Scenario, sum, timeRun } from './transfer-scenarios.ts';

const GROUP = 'bench';
const FILE = 'payload';
const EARLIER_FILE = 'earlier';
/** What the metrics' histogram counts even when the loop does not stand still. */
const LOOP_RESOLUTION_MS = 10;

export interface OwnOptions {
  readonly way: keyof typeof WAYS;
  /** The release whose programs run; null: this checkout's. */
  readonly release: string | null;
  /** Where the daemons leave CPU profiles; empty: nowhere. Timings with profiles are not to be quoted. */
  readonly profileDir: string;
  /** Whether the latency of the first daemon of each side is probed, which costs CPU that no other product pays. */
  readonly isLoopWatched: boolean;
  /**
   * Size of another file that these very daemons transfer before, untimed, as daemons do that live for weeks; 0: none.
   */
  readonly earlierMiB: number;
}

interface Way {
  publish(seeder: Daemon, payload: Payload): Promise<unknown>;
  /** Runs before the file is published. @returns a function that begins the download. */
  prepare(leecher: Daemon, meter: Meter): Promise<() => Promise<unknown>>;
}

const WAYS = {
  download_file: {
    publish: (seeder, { path }) => seeder.ok('upload_file', path, GROUP),
    async prepare(leecher, meter) {
      const wanted = { group_id: GROUP, file_name: FILE, destination: leecher.path(GROUP, FILE) };
      return () => meter.ask('download_file', { ...wanted, force: false, detach: false, peer: null });
    },
  },
  // The clock includes the start of `mt`, and stops at its exit.
  typed: {
    publish: (seeder, { path }) => seeder.ok('upload_file', path, GROUP),
    prepare: async (leecher) => () => leecher.typing('', 'download_file', GROUP, FILE, leecher.path(GROUP, FILE)),
  },
  // As with Syncthing, the clock runs from resuming a paused folder.
  folder: {
    async publish(seeder, { path }) {
      linkSync(path, seeder.path(GROUP, FILE));
      await seeder.ok('sync', GROUP, seeder.path(GROUP));
      await seeder.ok('wait', GROUP);
    },
    async prepare(leecher, meter) {
      await leecher.ok('sync', GROUP, leecher.path(GROUP));
      await leecher.ok('wait', GROUP);
      await leecher.ok('sync', GROUP, '--pause');
      return () => meter.ask('sync', { group_id: GROUP, path: null, selection: null, paused: false });
    },
  },
} satisfies Record<string, Way>;

export function ownTransfer(options: OwnOptions): Contender {
  const { way, release, profileDir, earlierMiB } = options;
  return {
    name: `${release ?? 'mini-torrent'}, ${way}${earlierMiB > 0 ? ', warm' : ''}`,
    async run(scenario: Scenario, payload: Payload): Promise<Run> {
      const world = new World({ trackerCount: 1 });
      try {
        if (release) world.bins = unpackRelease(release, world.dir);
        await world.startTrackers();
        if (profileDir) world.env.NODE_OPTIONS = `--cpu-prof --cpu-prof-dir=${profileDir}`;
        const result = await runIn(world, scenario, payload, options);
        if (profileDir) await Promise.all(world.daemons.map((daemon) => daemon.program.stop()));
        return result;
      } finally {
        await world.close();
      }
    },
  };
}

async function runIn(world: World, scenario: Scenario, payload: Payload, options: OwnOptions): Promise<Run> {
  const { isLoopWatched, earlierMiB } = options;
  const way: Way = WAYS[options.way];
  const limit = scenario.uploadLimit > 0 ? ['--upload-limit', String(scenario.uploadLimit)] : [];
  const start = async (role: string, i: number) =>
    world.daemon(`${role}-${i}`).start(...limit, ...(isLoopWatched && i === 0 ? ['--metrics-port', '0'] : []));
  const seeders: Daemon[] = [];
  for (let i = 0; i < scenario.seeders; i++) seeders.push(await start('seeder', i));
  const leechers: Daemon[] = [];
  for (let i = 0; i < scenario.leechers; i++) leechers.push(await start('leecher', i));
  delete world.env.NODE_OPTIONS;
  for (const daemon of world.daemons) mkdirSync((await daemon.enter()).path(GROUP));
  await world.group(GROUP, seeders[0]!, ...seeders.slice(1), ...leechers);
  if (earlierMiB > 0) await transferEarlier(world, { seeders, leechers, sizeBytes: earlierMiB * MIB });
  const begins = await Promise.all(leechers.map(async (leecher) => way.prepare(leecher, await Meter.of(leecher))));
  for (const seeder of seeders) await way.publish(seeder, payload);

  const contentBefore = await contentOf(seeders, leechers);
  const watched = [seeders[0]!, leechers[0]!];
  const probe = isLoopWatched ? await ControlProbe.start(watched) : null;
  const copies = leechers.map((leecher) => leecher.path(GROUP, FILE));
  let hasReturned = false;
  const ready = {
    seederPids: seeders.map(({ program }) => program.pid),
    leecherPids: () => leechers.map(({ program }) => program.pid),
    async begin() {
      probe?.begin();
      if (probe) await Promise.all(watched.map(loopStandsMs)); // counted anew from here
      await Promise.all(begins.map((begin) => begin()));
      hasReturned = true;
    },
    isDone: () => (hasReturned || options.way !== 'typed') && copies.every((copy) => existsSync(copy)),
    copies,
    onDone: async () => probe && (await latenciesOf(probe, watched)),
  };
  const run = await timeRun(ready, scenario, payload);
  const content = await contentOf(seeders, leechers);
  const wanted = scenario.sizeBytes * scenario.leechers;
  const more = {
    'seeders sent / F': (content.served - contentBefore.served) / scenario.sizeBytes,
    'useless %': (100 * (content.fetched - contentBefore.fetched - wanted)) / wanted,
  };
  return { ...run, more: { ...more, ...run.more } };
}

/** Ends the probe. */
async function latenciesOf(probe: ControlProbe, watched: readonly Daemon[]): Promise<Run['more']> {
  const standsMs = await Promise.all(watched.map(loopStandsMs));
  const latencies = await probe.end();
  return {
    'control p99 ms': latencies[Math.floor(latencies.length * 0.99)] ?? 0,
    'control max ms': latencies.at(-1) ?? 0,
    'loop p99 ms': Math.max(...standsMs),
  };
}

/** The same daemons move another file in the same way, to its end. */
async function transferEarlier(
  world: World,
  { seeders, leechers, sizeBytes }: { seeders: readonly Daemon[]; leechers: readonly Daemon[]; sizeBytes: number },
): Promise<void> {
  const path = join(world.dir, EARLIER_FILE);
  makeFile(path, sizeBytes, EARLIER_FILE);
  for (const seeder of seeders) await seeder.ok('upload_file', path, GROUP);
  await Promise.all(leechers.map((leecher) => leecher.ok('download_file', GROUP, EARLIER_FILE, leecher.dir)));
  await until('the earlier copies are synced', () => leechers.every(isSettled));
}

/** Bytes of content that seeders sent and leechers got, ever. */
async function contentOf(seeders: readonly Daemon[], leechers: readonly Daemon[]) {
  const served = await Promise.all(seeders.map(statusOf));
  const fetched = await Promise.all(leechers.map(statusOf));
  return {
    served: sum(served.map((status) => status.bytes_uploaded)),
    fetched: sum(fetched.map((status) => status.bytes_downloaded)),
  };
}

/** 99 % of the event loop's turns since the last call were shorter, ms. */
async function loopStandsMs({ program }: Daemon): Promise<number> {
  const port = Number(/"port":(\d+),"msg":"metrics/.exec(program.stderr)?.[1]);
  const seconds = (await scrape(port)).get('nodejs_eventloop_lag_p99_seconds') ?? 0;
  return Math.max(0, seconds * 1000 - LOOP_RESOLUTION_MS);
}

/** Its downloads are synced: then the maps of their pieces go. */
function isSettled(leecher: Daemon): boolean {
  return readdirSync(leecher.path('data', 'downloads')).every((name) => !name.endsWith('.map'));
}

async function statusOf(daemon: Daemon): Promise<Result<ControlApi, 'status'>> {
  return daemon.ok<Result<ControlApi, 'status'>>('status');
}
