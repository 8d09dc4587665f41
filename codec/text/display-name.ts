// Display names: "Anna Müller" for the account `anna`. They are only shown. Commands, paths and rights use ids.
// The page imports this file, so it uses no schema library.

import type { Id } from '../ids.ts';
import { maskBidi } from './bidi.ts';

/** Text that shows a person, a group or the server. The compiler refuses it where an `Id` is expected. */
export type DisplayName = string & { readonly textKind?: 'display name' };

/** In code points. */
export const DISPLAY_NAME_LENGTH_MAX = 64;

// biome-ignore lint/suspicious/noControlCharactersInRegex: it refuses C0, DEL, C1 and line separators
const CONTROL = /[\u0000-\u001f\u007f-\u009f\u2028\u2029]/;
/** Spaces, soft hyphens, fillers and zero-width characters. Joiners are needed inside Persian names and emoji. */
const INVISIBLE = /^[\s\u00ad\u115f\u1160\u200b-\u200d\u2060-\u2064\u2800\u3164\uffa0]*$/;

/**
 * Why the text cannot be a display name, or null. The trackers apply this to log entries, so it must never get
 * stricter.
 */
export function displayNameProblem(name: string): string | null {
  if (INVISIBLE.test(name)) return 'A name cannot be empty';
  if ([...name].length > DISPLAY_NAME_LENGTH_MAX) return `A name has at most ${DISPLAY_NAME_LENGTH_MAX} characters`;
  if (CONTROL.test(name) || !name.isWellFormed()) return 'A name cannot contain control characters or line breaks';
  if (maskBidi(name) !== name) return 'A name cannot contain characters that change the direction of writing';
  return name === normalizeDisplayName(name) ? null : 'A name must be in NFC, with single spaces and none at its ends';
}

/**
 * Normalises a typed name for storage. Phones append a space to a completed word, and macOS pastes decomposed accents.
 */
export function normalizeDisplayName(typed: string): string {
  return typed.normalize('NFC').replace(/ +/g, ' ').trim();
}

/**
 * Formats a name with its id: "Anna Müller (anna)". Anybody can take any name, so the id is shown wherever access is
 * given or audited.
 */
export function nameWithId(id: Id, name: DisplayName | null | undefined): DisplayName {
  const idText: string = id;
  return name && name !== idText ? `${name} (${id})` : idText;
}
