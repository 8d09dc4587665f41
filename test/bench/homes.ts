// A file from one person to another over a line of 10 MB/s. `ways`: by each way that there is, the time for finding it
// included. `cells`: from the README's server in each network (anywhere.ts), or in those whose name contains TEXT.
// Needs root, `ip`, `nft`, `tc`, nginx, Caddy and tinyproxy; nothing leaves the networks that it makes.
//
//   npm run bench -- homes [--only ways|cells|TEXT] [--mib 64]
import { parseArgs } from 'node:util';
import { sha1Of } from '../harness/files.ts';
import { atHomes } from '../harness/homes.ts';
import { BINS } from '../harness/program.ts';
import type { Daemon } from '../harness/world.ts';
import { benchCells } from './anywhere.ts';
import { median } from './side-by-side.ts';
import { MIB } from './transfer-scenarios.ts';

const { only, mib } = parseArgs({
  options: { only: { type: 'string', default: '' }, mib: { type: 'string', default: '64' } },
}).values;
const SIZE = Number(mib) * MIB;
const BYTES_PER_S = 10_000_000;
const ROUNDS = 3;
const WAYS = [
  { way: 'direct', from: 'carol', to: 'dave', router: 'home' },
  { way: 'called back', from: 'ann', to: 'dave', router: 'home' },
  { way: 'punched through', from: 'ann', to: 'bob', router: 'home' },
  { way: 'relayed', from: 'ann', to: 'bob', router: 'carrier' },
] as const;

async function secondsFor(name: string, from: Daemon, to: Daemon): Promise<number> {
  const { path, sha1 } = from.file(name, SIZE);
  await from.ok('upload_file', path, 'lab');
  const beganMs = performance.now();
  await to.ok('download_file', 'lab', name, '.');
  const seconds = (performance.now() - beganMs) / 1000;
  if (sha1Of(to.path(name)) !== sha1) throw new Error(`the copy of ${name} differs`);
  return seconds;
}

if (only !== 'ways')
  await benchCells({ sizeBytes: SIZE, bytesPerS: BYTES_PER_S, isChosen: (name) => `cells ${name}`.includes(only) });
const hasWays = only === '' || only === 'ways';
if (hasWays) console.log('\n| way | seconds | part of the line | each round |\n|---|---|---|---|');
for (const { way, from, to, router } of hasWays ? WAYS : []) {
  await atHomes(
    [from, to],
    async (people, homes, world) => {
      if (way === 'relayed') {
        const args = ['relay', world.trackerInfo, '--listen', `${homes.address(10)}:5400`, '--rate', `${BYTES_PER_S}`];
        await world.spawn('relay', BINS.trackerd, args, homes.netns('tracker')).ready();
      } else await people[from].ok('limits', '--up', `${BYTES_PER_S}`);
      const all: number[] = [];
      for (let round = 0; round < ROUNDS; round++) all.push(await secondsFor(`f${round}`, people[from], people[to]));
      const part = SIZE / BYTES_PER_S / median(all);
      console.log(
        `| ${way} | ${median(all).toFixed(1)} | ${part.toFixed(2)} | ${all.map((s) => s.toFixed(1)).join(' ')} |`,
      );
    },
    router,
  )();
}
