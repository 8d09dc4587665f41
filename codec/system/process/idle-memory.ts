// Returns memory to the system once work has ended. V8, SQLite and malloc each keep what they have needed once, and an
// idle process never comes under the pressure that makes them let go.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { orNull } from '../../or-null.ts';
import { limitFreeHeap, trimHeap } from './malloc.ts';

const CHECK_MS = 10_000;
/**
 * The share of one core up to which the process counts as idle. A collection pauses it for up to a few tenths of a
 * second, which must delay no transfer.
 */
const IDLE_SHARE_MAX = 0.02;
/**
 * The growth since the last collection that always justifies another, including reading and compiling again what it
 * drops.
 */
const LARGE_GROWTH_BYTES = 12 * 2 ** 20;
/**
 * The growth that justifies a collection once the process has used WORK_PER_COLLECTION times the last collection's CPU
 * time.
 */
const SMALL_GROWTH_BYTES = 2 * 2 ** 20;
const WORK_PER_COLLECTION = 10;

interface Database {
  readonly open: boolean;
  pragma(text: string): unknown;
}
type Collect = (options: { type: 'major'; flavor: 'last-resort' }) => void;
type DropCaches = () => void;

/** A sample of this process's CPU time and resident memory. */
export interface Usage {
  /** Since the process started. */
  readonly cpuMs: number;
  readonly residentBytes: number;
}

/** Null in a process that returns no memory, such as a simulator with thousands of databases. */
let databases: Map<Database, DropCaches | undefined> | null = null;
let collect: Collect | undefined;

/** Starts the periodic check that releases memory. Call it before any database is opened. */
export function returnMemoryWhenIdle(dropCaches?: DropCaches): void {
  databases = new Map();
  limitFreeHeap();
  const check = idleCheck(readUsage, () => {
    dropCaches?.();
    returnMemory();
  });
  setInterval(check, CHECK_MS).unref();
}

/**
 * Registers a database whose page cache is emptied when the process is idle.
 * @param dropRows clears the rows that were decoded from it.
 */
export function shrinkWhenIdle(database: Database, dropRows?: DropCaches): void {
  for (const other of databases?.keys() ?? []) if (!other.open) databases!.delete(other);
  databases?.set(database, dropRows);
}

/** Returns the periodic check, which calls `release` when the process is idle and has grown enough. */
export function idleCheck(read: () => Usage, release: () => void): () => void {
  let before = read();
  let restingBytes = 0;
  let affordableAtCpuMs = 0;
  return () => {
    const now = read();
    const isIdle = now.cpuMs - before.cpuMs <= IDLE_SHARE_MAX * CHECK_MS;
    before = now;
    // The system may have dropped pages of the executable, which would hide later growth.
    restingBytes = Math.min(restingBytes, now.residentBytes);
    const growthBytesMin = now.cpuMs < affordableAtCpuMs ? LARGE_GROWTH_BYTES : SMALL_GROWTH_BYTES;
    if (!isIdle || now.residentBytes < restingBytes + growthBytesMin) return;
    release();
    before = read();
    restingBytes = before.residentBytes;
    affordableAtCpuMs = before.cpuMs + WORK_PER_COLLECTION * (before.cpuMs - now.cpuMs);
  };
}

function readUsage(): Usage {
  const { user, system } = process.cpuUsage();
  return { cpuMs: (user + system) / 1_000, residentBytes: orNull(process.memoryUsage.rss) ?? 0 };
}

function returnMemory(): void {
  for (const [database, dropRows] of databases!) {
    dropRows?.();
    // This throws if the database is closed, or busy with an iterator.
    orNull(() => database.pragma('shrink_memory'));
  }
  if (!collect) setFlagsFromString('--expose-gc');
  collect ??= runInNewContext('gc') as Collect;
  collect({ type: 'major', flavor: 'last-resort' });
  trimHeap();
}
