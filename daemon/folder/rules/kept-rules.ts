// The rules that a folder keeps when the trackers go back in time, so that a restore never narrows what it ignores.
// They count as this computer's rules. Each restore adds one list, whose `!` lines override only the lines of that
// list.

import { shellWord } from '../../../codec/system/base/shell-word.ts';
import { GITIGNORE_DIRECTIVE } from '../../../codec/tracker/tree-rpc.ts';

/** Ignore rules that a folder retains after the trackers were restored from a backup; one list per restore. */
export type KeptRules = readonly (readonly string[])[];

const isNegation = (rule: string): boolean => rule.startsWith('!');

/**
 * Returns `kept` with one more list, for the rules that a restore has lost.
 * @param known the group's rules as the folder last read them.
 * @param restored those of the other log.
 */
export function keepLostRules(kept: KeptRules, known: readonly string[], restored: readonly string[]): KeptRules {
  const places = new Map(restored.map((rule, index) => [rule, index]));
  const lost: string[] = [];
  /** The last place in `restored` of a `!` rule that came before the present one in `known`. */
  let negationPlace = -1;
  for (const rule of known) {
    const place = places.get(rule) ?? -1;
    if (isNegation(rule)) negationPlace = Math.max(negationPlace, place);
    if (isNegation(rule) || place < 0 || (place < negationPlace && rule !== GITIGNORE_DIRECTIVE)) lost.push(rule);
  }
  const revived = restored.filter((rule) => isNegation(rule) && !known.includes(rule)).map(oppositeOf);
  return tidy([...kept, [...lost.filter((rule) => !revived.includes(rule)), ...revived]]);
}

export function mergeKeptRules(all: readonly KeptRules[]): KeptRules {
  return tidy(all.flat());
}

export function withoutRules(kept: KeptRules, removed: readonly string[]): KeptRules {
  return tidy(kept.map((list) => list.filter((rule) => !removed.includes(rule))));
}

/** Returns the patterns, each once, without `--gitignore on`. */
export function patternsOf(kept: KeptRules): string[] {
  return [...new Set(kept.flat())].filter((rule) => rule !== GITIGNORE_DIRECTIVE);
}

/** Returns the status note about kept rules; null if there are none. */
export function describeKeptRules(kept: KeptRules, groupId: string): string | null {
  const patterns = patternsOf(kept).filter((rule) => !isNegation(rule));
  const words = patterns.map((rule) => shellWord(rule)).join(' ');
  const separator = patterns.some((rule) => rule.startsWith('-')) ? '-- ' : '';

  const commands: string[] = [];
  if (words) commands.push(`mt ignore ${groupId} --local --remove ${separator}${words}`);
  if (kept.flat().includes(GITIGNORE_DIRECTIVE)) commands.push(`mt ignore ${groupId} --local --gitignore off`);
  if (commands.length === 0) return null;
  return `The trackers went back to an earlier state, or the group was created again, with other ignore rules. This computer still ignores what it did before, by local rules. To remove them: ${commands.join('; ')}`;
}

function oppositeOf(negation: string): string {
  return negation.slice(1).replace(/^[!#]/, '\\$&');
}

/** Drops the `!` lines that follow no pattern, and empty and repeated lists. */
function tidy(kept: KeptRules): KeptRules {
  const lists = kept.map((list) => {
    const first = list.findIndex((rule) => !isNegation(rule) && rule !== GITIGNORE_DIRECTIVE);
    return list.filter((rule, index) => !isNegation(rule) || (first >= 0 && index > first));
  });
  return [...new Map(lists.map((list) => [list.join('\n'), list])).values()].filter((list) => list.length > 0);
}
