// What a running process costs, as Linux counts it.
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { orNull } from '../../codec/or-null.ts';
import { childrenOf } from '../harness/mounts.ts';

const MIB = 1024 * 1024;
/** Linux counts a process's time in hundredths of a second. */
const MS_PER_TICK = 10;
/** IPv4 and TCP with timestamps. */
const HEADER_BYTES = 52;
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

/** What the open TCP connections of these processes have sent or received, with headers. */
export function trafficBytes(pids: readonly number[], direction: 'sent' | 'received'): number {
  const segments = direction === 'sent' ? 'segs_out' : 'segs_in';
  const sockets = execFileSync('ss', ['-tinpHO'], { encoding: 'utf8' }).split('\n');
  const field = (line: string, name: string) => Number(new RegExp(`\\b${name}:(\\d+)`).exec(line)?.[1] ?? 0);
  return sockets
    .filter((line) => pids.some((pid) => line.includes(`pid=${pid},`)))
    .reduce((sum, line) => sum + field(line, `bytes_${direction}`) + HEADER_BYTES * field(line, segments), 0);
}

/**
 * Returns the exact CPU time of a process's current threads, and how often they have woken up. A thread wakes once for
 * each time that it has given up the processor by itself.
 */
export function threadCostsOf(pid: number): { cpuMs: number; wakeUps: number } {
  const costs = { cpuMs: 0, wakeUps: 0 };
  for (const thread of globSync(`/proc/${pid}/task/*`)) {
    // The first field of schedstat is in nanoseconds.
    costs.cpuMs += Number.parseInt(readFileSync(`${thread}/schedstat`, 'utf8'), 10) / 1e6;
    costs.wakeUps += Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(readFileSync(`${thread}/status`, 'utf8'))![1]);
  }
  return costs;
}

function statMsOf(pid: number, times: readonly (keyof typeof STAT_FIELDS)[]): number {
  // The name of the program, in brackets, may have blanks.
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
  return times.reduce((ticks, time) => ticks + Number(fields[STAT_FIELDS[time]]), 0) * MS_PER_TICK;
}
