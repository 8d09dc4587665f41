// Reads a time as people type it: an age, or a local date and time.
import { MtError } from '../errors.ts';
import { printable } from '../ids.ts';

const UNITS: readonly (readonly [name: RegExp, ms: number])[] = [
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
  [/^(w|wks?|weeks?)$/, 604_800_000],
];
/** Matches one number and unit of an age. A comma before three digits may separate thousands, and is refused. */
const AGE_PART = /(\d{1,9}(?:\.\d+|,\d\d?)?|an?(?= )) ?([a-z]+)(?:,? and |,? )?/gy;
const DAY = /^(?:(\d{4})[-/.](\d\d?)[-/.](\d\d?)|(today|yesterday))(?:t|_|,? at |,? |$)/;
const CLOCK =
  /^(?:at )?(\d\d?)(?::(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?)? ?(?:([ap])\.?m\.?)? ?(z|utc|[+-]\d\d:?\d\d)?$/;
const FORMS = 'Write an age (90s, 1h30m, 3d) or a local time (2pm, yesterday 14:30, 2026-03-04 14:30).';

/**
 * Parses an age or a local time.
 * @returns Unix ms, or null if the text is neither.
 * @throws MtError INVALID_ARGUMENT if it is ambiguous, invalid or in the future.
 */
export function parseTime(typed: string, nowMs: number): number | null {
  const spaced = typed.normalize('NFKC').trim().replaceAll(/\s+/g, ' ');
  const text = spaced.toLowerCase();
  const refuse = (why: string, advice = FORMS) =>
    new MtError('INVALID_ARGUMENT', `"${printable(typed)}" ${why}`, advice);
  if (/^\d+ ?M( ago)?$/.test(spaced)) throw refuse('is ambiguous', 'Write 5min for minutes, or 30d for a month.');
  if (/^\d{1,2}(\/\d{1,2}(\/\d{2,4})?|[.-]\d{1,2}[.-]\d{2,4})( .*)?$/.test(text)) {
    throw refuse('is ambiguous', 'Write year, month and day, as in 2026-03-04.');
  }
  const ageMs = ageOf(text);
  const at = ageMs === null ? localTimeOf(text, nowMs) : Math.floor(nowMs - ageMs);
  if (at === null) return null;
  if (Number.isNaN(at)) throw refuse('is not a valid date and time');
  if (at > nowMs) throw refuse('is in the future', 'Name an earlier time, such as "yesterday 14:30".');
  return Math.max(0, at);
}

function ageOf(text: string): number | null {
  const age = text.replace(/ ?ago$/, '').replace(/^-/, '');
  let ms = 0;
  let length = 0;
  for (const [part, number, unit] of age.matchAll(AGE_PART)) {
    const unitMs = UNITS.find(([name]) => name.test(unit!))?.[1];
    if (unitMs === undefined) return null;
    ms += (number!.startsWith('a') ? 1 : Number(number!.replace(',', '.'))) * unitMs;
    length += part.length;
  }
  return length > 0 && length === age.length ? ms : null;
}

/**
 * Parses a local date or time. A date alone is its midnight, but `yesterday` alone is this time of day.
 * @returns NaN for a day or hour that does not exist.
 */
function localTimeOf(text: string, nowMs: number): number | null {
  const [dayText = '', year, month, day, word] = DAY.exec(text) ?? [];
  const clockText = text
    .slice(dayText.length)
    .replace(/^noon$/, '12:00')
    .replace(/^midnight$/, '0:00');

  const date = new Date(nowMs);
  if (word === 'yesterday') date.setDate(date.getDate() - 1);
  if (word === 'yesterday' && clockText === '') return date.getTime();

  const clock = dayText !== '' && clockText === '' ? CLOCK.exec('0:00') : CLOCK.exec(clockText);
  const [, hour, minute, second = '00', fraction = '', half, zone] = clock ?? [];
  // A number alone could be an hour, an age or a revision.
  if (hour === undefined || (minute === undefined && half === undefined)) return null;
  if (half !== undefined && (Number(hour) < 1 || Number(hour) > 12)) return Number.NaN;

  const two = (value: string | number): string => String(value).padStart(2, '0');
  const isoDay = `${year ?? date.getFullYear()}-${two(month ?? date.getMonth() + 1)}-${two(day ?? date.getDate())}`;
  // `Date` would move 30 February into March.
  if (day !== undefined && new Date(isoDay).getUTCDate() !== Number(day)) return Number.NaN;

  const hours = half === undefined ? hour : (Number(hour) % 12) + (half === 'p' ? 12 : 0);
  const offset = zone === undefined ? '' : /^[zu]/.test(zone) ? 'Z' : zone.replace(/(\d\d):?(\d\d)/, '$1:$2');
  return Date.parse(
    `${isoDay}T${two(hours)}:${minute ?? '00'}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}${offset}`,
  );
}
