// Measures a tracker's process from outside: CPU time, memory, and stalls of its event loop. Linux only.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { transformSync } from 'esbuild';
import { type TestTracker, until } from '../cluster/harness.ts';

const TICKS_PER_S = 100;

/** Loads stall-probe.ts into every tracker that is started from now on. @param profile a directory for CPU profiles. */
export function probeTrackers(profile?: string): void {
  const profiling = profile ? ` --cpu-prof --cpu-prof-dir=${profile}` : '';
  // As JavaScript, because Node's type stripper would add to each tracker's memory and restart time.
  const probe = transformSync(readFileSync(join(import.meta.dirname, 'stall-probe.ts')), { loader: 'ts' }).code;
  process.env.MT_NODE_ARGS = `--import=data:text/javascript,${encodeURIComponent(probe)}${profiling}`;
}

export function fileOf({ process }: TestTracker, name: string): string {
  return readFileSync(`/proc/${process!.pid}/${name}`, 'utf8');
}

export function fieldOf(tracker: TestTracker, file: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(fileOf(tracker, file))![1]);
}

export function cpuSecondsOf(tracker: TestTracker): number {
  const [user, system] = fileOf(tracker, 'stat').split(') ')[1]!.split(' ').slice(11, 13).map(Number);
  return (user! + system!) / TICKS_PER_S;
}

/** The longest turn of the event loop since the last call. */
export async function longestStallOf(tracker: TestTracker): Promise<{ cpuMs: number; wallMs: number }> {
  tracker.stdout = '';
  tracker.process!.kill('SIGUSR2');
  const [, json] = await until('the probe answers', () => /stall (.*)\n/.exec(tracker.stdout), { timeoutMs: 600_000 });
  return JSON.parse(json!);
}
