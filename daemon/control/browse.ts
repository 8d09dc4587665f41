// Control methods of the page's file manager. daemon/browse/ does the work.
import type { browseApi } from '../../codec/browse-api.ts';
import type { ControlApi } from '../../codec/control-api.ts';
import { MtError } from '../../codec/errors.ts';
import { fileNameOfPath } from '../../codec/group-path.ts';
import type { Handlers } from '../../codec/rpc.ts';
import { addEntry, deleteEntry, makeDirectory, moveEntry, resolveConflict } from '../browse/folder-edits.ts';
import { listEntries } from '../browse/listing.ts';
import { groupDeletions, listDeleted, restoreDeleted } from '../browse/trash.ts';
import type { Folder } from '../folder/folder.ts';
import { forEachConcurrently } from '../system/concurrently.ts';
import { type ControlContext, waitOf } from './context.ts';

/** The trackers commit concurrent commands together. */
const REMOVALS_AT_ONCE = 32;

export function browseHandlers(context: ControlContext): Pick<Handlers<ControlApi>, keyof typeof browseApi> {
  const { client, folders } = context;
  const findFolder = async (groupId: string): Promise<Folder | undefined> =>
    (await folders.active()).find(({ record }) => record.groupId === groupId && record.mode === 'two-way');
  const requireFolder = async (groupId: string): Promise<Folder> => {
    const folder = await findFolder(groupId);
    if (folder) return folder;
    throw new MtError('NO_SUCH_SHARE', `No folder on this computer syncs with ${groupId}`, 'Sync a folder first.');
  };
  return {
    list_entries: ({ group_id, timeout_ms, ...query }, { signal }) =>
      listEntries(context, group_id, query, waitOf({ timeout_ms }, signal)),
    make_directory: async ({ group_id, path }) => {
      await makeDirectory(await requireFolder(group_id), path);
      return {};
    },
    move_entry: async ({ group_id, path, to }) => {
      await moveEntry(await requireFolder(group_id), path, to);
      return {};
    },
    add_entry: async ({ group_id, path, source, existing }) => ({
      path: await addEntry(await requireFolder(group_id), path, source, existing),
    }),
    resolve_conflict: async ({ group_id, path, keep }) => ({
      path: await resolveConflict(await requireFolder(group_id), path, keep),
    }),
    delete_entry: async ({ group_id, path, ...rest }) => {
      const folder = await findFolder(group_id);
      const { kept, others } = folder ? await deleteEntry(folder, path) : { kept: 0, others: [path] };
      await forEachConcurrently(others, REMOVALS_AT_ONCE, async (other) => {
        await client.command('remove_file', { group_id, file_name: fileNameOfPath(other) }, waitOf(rest));
      });
      return { kept };
    },
    list_trash: async ({ group_id, limit, ...rest }, { signal }) => {
      const rows = groupDeletions(await listDeleted(client, { group_id, path: '' }, waitOf(rest, signal)));
      return { rows: rows.slice(0, limit), total: rows.length };
    },
    restore_deleted: async ({ group_id, path, since, at, ...rest }) => ({
      restored: await restoreDeleted(client, group_id, { path, since, at }, waitOf(rest)),
    }),
  };
}
