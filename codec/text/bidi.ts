// The characters that change the direction of writing (Unicode's Bidi_Control). A member can name a file so that
// "gpj.exe" is shown as "exe.jpg", so none of them reaches a terminal or the page.

const BIDI_CONTROL = /[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

/** Replaces bidirectional control characters with `?`, for text that is only displayed. */
export function maskBidi(text: string): string {
  return text.replaceAll(BIDI_CONTROL, '?');
}

/**
 * Escapes bidirectional control characters, as in `\u202e`, for a name that will be typed again. No name in a group has
 * a backslash, so this is unambiguous.
 */
export function escapeBidi(name: string): string {
  return name.replaceAll(BIDI_CONTROL, (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** Reverses `escapeBidi`; other backslashes stay. */
export function unescapeBidi(typed: string): string {
  return typed.replaceAll(/\\u([0-9a-f]{4})/gi, (written, digits: string) => {
    const character = String.fromCharCode(Number.parseInt(digits, 16));
    return maskBidi(character) === character ? written : character;
  });
}
