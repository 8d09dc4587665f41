// The name of a conflict copy: `plan (bob 2026-12-25).txt`, then `plan (bob 2026-12-25 2).txt`.
import { pathProblem } from '../../../codec/group-path.ts';

const CONFLICT = /^(.*[^/]) \(([A-Za-z0-9][A-Za-z0-9._-]*) \d{4}-\d\d-\d\d(?: \d+)?\)(\.[^./]*)?$/s;
/** A longer extension counts as part of the name, and may be shortened with it. */
const EXTENSION_LENGTH_MAX = 16;

/** The user and date that appear in a conflict copy's name. */
export interface ConflictAuthor {
  readonly userId: string;
  /** YYYY-MM-DD. */
  readonly date: string;
}

/** Returns the first conflict name of `path` that is not taken. The name is shortened if the path would be too long. */
export function conflictName(
  path: string,
  { userId, date }: ConflictAuthor,
  isTaken: (path: string) => boolean,
): string {
  const start = path.lastIndexOf('/') + 1;
  const dot = path.lastIndexOf('.');
  const end = dot > start && path.length - dot <= EXTENSION_LENGTH_MAX ? dot : path.length;
  for (let number = 1; ; number++) {
    const letters = [...path.slice(start, end)];
    const suffix = ` (${userId} ${date}${number === 1 ? '' : ` ${number}`})${path.slice(end)}`;
    const named = (): string => path.slice(0, start) + letters.join('') + suffix;
    while (letters.length > 1 && pathProblem(named()) !== null) letters.pop();
    if (!isTaken(named())) return named();
  }
}

/**
 * Returns the path of a conflict copy's original, or null if `path` is not a conflict copy.
 * @param publisher the file's publisher, if known. It distinguishes a conflict copy from a name such as `plan (draft
 * 2026-12-25).txt`.
 */
export function conflictOriginalOf(path: string, publisher?: string): string | null {
  const match = path.includes(' (') ? CONFLICT.exec(path) : null;
  return match && (!publisher || publisher === match[2]) ? `${match[1]}${match[3] ?? ''}` : null;
}
