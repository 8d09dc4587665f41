// The table of a group's locks.
import type { LockRow } from '../../codec/tracker/lock-api.ts';
import { table } from './table.ts';
import { formatTime } from './units.ts';

export function lockTable(locks: readonly LockRow[]): string {
  return table(
    ['locked file', 'by', { left: 'until', whole: true }],
    locks.map(({ path, user_id, expires_at, automatic }) => [
      path,
      user_id,
      automatic ? 'closed' : formatTime(expires_at),
    ]),
  );
}
