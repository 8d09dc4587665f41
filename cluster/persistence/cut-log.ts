// Truncates a log before an entry that no tracker can apply, for `recover --before`. Nothing else ever drops a
// committed entry.
import type { Membership } from '../raft/types.ts';
import type { EventLog } from './event-log.ts';
import { pointerSnapshotAt } from './raft-snapshot-forms.ts';
import type { RaftSnapshotTable } from './raft-snapshot-table.ts';
import type { RecordTable } from './record-table.ts';

/** The point at which `recover --before` truncates the log. */
export interface Cut {
  /** The first entry to drop. The previous entry must be in the log or its history, or have a stored Raft snapshot. */
  readonly before: number;
  /** In force before that entry. */
  readonly membership: Membership;
}

/**
 * Truncates the log, in the caller's transaction. A state file beyond the cut no longer fits, so the next start
 * rebuilds it.
 */
export function cutLog(
  records: RecordTable,
  snapshots: RaftSnapshotTable,
  log: EventLog,
  { before, membership }: Cut,
): void {
  const index = before - 1;
  if (snapshots.newest().meta.index > index) {
    const [row] = log.rows(index, before);
    const stored = snapshots.all().find(({ meta }) => meta.index === index);
    const snapshot = stored ?? pointerSnapshotAt({ meta: { index, term: row!.term, membership }, chain: row!.chain });
    snapshots.complete(snapshot);
    if (log.firstIndex() > before) records.write('log_start', { purged_index: index, purged_term: snapshot.meta.term });
    log.reload();
  }
  log.truncateFrom(before);
}
