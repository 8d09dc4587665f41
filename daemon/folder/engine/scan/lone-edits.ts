// Decides which change may skip the rest of its debounce when it is the folder's only one: a finished save of a small synced file.
// A new file always waits, because it may be a temporary one, or its ignore rule may be about to follow.

import { lastName } from '../../../../codec/group-path.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../../codec/limits.ts';
import { orNull } from '../../../../codec/or-null.ts';
import type { Stat } from '../../ports/disk.ts';
import { GITIGNORE } from '../../rules/gitignore.ts';
import type { Workspace } from '../workspace/workspace.ts';

export function isFinishedSave(space: Workspace, path: string, { size }: Stat): boolean {
  const { base, remote } = space.trees.get(path);
  // Only exact events show that nothing else is changing. A change of the rules has a debounce of its own.
  if (space.disk.events !== 'exact' || lastName(path) === GITIGNORE) return false;
  if (base?.local.kind !== 'file' || remote?.kind !== 'file' || space.db.progress.firstScan !== null) return false;
  // An unread revision may have a rule that ignores the file.
  if (space.notifiedRevision > space.db.progress.revision) return false;
  // A watch shares what programs put out, often in steps.
  if (space.record.mode !== 'two-way') return false;
  // A file that has lost half of its bytes is probably being written again.
  if (size > SMALL_FILE_BYTES_MAX || 2 * size <= base.local.size) return false;
  return orNull(() => space.inUse.mayBeUnfinished(space.diskPath(path), size)) === false;
}
