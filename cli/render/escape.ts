// Makes untrusted text safe for a terminal: control and bidi characters become `?`. Unlike `printable` in codec/ids.ts,
// it does not truncate, which would spoil a path or a message.
import { maskBidi } from '../../codec/text/bidi.ts';

// The control characters: C0, DEL and C1.
// biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what it replaces
const UNSAFE = /[\u0000-\u001f\u007f-\u009f]/g;

/**
 * ASCII, accented Latin letters, and the ellipsis of shortened hashes. A fast path: nearly all text matches, and a long
 * listing tests each cell once.
 */
const PLAIN = /^[\x20-\x7e\u00c0-\u024f…]*$/;

/** Reports whether the text needs no escaping, and each character takes one column of a terminal. */
export function isPlainText(text: string): boolean {
  return PLAIN.test(text);
}

export function escapeForTerminal(text: string): string {
  if (isPlainText(text)) return text;
  return maskBidi(text.toWellFormed().replaceAll(UNSAFE, '?'));
}
