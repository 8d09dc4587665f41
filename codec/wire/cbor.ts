// CBOR (RFC 8949) as this project uses it: plain maps with text keys, arrays, numbers, text, byte strings, booleans,
// null. The input is scanned before cbor-x sees it: no tags, no indefinite lengths, no length beyond the bytes at hand,
// limited depth and number of items. Input that passes is decoded and must then match a schema.
import { Encoder } from 'cbor-x';
import * as v from 'valibot';
import { MtError } from '../errors.ts';
import { CBOR_DEPTH_MAX, CBOR_ITEMS_MAX } from '../limits.ts';

const encoder = new Encoder({ useRecords: false, mapsAsObjects: true, tagUint8Array: false });
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true });

/** Encodes a plain value. The result may be a view of a shared pool: copy before transferring its buffer elsewhere. */
export function encodeCbor(value: unknown): Uint8Array {
  return encoder.encode(value);
}

/**
 * Decodes and checks one CBOR document. Byte strings in the result alias `bytes`.
 * @param what names the document in the error, for example `create_group request`.
 * @param itemsMax a higher limit, for large documents.
 * @throws MtError PROTOCOL when the bytes are not one well-formed document of that schema.
 */
export function decodeCbor<S extends v.GenericSchema>(
  bytes: Uint8Array,
  schema: S,
  what: string,
  itemsMax: number = CBOR_ITEMS_MAX,
): v.InferOutput<S> {
  const { hasByteOrderMark } = scan(bytes, what, itemsMax);
  let value: unknown;
  try {
    value = hasByteOrderMark ? decodeItem({ bytes, at: 0 }) : encoder.decode(bytes);
  } catch (cause) {
    throw new MtError('PROTOCOL', `${what} is not valid CBOR`, undefined, { cause });
  }
  return checkSchema(value, schema, what);
}

/**
 * Validates a value against a schema.
 * @throws MtError PROTOCOL naming the first invalid field, but never its value, which may be a secret.
 */
export function checkSchema<S extends v.GenericSchema>(value: unknown, schema: S, what: string): v.InferOutput<S> {
  // `message` replaces valibot's default, which quotes the value.
  const result = v.safeParse(schema, value, { abortEarly: true, message: 'valid' });
  if (result.success) return result.output;
  const issue = result.issues[0];
  const where = v.getDotPath(issue) ?? 'the whole';
  throw new MtError('PROTOCOL', `${what}: ${where} is ${problemOf(issue)}`);
}

function problemOf(issue: v.BaseIssue<unknown>): string {
  const isAboutKey = issue.path?.at(-1)?.origin === 'key' && issue.type.endsWith('object');
  if (isAboutKey) return issue.expected === 'never' ? 'unknown' : 'missing';
  return `malformed: it should be ${expectationOf(issue)}`;
}

function expectationOf({ type, message, expected, input }: v.BaseIssue<unknown>): string {
  if (type === 'number' && typeof input === 'bigint') return 'a float, because 64-bit CBOR integers are not accepted';
  if (type === 'check' || type === 'custom') return message;
  if (type === 'safe_integer') return 'an integer';
  if (type === 'regex') return `a match for ${expected}`;
  return type.endsWith('length') ? `of length ${expected}` : (expected ?? type);
}

/**
 * Decodes the next item of a scanned document in which a text begins with U+FEFF. cbor-x keeps that character with its
 * native addon and drops it from long texts without, so two trackers would read one log entry differently.
 */
function decodeItem(reader: { readonly bytes: Uint8Array; at: number }): unknown {
  const { bytes, at: start } = reader;
  const major = bytes[start]! >> 5;
  const info = bytes[start]! & 31;
  const width = info < 24 ? 0 : 1 << (info - 24);
  reader.at += 1 + width;
  const length = info < 24 ? info : bytes.subarray(start + 1, reader.at).reduce((sum, byte) => sum * 256 + byte, 0);
  if (major === 4) return Array.from({ length }, () => decodeItem(reader));
  if (major === 5) return Object.fromEntries(Array.from({ length }, () => [decodeItem(reader), decodeItem(reader)]));
  if (major === 2 || major === 3) reader.at += length;
  if (major === 3) return utf8.decode(bytes.subarray(reader.at - length, reader.at));
  return encoder.decode(bytes.subarray(start, reader.at));
}

// RFC 8949 §3.1 and §3.3.
const MAJOR_BYTES = 2;
const MAJOR_TEXT = 3;
const MAJOR_ARRAY = 4;
const MAJOR_MAP = 5;
const MAJOR_TAG = 6;
const MAJOR_SIMPLE = 7;
const SIMPLE_FALSE = 20;

/** Checks the document's structure and limits in one pass, without building any value. */
function scan(bytes: Uint8Array, what: string, itemsMax: number): { hasByteOrderMark: boolean } {
  const fail = (why: string): never => {
    throw new MtError('PROTOCOL', `${what} is not acceptable CBOR: ${why}`);
  };
  let at = 0;
  let items = 0;
  let hasByteOrderMark = false;
  // remaining[d] is the number of items still expected at depth d. An explicit stack, so that nesting cannot overflow
  // the call stack.
  const remaining: number[] = [1];

  while (remaining.length > 0) {
    const depth = remaining.length - 1;
    if (remaining[depth] === 0) {
      remaining.pop();
      continue;
    }
    remaining[depth]! -= 1;
    if (++items > itemsMax) fail('too many items');

    // RFC 8949 §3: the low 5 bits are the argument, or from 24 to 27, announce it in the next 1, 2, 4 or 8 bytes.
    if (at >= bytes.length) fail('it ends early');
    const initial = bytes[at++]!;
    const major = initial >> 5;
    const info = initial & 31;
    let argument = info;
    if (info >= 24) {
      if (info > 27) fail('reserved or indefinite length');
      const width = 1 << (info - 24);
      if (at + width > bytes.length) fail('it ends early');
      argument = 0;
      for (let i = 0; i < width; i++) argument = argument * 256 + bytes[at + i]!;
      at += width;
    }

    if (major === MAJOR_BYTES || major === MAJOR_TEXT) {
      if (argument > bytes.length - at) fail('a string is longer than the document');
      if (major === MAJOR_TEXT && bytes[at] === 0xef && bytes[at + 1] === 0xbb && bytes[at + 2] === 0xbf)
        hasByteOrderMark = true;
      at += argument;
    } else if (major === MAJOR_ARRAY || major === MAJOR_MAP) {
      const due = major === MAJOR_ARRAY ? argument : argument * 2;
      // Each item takes at least one byte.
      if (due > bytes.length - at) fail('a list is longer than the document');
      if (remaining.length > CBOR_DEPTH_MAX) fail('nested too deeply');
      remaining.push(due);
    } else if (major === MAJOR_TAG) {
      fail('tags are not used');
    } else if (major === MAJOR_SIMPLE && info < SIMPLE_FALSE) {
      fail('unknown simple value');
    }
  }

  if (at !== bytes.length) fail('bytes after its end');
  return { hasByteOrderMark };
}
