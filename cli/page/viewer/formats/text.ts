// Decodes text in the encodings that editors and spreadsheets save: UTF-8 and UTF-16, with or without a byte order
// mark, and older ones, which it guesses.
import { bomEncodingOf } from './byte-order-mark.ts';
import { countOf, guessEncoding } from './guess-encoding.ts';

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
  'windows-1257': 'Baltic (Windows-1257)',
  'windows-1250': 'Central European (Windows-1250)',
  'iso-8859-2': 'Central European (ISO 8859-2)',
  gb18030: 'Chinese (GBK)',
  big5: 'Chinese (Big5)',
  'windows-1251': 'Cyrillic (Windows-1251)',
  'koi8-u': 'Cyrillic (KOI8)',
  ibm866: 'Cyrillic (DOS 866)',
  'windows-1253': 'Greek (Windows-1253)',
  'windows-1255': 'Hebrew (Windows-1255)',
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

/**
 * Decodes bytes, detecting the encoding.
 * @param isCut the bytes may end within a character.
 * @param chosen the reader's choice of encoding.
 * @returns null if the bytes are not text.
 */
export function decodeText(bytes: Uint8Array, isCut: boolean, chosen?: string): DecodedText | null {
  const decode = (encoding: string): DecodedText => ({
    encoding,
    text: new TextDecoder(encoding).decode(bytes, { stream: isCut }),
  });
  if (chosen) return decode(chosen);
  // C programs may write a string's final NUL, which would pass for UTF-16.
  const padded = bytes.at(-1) === 0 && /^[\t\n\r -~]+(?=\0+$)/.exec(decode('utf-8').text);
  if (padded) return { encoding: 'utf-8', text: padded[0] };
  const marked = bomEncodingOf(bytes);
  let decoded = decode(marked ?? wideEncodingOf(bytes) ?? 'utf-8');
  // A few broken bytes do not turn a UTF-8 text into another encoding.
  const brokenCount = countOf(decoded.text, /\ufffd/g);
  if (!marked && brokenCount > 0 && decoded.encoding !== 'utf-8') return null;
  if (!marked && brokenCount > countOf(decoded.text, /[\x80-\ufffc]/g))
    decoded = decode(guessEncoding(bytes, navigator.languages));
  else if (!marked && decoded.text.includes('\x1b$B')) decoded = decode('iso-2022-jp');
  const { text } = decoded;
  return text.includes('\0') || countOf(text, CONTROL) > text.length * CONTROL_SHARE_MAX ? null : decoded;
}

/**
 * Detects UTF-16 without a byte order mark. In any script it has spaces, digits or line ends, whose zero bytes are all
 * on one side.
 */
function wideEncodingOf(bytes: Uint8Array): string | null {
  let even = 0;
  let odd = 0;
  for (let at = bytes.indexOf(0); at >= 0; at = bytes.indexOf(0, at + 1)) {
    if (at % 2 === 0) even++;
    else odd++;
  }
  if (Math.max(even, odd) < bytes.length / 100) return null;
  return odd > 2 * even ? 'utf-16le' : even > 2 * odd ? 'utf-16be' : null;
}
