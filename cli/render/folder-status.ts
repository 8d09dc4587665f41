// Describes a folder's status, for `mt sync`, `mt status`, `mt doctor` and the page.
import type { FolderRow } from '../../codec/control/folder-api.ts';
import { transferPhrases } from './backlog.ts';
import { plural } from './numbers.ts';
import { withSlashes } from './paths.ts';

const STATUS_NAMES: Readonly<Record<FolderRow['status'], string>> = {
  up_to_date: 'up to date',
  syncing: 'syncing',
  offline: 'offline',
  paused: 'paused',
  held: 'held',
  attention: 'needs attention',
};

/** Returns a folder's status in a word or two. One that has published everything may still have to send it. */
export function statusName({ status, sending }: FolderRow): string {
  return status === 'up_to_date' && sending ? 'sending' : STATUS_NAMES[status];
}

/** Returns a summary such as `syncing, 12 pending, 1 conflict copy`. */
export function statusSummary(folder: FolderRow): string {
  const { status, pending, receiving, conflicts, troubles } = folder;
  const parts = transferPhrases(folder);
  if (status !== 'up_to_date' || parts.length === 0) parts.unshift(STATUS_NAMES[status]);
  if (pending > (receiving?.files ?? 0)) parts.push(`${pending} pending`);
  if (troubles.length > 0) parts.push(plural(troubles.length, 'problem'));
  if (conflicts > 0) parts.push(plural(conflicts, 'conflict copy', 'conflict copies'));
  return parts.join(', ');
}

export function folderProblemText({ file, message }: FolderRow['troubles'][number]): string {
  return file === null ? withSlashes(message) : `${file}: ${withSlashes(message)}`;
}

/** Returns the command that lists everything about a folder. */
export function detailsCommand({ mode, group_id }: FolderRow): string {
  return mode === 'send' ? 'mt watch' : `mt sync ${group_id}`;
}

/** Why another computer is behind, by the status that it has reported. */
export const DEVICE_REASONS: Readonly<Record<string, string>> = {
  paused: 'paused',
  held: 'held by the guard',
  missing: 'folder missing',
  attention: 'needs attention',
};
