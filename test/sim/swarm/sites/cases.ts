// Many files between sites, and the rules of daemon/sources/README.md as their oracles.
import type { SimDaemon } from './daemon.ts';
import { type SitesSpec, SitesWorld } from './world.ts';

export interface SitesCase extends SitesSpec {
  /** The most copies of the files in either direction, by site; or from the publisher's cable, by its name. */
  readonly copiesMax?: Record<string, number>;
  /** A crowd is not compared with a run without hints, which would take minutes. */
  readonly isCrowd?: boolean;
  /** Returns a broken rule of this case. */
  readonly check?: (world: SitesWorld) => string | false;
}

/** What hints may cost, compared with using every source. */
const SLOWDOWN = { ratio: 1.15, seconds: 6 };
const DSL = { up: 1e6, down: 4e6 };
const numbered = (name: string, count: number) => Array.from({ length: count }, (_, at) => `${name}${at + 1}`);
const TEAM = {
  office: { ...DSL, daemons: numbered('desk', 6) },
  annHome: { ...DSL, daemons: ['ann'] },
  bobHome: { ...DSL, daemons: ['bob'] },
};
const FIRM = { ...TEAM, rented: { up: 20e6, down: 20e6, daemons: ['store'] } };
const ONCE = { office: 1.3, annHome: 1.3, bobHome: 1.3 };
const photos = (publisher: string) => [{ publisher, count: 12, sizeBytes: 3e6 }];
const VIDEO = [{ publisher: 'ann', count: 1, sizeBytes: 36e6 }];

/** After two seconds, the desk that has passed on the most gets this fault. */
function withFaultyDesk(fault: SimDaemon['fault'], change = (_desk: SimDaemon) => {}): SitesCase {
  const strike = ({ daemons }: SitesWorld) => {
    const desks = TEAM.office.daemons.map((name) => daemons.get(name)!);
    const desk = desks.reduce((busiest, other) => (other.up.bytes > busiest.up.bytes ? other : busiest));
    desk.fault = fault;
    change(desk);
  };
  return {
    sites: FIRM,
    files: photos('ann'),
    copiesMax: { annHome: 1.3 },
    fault: (world) => world.clock.at(2_000, () => strike(world)),
  };
}

function rack(count: number, files: { count: number; sizeBytes: number }): SitesCase {
  return {
    sites: { rack: { ...DSL, lan: 10e6, daemons: ['origin', ...numbered('node', count)] } },
    files: [{ publisher: 'origin', ...files }],
    copiesMax: { origin: 2.5 },
    isCrowd: count > 24,
    check: ({ daemons, connectionCount }) => {
      const idle = [...daemons.values()].filter(({ up }) => up.bytes === 0).length;
      if (files.sizeBytes > 4e6 && idle > 0.2 * count) return `${idle} daemons uploaded nothing`;
      return (
        connectionCount > (files.sizeBytes > 4e6 ? 40 : 8) * count * files.count && `${connectionCount} connections`
      );
    },
  };
}

function lastArrivalMs({ daemons }: SitesWorld, name: string): number {
  return Math.max(...daemons.get(name)!.gotAtMs.values());
}

export const sitesCases: Record<string, SitesCase> = {
  documents: { sites: FIRM, files: [{ publisher: 'ann', count: 80, sizeBytes: 1e5 }], copiesMax: ONCE },
  video: {
    sites: FIRM,
    files: VIDEO,
    copiesMax: ONCE,
    check: (world) => lastArrivalMs(world, 'store') > lastArrivalMs(world, 'bob') + 1_000 && 'the store comes late',
  },
  photos: { sites: FIRM, files: photos('desk1'), copiesMax: ONCE },
  'two-publishers': { sites: FIRM, files: [...photos('ann'), ...photos('desk1')], copiesMax: { office: 0.65 } },
  save: {
    sites: FIRM,
    files: [...photos('ann'), { publisher: 'desk1', count: 1, sizeBytes: 3e6, atMs: 5_000 }],
    check: ({ daemons, files }) =>
      daemons.get('desk2')!.gotAtMs.get(files.get('desk1/0')!)! > 7_000 && 'the save waits',
  },
  'no-store': { sites: TEAM, files: photos('ann'), copiesMax: ONCE },
  'store-in-office': {
    sites: { ...TEAM, office: { ...DSL, daemons: ['store', ...TEAM.office.daemons] } },
    files: photos('desk1'),
    copiesMax: ONCE,
  },
  'full-store': {
    sites: FIRM,
    files: photos('ann'),
    copiesMax: ONCE,
    fault: ({ daemons }) => Object.assign(daemons.get('store')!, { fault: 'full' }),
  },
  'thin-store': { sites: { ...FIRM, rented: { up: 1e5, down: 4e6, daemons: ['store'] } }, files: photos('ann') },
  'store-at-home': { sites: { ...FIRM, rented: { ...DSL, daemons: ['store'] } }, files: photos('ann') },
  isolated: {
    sites: { ...FIRM, office: { ...TEAM.office, isIsolated: true } },
    files: photos('ann'),
    copiesMax: { annHome: 1.3 },
  },
  election: {
    sites: FIRM,
    files: VIDEO,
    copiesMax: ONCE,
    fault: ({ clock, notes }) => clock.at(8_000, () => notes.clear()),
  },
  'dead-desk': withFaultyDesk('dead'),
  'paused-desk': withFaultyDesk('paused'),
  'lying-desk': withFaultyDesk('lying'),
  'slow-uplink': withFaultyDesk('slow', ({ up }) => Object.assign(up, { bytesPerS: 5e4 })),
  'slow-downlink': withFaultyDesk('slow', ({ down }) => Object.assign(down, { bytesPerS: 5e4 })),
  'rack-small': rack(24, { count: 50, sizeBytes: 1e5 }),
  'rack-medium': rack(24, { count: 30, sizeBytes: 2e6 }),
  'rack-200': rack(200, { count: 1, sizeBytes: 64e6 }),
  'rack-1000': rack(1_000, { count: 3, sizeBytes: 2e6 }),
};

/** Runs a case, and returns its figures and the rules that it breaks. */
export async function runSitesCase(
  name: string,
  seed: number,
  trace?: SitesWorld['trace'],
): Promise<{ summary: string; broken: string[] }> {
  const spec = sitesCases[name]!;
  const world = Object.assign(new SitesWorld(spec, seed), { trace });
  const seconds = await world.run();
  const unhinted = spec.isCrowd
    ? Number.NaN
    : await Object.assign(new SitesWorld(spec, seed), { givesHints: false }).run();

  const sizeBytes = [...world.files.values()].reduce((sum, file) => sum + file.sizeBytes, 0);
  const copiesAt = (place: string) => {
    const { up, down } = world.lines.get(place) ?? world.daemons.get(place)!;
    return Math.max(up.bytes, down.bytes) / sizeBytes;
  };
  const broken = Object.entries(spec.copiesMax ?? {})
    .filter(([place, most]) => copiesAt(place) > most)
    .map(([place, most]) => `${place} carries more than ${most} copies`);
  if (seconds > SLOWDOWN.ratio * unhinted + SLOWDOWN.seconds) broken.push('hints make it much slower');
  const finding = spec.check?.(world);
  if (finding) broken.push(finding);

  const copies = Object.keys(spec.copiesMax ?? ONCE).map((place) => `${place} ×${copiesAt(place).toFixed(2)}`);
  const time = `${seconds.toFixed(1)} s${spec.isCrowd ? '' : ` (${unhinted.toFixed(1)} s without hints)`}`;
  return { summary: [time, ...copies, `${world.connectionCount} connections`].join(', '), broken };
}
