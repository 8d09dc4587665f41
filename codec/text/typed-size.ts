// Reads quantities as people type them, in all programs: `64K`, `1.5GiB`, `1,5 GB`, `2M/s`, `100Mbit`, `10.000` files,
// `0,5` days. Units of bytes are powers of 1024. Units of bits are powers of 1000, as in the speed of a line.
import { MtError } from '../errors.ts';
import { printable } from '../ids.ts';
import { DAY_MS } from '../time.ts';
import { UNDO_DAYS_MAX, UNDO_DAYS_MIN } from '../undo-period.ts';
import { type Warn, warnOnStderr } from './warning.ts';

const PREFIXES = ['', 'K', 'M', 'G', 'T', 'P'];
const UNIT = /^(?:([KMGTP])(i|ilo|ega|iga|era|eta)?)?\s?(b|bytes?|bits?)?(ps|\s?\/\s?s(?:ec)?)?$/i;
const NUMBER_AND_UNIT = /^([\d.,](?:[\d.,_'’ ]*\d)?)\s*(\D*)$/;
/** `1,500`: one and a half in German, fifteen hundred in English. */
const AMBIGUOUS_NUMBER = /^[1-9]\d{0,2},\d{3}$/;
const NO_LIMIT = /^(none|off|unlimited|no limit)$/i;
/** Nobody means fewer bytes than this, so a letter after a smaller number is its unit, not a group or a directory. */
const BARE_BYTES_MIN = 10_000;
const COUNT_MAX = 999_999_999;

/**
 * Parses a size in bytes. It rounds up, so that only 0 gives 0, which often means "no limit".
 * @param name the option's name, for messages.
 * @throws MtError INVALID_ARGUMENT
 */
export function parseSize(name: string, typed: string, warn: Warn = warnOnStderr): number {
  return parse({ name, typed, isRate: false }, warn);
}

/**
 * Parses a disk quota like `parseSize`, but rejects a small non-zero number whose unit was probably forgotten.
 * @throws MtError INVALID_ARGUMENT
 */
export function parseQuota(name: string, typed: string, bareBytesMin = BARE_BYTES_MIN): number {
  const bytes = parseSize(name, typed);
  if (!lacksUnit(typed, bytes, bareBytesMin)) return bytes;
  const advice = `Add a unit: ${bytes}M or ${bytes}G, or ${bytes}B if bytes are meant.`;
  throw new MtError('INVALID_ARGUMENT', `${name} ${printable(plain(typed))} would be only ${bytes} bytes`, advice);
}

/**
 * Parses a whole number. It has no decimals, so `10.000` and `10,000` are both ten thousand.
 * @throws MtError INVALID_ARGUMENT
 */
export function parseCount(name: string, typed: string, { min = 1, max = COUNT_MAX } = {}): number {
  const text = plain(typed);
  const count = numberOf(/^[1-9]\d{0,2}[.,]\d{3}$/.test(text) ? text.replace(/[.,]/, '') : text);
  if (Number.isInteger(count) && count >= min && count <= max) return count;
  throw new MtError('INVALID_ARGUMENT', `${name} takes a whole number from ${min} to ${max}, not "${printable(text)}"`);
}

/** Parses the value of `--undo-days`. @throws MtError INVALID_ARGUMENT */
export function parseUndoDays(typed: string): number {
  return parseCount('--undo-days', typed, { min: UNDO_DAYS_MIN, max: UNDO_DAYS_MAX });
}

/** Parses a possibly fractional number of days into milliseconds, at least 1. @throws MtError INVALID_ARGUMENT */
export function parseDays(name: string, typed: string, msMax: number): number {
  const text = plain(typed);
  const ms = AMBIGUOUS_NUMBER.test(text) ? Number.NaN : Math.round(numberOf(text) * DAY_MS);
  if (ms >= 1 && ms <= msMax) return ms;
  throw new MtError('INVALID_ARGUMENT', `${name} takes a number up to ${msMax / DAY_MS}, not "${printable(text)}"`);
}

/** Parses a rate in bytes per second, like `parseSize`; 0 is no limit. */
export function parseRate(name: string, typed: string, warn: Warn = warnOnStderr): number {
  return meansNoLimit(typed) ? 0 : warnIfSmall(name, typed, parse({ name, typed, isRate: true }, warn), warn);
}

/**
 * Parses a cache size like `parseSize`. A small cache only makes reading slower, so a forgotten unit is only a warning.
 */
export function parseCacheSize(name: string, typed: string, warn: Warn = warnOnStderr): number {
  return warnIfSmall(name, typed, parseSize(name, typed, warn), warn);
}

function warnIfSmall(name: string, typed: string, bytes: number, warn: Warn): number {
  if (lacksUnit(typed, bytes, 1_000))
    warn(`${name} ${printable(plain(typed))} means only ${bytes} bytes. Add a unit, such as ${bytes}M.`);
  return bytes;
}

function lacksUnit(typed: string, bytes: number, bareBytesMin: number): boolean {
  return bytes > 0 && bytes < bareBytesMin && /\d$/.test(plain(typed));
}

export function meansNoLimit(typed: string): boolean {
  return NO_LIMIT.test(typed.trim());
}

/**
 * Joins what the shell split in `--room 500 GB`.
 * @param takesSize whether the option of that name, without its dashes, takes a size or a rate.
 */
export function joinUnits(argv: readonly string[], takesSize: (option: string) => boolean): string[] {
  const joined: string[] = [];
  for (const word of argv) {
    const [, option = '', number = ''] = /(?:^|\0)--([\w-]+)[=\0]([\d.,]+)$/.exec(joined.slice(-2).join('\0')) ?? [];
    const bytes = Number.parseFloat(number.replace(',', '.'));
    const isUnit = UNIT.test(word) && (word.length > 1 || (word !== '' && bytes > 0 && bytes < BARE_BYTES_MIN));
    joined.push(isUnit && takesSize(option) && !joined.includes('--') ? `${joined.pop()} ${word}` : word);
  }
  return joined;
}

function parse({ name, typed, isRate }: { name: string; typed: string; isRate: boolean }, warn: Warn): number {
  const text = plain(typed);
  const shown = printable(text);
  const [, digits = '', unitText = ''] = NUMBER_AND_UNIT.exec(text) ?? [];
  const unit = UNIT.exec(unitText);
  if (unit && AMBIGUOUS_NUMBER.test(digits)) {
    throw new MtError(
      'INVALID_ARGUMENT',
      `${name} ${shown} is ambiguous: the comma may separate thousands or decimals`,
      `Write ${digits.replace(',', '')}${unitText} or ${Number(digits.replace(',', '.'))}${unitText}.`,
    );
  }

  const [, prefix = '', infix = '', base = '', perSecond = ''] = unit ?? [];
  const isBits = /^bit/i.test(base) || (base === 'b' && /^ps$/i.test(perSecond));
  // Bits have decimal prefixes, as in the speed of a network, unless they are written like Mibit.
  const step = isBits && infix.toLowerCase() !== 'i' ? 1000 : 1024;
  const number = numberOf(digits);
  const bytes = Math.ceil((number * step ** PREFIXES.indexOf(prefix.toUpperCase())) / (isBits ? 8 : 1));
  if (!unit || !Number.isSafeInteger(bytes)) {
    throw new MtError(
      'INVALID_ARGUMENT',
      `${name} takes a size such as 20M or 512K, not "${shown}"`,
      `Units are K, M, G and T (×1024)${isRate ? ', or Kbit, Mbit and Gbit for bits' : ''}.`,
    );
  }

  // `500gb` for a disk means bytes, not bits.
  if (base === 'b' && !isBits && prefix !== '' && (isRate || prefix === prefix.toUpperCase())) {
    const [inBytes, inBits] = ['B', 'bit'].map((name) => `${number}${prefix.toUpperCase()}${name}`);
    warn(`${name} ${shown} means bytes, not bits. Write ${inBytes} for bytes, or ${inBits} for bits.`);
  }
  return bytes;
}

function plain(typed: string): string {
  return typed.trim().replaceAll(/\s/g, ' ');
}

/** Parses a number with a decimal point or comma, and thousands separators. Returns NaN for other text. */
function numberOf(text: string): number {
  if (/^\d*[.,]?\d+$/.test(text)) return Number(text.replace(',', '.'));
  const [, whole, , fraction = '0'] = /^(\d{1,3}([.,_'’ ])\d{3}(?:\2\d{3})*)(?:(?!\2)[.,](\d+))?$/.exec(text) ?? [];
  return whole === undefined ? Number.NaN : Number(`${whole.replaceAll(/\D/g, '')}.${fraction}`);
}
