// What a running process costs, as Linux counts it.
import { readFileSync } from 'node:fs';

const MIB = 1024 * 1024;
/** Linux counts a process's time in hundredths of a second. */
const MS_PER_TICK = 10;

/** In MiB: what the process takes now, and the most that it ever took. */
export function memoryOf(pid: number): { now: number; most: number } {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const read = (name: string) => (Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(status)![1]) * 1024) / MIB;
  return { now: read('VmRSS'), most: read('VmHWM') };
}

/** What the process has used of all processors so far. */
export function processorMsOf(pid: number): number {
  // The name of the program, in brackets, may have blanks.
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
  return (Number(fields[11]) + Number(fields[12])) * MS_PER_TICK;
}
