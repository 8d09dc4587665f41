// npm run bench:homes: 64 MiB from one person to another by each way that there is, over a line of 10 MB/s: the sender's, or the relay's.
// The time includes finding the way. Needs root, `ip` and `nft`; nothing leaves the network it makes.
import { sha1Of } from '../harness/files.ts';
import { atHomes } from '../harness/homes.ts';
import { BINS } from '../harness/program.ts';
import type { Daemon } from '../harness/world.ts';
import { median } from './side-by-side.ts';
import { MIB } from './transfer-scenarios.ts';

const SIZE = 64 * MIB;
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

console.log('| way | seconds | part of the line | each round |\n|---|---|---|---|');
for (const { way, from, to, router } of WAYS) {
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
