// Describes what folders are sending and receiving, for the terminal, the icon and the page.
import type { Backlog, FolderRow, FolderTransferFields } from '../../codec/control/folder-api.ts';
import { formatSize, plural } from './numbers.ts';

type NameOf = (userId: string) => string;

/** Returns a phrase for each direction with a backlog, such as `sending 8 files (763 MiB), 12 minutes left`. */
export function transferPhrases(
  folder: FolderTransferFields & Partial<Pick<FolderRow, 'status'>>,
  nameOf: NameOf = String,
): string[] {
  const { sending, receiving, waiting_for = [], stalled = [] } = folder;
  const from = waiting_for.length > 0 ? ` from ${computersOf(waiting_for, nameOf)}` : '';
  const phrases: string[] = [];
  if (sending && folder.status === 'paused') phrases.push(`${amountOf(sending)} not sent yet`);
  else if (sending && stalled.includes('sending')) phrases.push(`sending ${amountOf(sending)}, without progress`);
  else if (sending) phrases.push(`sending ${amountOf(sending)}${timeLeftSuffix(sending)}`);
  if (receiving && stalled.includes('receiving')) phrases.push(`waiting for ${amountOf(receiving)}${from}`);
  else if (receiving) phrases.push(`receiving ${amountOf(receiving)}${from}${timeLeftSuffix(receiving)}`);
  return phrases;
}

/** Reports whether files are being transferred, with progress. Incoming files do not make up for a stalled upload. */
export function isInTransit({ status, sending, receiving, stalled = [] }: FolderRow): boolean {
  if (status === 'paused' || status === 'offline' || stalled.includes('sending')) return false;
  return [sending, receiving].filter(Boolean).length > stalled.length;
}

/** Returns a suffix such as `, 12 minutes left`, rounded as befits an estimate; '' without one. */
export function timeLeftSuffix({ seconds_left: seconds }: Backlog): string {
  if (seconds === null) return '';
  if (seconds < 120) return `, ${Math.max(5, Math.round(seconds / 5) * 5)} seconds left`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 120) return `, ${minutes} minutes left`;
  const hours = Math.round(minutes / 60);
  return hours < 48 ? `, ${hours} hours left` : `, ${Math.round(hours / 24)} days left`;
}

export function computersOf(userIds: readonly string[], nameOf: NameOf = String): string {
  const [first, second] = userIds.map((id) => nameOf(id));
  if (second === undefined) return `${first}’s computer`;
  return `the computers of ${first} and ${userIds.length === 2 ? second : `${userIds.length - 1} others`}`;
}

function amountOf({ files, bytes }: Backlog): string {
  return `${plural(files, 'file')} (${formatSize(bytes)})`;
}
