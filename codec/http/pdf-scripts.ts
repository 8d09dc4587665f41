// Finds active content in a PDF. Chromium's viewer runs a PDF's JavaScript whatever the Content-Security-Policy says. It does so outside
// the page's origin, but it can show dialogs. So the page previews only PDFs in which this check finds nothing and can read everything.
import { constants, inflateSync } from 'node:zlib';
import { MtError } from '../errors.ts';
import type { Servable } from './send-file.ts';

const INFLATED_BYTES_MAX = 64 * 2 ** 20;

/** Matches one of these names. Case matters, but any letter may be spelled as `#` and its hex code. */
function namePattern(...names: string[]): string {
  const hexOf = (letter: string): string =>
    letter
      .charCodeAt(0)
      .toString(16)
      .replace(/[a-f]/, (digit) => `[${digit}${digit.toUpperCase()}]`);
  const spelled = names.map((name) => [...name].map((letter) => `(?:${letter}|#${hexOf(letter)})`).join(''));
  return `/(?:${spelled.join('|')})(?=[\\s\\0\\x80\\xff()<>[\\]{}/%])`;
}

const ACTIVE = new RegExp(namePattern('JavaScript', 'Launch', 'Encrypt'));
/**
 * A few megabytes of compressed images contain such short names by chance. Without the name `JavaScript`, a viewer runs
 * them only for a form, so they count only in a PDF that has one.
 */
const ACTIVE_IN_FORM = new RegExp(namePattern('JS', 'XFA'));
const FORM = new RegExp(namePattern('AcroForm', 'Widget'));
const OBJECT_STREAM = new RegExp(namePattern('ObjStm'), 'g');
/** An object stream whose dictionary has nothing but the usual keys, and so no other filter and no predictor. */
const PLAIN_STREAM =
  /obj\s{0,32}<<((?:\s{0,32}\/(?:Type\s?\/ObjStm|Filter\s?(?:\/FlateDecode|\[\s?\/FlateDecode\s?\])|(?:N|First|Length|Extends) \d+(?: \d+ R)?)){1,8})\s{0,32}>>\s{0,32}stream\r?\n/g;

/** Reads a PDF into memory. @returns null if it may have scripts. @throws MtError TOO_LARGE with this advice; what the read throws. */
export async function readInertPdf(
  file: Servable,
  limit: { bytesMax: number; advice: string },
  signal: AbortSignal,
): Promise<Buffer | null> {
  if (file.size > limit.bytesMax) throw new MtError('TOO_LARGE', 'This PDF is too large to preview', limit.advice);
  const pdf = Buffer.alloc(file.size);
  let at = 0;
  const collect = async (bytes: Uint8Array): Promise<void> => {
    pdf.set(bytes, at);
    at += bytes.length;
  };
  await file.read({ first: 0, length: file.size }, collect, signal);
  return mayHaveScripts(pdf, limit.bytesMax) ? null : pdf;
}

export function activePdfError(advice: string): MtError {
  return new MtError('FORBIDDEN', 'This PDF is encrypted or may contain scripts, so it has no preview', advice);
}

/** Also true if objects are encrypted, or compressed in a way that is not checked. */
export function mayHaveScripts(pdf: Buffer, inflatedBytesMax = INFLATED_BYTES_MAX): boolean {
  const text = pdf.toString('latin1');
  const texts = [text];
  const streams = [...text.matchAll(PLAIN_STREAM)].filter(([, keys]) => keys!.includes('/ObjStm'));
  if (streams.length !== (text.match(OBJECT_STREAM)?.length ?? 0)) return true;
  let maxOutputLength = inflatedBytesMax;
  for (const { 0: head, 1: keys, index } of streams) {
    if (!keys!.includes('/Filter')) continue;
    try {
      const options = { maxOutputLength, finishFlush: constants.Z_SYNC_FLUSH };
      const objects = inflateSync(pdf.subarray(index + head.length), options).toString('latin1');
      if (`${objects} `.match(OBJECT_STREAM)) return true;
      texts.push(`${objects} `);
      maxOutputLength -= objects.length;
    } catch {
      return true;
    }
  }
  const has = (name: RegExp): boolean => texts.some((one) => name.test(one));
  return has(ACTIVE) || (has(ACTIVE_IN_FORM) && has(FORM));
}
