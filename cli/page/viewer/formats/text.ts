// Decodes a file's text: by its byte order mark, as UTF-8, or in the legacy encoding that chardet finds.
import { getBOMEncoding, normalizeEncoding } from '@exodus/bytes/encoding-lite.js';
import { analyse } from 'chardet';
import { orNull } from '../../../../codec/or-null.ts';

export interface DecodedText {
  readonly text: string;
  readonly encoding: string;
}

/** What the reader can choose from, by the labels of the WHATWG Encoding Standard. */
export const ENCODINGS: Readonly<Record<string, string>> = {
  'utf-8': 'Unicode (UTF-8)',
  'utf-16le': 'Unicode (UTF-16 LE)',
  'utf-16be': 'Unicode (UTF-16 BE)',
  'windows-1256': 'Arabic (Windows-1256)',
  'iso-8859-6': 'Arabic (ISO 8859-6)',
  'windows-1257': 'Baltic (Windows-1257)',
  'windows-1250': 'Central European (Windows-1250)',
  'iso-8859-2': 'Central European (ISO 8859-2)',
  gb18030: 'Chinese (GBK)',
  big5: 'Chinese (Big5)',
  'windows-1251': 'Cyrillic (Windows-1251)',
  'iso-8859-5': 'Cyrillic (ISO 8859-5)',
  'koi8-r': 'Cyrillic (KOI8-R)',
  'koi8-u': 'Cyrillic (KOI8-U)',
  ibm866: 'Cyrillic (DOS 866)',
  'windows-1253': 'Greek (Windows-1253)',
  'iso-8859-7': 'Greek (ISO 8859-7)',
  'windows-1255': 'Hebrew (Windows-1255)',
  'iso-8859-8': 'Hebrew (ISO 8859-8)',
  shift_jis: 'Japanese (Shift JIS)',
  'euc-jp': 'Japanese (EUC-JP)',
  'iso-2022-jp': 'Japanese (ISO-2022-JP)',
  'euc-kr': 'Korean (EUC-KR)',
  'windows-874': 'Thai (Windows-874)',
  'windows-1254': 'Turkish (Windows-1254)',
  'windows-1258': 'Vietnamese (Windows-1258)',
  'windows-1252': 'Western (Windows-1252)',
  'iso-8859-15': 'Western (ISO 8859-15)',
  macintosh: 'Western (Mac)',
};

/**
 * Matches control characters other than those that occur in text: tabs, line ends, form feeds, backspaces and escapes.
 */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is counted
const CONTROL = /[\x01-\x06\x0e-\x19\x1c-\x1f]/g;
/** Compressed data has twice this share of such characters. */
const CONTROL_SHARE_MAX = 0.04;
/** The confidence that chardet gives a multi-byte encoding merely for being able to decode the bytes. */
const MERELY_VALID = 10;

/**
 * Decodes bytes, detecting the encoding.
 * @param isCut the bytes may end within a character.
 * @param chosen the reader's choice of encoding.
 * @returns null if the bytes are not text.
 */
export function decodeText(bytes: Uint8Array, isCut: boolean, chosen?: string): DecodedText | null {
  const decode = (encoding: string): string => new TextDecoder(encoding).decode(bytes, { stream: isCut });
  const marked = getBOMEncoding(bytes);
  if (!chosen && isBinary(decode(marked ?? 'windows-1252'))) return null;
  const encoding = chosen ?? marked ?? unmarkedEncodingOf(bytes, isCut);
  return { encoding, text: decode(encoding) };
}

function isBinary(text: string): boolean {
  return text.includes('\0') || (text.match(CONTROL)?.length ?? 0) > text.length * CONTROL_SHARE_MAX;
}

function unmarkedEncodingOf(bytes: Uint8Array, isCut: boolean): string {
  if (orNull(() => new TextDecoder('utf-8', { fatal: true }).decode(bytes, { stream: isCut })) !== null) return 'utf-8';
  const match = analyse(bytes).find(({ confidence }) => confidence > MERELY_VALID);
  const encoding = normalizeEncoding(match?.name ?? '') ?? '';
  return Object.hasOwn(ENCODINGS, encoding) ? encoding : 'windows-1252';
}
