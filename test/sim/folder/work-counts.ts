// Counts the work of the simulated computers and their tracker. The schedule is fixed, so the counts depend only on the
// code.
import { mock } from 'node:test';
import Database, { type RunResult, type Statement } from 'better-sqlite3';
import { InUse } from '../../../daemon/folder/engine/workspace/in-use.ts';
import type { Sim } from './sim.ts';

export interface Counts {
  /** On the folders' databases. */
  statements: number;
  rows: number;
  /** Of files, directories, markers and the folders' transactions. A real disk may do many with one `syncfs`. */
  flushes: number;
  /** For applying log entries and finding a file's holders. */
  trackerStatements: number;
  trackerRows: number;
  logEntries: number;
}

/** Runs a user's action, and counts until the folders are at rest. */
export async function countWork(sim: Sim, action: () => void): Promise<Counts> {
  const counts = { statements: 0, rows: 0, flushes: 0, trackerStatements: 0, trackerRows: 0, logEntries: 0 };
  const firstIndex = sim.trackers.world.index;
  Object.assign(sim.prng, { chance: () => false, pick: <T>(items: readonly T[]) => items[0] });
  countSql(sim, counts);
  countFlushes(sim, counts);
  try {
    action();
    await sim.drain();
    await sim.rest();
    return { ...counts, logEntries: sim.trackers.world.index - firstIndex };
  } finally {
    unwrap();
  }
}

export interface Reads {
  statements: number;
  /** That the folders' statements return, and all rows of each table that one of them scans. */
  rows: number;
  /** Calls of `stat` and `list`. */
  diskReads: number;
  /** That the calls of `list` return, except in the search for sidecars, which stops listing at a fixed size. */
  listedNames: number;
  /** Contents that the folders ask the trackers about. */
  askedContents: number;
}

/** Counts what the folders read during some work. */
export async function countReads(sim: Sim, work: () => Promise<unknown>): Promise<Reads> {
  const reads = { statements: 0, rows: 0, diskReads: 0, listedNames: 0, askedContents: 0 };
  Object.assign(sim.prng, { chance: () => false, pick: <T>(items: readonly T[]) => items[0] });
  const statements: Statement = Object.getPrototypeOf(sim.computers[0]!.database.prepare('SELECT 1'));
  let isExplaining = false;
  for (const method of ['run', 'get', 'all'] as const) {
    wrap(statements, method, (call, { database, source }, args) => {
      const result = call();
      if (isExplaining || !sim.computers.some((computer) => computer.database === database)) return result;
      isExplaining = true;
      reads.statements++;
      reads.rows += (method === 'all' ? (result as unknown[]).length : 1) + scannedRows(database, source, args);
      isExplaining = false;
      return result;
    });
  }
  for (const method of ['obstacleToArrival', 'obstacleToPublishing', 'obstacleToReplacing'] as const) {
    wrap(InUse.prototype, method, (call) => {
      const { listedNames } = reads;
      const result = call();
      reads.listedNames = listedNames;
      return result;
    });
  }
  for (const { running } of sim.computers.filter((computer) => computer.running)) {
    for (const method of ['stat', 'list'] as const) {
      wrap(running!.disk, method, (call) => {
        reads.diskReads++;
        const result = call();
        if (method === 'list') reads.listedNames += (result as string[]).length;
        return result;
      });
    }
    wrap(running!.trackers, 'checkContents', (call, _, [hashes]) => {
      reads.askedContents += (hashes as unknown[]).length;
      return call();
    });
  }
  try {
    await work();
    return reads;
  } finally {
    unwrap();
  }
}

/** The statements whose plan need not be read again. */
const withoutScan = new Set<string>();

/** A scan of a partial index does not count, since that has only the rows of interest. */
function scannedRows(database: Database.Database, source: string, args: unknown[]): number {
  if (withoutScan.has(source)) return 0;
  const plan = database.prepare(`EXPLAIN QUERY PLAN ${source}`).all(...args) as { detail: string }[];
  if (!plan.some(({ detail }) => detail.startsWith('SCAN'))) withoutScan.add(source);
  const isPartial = database.prepare(`SELECT 1 FROM sqlite_schema WHERE name = ? AND sql LIKE '% WHERE %'`);
  return plan.reduce((rows, { detail }) => {
    const [, table, index] =
      /^SCAN (entries|archive|manifests)\b(?: USING (?:COVERING )?INDEX (\w+))?/.exec(detail) ?? [];
    if (table === undefined || (index !== undefined && isPartial.get(index))) return rows;
    return rows + (database.prepare(`SELECT count(*) FROM ${table}`).pluck().get() as number);
  }, 0);
}

function countSql({ computers, trackers }: Sim, counts: Counts): void {
  // The oracles read the tracker's tables too.
  let isInTracker = false;
  const inTracker = (call: () => unknown): unknown => {
    isInTracker = true;
    const result = call();
    isInTracker = false;
    return result;
  };
  wrap(trackers.world, 'commit', inTracker);
  wrap(trackers, 'holdersOf', inTracker);
  const count = (database: unknown, sql: unknown, rows: number): void => {
    if (computers.some((computer) => computer.database === database)) {
      counts.statements++;
      counts.rows += rows;
      if (sql === 'COMMIT') counts.flushes++;
    } else if (isInTracker) {
      counts.trackerStatements++;
      counts.trackerRows += rows;
    }
  };
  wrap(Database.prototype, 'exec', (call, database, [sql]) => {
    count(database, sql, 0);
    return call();
  });
  const statements: Statement = Object.getPrototypeOf(computers[0]!.database.prepare('SELECT 1'));
  for (const method of ['run', 'get', 'all', 'iterate'] as const) {
    wrap(statements, method, (call, { database, source, readonly }) => {
      const result = call();
      const returnedCount = method === 'all' && !readonly ? (result as unknown[]).length : 0;
      count(database, source, method === 'run' ? (result as RunResult).changes : returnedCount);
      return result;
    });
  }
}

function countFlushes({ computers }: Sim, counts: Counts): void {
  for (const disk of computers.flatMap(({ running }) => running?.disk ?? [])) {
    wrap(disk, 'flush', (call, _, lists) => {
      for (const paths of lists.slice(0, 2)) counts.flushes += [...(paths as Iterable<string>)].length;
      return call();
    });
    wrap(disk, 'overwrite', (call) => {
      counts.flushes++;
      return call();
    });
  }
}

const restorers: (() => void)[] = [];

/** Restores the wrapped methods, and those that the counted work has mocked. */
function unwrap(): void {
  mock.reset();
  for (const restore of restorers.splice(0).reverse()) restore();
}

/** Replaces a method until `unwrap`. `mock.method` would keep a stack trace of every call. */
function wrap<T>(
  target: T,
  name: keyof T & string,
  around: (call: () => unknown, self: T, args: unknown[]) => unknown,
): void {
  const methods = target as Record<string, (...args: unknown[]) => unknown>;
  const original = methods[name]!;
  restorers.push(() => {
    methods[name] = original;
  });
  methods[name] = function (this: T, ...args: unknown[]) {
    return around(() => original.apply(this, args), this, args);
  };
}
