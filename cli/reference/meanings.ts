// Finds the explanation of a field. The explanations are kept apart from the schemas, so that no program loads them.
import { ANSWER_MEANINGS } from './answer-meanings.ts';
import { METHOD_MEANINGS } from './method-meanings.ts';

/**
 * Explanations by the end of a field's full name, which is its command or method and its path without brackets. For
 * `downloads[].state` of `show_downloads`, the keys are `show_downloads.downloads.state`, `downloads.state` and
 * `state`, and the longest one wins. Keys with the same explanation are joined by commas.
 */
const MEANINGS: ReadonlyMap<string, string> = new Map(
  Object.entries({ ...ANSWER_MEANINGS, ...METHOD_MEANINGS }).flatMap(([keys, meaning]) =>
    keys.split(', ').map((key) => [key, meaning] as const),
  ),
);

/** Returns the key that explains a field; undefined if there is none. */
export function meaningKeyOf(owner: string, path: string): string | undefined {
  const names = `${owner}.${path}`.replaceAll('[]', '').split('.');
  return names.map((_, at) => names.slice(at).join('.')).find((key) => MEANINGS.has(key));
}

/** Returns a field's explanation in Markdown; empty if there is none. */
export function meaningOf(owner: string, path: string): string {
  return MEANINGS.get(meaningKeyOf(owner, path) ?? '') ?? '';
}
