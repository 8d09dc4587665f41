// Hashes and salts are kept as lower-case hex: a flat string costs a third of a small typed array, and compares with ===.

const DIGITS = '0123456789abcdef';
const CODES: readonly number[] = Array.from(DIGITS, (digit) => digit.charCodeAt(0));
/** A digit's value by its character code. A listing of 100,000 files decodes four million digits. */
const VALUES = new Uint8Array(128);
for (const [value, code] of CODES.entries()) VALUES[code] = value;

export function toHex(bytes: Uint8Array): string {
  const codes: number[] = [];
  for (const byte of bytes) codes.push(CODES[byte >> 4]!, CODES[byte & 15]!);
  // One flat string; concatenation would leave a rope behind.
  return String.fromCharCode(...codes);
}

export function fromHex(text: string): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(text.length >> 1);
  for (let i = 0; i < bytes.length; i++) {
    bytes[i] = (VALUES[text.charCodeAt(i * 2)]! << 4) | VALUES[text.charCodeAt(i * 2 + 1)]!;
  }
  return bytes;
}

/** An equal string that takes one byte for each character if it can. V8 keeps two in whatever was cut from text beyond Latin-1. */
export function compact(text: string): string {
  const codes: number[] = [];
  for (let i = 0; i < text.length; i++) codes.push(text.charCodeAt(i));
  return String.fromCharCode(...codes);
}

/** A broken invariant of our own: the node must stop, for whatever it did next could differ from the others. */
export function invariant(condition: boolean, what: string): asserts condition {
  if (!condition) throw new Error(`state machine: ${what}`);
}
