// Decodes text that people saved or piped, in all programs: UTF-8, or UTF-16 with a byte order mark, which `>` writes
// in Windows PowerShell 5. Any other encoding is refused, because a wrong guess would change a password or a path.
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { MtError } from '../errors.ts';
import { orNull } from '../or-null.ts';

export const LINE_BREAK = /\r\n|\r|\n/;
const UTF16_BOM_SIZE = 2;

/** Decodes a whole text. @param source names it in the error. @throws MtError INVALID_ARGUMENT */
export function decodeText(bytes: Uint8Array, source: string): string {
  return stripBom(decoderFor(bytes, source)(bytes, { stream: false }));
}

/** Decodes a password from stdin, without one trailing newline. @throws MtError INVALID_ARGUMENT */
export function decodePassword(bytes: Uint8Array): string {
  return decodeText(bytes, 'The text on stdin').replace(/\r?\n$/, '');
}

/**
 * Yields the lines of stdin, each as soon as it is complete. Any line may begin with a byte order mark, as after `cat a
 * b`.
 * @throws MtError INVALID_ARGUMENT
 */
export async function* decodeLines(chunks: AsyncIterable<Buffer>): AsyncGenerator<string> {
  let decode: Decode | null = null;
  let undecoded = Buffer.alloc(0);
  let unfinished = '';
  for await (const chunk of chunks) {
    undecoded = Buffer.concat([undecoded, chunk]);
    if (decode === null && undecoded.length < UTF16_BOM_SIZE) continue;
    decode ??= decoderFor(undecoded, 'The text on stdin');
    const lines = (unfinished + decode(undecoded, { stream: true })).split(LINE_BREAK);
    undecoded = Buffer.alloc(0);
    unfinished = lines.pop()!;
    yield* lines.map(stripBom);
  }
  const rest = unfinished + (decode ?? decoderFor(undecoded, 'The text on stdin'))(undecoded, { stream: false });
  if (rest !== '') yield* rest.split(LINE_BREAK).map(stripBom);
}

export function stripBom(text: string): string {
  return text.replace(/^\uFEFF+/, '');
}

/** Returns the encoding of a text that begins with these bytes. */
export function encodingOf(start: Uint8Array): string {
  return getBOMEncoding(start) ?? 'utf-8';
}

type Decode = (bytes: Uint8Array, options: { stream: boolean }) => string;

function decoderFor(start: Uint8Array, source: string): Decode {
  const decoder = new TextDecoder(encodingOf(start), { fatal: true });
  return (bytes, options) => {
    const text = orNull(() => decoder.decode(bytes, options));
    // Unmarked UTF-16 and UTF-32 may decode without an error, but have NULs.
    if (text !== null && !text.includes('\0')) return text;
    throw new MtError(
      'INVALID_ARGUMENT',
      `${source} is neither UTF-8, nor UTF-16 with a byte order mark`,
      'Save it as UTF-8. In Windows PowerShell, write it with Set-Content -Encoding utf8.',
    );
  };
}
