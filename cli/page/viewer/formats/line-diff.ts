// Compares two texts line by line, by their longest common subsequence.

/**
 * The size limit of the LCS table. Longer texts are split at a common line. Without one, all between their common
 * prefix and suffix counts as changed.
 */
const CELLS_MAX = 4_000_000;

/** For each text, the indexes of the lines that the other one lacks. */
export function changedLines(a: readonly string[], b: readonly string[]): [Set<number>, Set<number>] {
  // Skip the lines that both texts begin and end with.
  let start = 0;
  let endA = a.length;
  let endB = b.length;
  while (start < endA && start < endB && a[start] === b[start]) start++;
  while (endA > start && endB > start && a[endA - 1] === b[endB - 1]) [endA, endB] = [endA - 1, endB - 1];

  const height = endA - start;
  const width = endB - start;
  const indexes = (length: number) => new Set(Array.from({ length }, (_, index) => start + index));
  const changed: [Set<number>, Set<number>] = [indexes(height), indexes(width)];
  if (height * width > CELLS_MAX) {
    const anchor = anchorOf(a.slice(start, endA), b.slice(start, endB));
    return anchor ? changedAround(a, b, [start + anchor[0], start + anchor[1]]) : changed;
  }

  // The length of the longest common subsequence of each pair of suffixes.
  const lengths = new Uint16Array((height + 1) * (width + 1));
  const at = (i: number, j: number) => lengths[i * (width + 1) + j]!;
  for (let i = height - 1; i >= 0; i--) {
    for (let j = width - 1; j >= 0; j--) {
      lengths[i * (width + 1) + j] =
        a[start + i] === b[start + j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1));
    }
  }

  // The lines of that subsequence are the unchanged ones.
  for (let [i, j] = [0, 0]; i < height && j < width; ) {
    if (a[start + i] === b[start + j]) {
      changed[0].delete(start + i++);
      changed[1].delete(start + j++);
    } else if (at(i + 1, j) >= at(i, j + 1)) i++;
    else j++;
  }
  return changed;
}

/**
 * Returns a split point: the indexes of the middle line among those that each text has exactly once, as in Bram Cohen's
 * diff algorithm.
 */
function anchorOf(a: readonly string[], b: readonly string[]): [number, number] | null {
  const inB = uniqueLinesOf(b);
  const common = [...uniqueLinesOf(a)].filter(([line]) => inB.has(line));
  const middle = common[common.length >> 1];
  return middle ? [middle[1], inB.get(middle[0])!] : null;
}

function uniqueLinesOf(lines: readonly string[]): Map<string, number> {
  const indexes = new Map<string, number>();
  for (const [index, line] of lines.entries()) indexes.set(line, indexes.has(line) ? -1 : index);
  return new Map([...indexes].filter(([, index]) => index >= 0));
}

function changedAround(
  a: readonly string[],
  b: readonly string[],
  [atA, atB]: [number, number],
): [Set<number>, Set<number>] {
  const changed = changedLines(a.slice(0, atA), b.slice(0, atB));
  const after = changedLines(a.slice(atA), b.slice(atB));
  for (const index of after[0]) changed[0].add(atA + index);
  for (const index of after[1]) changed[1].add(atB + index);
  return changed;
}
