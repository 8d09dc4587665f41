// Returns memory to the system once work has ended. V8, SQLite and malloc each keep what they have needed once, and an idle process never
// comes under the pressure that makes them let go.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { orNull } from '../../or-null.ts';
import { loadLibc } from './libc.ts';

const CHECK_MS = 10_000;
/** Of one core. A collection pauses the process for up to a few tenths of a second, which must delay no transfer. */
const IDLE_SHARE_MAX = 0.02;
/** Since the last time. Less is not worth the collection, nor reading and compiling again what it drops. */
const GROWTH_BYTES_MIN = 12 * 2 ** 20;

interface Database {
  readonly open: boolean;
  pragma(text: string): unknown;
}
type Collect = (options: { type: 'major'; flavor: 'last-resort' }) => void;

/** Null in a process that returns no memory, such as a simulator with thousands of databases. */
let databases: Set<Database> | null = null;
let collect: Collect | undefined;

/** Call it before any database is opened. */
export function returnMemoryWhenIdle(): void {
  databases = new Set();
  let before = process.cpuUsage();
  let restingBytes = 0;
  const check = (): void => {
    const { user, system } = process.cpuUsage(before);
    before = process.cpuUsage();
    if ((user + system) / 1_000 > IDLE_SHARE_MAX * CHECK_MS) return;
    if ((orNull(process.memoryUsage.rss) ?? 0) < restingBytes + GROWTH_BYTES_MIN) return;
    returnMemory();
    restingBytes = orNull(process.memoryUsage.rss) ?? 0;
  };
  setInterval(check, CHECK_MS).unref();
}

/** Its page cache is emptied too. */
export function shrinkWhenIdle(database: Database): void {
  for (const other of databases ?? []) if (!other.open) databases!.delete(other);
  databases?.add(database);
}

function returnMemory(): void {
  // One that is closed, or busy with an iterator, refuses.
  for (const database of databases!) orNull(() => database.pragma('shrink_memory'));
  if (!collect) setFlagsFromString('--expose-gc');
  collect ??= runInNewContext('gc') as Collect;
  collect({ type: 'major', flavor: 'last-resort' });
  // Only glibc has it.
  orNull(() => loadLibc()?.func('malloc_trim', 'int', ['long'])(0));
}
