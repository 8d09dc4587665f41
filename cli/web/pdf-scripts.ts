// Finds active content in a PDF. Chromium's viewer runs a PDF's JavaScript whatever the Content-Security-Policy says. It does so outside
// the page's origin, but it can show dialogs. So the page previews only PDFs in which this check finds nothing and can read everything.
import { constants, inflateSync } from 'node:zlib';

const INFLATED_BYTES_MAX = 64 * 2 ** 20;

/** A name may spell any letter as `#` and its hex code. */
function namePattern(...names: string[]): string {
  const spelled = names.map((name) =>
    [...name].map((letter) => `(?:${letter}|#${letter.charCodeAt(0).toString(16)})`).join(''),
  );
  return `/(?:${spelled.join('|')})(?=[\\s\\0\\x80\\xff()<>[\\]{}/%])`;
}

const ACTIVE = new RegExp(namePattern('JavaScript', 'JS', 'XFA', 'Launch', 'Encrypt'), 'i');
const OBJECT_STREAM = new RegExp(namePattern('ObjStm'), 'gi');
/** An object stream whose dictionary has nothing but the usual keys, and so no other filter and no predictor. */
const PLAIN_STREAM =
  /obj\s{0,8}<<((?:\s{0,8}\/(?:Type\s?\/ObjStm|Filter\s?(?:\/FlateDecode|\[\s?\/FlateDecode\s?\])|(?:N|First|Length|Extends) \d+(?: \d+ R)?)){1,8})\s{0,8}>>\s{0,8}stream\r?\n/g;

/** Also true if objects are encrypted, or compressed in a way that is not checked. */
export function mayHaveScripts(pdf: Buffer): boolean {
  const text = pdf.toString('latin1');
  if (ACTIVE.test(text)) return true;
  const streams = [...text.matchAll(PLAIN_STREAM)].filter(([, keys]) => keys!.includes('/ObjStm'));
  if (streams.length !== (text.match(OBJECT_STREAM)?.length ?? 0)) return true;
  let maxOutputLength = INFLATED_BYTES_MAX;
  for (const { 0: head, 1: keys, index } of streams) {
    if (!keys!.includes('/Filter')) continue;
    try {
      const options = { maxOutputLength, finishFlush: constants.Z_SYNC_FLUSH };
      const objects = inflateSync(pdf.subarray(index + head.length), options).toString('latin1');
      if (ACTIVE.test(`${objects} `) || `${objects} `.match(OBJECT_STREAM)) return true;
      maxOutputLength -= objects.length;
    } catch {
      return true;
    }
  }
  return false;
}
