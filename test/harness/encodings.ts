// The encodings in which editors and shells save text.

const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');
const utf32 = (text: string): Buffer => Buffer.from(Uint32Array.from(text, (one) => one.codePointAt(0)!).buffer);

export const ENCODINGS = {
  'UTF-8': (text: string): Buffer => Buffer.from(text),
  'UTF-8 with BOM': (text: string): Buffer => Buffer.from(`\uFEFF${text}`),
  'UTF-16LE with BOM': (text: string): Buffer => utf16(`\uFEFF${text}`),
  'UTF-16BE with BOM': (text: string): Buffer => utf16(`\uFEFF${text}`).swap16(),
} as const;

/** The encodings that are refused, because only a guess could name them. */
export const OTHER_ENCODINGS = {
  'Windows-1252': (text: string): Buffer => Buffer.from(text, 'latin1'),
  'UTF-16LE': utf16,
  'UTF-16BE': (text: string): Buffer => utf16(text).swap16(),
  'UTF-32LE with BOM': (text: string): Buffer => utf32(`\uFEFF${text}`),
  'UTF-32BE with BOM': (text: string): Buffer => utf32(`\uFEFF${text}`).swap32(),
} as const;

/** As `>` writes it in Windows PowerShell 5. */
export function asPowerShell(text: string): Buffer {
  return ENCODINGS['UTF-16LE with BOM'](text.replaceAll('\n', '\r\n'));
}
