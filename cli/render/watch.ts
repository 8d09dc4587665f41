// Implements `show_downloads --watch`: a table of downloads that is updated in place. Without a terminal or with
// NO_COLOR, it prints the plain lines again whenever they change.

import { setTimeout as sleep } from 'node:timers/promises';
import type { DownloadRow } from '../../codec/control/control-api.ts';
import { MtError } from '../../codec/errors.ts';
import { supportsAnsi } from './colors.ts';
import { downloadLine } from './downloads.ts';
import { escapeForTerminal } from './escape.ts';
import { LiveLines } from './live.ts';
import { pathOf } from './paths.ts';
import { formatBar } from './progress.ts';
import { terminalWidthOf } from './screen.ts';
import { sourceLines } from './sources.ts';
import { table } from './table.ts';
import { wrap } from './text.ts';
import { formatDuration, formatRate, percentOf, plural, timeLeftMs } from './units.ts';

const REDRAW_MS = 500;
const PLAIN_MS = 1_000;
const BAR_COLUMNS = 16;
const REASON_INDENT = '    ';

/**
 * Polls `read` and shows its result.
 * @throws MtError INTERRUPTED on Ctrl-C, or the error of `read`. It never returns.
 */
export async function watchDownloads(read: () => Promise<readonly DownloadRow[]>, signal: AbortSignal): Promise<void> {
  const screen = process.stdout;
  if (!supportsAnsi(screen)) return watchPlain(read, signal);
  const lines = new LiveLines(screen);
  try {
    for (;;) {
      lines.draw(liveTable(await read(), screen.rows || 24, terminalWidthOf(screen)));
      await pause(REDRAW_MS, signal);
    }
  } finally {
    lines.close({ keep: true });
  }
}

async function watchPlain(read: () => Promise<readonly DownloadRow[]>, signal: AbortSignal): Promise<void> {
  let printed = '';
  for (;;) {
    const text = (await read()).map((row) => downloadLine(row)).join('\n');
    if (text !== printed && text !== '') process.stdout.write(`${text}\n`);
    printed = text;
    await pause(PLAIN_MS, signal);
  }
}

async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await sleep(ms, undefined, { signal }).catch(() => {
    throw new MtError('INTERRUPTED', 'The downloads continue in the background');
  });
}

/**
 * Formats one row per download, with its sources and the reason for a stall below it.
 * If they do not fit, complete downloads are
 * dropped first.
 */
function liveTable(rows: readonly DownloadRow[], height: number, columns: number): string[] {
  if (rows.length === 0) return ['There are no downloads.'];
  const byNeed = rows.toSorted((a, b) => Number(a.state === 'complete') - Number(b.state === 'complete'));
  const counts = [{ right: 'done' }, { right: 'time left' }, { right: 'rate', spare: 2 }, { right: 'peers', spare: 3 }];
  const titles = ['file', { left: 'group', spare: 1 }, { left: '', whole: true, spare: 4 }, ...counts];
  const [head, ...lines] = table(titles, byNeed.map(liveRow)).split('\n');
  const blocks = byNeed.map((row, at) => [
    lines[at]!,
    ...sourceLines(row.sources ?? [], REASON_INDENT, columns),
    ...(row.reason === null ? [] : wrap(`${REASON_INDENT}${escapeForTerminal(row.reason)}`, columns)),
  ]);
  const shown = [head!];
  for (const [at, block] of blocks.entries()) {
    const isLast = at === blocks.length - 1;
    if (shown.length + block.length + (isLast ? 0 : 1) >= height) {
      return [...shown, `… and ${plural(blocks.length - at, 'more download', 'more downloads')}`];
    }
    shown.push(...block);
  }
  return shown;
}

function liveRow(row: DownloadRow): string[] {
  const isMoving = row.state === 'downloading';
  const leftMs = isMoving ? timeLeftMs(row.bytes_done, row.size, row.rate) : null;
  return [
    pathOf(row.file_name),
    row.group_id,
    formatBar(row.bytes_done, row.size, BAR_COLUMNS),
    `${percentOf(row.bytes_done, row.size)}%`,
    leftMs === null ? (isMoving ? '-' : row.state) : formatDuration(leftMs),
    isMoving ? formatRate(row.rate) : '',
    isMoving ? String(row.peers) : '',
  ];
}
