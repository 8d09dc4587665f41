// The CSV form of each report, for `mt … --csv` and for the page's downloads.
import type { AuditEvent } from '../../codec/control/audit-api.ts';
import { pathOfFileName } from '../../codec/group-path.ts';
import type { Access, GroupChanges, GroupUsage } from '../../codec/tracker/operator-reports.ts';
import { describeAudit } from './audit.ts';
import { type Burst, burstsOf, describeBurst, type HistoryRow } from './bursts.ts';
import { csvHeader, csvRows, csvTable } from './csv.ts';
import { withRemovedMark } from './people.ts';
import { USAGE_PARTS } from './usage.ts';

export const ACCESS_MARKS = ['operator', 'guest', 'suspended', 'lapsed'] as const;

export function accessMarksOf(access: Access): Record<(typeof ACCESS_MARKS)[number], boolean> {
  const { operator, guest, suspended_at, lapsed } = access;
  return { operator, guest: guest === true, suspended: suspended_at !== null, lapsed: lapsed === true };
}

export function accessCsv(access: readonly Access[]): string {
  const rows = access.map((row) => ({ ...row, ...accessMarksOf(row), via: row.via?.join(' ') ?? null }));
  const names = ['user_id', 'display_name', 'group_id', 'group_name'] as const;
  return csvTable([...names, 'role', ...ACCESS_MARKS, 'links', 'app_passwords', 'via'], rows);
}

export function usageCsv(groups: readonly GroupUsage[]): string {
  return csvTable(['group_id', 'display_name', 'stored', ...USAGE_PARTS, 'total_size', 'store_size'], groups);
}

/** @param others the groups whose events the reader may not see. Each becomes one row of the type `counted`. */
export function historyCsv(
  events: readonly (HistoryRow & { readonly group_id: string })[],
  others: readonly GroupChanges[] = [],
): string {
  const rows = events.map((event) => ({
    ...event,
    type: event.renamed_from ? 'renamed' : event.type,
    path: event.file_name === null ? null : pathOfFileName(event.file_name),
    time_utc: new Date(event.at),
    description: historySentence(burstsOf([event])[0]!),
  }));
  const counts = others.map((changes) => ({
    group_id: changes.group_id,
    type: 'counted',
    time_utc: new Date(changes.last_at),
    description: describeChangeCounts(changes),
  }));
  const columns = ['time_utc', 'group_id', 'user_id', 'type', 'path', 'version', 'description'] as const;
  return csvHeader(columns) + csvRows(columns, rows) + csvRows(columns, counts);
}

export function historySentence(burst: Burst): string {
  return `${withRemovedMark(burst.user_id, burst.user_removed)} ${describeBurst(burst)}`;
}

/** Returns a group's counts in words, such as "12 added, 3 changed, 1 removed". */
export function describeChangeCounts(changes: GroupChanges): string {
  const kinds = (['added', 'changed', 'removed'] as const).filter((kind) => changes[kind] > 0);
  const counts = kinds.map((kind) => `${changes[kind]} ${kind}`).join(', ');
  return changes.is_cut ? `at least ${counts}` : counts;
}

const AUDIT_COLUMNS = [
  'index',
  'at',
  'by',
  'computer',
  'address',
  'type',
  'user_id',
  'group_id',
  'detail',
  'description',
  'time_utc',
] as const;

export const AUDIT_CSV_HEADER: string = csvHeader(AUDIT_COLUMNS);

export function auditCsvLines(events: readonly AuditEvent[]): string {
  const rows = events.map((event) => ({
    ...event,
    at: new Date(event.at).toISOString(),
    // JSON's own escapes keep the exact text, which the protection against formulas might change.
    detail: JSON.stringify(event.detail).replaceAll(';', '\\u003b').replaceAll('|', '\\u007c'),
    description: describeAudit(event),
    time_utc: new Date(event.at),
  }));
  return csvRows(AUDIT_COLUMNS, rows);
}

/** Returns the export's last line, which also shows that the export is complete. */
export function auditCsvEnd(head: string): string {
  return csvRows(AUDIT_COLUMNS, [{ type: 'head', detail: head }]);
}
