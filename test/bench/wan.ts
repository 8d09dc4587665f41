// One person's file on its way to others over lines as people have them, beside libtorrent in the same hosts: time ÷
// the least that the lines allow, and how often the seeder's line carried the file; medians. --release adds a column
// for that release. Needs root, `ip` and a C compiler; nothing leaves the network it makes.
//
//   npm run bench -- wan [--only one-20,four-20,…,thin] [--rounds 3] [--rate MB/S] [--loss PERCENT] [--ours]
//                        [--release 0.11.0]
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { WideNetwork } from '../harness/wide-network.ts';
import { median } from './side-by-side.ts';
import { MIB } from './transfer-scenarios.ts';
import { libtorrentRefusal, type Moved, moveByLibtorrent, moveByOurs, SEEDER, type WanCase } from './wan-swarms.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    rounds: { type: 'string', default: '3' },
    rate: { type: 'string', default: '10' },
    loss: { type: 'string', default: '0' },
    release: { type: 'string' },
    ours: { type: 'boolean', default: false },
  },
});

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1)); // what was made goes at the exit
/**
 * Five hosts at 10 MB/s take more than two cores. At a lower rate the file is smaller, and so are its pieces: as many
 * of them as before are under way for as long.
 */
const rate = Number(values.rate);
const line = {
  bytesPerS: rate * 1e6,
  sizeBytes: Math.round(6.4 * rate) * MIB,
  queueMs: 100,
  lossPercent: Number(values.loss),
};
/** Each with the most that mini-torrent may take, time ÷ bound. */
const CASES: Readonly<Record<string, WanCase & { readonly ratioMax: number }>> = {
  'one-20': { ...line, rttMs: 20, leechers: 1, ratioMax: 1.1 },
  'one-50': { ...line, rttMs: 50, leechers: 1, ratioMax: 1.12 },
  'one-100': { ...line, rttMs: 100, leechers: 1, ratioMax: 1.2 },
  'one-200': { ...line, rttMs: 200, leechers: 1, ratioMax: 1.4 },
  'four-20': { ...line, rttMs: 20, leechers: 4, ratioMax: 1.2 },
  'four-50': { ...line, rttMs: 50, leechers: 4, ratioMax: 1.25 },
  'four-100': { ...line, rttMs: 100, leechers: 4, ratioMax: 1.35 },
  'four-200': { ...line, rttMs: 200, leechers: 4, ratioMax: 1.5 },
  thin: { bytesPerS: 30_000, sizeBytes: MIB, queueMs: 1000, lossPercent: 0, rttMs: 40, leechers: 4, ratioMax: 1.4 },
};
/** More than so many times the bound is not waited for. */
const BOUNDS_MAX = 5;

/** Kumar and Ross: the seeder sends each byte once, and all uplinks together send it to every leecher. */
function leastSeconds({ sizeBytes, bytesPerS, leechers }: WanCase): number {
  return (sizeBytes / bytesPerS) * Math.max(1, leechers / (leechers + 1));
}

function busyAndIdle(): { busy: number; idle: number } {
  const [user, nice, system, idle, wait, ...rest] = readFileSync('/proc/stat', 'utf8')
    .split('\n', 1)[0]!
    .split(/\s+/)
    .slice(1, 9)
    .map(Number) as [number, number, number, number, number, ...number[]];
  return { busy: user + nice + system + rest.reduce((sum, part) => sum + part, 0), idle: idle + wait };
}

interface Measured extends Moved {
  /** The part of the time during which the processors were busy. */
  readonly busyShare: number;
}

async function measure(move: () => Promise<Moved>): Promise<Measured> {
  const before = busyAndIdle();
  const moved = await move();
  const after = busyAndIdle();
  const busy = after.busy - before.busy;
  return { ...moved, busyShare: busy / (busy + after.idle - before.idle) };
}

function cellOf(bound: number, runs: readonly Measured[]): string {
  const seconds = median(runs.map((run) => run.seconds ?? Number.POSITIVE_INFINITY));
  const time = Number.isFinite(seconds) ? (seconds / bound).toFixed(2) : 'not done';
  const percent = (figure: 'lost' | 'busyShare') => Math.round(100 * median(runs.map((run) => run[figure])));
  return `${time} (${median(runs.map((run) => run.copies)).toFixed(2)}×, ${percent('lost')} %, ${percent('busyShare')} %)`;
}

const refusal = values.ours ? 'libtorrent is left out, as wished.' : libtorrentRefusal();
if (refusal) console.log(refusal);
const contenders = new Map<string, typeof moveByLibtorrent>([['mini-torrent', moveByOurs]]);
if (values.release) contenders.set(values.release, (...args) => moveByOurs(...args, values.release));
if (!refusal) contenders.set('libtorrent', moveByLibtorrent);
console.log(
  'time ÷ bound (how often the seeder’s line carried the file, its lost packets, busy processors: above 90 % they may be the limit)',
);
const row = (...cells: readonly (string | number)[]) =>
  console.log(cells.map((cell) => String(cell).padEnd(27)).join(''));
row('case', 'at most', ...contenders.keys());
for (const name of values.only ? values.only.split(',') : Object.keys(CASES)) {
  const wan = CASES[name];
  if (!wan) throw new Error(`no case ${name}; there are: ${Object.keys(CASES).join(', ')}`);
  const bound = leastSeconds(wan);
  const timeoutMs = BOUNDS_MAX * bound * 1000;
  const columns = [...contenders.values()].map((move) => ({ move, runs: [] as Measured[] }));
  for (let round = 0; round < Number(values.rounds); round++) {
    const network = await WideNetwork.open(SEEDER + wan.leechers);
    try {
      for (const { move, runs } of columns) runs.push(await measure(() => move(network, wan, timeoutMs)));
    } finally {
      network.close();
    }
  }
  row(name, wan.ratioMax, ...columns.map(({ runs }) => cellOf(bound, runs)));
}
