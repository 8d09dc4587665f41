// Plans a rewind: turns the differences between a group's tree and an earlier one into reverts, in an order that the
// trackers can apply.
import { parentOf } from '../../../codec/group-path.ts';
import type { Difference, Revert } from '../../../codec/tracker/rewind-rpc.ts';

export interface PlannedRevert {
  readonly difference: Difference;
  /** Where the same entry is now, if it can move back. */
  readonly from: Difference | null;
}

/** The ordered reverts that return a tree to an earlier revision, and the paths that are left out. */
export interface RewindPlan {
  /** Moves, then removals with descendants first, then the rest with parents first. */
  readonly reverts: readonly PlannedRevert[];
  readonly unavailable: readonly string[];
  readonly skipped: readonly string[];
}

/**
 * Returns the reverts that undo the differences, and the paths that cannot be rewound.
 * @param differences sorted by path.
 */
export function planRewind(differences: readonly Difference[]): RewindPlan {
  const byPath = new Map(differences.map((one) => [one.path, one]));
  const withVerdict = (...verdicts: Difference['verdict'][]) =>
    differences.filter(({ verdict }) => verdicts.includes(verdict));
  const ancestorsOf = ({ path }: Difference): Difference[] => {
    const found: Difference[] = [];
    for (let parent = parentOf(path); parent !== ''; parent = parentOf(parent)) {
      if (byPath.has(parent)) found.push(byPath.get(parent)!);
    }
    return found;
  };
  const wanted = new Set(withVerdict('revert', 'thinned'));
  const skipped = new Set(withVerdict('overridden'));
  const skip = (one: Difference): void => void (wanted.delete(one) && skipped.add(one));

  // A renamed file stays as it is if its earlier content is lost, or if somebody else has changed it under the new
  // name.
  const lostIds = new Set(withVerdict('unavailable').map(({ before }) => before!.id));
  const keptIds = new Set(
    withVerdict('overridden', 'others').flatMap(({ now }) => (now?.kind === 'file' ? now.id : [])),
  );
  // So does a directory in the place of a lost content, which may be all that is left of a bundle. What was moved into
  // it moves back.
  const returningIds = new Set([...wanted].map(({ before }) => before?.id));
  const replacesLost = (one: Difference): boolean =>
    lostIds.has(one.now!.id) ||
    (!returningIds.has(one.now!.id) && ancestorsOf(one).some(({ verdict }) => verdict === 'unavailable'));
  for (const one of wanted) {
    if (one.before === null && lostIds.size > 0 && replacesLost(one)) wanted.delete(one);
    else if (one.now === null && keptIds.has(one.before!.id)) skip(one);
  }
  const isFileNow = ({ now }: Difference): boolean => now !== null && now.kind !== 'directory';
  for (let size = -1; size !== wanted.size; ) {
    size = wanted.size;
    // An entry that stays keeps its directories, and a file that stays has no descendants.
    for (const one of differences) {
      if (wanted.has(one) || one.now === null) continue;
      for (const ancestor of ancestorsOf(one)) {
        if (ancestor.before === null) wanted.delete(ancestor);
        else if (ancestor.before.kind !== 'directory') skip(ancestor);
      }
    }
    for (const one of wanted) {
      if (one.before === null) continue;
      for (const ancestor of ancestorsOf(one)) if (!wanted.has(ancestor) && isFileNow(ancestor)) skip(one);
    }
    // A moved file that cannot return keeps its present name.
    const blockedIds = new Set([...skipped].map(({ before }) => before?.id));
    for (const one of wanted) {
      if (!isFileNow(one) || !blockedIds.has(one.now!.id)) continue;
      if (one.before === null) wanted.delete(one);
      else skip(one);
    }
  }

  const removals = new Map([...wanted].filter(({ before }) => before === null).map((one) => [one.now!.id, one]));
  const moves: PlannedRevert[] = [];
  const writes: PlannedRevert[] = [];
  for (const difference of wanted) {
    const { now, before } = difference;
    if (before === null) continue;
    const isFree = now === null && before.kind !== 'directory' && !ancestorsOf(difference).some(isFileNow);
    const from = (isFree && removals.get(before.id)) || null;
    if (from) removals.delete(before.id);
    (from ? moves : writes).push({ difference, from });
  }
  return {
    reverts: [
      ...moves,
      ...[...removals.values()].reverse().map((difference) => ({ difference, from: null })),
      ...writes,
    ],
    unavailable: withVerdict('unavailable').map(({ path }) => path),
    skipped: [...skipped].map(({ path }) => path).sort(),
  };
}

/**
 * Returns the directories that the plan would empty under one name and build again under another. Moving them back
 * instead keeps their ids, so their deleted files and history follow. None of those returned is in another, under
 * either name.
 */
export function directoryMovesOf({ reverts }: RewindPlan): PlannedRevert[] {
  const differences = reverts.map(({ difference }) => difference);
  const emptied = new Map(
    differences.flatMap((one) => (one.before === null && one.now!.kind === 'directory' ? [[one.now!.id, one]] : [])),
  );
  const moves = differences.flatMap((difference) => {
    const { now, before } = difference;
    const from = now === null && before!.kind === 'directory' && emptied.get(before!.id);
    return from ? { difference, from } : [];
  });
  const paths = new Set(moves.flatMap(({ difference, from }) => [difference.path, from.path]));
  const isNested = (path: string): boolean => path !== '' && (paths.has(parentOf(path)) || isNested(parentOf(path)));
  return moves.filter(({ difference, from }) => !isNested(difference.path) && !isNested(from.path));
}

/**
 * Converts a planned revert to its wire form.
 * @param byEntry the trackers find the earlier state by its entry's id, since the path may have had another name then.
 */
export function revertOf(
  { difference: { path, expect, revision, before }, from }: PlannedRevert,
  byEntry: boolean,
): Revert {
  const entry = byEntry && before?.id !== 0 && { entry: before?.id ?? 0 };
  return { path, expect, revision, from: from && { path: from.path, expect: from.expect }, ...entry };
}
