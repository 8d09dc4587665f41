// What a running process costs, as Linux counts it.
import { readFileSync } from 'node:fs';
import { orNull } from '../../codec/or-null.ts';
import { childrenOf } from '../harness/mounts.ts';

const MIB = 1024 * 1024;
/** Linux counts a process's time in hundredths of a second. */
const MS_PER_TICK = 10;
/** The positions in proc_pid_stat(5), counted from the field after the name. */
const STAT_FIELDS = { utime: 11, stime: 12, cutime: 13, cstime: 14 };
/**
 * The rest within which our processes return their memory after work (idle-memory.ts): three checks, as the archive's
 * collection may keep the second from finding them idle. That garbage collection would count for the next measurement.
 */
export const IDLE_COLLECTION_MS = 31_000;

/** In MiB: what the process takes now, and the most that it ever took. */
export function memoryOf(pid: number): { now: number; most: number } {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const read = (name: string) => (Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(status)![1]) * 1024) / MIB;
  return { now: read('VmRSS'), most: read('VmHWM') };
}

/**
 * Returns the MiB that the process has caused to be written to disks, in whole pages. Unlike `wchar`, that includes
 * neither sockets nor pipes. A file system in memory counts nothing.
 */
export function diskWritesMiB(pid: number): number {
  const io = readFileSync(`/proc/${pid}/io`, 'utf8');
  const read = (name: string): number => Number(new RegExp(`^${name}: (\\d+)`, 'm').exec(io)![1]);
  return (read('write_bytes') - read('cancelled_write_bytes')) / MIB;
}

/** What the process has used of all processors so far. */
export function processorMsOf(pid: number): number {
  return statMsOf(pid, ['utime', 'stime']);
}

/** What the children that have ended have used. */
export function processorMsOfEndedChildren(pid: number): number {
  return statMsOf(pid, ['cutime', 'cstime']);
}

/** What the process has used with all of its descendants, also those that have ended. */
export function processorMsOfTree(pid: number): number {
  const children = childrenOf(pid).filter(Boolean);
  const ownMs = statMsOf(pid, ['utime', 'stime', 'cutime', 'cstime']);
  return children.reduce((sum, child) => sum + (orNull(() => processorMsOfTree(child)) ?? 0), ownMs);
}

function statMsOf(pid: number, times: readonly (keyof typeof STAT_FIELDS)[]): number {
  // The name of the program, in brackets, may have blanks.
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
  return times.reduce((ticks, time) => ticks + Number(fields[STAT_FIELDS[time]]), 0) * MS_PER_TICK;
}
