// Parses the WHEN of `mt rewind`.
import * as v from 'valibot';
import { MtError } from '../codec/errors.ts';
import { idSchema, printable } from '../codec/ids.ts';
import type { Moment } from '../codec/rewind-rpc.ts';

const UNIT_MS = { s: 1_000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 } as const;
const DATE = /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d\d?):(\d\d)(?::(\d\d)(?:\.(\d{3}))?)?(Z|[+-]\d\d:\d\d)?)?$/;
const TIME = /^\d\d?:\d\d(:\d\d)?$/;
const FORMS = 'Write a snapshot, a revision (r8123), an age (90s, 15m, 2h, 3d) or a local time (2026-03-04 14:30).';

/** @throws MtError INVALID_ARGUMENT */
export function parseMoment(text: string, nowMs: number): Moment {
  if (/^r\d{1,15}$/.test(text)) return { revision: Number(text.slice(1)) };
  const age = /^(\d{1,9}(?:\.\d+)?) ?(s|min|m|h|d|w)$/.exec(text);
  if (age) return { at: Math.max(0, Math.floor(nowMs - Number(age[1]) * UNIT_MS[age[2] as keyof typeof UNIT_MS])) };
  const now = new Date(nowMs);
  const today = [now.getFullYear(), now.getMonth() + 1, now.getDate()].map((n) => String(n).padStart(2, '0')).join('-');
  const date = DATE.exec(TIME.test(text) ? `${today} ${text}` : text);
  const shown = `"${printable(text)}"`;
  if (date) {
    const at = timeOf(date);
    if (Number.isNaN(at)) throw new MtError('INVALID_ARGUMENT', `${shown} is not a valid date and time`, FORMS);
    if (at > nowMs) throw new MtError('INVALID_ARGUMENT', `${shown} is in the future`, 'Name an earlier time.');
    return { at: Math.max(0, at) };
  }
  if (/^\d{1,2}(\/\d{1,2}(\/\d{2,4})?|[.-]\d{1,2}[.-]\d{4})( .*)?$/.test(text)) {
    throw new MtError('INVALID_ARGUMENT', `${shown} is ambiguous`, 'Write year, month and day, as in 2026-03-04.');
  }
  if (v.is(idSchema, text)) return { snapshot: text };
  throw new MtError('INVALID_ARGUMENT', `${shown} does not name a moment`, FORMS);
}

/** NaN for a day that does not exist, which `Date` would move into the next month. */
function timeOf([
  ,
  year,
  month,
  day,
  hour = '0',
  minute = '00',
  second = '00',
  ms = '000',
  zone = '',
]: RegExpExecArray): number {
  if (new Date(`${year}-${month}-${day}`).getUTCDate() !== Number(day)) return Number.NaN;
  return Date.parse(`${year}-${month}-${day}T${hour.padStart(2, '0')}:${minute}:${second}.${ms}${zone}`);
}

/** @throws MtError INVALID_NAME */
export function requireSnapshotName(text: string): string {
  if (v.is(idSchema, text)) return text;
  throw new MtError(
    'INVALID_NAME',
    `"${printable(text)}" cannot be the name of a snapshot`,
    'Use at most 64 letters, digits, dots, hyphens and underscores, and begin with a letter or digit.',
  );
}
