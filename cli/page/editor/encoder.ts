// Encodes single characters. Browsers write only UTF-8, so an older encoding's table is made by inverting their
// decoder.

/** Encodes one character. @returns undefined if the encoding lacks it. */
export type Encoder = (character: string) => Iterable<number> | undefined;

const DOUBLE_BYTE = ['shift_jis', 'euc-jp', 'euc-kr', 'gb18030', 'big5'];
/** Lead bytes of vendors' extensions, which repeat some standard characters. The WHATWG encoders skip them. */
const EXTENSIONS: Readonly<Record<string, readonly [first: number, last: number]>> = {
  shift_jis: [0xed, 0xef],
  big5: [0x81, 0xa0],
};
const LONE_SURROGATE = /\p{Surrogate}/u;

const tables = new Map<string, ReadonlyMap<string, readonly number[]>>();

/** Returns the encoder of an encoding, which must have no shift states. */
export function encoderOf(encoding: string): Encoder {
  if (encoding.startsWith('utf')) {
    const utf8 = new TextEncoder();
    return (character) => {
      if (LONE_SURROGATE.test(character)) return undefined;
      return encoding === 'utf-8' ? utf8.encode(character) : utf16Of(character, encoding === 'utf-16le');
    };
  }
  const table = tables.get(encoding) ?? tableOf(encoding);
  tables.set(encoding, table);
  return (character) => table.get(character);
}

function utf16Of(character: string, isLittleEndian: boolean): Uint8Array {
  const view = new DataView(new ArrayBuffer(character.length * 2));
  for (let at = 0; at < character.length; at++) view.setUint16(at * 2, character.charCodeAt(at), isLittleEndian);
  return new Uint8Array(view.buffer);
}

/**
 * Builds a legacy encoding's table. It omits the longer sequences of EUC-JP and GB 18030, which the program that wrote
 * the file may not read.
 */
function tableOf(encoding: string): Map<string, readonly number[]> {
  const decoder = new TextDecoder(encoding);
  const table = new Map<string, readonly number[]>();
  const add = (...bytes: number[]): void => {
    const text = decoder.decode(Uint8Array.from(bytes));
    if (!text.includes('\ufffd') && !table.has(text)) table.set(text, bytes);
  };
  for (let byte = 0; byte <= 0xff; byte++) add(byte);
  if (!DOUBLE_BYTE.includes(encoding)) return table;
  const [first, last] = EXTENSIONS[encoding] ?? [0, 0];
  for (let lead = 0x81; lead <= 0xfe; lead++) {
    if (lead >= first && lead <= last) continue;
    for (let trail = 0x40; trail <= 0xfe; trail++) add(lead, trail);
  }
  return table;
}
