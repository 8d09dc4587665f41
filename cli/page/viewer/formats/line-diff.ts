// Compares two texts line by line.
import { diffArrays } from 'diff';

/** The time of a comparison grows with the square of its edits. Beyond this many, every line counts as changed. */
const EDITS_MAX = 8_000;

/** For each text, the indexes of the lines that the other one lacks. */
export function changedLines(a: readonly string[], b: readonly string[]): [Set<number>, Set<number>] {
  const changes = diffArrays([...a], [...b], { maxEditLength: EDITS_MAX });
  if (!changes) return [new Set(a.keys()), new Set(b.keys())];

  const linesOf = (side: typeof changes): Set<number> => {
    const isChanged = side.flatMap(({ value, added, removed }) => value.map(() => added || removed));
    return new Set([...isChanged.keys()].filter((index) => isChanged[index]));
  };
  return [linesOf(changes.filter(({ added }) => !added)), linesOf(changes.filter(({ removed }) => !removed))];
}
