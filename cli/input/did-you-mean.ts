// The nearest word to a mistyped one.

/** Longer words are compared by their beginning. */
const LETTERS_MAX = 64;
/** A prefix of at least this length selects the only word that begins with it. */
const BEGINNING_MIN = 3;

/**
 * Returns the optimal string alignment distance: the insertions, deletions, replacements and swaps of neighbours that
 * turn `a` into `b`.
 */
export function editDistance(a: string, b: string): number {
  let beforeLast: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (let row = 1; row <= a.length; row++) {
    const current = [row];
    for (let column = 1; column <= b.length; column++) {
      const cost = a[row - 1] === b[column - 1] ? 0 : 1;
      let best = Math.min(last[column]! + 1, current[column - 1]! + 1, last[column - 1]! + cost);
      if (row > 1 && column > 1 && a[row - 1] === b[column - 2] && a[row - 2] === b[column - 1]) {
        best = Math.min(best, beforeLast[column - 2]! + 1);
      }
      current.push(best);
    }
    beforeLast = last;
    last = current;
  }
  return last[b.length]!;
}

/**
 * The candidate that `word` most likely meant: up to a third of its letters may be wrong, or it is the beginning of one
 * candidate only. Capitals, and hyphens for underscores, do not count.
 */
export function didYouMean(word: string, candidates: Iterable<string>): string | undefined {
  const typed = plain(word);
  const mistakesMax = Math.max(1, Math.floor(typed.length / 3));
  let best: string | undefined;
  let bestDistance = mistakesMax + 1;
  const longer: string[] = [];
  for (const candidate of candidates) {
    const other = plain(candidate);
    if (typed.length >= BEGINNING_MIN && other.startsWith(typed)) longer.push(candidate);
    if (Math.abs(other.length - typed.length) >= bestDistance) continue;
    const distance = editDistance(typed, other);
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best ?? (longer.length === 1 ? longer[0] : undefined);
}

/**
 * Like `didYouMean`, for the names of commands and actions. Their meaning is in the verb, so that may have only one
 * mistake: `delete_group` is near `create_group`, and `unlink` is near `link`.
 */
export function nearestCommandWord(word: string, candidates: readonly string[]): string | undefined {
  const typed = plain(word);
  const hasVerbOf = (candidate: string): boolean => {
    const verb = candidate.split('_')[0]!;
    // The underscore may be missing or mistyped.
    const lengths = typed.includes('_') ? [typed.indexOf('_')] : [verb.length - 1, verb.length, verb.length + 1];
    return lengths.some((length) => editDistance(typed.slice(0, length), verb) <= 1);
  };
  return didYouMean(
    word,
    candidates.filter((candidate) => candidate.startsWith(typed) || hasVerbOf(candidate)),
  );
}

/**
 * Like `nearestCommandWord`, for the actions of one command. Those are often opposites, such as `on` and `off`. So the
 * only one that begins with `word` wins, and none is suggested if two are equally near.
 */
export function nearestAction(word: string, actions: readonly string[]): string | undefined {
  const typed = plain(word);
  const longer = actions.filter((action) => action.startsWith(typed));
  if (longer.length === 1) return longer[0];
  const near = nearestCommandWord(word, actions);
  return near === nearestCommandWord(word, actions.toReversed()) ? near : undefined;
}

function plain(word: string): string {
  return word.toLowerCase().replaceAll('-', '_').slice(0, LETTERS_MAX);
}
