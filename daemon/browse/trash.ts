// The trash view: the group's deleted files. The files of a deleted directory are merged into one row.
import type { TrashRow } from '../../codec/browse-api.ts';
import type { DeletedFile } from '../../codec/browse-rpc.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import { fileNameOfPath } from '../../codec/group-path.ts';
import { forEachConcurrently } from '../system/concurrently.ts';
import type { CallSettings, TrackerClient } from '../trackers/client.ts';

/** Deletions in one directory that are further apart are separate rows, so a restore does not bring back what went long before. */
const BURST_GAP_MS = 60_000;
/** The trackers commit concurrent commands together. */
const RESTORES_AT_ONCE = 32;

/** Newest first. */
export function groupDeletions(files: readonly DeletedFile[]): TrashRow[] {
  const rows: TrashRow[] = [];
  for (const [path, members] of Map.groupBy(files, ({ top }) => top)) {
    let row: TrashRow | undefined;
    for (const file of members.sort((a, b) => a.at - b.at)) {
      const { at, user_id } = file;
      const isOtherUser = user_id !== null && row?.user_id !== null && user_id !== row?.user_id;
      if (!row || isOtherUser || at - row.at > BURST_GAP_MS) {
        row = { path, since: at, at, is_directory: false, files: 0, size: 0, user_id };
        rows.push(row);
      }
      Object.assign(row, { at, files: row.files + 1, size: row.size + file.size, user_id: user_id ?? row.user_id });
      row.is_directory ||= file.path !== path;
    }
  }
  return rows.sort((a, b) => b.at - a.at || (a.path < b.path ? -1 : 1));
}

export async function listDeleted(
  client: TrackerClient,
  params: { readonly group_id: string; readonly path: string },
  wait: CallSettings,
): Promise<DeletedFile[]> {
  const files: DeletedFile[] = [];
  let from: string | null = null;
  do {
    const page: { files: DeletedFile[]; resume: string | null } = await client.read(
      'list_deleted',
      { ...params, from },
      wait,
    );
    files.push(...page.files);
    from = page.resume;
  } while (from !== null);
  return files;
}

/** @returns how many files came back. @throws MtError with the code of the first refusal, after the other files were restored. */
export async function restoreDeleted(
  client: TrackerClient,
  group_id: string,
  { path, since, at }: Pick<TrashRow, 'path' | 'since' | 'at'>,
  wait: CallSettings,
): Promise<number> {
  const files = (await listDeleted(client, { group_id, path }, wait)).filter(
    (file) => file.at >= since && file.at <= at,
  );
  if (files.length === 0)
    throw new MtError('NO_SUCH_FILE', `${path} is no longer in the trash`, 'Somebody may have restored it.');
  const refusals: MtError[] = [];
  await forEachConcurrently(files, RESTORES_AT_ONCE, async (file) => {
    try {
      await client.command(
        'restore_file',
        { group_id, file_name: fileNameOfPath(file.path), version: file.version },
        wait,
      );
    } catch (error) {
      if (!isMtError(error, 'FORBIDDEN', 'LOCKED', 'NO_SUCH_FILE', 'FILE_EXISTS', 'NO_SEEDERS')) throw error;
      refusals.push(error);
    }
  });
  const [first] = refusals;
  if (!first) return files.length;
  const count = files.length === 1 ? '' : `${refusals.length} of ${files.length} files could not be restored. `;
  throw new MtError(first.code, count + first.message, first.suggestion);
}
