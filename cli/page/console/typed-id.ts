// Finds the account or group that an operator means by a typed id or name.
import { nameWithId, tidyDisplayName } from '../../../codec/text/display-name.ts';

/** Anything else would be refused as a malformed request. */
const ID = /^[A-Za-z0-9][\w.-]{0,63}$/;

/**
 * An exact id comes first, also a removed one, so that nobody can hide another's events by taking a name.
 * @param known the display name of each id that exists.
 * @returns several ids if the text is ambiguous.
 */
export async function idsMeantBy(
  typed: string,
  known: ReadonlyMap<string, string | null>,
  isInTrail: (id: string) => Promise<boolean>,
): Promise<string[]> {
  const text = tidyDisplayName(typed);
  if (known.has(text) || (ID.test(text) && (await isInTrail(text)))) return [text];
  const matches = (name: string | null) => name?.toLowerCase() === text.toLowerCase();
  return [...known].filter(([id, name]) => [id, name, nameWithId(id, name)].some(matches)).map(([id]) => id);
}
