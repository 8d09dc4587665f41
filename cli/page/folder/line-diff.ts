// Compares two texts line by line, by their longest common subsequence.

/** The table's size. Beyond it, everything between the common beginning and the common end counts as changed. */
const CELLS_MAX = 4_000_000;

/** For each text, the indexes of the lines that the other one lacks. */
export function changedLines(a: readonly string[], b: readonly string[]): [Set<number>, Set<number>] {
  let [start, endA, endB] = [0, a.length, b.length];
  while (start < endA && start < endB && a[start] === b[start]) start++;
  while (endA > start && endB > start && a[endA - 1] === b[endB - 1]) [endA, endB] = [endA - 1, endB - 1];
  const [height, width] = [endA - start, endB - start];
  const indexes = (length: number) => new Set(Array.from({ length }, (_, index) => start + index));
  const changed: [Set<number>, Set<number>] = [indexes(height), indexes(width)];
  if (height * width > CELLS_MAX) return changed;
  const lengths = new Uint16Array((height + 1) * (width + 1));
  const at = (i: number, j: number) => lengths[i * (width + 1) + j]!;
  for (let i = height - 1; i >= 0; i--) {
    for (let j = width - 1; j >= 0; j--) {
      lengths[i * (width + 1) + j] =
        a[start + i] === b[start + j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1));
    }
  }
  for (let [i, j] = [0, 0]; i < height && j < width; ) {
    if (a[start + i] === b[start + j]) {
      changed[0].delete(start + i++);
      changed[1].delete(start + j++);
    } else if (at(i + 1, j) >= at(i, j + 1)) i++;
    else j++;
  }
  return changed;
}
