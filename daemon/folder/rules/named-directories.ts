// The directories that path rules name. The scanner does not read an ignored directory, so it looks up those inside it by name.

import { getOrInsert } from '../../../codec/maps.ts';
import { Matcher } from './matcher.ts';

/** One level of a pattern: a name, or a pattern with a wildcard. */
type Level = string | Matcher;

/** Consecutive directory levels of one rule. */
interface Chain {
  readonly levels: readonly Level[];
  /** It starts at the folder's root. One that follows `**` may start at any level. */
  readonly isAnchored: boolean;
  /** The rule's levels before its first `**`. */
  readonly start: readonly Level[];
}

export class NamedDirectories {
  readonly #chains: readonly Chain[];

  constructor(pathRules: readonly string[]) {
    const known = new Map<string, Level>();
    this.#chains = pathRules.flatMap((rule) => {
      const chains: Level[][] = [[]];
      for (const pattern of rule.split('/').filter(Boolean).slice(0, -1)) {
        if (pattern === '**') chains.push([]);
        else chains.at(-1)!.push(getOrInsert(known, pattern, () => levelOf(pattern)));
      }
      return chains.map((levels, index) => ({ levels, isAnchored: index === 0, start: chains[0]! }));
    });
  }

  /**
   * For each rule that leads through this directory, the deepest directory that it names from there without a wildcard.
   * @param countsUnnamed whether a rule counts that matches the directory only with `**`.
   */
  from(directory: string, countsUnnamed: () => boolean): Set<string> {
    const names = directory.split('/');
    const found = new Set<string>();
    for (const { levels, isAnchored, start } of this.#chains) {
      if (!isAnchored && (names.length < start.length || !endsWith(names.slice(0, start.length), start, start.length)))
        continue;
      // A leading `**` matches every ignored directory, and each would need a record.
      const fewest = isAnchored ? names.length : start.length > 0 && countsUnnamed() ? 0 : 1;
      for (let count = fewest; count <= Math.min(names.length, levels.length); count++) {
        if (!endsWith(names, levels, count)) continue;
        const wildcard = levels.findIndex((level, index) => index >= count && level instanceof Matcher);
        found.add([directory, ...levels.slice(count, wildcard < 0 ? undefined : wildcard)].join('/'));
      }
    }
    return found;
  }
}

/** A name that could lead out of its directory counts as a pattern, so that it is never looked up. */
function levelOf(pattern: string): Level {
  const name = pattern.replace(/\\(.)/g, '$1');
  const isName = !/[*?[]/.test(pattern.replace(/\\./g, '')) && !/\\|^\.\.?$/.test(name);
  return isName ? name : new Matcher([`/${pattern}`]);
}

/** Whether the last `count` names match the first `count` levels. */
function endsWith(names: readonly string[], levels: readonly Level[], count: number): boolean {
  for (let index = 0; index < count; index++) {
    const [level, name] = [levels[index]!, names[names.length - count + index]!];
    if (level instanceof Matcher ? !level.judge(name, true) : level !== name) return false;
  }
  return true;
}
