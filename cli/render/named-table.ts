// Listings of accounts and groups, with their display names.
import { type Column, table } from './table.ts';

interface NamedRow {
  readonly display_name?: string | undefined;
}

/** Gives every row a `display_name`, null if it has none, for --json. */
export function withDisplayNames<R extends NamedRow>(rows: readonly R[]) {
  return rows.map((row) => ({ ...row, display_name: row.display_name ?? null }));
}

/**
 * Formats a table with a column of display names, if any row has one. The column goes last, because scripts count
 * columns.
 */
export function namedTable(columns: readonly Column[], cells: readonly string[][], rows: readonly NamedRow[]): string {
  if (rows.every(({ display_name }) => display_name === undefined)) return table(columns, cells);
  return table(
    [...columns, 'name'],
    cells.map((row, at) => [...row, rows[at]!.display_name ?? '-']),
  );
}
