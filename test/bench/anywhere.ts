// The README's server in each network of test/harness/internet.ts: a file goes from the server to a laptop whose
// downlink is limited.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { CELLS, inCell, refusalOf, type Team } from '../harness/anywhere.ts';
import { until } from '../harness/until.ts';
import { median } from './side-by-side.ts';
import { MIB } from './transfer-scenarios.ts';

/** More than the handshakes and the manifest take. */
const FLOWING_BYTES = 128 * 1024;
const SLOW_BYTES_PER_S = 200_000;
const SLOW_MS = 8_000;
const COMMANDS = 7;

interface Plan {
  readonly sizeBytes: number;
  readonly bytesPerS: number;
  readonly isChosen: (name: string) => boolean;
}

export async function benchCells({ sizeBytes, bytesPerS, isChosen }: Plan): Promise<void> {
  console.log('| server | laptop | first byte, s | part of the link |\n|---|---|---|---|');
  for (const cell of CELLS.filter((one) => isChosen(one.join(' ')))) {
    const refusal = refusalOf(cell);
    if (refusal) throw new Error(refusal);
    await inCell(cell, async (team) => {
      const { laptop, internet } = team;
      const sha1 = await share(team, sizeBytes);
      const { pid } = await laptop.ok<{ pid: number }>('status');
      if (cell[1] === 'carried') internet.carryLaptopTo('away');
      internet.limitDownlink('laptop', cell[1] === 'office' ? 'office' : 'away', bytesPerS);
      const beganMs = performance.now();
      const [flowingMs] = await Promise.all([untilFlowing(pid), laptop.ok('download_file', 'lab', 'f', '.')]);
      const part = (sizeBytes - FLOWING_BYTES) / bytesPerS / ((performance.now() - flowingMs) / 1_000);
      await laptop.receives('f', sha1);
      console.log(`| ${cell.join(' | ')} | ${((flowingMs - beganMs) / 1_000).toFixed(1)} | ${part.toFixed(2)} |`);
    })();
  }
  if (isChosen('load')) await inCell(['rented', 'guest'], benchLoad)();
}

/**
 * Through relay and tunnel: the server's memory with a slow receiver, then another member's commands while the relay
 * has no limit.
 */
async function benchLoad(team: Team): Promise<void> {
  const { server, desk, laptop, internet } = team;
  await share(team, 512 * MIB);
  const pids = (await server.status()).programs.filter(({ name }) => name !== 'daemon').map(({ pid }) => pid);
  const usedKib = (pid: number | null): number =>
    Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]);
  const usedMib = (): string => (pids.reduce((sum: number, pid) => sum + usedKib(pid), 0) / 1024).toFixed(0);
  const commandMs = async (): Promise<string> => {
    const all: number[] = [];
    while (all.length < COMMANDS) all.push((await desk.mt('list_members', 'lab')).elapsedMs);
    return median(all).toFixed(0);
  };
  const idleMs = await commandMs();
  const { pid } = await laptop.ok<{ pid: number }>('status');
  internet.limitDownlink('laptop', 'away', SLOW_BYTES_PER_S);
  await Promise.all([untilFlowing(pid), laptop.ok('download_file', 'lab', 'f', '.', '--detach')]);
  const beforeMib = usedMib();
  await sleep(SLOW_MS);
  console.log(
    `\nTracker and gateway with a slow receiver: ${beforeMib} MiB, and ${usedMib()} MiB after ${SLOW_MS / 1_000} s`,
  );
  internet.run('away', 'tc qdisc delete dev laptop root');
  await untilFlowing(pid, 32 * MIB);
  console.log(`mt list_members: ${idleMs} ms when idle, ${await commandMs()} ms while the relay is saturated`);
}

async function share({ server }: Team, sizeBytes: number): Promise<string> {
  const sha1 = server.write('f', sizeBytes);
  await server.ok('upload_file', 'f', 'lab');
  return sha1;
}

/** @returns when the computer of this process has received that many more bytes. */
async function untilFlowing(pid: number, bytes = FLOWING_BYTES): Promise<number> {
  const received = (): number => Number(/eth0:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/net/dev`, 'utf8'))![1]);
  const before = received();
  await until('content flows', () => received() - before > bytes);
  return performance.now();
}
