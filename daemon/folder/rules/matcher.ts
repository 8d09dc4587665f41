// One list of patterns in .gitignore syntax. It matches only a path's last level, so that the caller can combine
// several lists level by level: one list may ignore a directory that another one includes again.
import ignore, { type Ignore } from 'ignore';
import { getOrInsert } from '../../../codec/maps.ts';

/** The number of lookups after which the matchers are rebuilt. The library caches every path that it has seen. */
const CACHED_PATHS_MAX = 1_000;

/** The pattern that ignores the path. false: a `!` pattern includes it. null: no pattern matches. */
export type MatchResult = string | false | null;

export class Matcher {
  readonly #patterns: readonly string[];
  readonly #ignoresCase: boolean;
  /** The library's matchers, by the number of a path's ancestors. */
  readonly #byDepth = new Map<number, Ignore>();
  #compiled: Ignore | null = null;
  #cachedCount = 0;
  /** Caches the last result, because the scanner matches an ignored path again when it marks it. */
  #latest: { readonly path: string; readonly isDirectory: boolean; readonly verdict: MatchResult } | null = null;

  constructor(patterns: readonly string[], ignoresCase = false) {
    this.#ignoresCase = ignoresCase;
    this.#patterns = patterns;
  }

  match(path: string, isDirectory: boolean): MatchResult {
    if (this.#patterns.length === 0) return null;
    if (this.#latest?.path === path && this.#latest.isDirectory === isDirectory) return this.#latest.verdict;
    if (++this.#cachedCount % CACHED_PATHS_MAX === 0) this.#byDepth.clear();
    const { ignored, unignored, rule } = this.#at(path.split('/').length - 1).test(isDirectory ? `${path}/` : path);
    this.#latest = { path, isDirectory, verdict: ignored ? (rule?.pattern ?? '*') : unignored ? false : null };
    return this.#latest.verdict;
  }

  /**
   * Returns the matcher for paths of this depth. The library gives a path the verdict of an ignored ancestor, so all
   * ancestors are included first.
   */
  #at(depth: number): Ignore {
    return getOrInsert(this.#byDepth, depth, () => {
      this.#compiled ??= empty(this.#ignoresCase).add(this.#patterns);
      const ancestors = Array.from({ length: depth }, (_, index) => `!/${'*/'.repeat(index + 1)}`);
      return empty(this.#ignoresCase).add(this.#compiled).add(ancestors);
    });
  }
}

/** Returns a function that tests paths and their ancestors against one pattern alone. */
export function patternMatcher(pattern: string): (path: string, isDirectory: boolean) => boolean {
  const matcher = new Matcher([pattern]);
  return (path, isDirectory) =>
    firstOfLevels(path, isDirectory, (...level) => matcher.match(...level) || null) !== null;
}

/** Returns the first result for the path's ancestors, outermost first, and then for the path. */
export function firstOfLevels<T>(
  path: string,
  isDirectory: boolean,
  find: (level: string, isDirectory: boolean) => T | null,
): T | null {
  for (let end = path.indexOf('/'); end >= 0; end = path.indexOf('/', end + 1)) {
    const found = find(path.slice(0, end), true);
    if (found !== null) return found;
  }
  return find(path, isDirectory);
}

function empty(ignorecase: boolean): Ignore {
  // A name such as `...` looks like a relative path to the library's own check.
  return ignore({ ignorecase, allowRelativePaths: true });
}
