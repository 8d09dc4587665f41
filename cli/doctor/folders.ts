// The folder check of `mt doctor`: one finding for each folder, from the status that `mt sync` shows.
import type { FolderRow } from '../../codec/control/folder-api.ts';
import { holdAdvice } from '../../codec/control/hold-text.ts';
import { copiesOf, type DaemonRpc, listFolders } from '../client/folders.ts';
import { copyAdvice, copyWarnings } from '../render/copies.ts';
import { detailsCommand, folderProblemText, statusSummary } from '../render/folder-status.ts';
import { bad, type Finding, good, warn } from './checks.ts';

/** Returns the findings on each folder's sync status and on each group's copies. */
export async function checkFolders(rpc: DaemonRpc): Promise<Finding[]> {
  const folders = await listFolders(rpc);
  const groups = new Map(folders.map((folder) => [folder.group_id, folder]));
  const copies = await Promise.all([...groups.values()].map((folder) => checkCopies(rpc, folder)));
  return [...folders.map((folder) => ({ ...checkFolder(folder), folder_status: folder.status })), ...copies.flat()];
}

/** Warns if some of a group's files have fewer than two copies. */
async function checkCopies(rpc: DaemonRpc, folder: FolderRow): Promise<Finding[]> {
  const { group_id } = folder;
  const warnings = copyWarnings(await copiesOf(rpc, folder));
  if (warnings.length === 0) return [];
  return [warn('copies', 'NEEDS_ATTENTION', `${group_id}: ${warnings.join(' ')}`, copyAdvice(group_id))];
}

function checkFolder(folder: FolderRow): Finding {
  const { group_id, path, status, troubles, notes } = folder;
  const summary = `${group_id} in ${path}: ${statusSummary(folder)}`;
  const detail = troubles[0] ? `${summary}. ${folderProblemText(troubles[0])}` : summary;
  const advise = (advice: string) => [...notes, advice].join(' ');
  switch (status) {
    case 'held':
      return bad('folder', 'NEEDS_ATTENTION', detail, advise(holdAdvice(group_id)));
    case 'attention':
      return bad('folder', 'NEEDS_ATTENTION', detail, advise(`See the details: ${detailsCommand(folder)}`));
    case 'paused':
      return warn('folder', 'NEEDS_ATTENTION', detail, advise(`To continue: mt sync ${group_id} --resume`));
    case 'offline':
      return warn('folder', 'TRACKER_UNREACHABLE', detail, advise('It continues by itself when it is back online.'));
    default:
      // Files that wait for an offline computer: nobody need act here, but the folder is not up to date.
      if (troubles.length > 0) {
        return warn('folder', 'NO_SEEDERS', detail, advise(`See every path: ${detailsCommand(folder)}`));
      }
      return notes.length === 0 ? good('folder', detail) : warn('folder', 'NEEDS_ATTENTION', detail, notes.join(' '));
  }
}
