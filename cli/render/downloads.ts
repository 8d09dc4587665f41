// Formats a download as `[D] [group] file  42% 18.1 MB/s 4 peers`, the form that scripts rely on, followed by the
// reason if it stalls. Its sources follow on an indented line.

import type { DownloadRow } from '../../codec/control/control-api.ts';
import { escapeForTerminal } from './escape.ts';
import { pathOf, withSlashes } from './paths.ts';
import { sourceLines } from './sources.ts';
import { truncateText, widthOf, wrap } from './text.ts';
import { formatRate, percentOf, plural } from './units.ts';

const LETTER = { downloading: 'D', complete: 'C', failed: 'E', paused: 'P' } as const;
/** A long group name is cut to this before the file's name is cut at all. */
const GROUP_COLUMNS_MIN = 12;
const GAP = '  ';
const REASON_INDENT = '    ';

/**
 * Formats one download.
 * @param columns the terminal's width: a name that is too long is truncated, and the reason moves to lines of its own.
 * Absent: unbroken lines.
 */
export function downloadLine(row: DownloadRow, columns = Number.POSITIVE_INFINITY): string {
  return [stateLine(row, columns), ...sourceLines(row.sources ?? [], REASON_INDENT, columns)].join('\n');
}

function stateLine(row: DownloadRow, columns: number): string {
  const letter = `[${LETTER[row.state] ?? '?'}]`;
  const state = stateOf(row);
  const file = escapeForTerminal(pathOf(row.file_name));
  const availableColumns = columns - widthOf(`${letter} [] ${state}`);
  const group = truncateText(row.group_id, Math.max(GROUP_COLUMNS_MIN, availableColumns - widthOf(file)), 'middle');
  const name = truncateText(file, availableColumns - widthOf(group), 'middle');
  const line = `${letter} [${group}] ${name}${state}`;
  if (row.reason === null) return line;
  const reason = escapeForTerminal(withSlashes(row.reason));
  if (widthOf(line + GAP + reason) <= columns) return line + GAP + reason;
  return [line, ...wrap(REASON_INDENT + reason, columns)].join('\n');
}

function stateOf(row: DownloadRow): string {
  const percent = `${GAP}${percentOf(row.bytes_done, row.size)}%`;
  if (row.state === 'downloading') {
    const way = row.via === 'relay' ? ' through a relay' : '';
    return `${percent} ${formatRate(row.rate)} ${plural(row.peers, 'peer')}${way}`;
  }
  if (row.state === 'paused') return percent;
  return row.newer_version ? `${GAP}version ${row.newer_version} is there` : '';
}
