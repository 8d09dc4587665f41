// The text output of `mt sync`, and the folder lines of `mt status`.

import type { ControlResult } from '../../codec/control/control-api.ts';
import type { FolderRow, Selection } from '../../codec/control/folder-api.ts';
import { holdAdvice } from '../../codec/control/hold-text.ts';
import { NO_PATH } from '../../codec/group-path.ts';
import type { CopyCounts } from '../../codec/tracker/browse-rpc.ts';
import { isInTransit, transferPhrases } from './backlog.ts';
import { bucketNotes, copyAdvice, copyWarnings } from './copies.ts';
import { escapeForTerminal } from './escape.ts';
import { DEVICE_REASONS, detailsCommand, folderProblemText, statusName, statusSummary } from './folder-status.ts';
import { lockTable } from './locks.ts';
import { formatSize } from './numbers.ts';
import { keyValueTable, listTable } from './table.ts';
import { formatTime } from './units.ts';

type FolderDetails = ControlResult<'show_folder'>;
type Fact = [name: string, value: string];

/** The most problems shown for each folder in a list of folders. `mt sync <group_id>` shows all. */
const PROBLEMS_LISTED_MAX = 10;
const MODE_NAMES: Readonly<Record<FolderRow['mode'], string>> = { 'two-way': 'sync', send: 'watch', receive: 'keep' };

/** Formats the table of folders that `mt sync` prints, followed by their problems and warnings. */
export function folderList(folders: readonly FolderRow[], copies: readonly (CopyCounts | null)[]): string {
  const listing = listTable(folders, [
    { left: 'group', cell: (folder) => folder.group_id },
    { left: 'state', whole: true, spare: 3, cell: (folder) => folder.state },
    { right: 'missing', spare: 2, cell: (folder) => folder.missing },
    { left: 'folder', cell: (folder) => folder.path },
    { left: 'status', whole: true, cell: statusName },
    { right: 'pending', cell: (folder) => folder.pending },
    { right: 'conflicts', spare: 1, cell: (folder) => folder.conflicts },
  ]);
  const remarks = folders.flatMap((folder, at) =>
    [
      ...transferPhrases(folder),
      ...remarksOn(folder, PROBLEMS_LISTED_MAX),
      ...copyWarnings(copies[at], isInTransit(folder)),
    ].map((remark) => `${folder.group_id}: ${escapeForTerminal(remark)}`),
  );
  return [listing, ...remarks].join('\n');
}

/** Formats one folder's full status for `mt sync`. @param hiddenPath the real directory of a hidden folder. */
export function folderDetails(folder: FolderDetails, copies: CopyCounts | null, hiddenPath?: string): string {
  const { group_id, troubles, notes, conflict_files, ignored_paths, archived, devices } = folder;
  const warnings = copyWarnings(copies, isInTransit(folder));
  const summary = keyValueTable([
    ['folder', folder.path],
    ...when(hiddenPath !== undefined, ['saved in', `${hiddenPath}, which a backup should include`]),
    ['mode', folder.mode === 'two-way' ? 'two-way' : 'receive only (mt keep)'],
    ['status', statusSummary(folder)],
    ['selected', selectionText(folder)],
    ...when(folder.mode === 'two-way', ['guard', folder.guard ? 'on' : 'off']),
    ...when(Boolean(folder.history_since), ['history', `since ${formatTime(folder.history_since ?? 0)}`]),
    ...when(folder.missing > 0, ['missing', `${folder.missing} of the group's files`]),
    ...when(Boolean(folder.undo_since), [
      'undo',
      `back to ${formatTime(folder.undo_since ?? 0)}${folder.undo_limited ? ': the version archive was full' : ''}`,
    ]),
    ...when(folder.archive_size !== undefined, ['versions', archiveText(folder)]),
    ...when(folder.status === 'paused', ['', `To continue: mt sync ${group_id} --resume`]),
    ...troubles.map((problem): Fact => ['problem', folderProblemText(problem)]),
    ...when(folder.held !== null, ['', holdAdvice(group_id)]),
    ...notes.map((note): Fact => ['note', note]),
    ...[...bucketNotes(copies), ...warnings].map((line): Fact => ['copies', line]),
    ...when(warnings.length > 0, ['', copyAdvice(group_id)]),
  ]);

  const tables = [
    listTable(devices, [
      { left: 'member', cell: (row) => row.user_id },
      { left: 'computer', cell: (row) => row.name },
      { left: 'status', whole: true, cell: deviceStatusText },
      { left: 'last seen', whole: true, spare: 1, cell: (row) => (row.online ? 'online' : formatTime(row.last_seen)) },
    ]),
    lockTable(folder.locks ?? []),
    listTable(conflict_files, [
      { left: 'conflict copy', cell: (row) => row.path },
      { left: 'original', cell: (row) => row.original },
    ]),
    listTable(ignored_paths, [
      { left: 'ignored', cell: (row) => row.path },
      { left: 'rule', cell: (row) => row.rule },
    ]),
    listTable(archived, [
      { left: 'archived only here', cell: (row) => row.path },
      { left: 'file', cell: (row) => row.file },
      { left: 'until', whole: true, cell: (row) => formatTime(row.until) },
    ]),
  ];
  return [summary, ...tables.filter((text) => text !== '')].join('\n\n');
}

function deviceStatusText({ is_sending, up_to_date, status }: FolderDetails['devices'][number]): string {
  if (is_sending) return 'sending';
  if (up_to_date) return 'up to date';
  const reason = status && DEVICE_REASONS[status];
  return reason ? `behind: ${reason}` : 'behind';
}

/** Returns the label and value rows that `mt status` prints for the folders. */
export function folderFacts(folders: readonly FolderRow[]): Fact[] {
  return folders.flatMap((folder): Fact[] => [
    [MODE_NAMES[folder.mode], `${folder.group_id} in ${folder.path}: ${statusSummary(folder)}`],
    ...remarksOn(folder, 1).map((remark): Fact => ['', remark]),
    ...when(folder.archive_size !== undefined, ['', archiveText(folder)]),
  ]);
}

function archiveText({ archive_size = 0 }: FolderRow): string {
  return `the version archive takes ${formatSize(archive_size)}`;
}

/** Describes which paths a folder syncs, such as "everything except videos". */
export function selectionText({ only, skip, pinned = [] }: Selection): string {
  const named = only.filter((path) => path !== NO_PATH);
  if (only.length > 0 && named.length + pinned.length === 0) return 'nothing';
  const selected = only.length === 0 ? 'everything' : `only ${named.join(', ')}`;
  const also = pinned.length === 0 ? '' : `; also ${pinned.join(', ')}`;
  return skip.length === 0 ? selected : `${selected} except ${skip.join(', ')}${also}`;
}

function remarksOn(folder: FolderRow, problemsMax: number): string[] {
  const more = folder.troubles.length - problemsMax;
  return [
    ...folder.troubles.slice(0, problemsMax).map(folderProblemText),
    ...(more > 0 ? [`and ${more} more. See all: ${detailsCommand(folder)}`] : []),
    ...(folder.held ? [holdAdvice(folder.group_id)] : []),
    ...folder.notes,
  ];
}

function when(condition: boolean, fact: Fact): Fact[] {
  return condition ? [fact] : [];
}
