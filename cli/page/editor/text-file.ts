// A text file as lines that remember their bytes. A text field knows neither encodings nor line ends, so a save
// compares the lines and encodes only those that are new.

import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { changedLines } from '../viewer/formats/line-diff.ts';
import { type Encoder, encoderOf } from './encoder.ts';

const CR = 0x0d;
const LF = 0x0a;

interface Line {
  readonly text: string;
  /** The line's bytes, without the line ending. */
  readonly bytes: Uint8Array;
  /** The line ending; '' for the last line, which is empty after a final newline. */
  readonly end: string;
}

/** A decoded text file that keeps its original bytes, so that a save re-encodes only the changed lines. */
export interface TextFile {
  readonly bytes: Uint8Array;
  readonly encoding: string;
  /** As a text field has it: no byte order mark, and every line end is `\n`. */
  readonly text: string;
  readonly lines: readonly Line[];
}

/** A character that the file cannot hold. */
export interface Unencodable {
  readonly character: string;
  /** 1-based. */
  readonly lineNumber: number;
  /** The character's index in the whole text. */
  readonly index: number;
}

/** Splits a file into lines. @returns null if the text cannot represent all of the bytes. */
export function parseTextFile(bytes: Uint8Array, encoding: string): TextFile | null {
  // This encoding's shift states span lines.
  if (encoding === 'iso-2022-jp') return null;
  if ((getBOMEncoding(bytes) ?? encoding) !== encoding) return null;
  try {
    const lines = linesOf(bytes.subarray(bomOf(bytes).length), encoding);
    const text = lines.map((line) => line.text).join('\n');
    return text.includes('\0') ? null : { bytes, encoding, text, lines };
  } catch (error) {
    if (error instanceof TypeError) return null;
    throw error;
  }
}

/**
 * Encodes the edited text. An edited line keeps its line ending, a new line gets its neighbour's, and a final newline
 * stays.
 */
export function encodeEdit(file: TextFile, edited: string): Uint8Array<ArrayBuffer> | Unencodable {
  const lacksNewline = file.text.endsWith('\n') && edited !== '' && !edited.endsWith('\n');
  const texts = (lacksNewline ? `${edited}\n` : edited).split('\n');
  const origins = originsOf(file.lines, texts);
  const encode = encoderOf(file.encoding);
  const bytes = [...bomOf(file.bytes)];
  let end = '';
  let index = 0;
  for (const [at, text] of texts.entries()) {
    const origin = origins[at];
    if (origin?.text === text) for (const byte of origin.bytes) bytes.push(byte);
    else {
      const character = append(bytes, text, encode);
      if (character !== null) return { character, lineNumber: at + 1, index: index + text.indexOf(character) };
    }
    const wanted = origin?.end || end || file.lines[0]!.end || '\n';
    // CR and then LF would be read as one line end.
    end = end === '\r' && text === '' && wanted === '\n' ? '\r\n' : wanted;
    if (at < texts.length - 1) append(bytes, end, encode);
    index += text.length + 1;
  }
  return Uint8Array.from(bytes);
}

/** Appends the encoded text to `bytes`. @returns the first character that cannot be encoded, or null. */
function append(bytes: number[], text: string, encode: Encoder): string | null {
  for (const character of text) {
    const encoded = character !== '\0' && encode(character);
    if (!encoded) return character;
    bytes.push(...encoded);
  }
  return null;
}

/**
 * Maps each edited line to its original: the same line, the line that was moved there, or the line that it replaces.
 */
function originsOf(lines: readonly Line[], texts: readonly string[]): (Line | undefined)[] {
  const [removed, added] = changedLines(
    lines.map(({ text }) => text),
    texts,
  );
  const movable = new Map<string, Line[]>();
  for (const line of lines.filter((_, index) => removed.has(index)).reverse()) {
    if (!movable.has(line.text)) movable.set(line.text, []);
    movable.get(line.text)!.push(line);
  }
  let next = 0;
  return texts.map((text, index) => {
    if (added.has(index)) {
      const replaced = removed.has(next) ? lines[next++] : undefined;
      return movable.get(text)?.pop() ?? replaced;
    }
    while (removed.has(next)) next++;
    return lines[next++];
  });
}

function bomOf(bytes: Uint8Array): Uint8Array {
  const marked = getBOMEncoding(bytes);
  return bytes.subarray(0, marked === null ? 0 : marked === 'utf-8' ? 3 : 2);
}

/**
 * Splits bytes at line endings, which is safe since no encoding has the code unit of CR or LF inside another character.
 * @throws TypeError for bytes that are invalid in the encoding.
 */
function linesOf(bytes: Uint8Array, encoding: string): Line[] {
  const decoder = new TextDecoder(encoding, { fatal: true, ignoreBOM: true });
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const unitSize = encoding.startsWith('utf-16') ? 2 : 1;
  const unitAt = (at: number): number | null => {
    if (at + unitSize > bytes.length) return null;
    return unitSize === 1 ? view.getUint8(at) : view.getUint16(at, encoding === 'utf-16le');
  };
  const lineOf = (part: Uint8Array, end: string): Line => ({ text: decoder.decode(part), bytes: part, end });
  const lines: Line[] = [];
  let start = 0;
  for (let at = 0; at < bytes.length; at = Math.max(start, at + unitSize)) {
    const unit = unitAt(at);
    if (unit !== CR && unit !== LF) continue;
    const end = unit === LF ? '\n' : unitAt(at + unitSize) === LF ? '\r\n' : '\r';
    lines.push(lineOf(bytes.subarray(start, at), end));
    start = at + end.length * unitSize;
  }
  return [...lines, lineOf(bytes.subarray(start), '')];
}
