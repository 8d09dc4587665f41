// A row of list_folders, for tests that play the daemon.
import type { FolderRow } from '../../codec/control/folder-api.ts';

export function folderRow(differences: Partial<FolderRow> = {}): FolderRow {
  const counts = { missing: 0, pending: 0, conflicts: 0, ignored: 0 };
  const status = { status: 'up_to_date', state: 'complete' } as const;
  return {
    group_id: 'lab',
    path: '/tmp/Team',
    mode: 'two-way',
    ...status,
    ...counts,
    guard: true,
    held: null,
    troubles: [],
    notes: [],
    ...differences,
  };
}
