// Decides whether a changed file is still being written, so that a pause of its writer does not publish a part of it.
// An emptied file and rsync's temporary file wait for as long as a writer is seen. Other files wait until overdue.

import { leafName } from '../../../../codec/group-path.ts';
import type { Row } from '../../core/entries.ts';
import type { Stat } from '../../ports/disk.ts';
import type { Workspace } from '../workspace/workspace.ts';

/**
 * rsync writes to `.NAME.XXXXXX`, with six random letters and digits. A word, as in `.env.sample`, is no such ending.
 */
const RSYNC_NAME = /^\..+\.(?![a-z]{6})[A-Za-z0-9]{6}$/s;

/**
 * Reports whether a file must wait for its writer.
 * @param isOverdue it has waited as long as a log may.
 * @throws NodeJS.ErrnoException
 */
export function isUnfinished(
  workspace: Pick<Workspace, 'disk' | 'inUse' | 'record'>,
  row: Row,
  diskPath: string,
  { size }: Stat,
  isOverdue: boolean,
): boolean {
  const { disk, inUse, record } = workspace;
  if (!record.isActive || record.mode === 'receive' || inUse.isAwaited(row.path)) return false;
  if (size === 0 && inUse.isBeingDownloaded(diskPath)) return true;
  const isEmptied = size === 0 && row.base?.local.kind === 'file' && row.base.local.size > 0;
  const isTemporary = !row.base && RSYNC_NAME.test(leafName(diskPath));
  if (isOverdue && !isEmptied && !isTemporary) return false;
  const writer = disk.hasWriter(diskPath, true) ?? (isTemporary && 'hidden');
  // A hidden writer is never seen to close the file.
  const hasWriter = writer === 'hidden' ? !isOverdue : writer;
  return hasWriter && !inUse.staysOpenBetweenSaves(diskPath, size);
}
