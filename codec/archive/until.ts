// Where a restore stops in the log archive: the value of `--until`.
import { MtError } from '../errors.ts';
import { printable } from '../ids.ts';
import { parseTime } from '../text/typed-time.ts';
import { parseSegmentName } from './segment.ts';

export type Until =
  | { readonly kind: 'end' | 'backup' }
  /** Before the first entry that is later than this, in Unix ms. */
  | { readonly kind: 'time'; readonly atMs: number }
  /** At the end of this segment, and so in its history. */
  | { readonly kind: 'segment'; readonly name: string };

/** Parses `--until`. A segment may be typed as its path. @throws MtError INVALID_ARGUMENT */
export function parseUntil(typed: string, nowMs: number): Until {
  const text = typed.trim().toLowerCase();
  if (text === 'end' || text === 'backup') return { kind: text };
  const segment = parseSegmentName(text.split(/[/\\]/).at(-1)!);
  if (segment) return { kind: 'segment', name: segment.name };
  const atMs = parseTime(typed, nowMs);
  if (atMs !== null) return { kind: 'time', atMs };
  throw new MtError(
    'INVALID_ARGUMENT',
    `--until takes a time, a segment's name, backup or end, not "${printable(typed)}"`,
    'For example: --until "2026-03-04 14:30", or --until 2h',
  );
}

/** Returns a text that `parseUntil` reads as the same point, also later and in another time zone. */
export function formatUntil(until: Until): string {
  if (until.kind === 'time') return new Date(until.atMs).toISOString();
  return until.kind === 'segment' ? until.name : until.kind;
}

/** Formats a time of the log. It is in UTC, because operators on other computers read it too. */
export function formatLogTime(atMs: number): string {
  return `${new Date(atMs).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}
