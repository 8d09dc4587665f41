// Decodes text that people saved or piped, in all programs: UTF-8, UTF-16 and UTF-32 with a byte order mark, UTF-16
// without one, and Windows-1252 for what is none of these. Windows PowerShell 5 writes UTF-16 with `>`, UTF-8 with a
// mark with `-Encoding utf8`, and the ANSI code page with Set-Content. Decoding never fails: whoever parses the text
// reports what is wrong with it.
import { isUtf8 } from 'node:buffer';
import { warnOnStderr } from './warning.ts';

interface Encoding {
  /** Bytes of a code unit. */
  readonly width: 1 | 2 | 4;
  readonly isBigEndian: boolean;
}

/** The size of the longest byte order mark. */
const BOM_SIZE_MAX = 4;
/**
 * Text has no byte below a tab, but in UTF-16 that is the high byte of every Latin, Greek, Cyrillic, Hebrew and Arabic
 * letter.
 */
const TAB = 0x09;
const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const CODE_POINT_MAX = 0x10ffff;

export const LINE_BREAK = /\r\n|\r|\n/;

/** Decodes text in its detected encoding, without the byte order mark. */
export function decodeText(bytes: Buffer): string {
  return stripBom(decodeUnits(bytes, encodingOf(bytes)));
}

/**
 * Decodes a password from stdin, without one trailing newline. Nobody sees the result, so it warns if it has to guess
 * the code page.
 */
export function decodePassword(bytes: Buffer): string {
  if (encodingOf(bytes).width === 1 && !isUtf8(bytes)) {
    warnOnStderr('The text on stdin is neither UTF-8 nor UTF-16, and was read as Windows-1252.');
  }
  return decodeText(bytes).replace(/\r?\n$/, '');
}

/**
 * Yields a stream's lines, each as soon as it is complete. Any line may begin with a byte order mark, as after `cat a
 * b`.
 */
export async function* decodeLines(chunks: AsyncIterable<Buffer>): AsyncGenerator<string> {
  let encoding: Encoding | null = null;
  let undecoded: Buffer = Buffer.alloc(0);
  let unfinished = '';
  for await (const chunk of chunks) {
    undecoded = Buffer.concat([undecoded, chunk]);
    const isShortLine = undecoded.length > 1 && undecoded.at(-1) === LINE_FEED && undecoded[0]! < 0x80;
    if (encoding === null && undecoded.length < BOM_SIZE_MAX && !isShortLine) continue;
    encoding ??= encodingOf(undecoded);
    const end =
      encoding.width === 1
        ? Math.max(undecoded.lastIndexOf(LINE_FEED), undecoded.lastIndexOf(CARRIAGE_RETURN)) + 1
        : undecoded.length - (undecoded.length % encoding.width);
    const lines = (unfinished + decodeUnits(undecoded.subarray(0, end), encoding)).split(LINE_BREAK);
    undecoded = undecoded.subarray(end);
    unfinished = lines.pop()!;
    yield* lines.map(stripBom);
  }
  const rest = unfinished + decodeUnits(undecoded, encoding ?? encodingOf(undecoded));
  if (rest !== '') yield* rest.split(LINE_BREAK).map(stripBom);
}

export function stripBom(text: string): string {
  return text.replace(/^\uFEFF+/, '');
}

function encodingOf(bytes: Buffer): Encoding {
  const start = bytes.toString('hex', 0, BOM_SIZE_MAX);
  if (start === 'fffe0000' || start === '0000feff') return { width: 4, isBigEndian: start === '0000feff' };
  if (bytes.length < 2) return { width: 1, isBigEndian: false };
  if (start.startsWith('fffe') || bytes[1]! < TAB) return { width: 2, isBigEndian: false };
  if (start.startsWith('feff') || bytes[0]! < TAB) return { width: 2, isBigEndian: true };
  return { width: 1, isBigEndian: false };
}

/** Decodes bytes in a known encoding. An incomplete code unit at the end is dropped. */
function decodeUnits(bytes: Buffer, { width, isBigEndian }: Encoding): string {
  if (width === 1) {
    if (isUtf8(bytes)) return bytes.toString('utf8');
    const hasBom = bytes.toString('hex', 0, 3) === 'efbbbf';
    return hasBom ? bytes.toString('utf8') : new TextDecoder('windows-1252').decode(bytes);
  }
  let text = '';
  for (let at = 0; at + width <= bytes.length; at += width) {
    const unit = isBigEndian ? bytes.readUIntBE(at, width) : bytes.readUIntLE(at, width);
    text += unit > CODE_POINT_MAX ? '\uFFFD' : String.fromCodePoint(unit);
  }
  return text;
}
