// The CPU time of each service from exec to its ready line, as a multiple of bare Node's in the same round. Linux only.
//
//   npm run bench -- start [--rounds 9] [--release 0.7.0]     With --release, that release runs in alternate rounds.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import { hostIn } from '../harness/gateway.ts';
import { BINS, type Bins } from '../harness/program.ts';
import { unpackRelease } from '../harness/release.ts';
import { inWorld, type World } from '../harness/world.ts';

const RATIOS_MAX = { tracker: 6.5, 'daemon, first start': 7, 'daemon, later': 6, 'gateway, first start': 14 };
type Start = keyof typeof RATIOS_MAX;
type Round = Record<Start | 'bare', number>;

const { values } = parseArgs({ options: { rounds: { type: 'string', default: '9' }, release: { type: 'string' } } });
const scratch = mkdtempSync(join(tmpdir(), 'mt-start-'));
process.once('exit', () => rmSync(scratch, { recursive: true }));
process.env.NODE_COMPILE_CACHE = join(scratch, 'compiled');
const bareScript = join(scratch, 'bare.cjs');
writeFileSync(bareScript, "require('fs').writeSync(1, 'node ready on nothing\\n'); setInterval(() => {}, 1000);");

const builds: { name: string; bins: Bins; rounds: Round[] }[] = [{ name: 'this build', bins: BINS, rounds: [] }];
if (values.release) builds.push({ name: values.release, bins: unpackRelease(values.release, scratch), rounds: [] });
for (let index = 0; index <= Number(values.rounds); index++) {
  for (const { bins, rounds } of builds) {
    await inWorld(async (world) => {
      const round = await measureRound(world, bins);
      if (index > 0) rounds.push(round); // the first round fills the code caches
    }, 1)();
  }
}

for (const { name, bins, rounds } of builds) {
  console.log(`${name}: bare Node takes ${median(rounds.map(({ bare }) => bare)).toFixed(0)} CPU ms`);
  for (const start of Object.keys(RATIOS_MAX) as Start[]) {
    const ratio = median(rounds.map((round) => round[start] / round.bare));
    const isMissed = bins === BINS && ratio > RATIOS_MAX[start];
    const target = `target ${RATIOS_MAX[start]}${isMissed ? ': MISSED' : ''}`;
    console.log(`  ${start.padEnd(22)}${ratio.toFixed(1).padStart(5)} x   ${target}`);
    if (isMissed) process.exitCode = 1;
  }
}

async function measureRound(world: World, bins: Bins): Promise<Round> {
  const daemon = [bins.peerd, ...world.daemon('ann').args];
  const gateway = [bins.mt, 'gateway', '--listen', `${hostIn(world, 200)}:8443`, '--tracker-info', world.trackerInfo];
  const tracker = await cpuMsUntilReady(world, [bins.trackerd, world.trackerInfo, '1']);
  world.bins = bins;
  await world.startTracker(1);
  return {
    tracker,
    'daemon, first start': await cpuMsUntilReady(world, daemon),
    bare: await cpuMsUntilReady(world, [bareScript]),
    'daemon, later': await cpuMsUntilReady(world, daemon),
    'gateway, first start': await cpuMsUntilReady(world, gateway),
  };
}

async function cpuMsUntilReady({ env, dir }: World, args: readonly string[]): Promise<number> {
  const child = spawn(process.execPath, args, { env, cwd: dir, stdio: ['ignore', 'pipe', 'ignore'] });
  const exited = once(child, 'exit');
  try {
    for await (const line of createInterface(child.stdout)) {
      if (!line.includes(' ready on ')) continue;
      child.kill('SIGSTOP');
      return cpuMsOf(child.pid!);
    }
    throw new Error(`${args.join(' ')} ended before it was ready`);
  } finally {
    child.kill('SIGCONT');
    child.kill();
    await exited;
  }
}

/** Sums the CPU time of the threads, counted in nanoseconds, and of ended subprocesses, counted in ticks of 10 ms. */
function cpuMsOf(pid: number): number {
  const threadsNs = globSync(`/proc/${pid}/task/*/schedstat`).map((path) => parseInt(readFileSync(path, 'utf8'), 10));
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
  return threadsNs.reduce((sum, ns) => sum + ns) / 1e6 + (Number(fields[13]) + Number(fields[14])) * 10;
}

function median(numbers: readonly number[]): number {
  return numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)]!;
}
