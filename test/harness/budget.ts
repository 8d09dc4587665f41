// Budgets for real time and memory. They depend on the machine and its load, so no test fails because of one.
// `npm run bench -- budgets` runs the files that have budgets one at a time, and compares the figures with them.
import { appendFileSync } from 'node:fs';

export interface Measurement {
  readonly what: string;
  readonly measured: number;
  readonly max: number;
  readonly unit: 'ms' | 'CPU ms' | 'MiB' | 'bytes';
}

/** Records a figure for the benchmark, which names the file in MT_BUDGETS. */
export function budget(what: string, measured: number, max: number, unit: Measurement['unit'] = 'ms'): void {
  const file = process.env.MT_BUDGETS;
  if (file) appendFileSync(file, `${JSON.stringify({ what, measured, max, unit } satisfies Measurement)}\n`);
}

/** Records how long `work` takes from now on. */
export async function timed<T>(what: string, maxMs: number, work: Promise<T>): Promise<T> {
  const beganMs = performance.now();
  const result = await work;
  budget(what, performance.now() - beganMs, maxMs);
  return result;
}
