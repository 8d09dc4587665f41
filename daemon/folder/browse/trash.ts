// The trash view: what was deleted in a group. The entries of a deleted directory are merged into one row.

import { prefixReason } from '../../../codec/causes/causes.ts';
import type { TrashRow } from '../../../codec/control/browse-api.ts';
import { MtError } from '../../../codec/errors.ts';
import { type Deleted, listDeleted, type RestoreTrackers, restore } from '../rewind/restore.ts';

/**
 * The longest gap between deletions in one directory that share a row, so that a restore does not bring back files
 * deleted long before.
 */
const BURST_GAP_MS = 60_000;

/** Lists a group's newest trash rows, and how far back the server's store reaches. @throws MtError */
export async function listTrash(
  trackers: Pick<RestoreTrackers, 'deleted'>,
  limit: number,
): Promise<{ rows: TrashRow[]; total: number; stored_since?: number }> {
  const first = await trackers.deleted('', null);
  const deleted: RestoreTrackers['deleted'] = async (path, from) =>
    from === null ? first : trackers.deleted(path, from);
  const rows = groupDeletions(await listDeleted({ deleted }, ''));
  const { stored_since } = first;
  return { rows: rows.slice(0, limit), total: rows.length, ...(stored_since && { stored_since }) };
}

/** Lists the children of a trash row's directory as rows of their own, directories first. @throws MtError */
export async function listTrashDirectory(
  trackers: Pick<RestoreTrackers, 'deleted'>,
  { path, since, at }: Pick<TrashRow, 'path' | 'since' | 'at'>,
  limit: number,
): Promise<{ rows: TrashRow[]; total: number }> {
  const prefix = `${path}/`;
  const below = (await listDeleted(trackers, path))
    .filter((entry) => entry.path.startsWith(prefix) && entry.at >= since && entry.at <= at)
    .map((entry) => ({ ...entry, top: prefix + entry.path.slice(prefix.length).split('/')[0] }));
  const { compare } = new Intl.Collator('en', { numeric: true });
  const rows = groupDeletions(below).sort(
    (a, b) => Number(b.is_directory) - Number(a.is_directory) || compare(a.path, b.path),
  );
  return { rows: rows.slice(0, limit), total: rows.length };
}

/** Merges deletions into trash rows, newest first. */
export function groupDeletions(deleted: readonly Deleted[]): TrashRow[] {
  const rows: TrashRow[] = [];
  for (const [path, members] of Map.groupBy(deleted, ({ top }) => top)) {
    let row: TrashRow | undefined;
    for (const entry of members.sort((a, b) => a.at - b.at)) {
      const { at, user_id, kind } = entry;
      const isOtherUser = user_id !== null && row?.user_id !== null && user_id !== row?.user_id;
      if (!row || isOtherUser || at - row.at > BURST_GAP_MS) {
        row = { path, since: at, at, is_directory: false, files: 0, size: 0, user_id };
        rows.push(row);
      }
      Object.assign(row, { at, user_id: user_id ?? row.user_id });
      row.files += Number(kind !== 'directory');
      row.size += kind === 'file' ? entry.size : 0;
      row.is_directory ||= kind === 'directory' || entry.path !== path;
    }
  }
  return rows.sort((a, b) => b.at - a.at || (a.path < b.path ? -1 : 1));
}

/**
 * Restores the entries of one trash row.
 * @returns how many files and symlinks came back.
 * @throws MtError with the code of the first refusal, after the others were restored.
 */
export async function restoreTrashRow(
  trackers: RestoreTrackers,
  { path, since, at }: Pick<TrashRow, 'path' | 'since' | 'at'>,
  deletedBy?: string,
): Promise<number> {
  const deleted = (await listDeleted(trackers, path)).filter(
    (entry) => entry.at >= since && entry.at <= at && (deletedBy === undefined || entry.user_id === deletedBy),
  );
  if (deleted.length === 0)
    throw new MtError('NO_SUCH_FILE', `${path || 'It'} is no longer in the trash`, 'Somebody may have restored it.');
  const { restored, refusals } = await restore(trackers, deleted);
  const [first] = refusals;
  if (!first) return restored.filter(({ kind }) => kind !== 'directory').length;
  const count = deleted.length === 1 ? '' : `${refusals.length} of ${deleted.length} files could not be restored. `;
  throw new MtError(first.code, prefixReason(count, first.reason), first.advice);
}
