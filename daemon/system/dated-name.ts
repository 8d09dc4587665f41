// Builds the name for a copy that is kept beside a file: its own name with a label and a date.
import { parse } from 'node:path';

/**
 * @param path names with `/` between them. @param whose `number`: from 1 on. @param fits whether a path is short enough; else its name is cut.
 * @returns such as `notes/plan (bob 2026-12-24).txt`, then `notes/plan (bob 2026-12-24 2).txt`
 */
export function datedName(
  path: string,
  { userId, changedAt, number }: { readonly userId: string; readonly changedAt: Date; readonly number: number },
  fits: (path: string) => boolean,
): string {
  const slash = path.lastIndexOf('/') + 1;
  const { name: stem, ext } = parse(path.slice(slash));
  const [year, month, day] = [changedAt.getFullYear(), changedAt.getMonth() + 1, changedAt.getDate()];
  const date = `${year}-${String(month).padStart(2, '0')}-${String(day).padStart(2, '0')}`;
  const whose = ` (${userId} ${date}${number === 1 ? '' : ` ${number}`})${ext}`;
  const letters = [...stem];
  const named = () => path.slice(0, slash) + letters.join('') + whose;
  while (letters.length > 1 && !fits(named())) letters.pop();
  return named();
}
