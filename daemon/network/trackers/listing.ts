// Requests and decodes paged tracker listings. Long ones come in columns.
import { setImmediate as nextTurn } from 'node:timers/promises';
import type * as v from 'valibot';
import type { TrackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import { type Columns, type Row, toColumns, toRows } from '../../../codec/wire/columns.ts';
import type { Params } from '../../../codec/wire/rpc.ts';

/** A read's parameters, without those that the client adds. */
export type ReadParams<M extends keyof TrackerApi> = Omit<
  Params<TrackerApi, M>,
  'session' | 'after' | 'limit' | 'columns'
>;

/** The type of the rows in a listing's result. They are its first list, and any further list is optional. */
export type RowsOf<R> = { [K in keyof R]-?: R[K] extends readonly unknown[] ? R[K] : never }[keyof R];

/** Waits two event loop iterations, by which time a request queued in the current iteration has been written. */
export async function untilSent(): Promise<void> {
  await nextTurn();
  await nextTurn();
}

/** The common fields of a listing's page. */
export interface Page {
  readonly next: string | null;
  readonly columns?: Columns<object> | undefined;
}

/** Returns a listing page's rows, whether it was sent as rows or as columns. */
export function rowsIn<P extends object>(page: P): RowsOf<P> {
  const { next, columns, ...listed } = page as Page;
  return (columns ? toRows(columns) : Object.values(listed).find(Array.isArray)) as RowsOf<P>;
}

/** Returns a page's rows as columns, without an object for each row. @param entries those of the rows' schema */
export function columnsIn<const E extends v.ObjectEntries>(entries: E, page: Page): Columns<Row<E>> {
  return (page.columns as Columns<Row<E>> | undefined) ?? toColumns(entries, rowsIn(page) as readonly Row<E>[]);
}
