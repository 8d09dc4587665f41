// Describes who has sent a download's content: in a sentence at its end, and in a line of a listing.
import type { SourceRow } from '../../codec/control/download-fields.ts';
import { widthOf } from './text.ts';
import { formatDuration, formatRate, formatSize, plural } from './units.ts';

/** The name of the sources that have none in the daemon's response. */
export const OTHERS = 'others';
/** The sources that a terminal lists. The rest are summed. */
const LISTED_MAX = 6;

/**
 * Formats `Received 57.2 MB in 3.1 s (18.4 MB/s) from ann 60 %, bob 40 %.`, and a sentence about rejected pieces. The
 * shares are those of the received bytes, which are fewer than the file's if a part of it was here already.
 */
export function receivedLines(sources: readonly SourceRow[], elapsedMs: number, columns: number): string[] {
  const senders = amountsOf(sources, columns);
  const total = senders.reduce((sum, [, bytes]) => sum + bytes, 0);
  const lines: string[] = [];
  if (total > 0) {
    const amount = `Received ${formatSize(total)} in ${formatElapsed(elapsedMs)} (${formatRate((total * 1000) / elapsedMs)})`;
    const shares = percentsOf(senders.map(([, bytes]) => bytes / total)).map((percent, at) =>
      senders.length === 1 ? senders[at]![0] : `${senders[at]![0]} ${formatShare(percent)}`,
    );
    lines.push(...fillLines([amount, ...listOf('from', shares, '.')], ' ', columns));
  }
  return [...lines, ...fillLines(listOf('Rejected', rejections(sources), '.'), ' ', columns)];
}

/** Formats `from ann 34.3 MB, bob 22.9 MB` and `rejected 2 pieces from bob`, each on lines of its own. */
export function sourceLines(sources: readonly SourceRow[], indent: string, columns: number): string[] {
  const amounts = amountsOf(sources, columns).map(([name, bytes]) => `${name} ${formatSize(bytes)}`);
  return [listOf('from', amounts), listOf('rejected', rejections(sources))]
    .flatMap((parts) => fillLines(parts, ' ', columns - indent.length))
    .map((line) => indent + line);
}

/** Formats `from ann 9.1 MB/s, bob 6.2 MB/s`; null if nobody is sending. */
export function ratesText(sources: readonly SourceRow[]): string | null {
  const rates = sources.filter(({ rate }) => rate > 0).map((row) => `${row.user_id ?? OTHERS} ${formatRate(row.rate)}`);
  return listOf('from', rates).join(' ') || null;
}

/** Joins parts into as few lines as fit. A part is never broken, so a name stays with its number. */
export function fillLines(parts: readonly string[], gap: string, columns: number): string[] {
  const lines: string[] = [];
  for (const part of parts) {
    const joined = `${lines.at(-1)}${gap}${part}`;
    if (lines.length > 0 && widthOf(joined) <= columns) lines[lines.length - 1] = joined;
    else lines.push(part);
  }
  return lines;
}

/** Returns the parts of `from a, b, c.`; none without items. */
function listOf(word: string, items: readonly string[], end = ''): string[] {
  return items.map((item, at) => `${at === 0 ? `${word} ` : ''}${item}${at === items.length - 1 ? end : ','}`);
}

/** Returns the senders' names and bytes. At a terminal, those beyond LISTED_MAX count among the others. */
function amountsOf(sources: readonly SourceRow[], columns: number): [name: string, bytes: number][] {
  const named = sources.filter(({ user_id, bytes }) => user_id !== null && bytes > 0);
  const listed = Number.isFinite(columns) ? named.slice(0, LISTED_MAX) : named;
  const rest = sources.reduce((sum, row) => sum + (listed.includes(row) ? 0 : row.bytes), 0);
  const amounts = listed.map(({ user_id, bytes }): [string, number] => [user_id!, bytes]);
  return rest > 0 ? [...amounts, [OTHERS, rest]] : amounts;
}

function rejections(sources: readonly SourceRow[]): string[] {
  return sources
    .filter(({ rejected_pieces }) => rejected_pieces > 0)
    .map(
      ({ user_id, rejected_pieces }) => plural(rejected_pieces, 'corrupt piece') + (user_id ? ` from ${user_id}` : ''),
    );
}

/** Rounds the running sums instead of each fraction, so that the percentages add up to 100. */
function percentsOf(fractions: readonly number[]): number[] {
  let sum = 0;
  return fractions.map((fraction) => {
    const before = Math.round(100 * sum);
    sum += fraction;
    return Math.round(100 * sum) - before;
  });
}

function formatShare(percent: number): string {
  if (percent === 0) return '<1 %';
  return percent === 100 ? '>99 %' : `${percent} %`;
}

function formatElapsed(ms: number): string {
  if (ms < 999) return `${Math.ceil(ms)} ms`;
  return ms < 59_900 ? `${(ms / 1000).toFixed(1)} s` : formatDuration(ms);
}
