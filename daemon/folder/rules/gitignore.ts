// The rules of a folder's `.gitignore` files. As in git, each applies below its own directory, and a deeper file overrides a higher one.

import type { IgnoreRule } from '../../../codec/control/folder-api.ts';
import { parentOf } from '../../../codec/group-path.ts';
import { join } from '../core/paths.ts';
import { Matcher } from './matcher.ts';

export const GITIGNORE = '.gitignore';
/** Every path is tested against every line, and any member may write the file. Real ones have a few KiB. */
export const GITIGNORE_BYTES_MAX = 128 * 1024;

/** The patterns of the `.gitignore` in a directory. The same list is returned until the file changes. */
export type GitignoreLookup = (directory: string) => readonly string[] | undefined;

const matchers = new WeakMap<readonly string[], Matcher>();

/** Accepts what editors save: a byte order mark, CRLF, and the UTF-16 of Windows PowerShell's `>`. */
export function parseGitignore(bytes: Uint8Array): string[] {
  const mark = (bytes[0] ?? 0) * 256 + (bytes[1] ?? 0);
  const encoding = mark === 0xfffe ? 'utf-16le' : mark === 0xfeff ? 'utf-16be' : 'utf-8';
  const lines = new TextDecoder(encoding).decode(bytes).normalize().split(/\r?\n/);
  return lines.filter((line) => line.trim() !== '' && !line.startsWith('#'));
}

/** The rule that ignores the path's last level, as the status names it: `*.o (src/.gitignore)`. */
export function gitignoreRuleOf(lookup: GitignoreLookup, path: string, isDirectory: boolean): string | null {
  for (let directory = path; directory !== ''; ) {
    directory = parentOf(directory);
    const patterns = lookup(directory);
    if (!patterns) continue;
    if (!matchers.has(patterns)) matchers.set(patterns, new Matcher(patterns));
    const verdict = matchers
      .get(patterns)!
      .judge(directory === '' ? path : path.slice(directory.length + 1), isDirectory);
    if (verdict !== null) return verdict === false ? null : `${verdict} (${join(directory, GITIGNORE)})`;
  }
  return null;
}

/** A file's patterns, written as they would be at the top of the folder. */
export function listGitignore(directory: string, patterns: readonly string[]): IgnoreRule[] {
  const prefix = directory.replaceAll(/[\\*?[]/g, '\\$&');
  return patterns.map((line) => {
    const [, negation, body] = /^(!?)(.*)$/s.exec(line)!;
    const below = /\/./.test(body!) ? body!.replace(/^\//, '') : `**/${body}`;
    return { pattern: directory === '' ? line : `${negation}/${prefix}/${below}`, source: 'gitignore' };
  });
}
