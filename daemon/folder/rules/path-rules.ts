// Path rules: patterns that name a directory above what they ignore, so that a rename can take an entry away from them.

import { getOrInsert } from '../../../codec/maps.ts';
import { Matcher } from './matcher.ts';

const CACHED_PATTERNS_MAX = 2_000;
const matchers = new Map<string, Matcher>();

/** Reports whether an ignore pattern names a parent directory, whose renaming would stop it from matching. */
export function isPathRule(pattern: string): boolean {
  return !pattern.startsWith('!') && /.\/./.test(pattern.replace(/^\*\*\//, ''));
}

/** Tests a path's last level against one pattern. */
export function matches(pattern: string, path: string, isDirectory: boolean): boolean {
  if (matchers.size >= CACHED_PATTERNS_MAX) matchers.clear();
  return Boolean(getOrInsert(matchers, pattern, () => new Matcher([pattern])).match(path, isDirectory));
}

/** Reports whether the pattern may match below the directory, because of that directory's path. */
export function reachesInto(pattern: string, directory: string): boolean {
  const levels = levelsOf(pattern);
  return levels.slice(0, -1).some((_, last) => {
    const start = levels.slice(0, last + 1).join('/');
    return start !== '**' && matches(start.startsWith('**/') ? start : `/${start}`, directory, true);
  });
}

/** Returns the directory names that the pattern spells out. None of them leads out of its parent. */
export function directoryNamesIn(pattern: string): string[] {
  return levelsOf(pattern)
    .slice(0, -1)
    .filter((level) => !/[*?[]/.test(level.replace(/\\./g, '')))
    .map((level) => level.replace(/\\(.)/g, '$1'))
    .filter((name) => !/\\|^\.\.?$/.test(name));
}

function levelsOf(pattern: string): string[] {
  return pattern.split('/').filter(Boolean);
}
