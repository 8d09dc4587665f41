// Counts the work of the simulated computers and their tracker. The schedule is fixed, so the counts depend only on the code.
import { mock } from 'node:test';
import Database, { type RunResult, type Statement } from 'better-sqlite3';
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
    mock.reset();
  }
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
    wrap(statements, method, (call, { database, source }) => {
      const result = call();
      count(database, source, method === 'run' ? (result as RunResult).changes : 0);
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

/** Replaces a method until `mock.reset`. */
function wrap<T>(
  target: T,
  name: keyof T & string,
  around: (call: () => unknown, self: T, args: unknown[]) => unknown,
): void {
  const methods = target as Record<string, (...args: unknown[]) => unknown>;
  const original = methods[name]!;
  mock.method(methods, name, function (this: T, ...args: unknown[]) {
    return around(() => original.apply(this, args), this, args);
  });
}
