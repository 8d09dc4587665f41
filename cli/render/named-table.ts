// Listings of accounts and groups, with their display names.
import { type Column, table } from './table.ts';

interface NamedRow {
  readonly display_name?: string | undefined;
}

/** For --json, where every row has the field. */
export function withDisplayNames<R extends NamedRow>(rows: readonly R[]) {
  return rows.map((row) => ({ ...row, display_name: row.display_name ?? null }));
}

/** The names go last, since scripts count columns, and only if there is one. */
export function namedTable(columns: readonly Column[], cells: readonly string[][], rows: readonly NamedRow[]): string {
  if (rows.every(({ display_name }) => display_name === undefined)) return table(columns, cells);
  return table(
    [...columns, 'name'],
    cells.map((row, at) => [...row, rows[at]!.display_name ?? '-']),
  );
}
