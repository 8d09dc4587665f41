// Decides which copies and snapshots are deleted. Every list of copies here is newest first.
import { DAY_MS } from '../../../codec/time.ts';
import { type Catalog, type Copy, type Snapshot, shortId } from './copies.ts';

/**
 * Returns the expired copies in the newest copy's series. Days without a copy do not count, so a long outage expires
 * nothing. Each day keeps its first copy as well as its last, so a member who causes more copies cannot displace the
 * earlier state.
 */
export function expiredCopies(copies: readonly Copy[], dayCount: number): Copy[] {
  const own = copies.filter(({ series }) => series === copies[0]!.series);
  const days = [...Map.groupBy(own, ({ at }) => Math.floor(at / DAY_MS)).values()].slice(0, dayCount);
  const kept = new Set([
    ...days.flatMap((day) => [day[0], day.at(-1)]),
    ...newestComplete(own, own),
    ...beforeLosses(own, own),
  ]);
  return own.filter((copy) => !kept.has(copy));
}

/**
 * Returns the copies that `mt offsite forget` deletes. They include copies from before a restore, and those of groups
 * that are no longer copied.
 */
export function copiesBefore(copies: readonly Copy[], series: string, beforeMs: number): Copy[] {
  const keys = new Set(copies.flatMap((copy) => (copy.series === series ? copy.key : [])));
  const own = copies.filter(({ key }) => keys.has(key));
  const newest = own.slice(0, 1);
  const kept = new Set([...newest, ...newestComplete(own, newest), ...beforeLosses(own, newest)]);
  return own.filter((copy) => copy.at < beforeMs && !kept.has(copy));
}

/**
 * Returns the folder snapshots that no remaining copy refers to. Another server's snapshot may belong to a copy in
 * progress, so it is kept unless a dropped copy refers to it or its series has lost its last copy.
 */
export function unusedSnapshots({ copies, folders }: Catalog, dropped: readonly Copy[], series: string): Snapshot[] {
  const namedBy = (some: readonly Copy[]): Set<string> =>
    new Set(some.flatMap((copy) => copy.folders.map(({ snapshot }) => snapshot)));
  const remaining = copies.filter((copy) => !dropped.includes(copy));
  const needed = namedBy(remaining);
  const released = namedBy(dropped);
  const ended = new Set(dropped.map((copy) => copy.series));
  for (const copy of remaining) ended.delete(copy.series);
  return folders.filter(
    (snapshot) =>
      !needed.has(shortId(snapshot)) &&
      (snapshot.series === series || ended.has(snapshot.series) || released.has(shortId(snapshot))),
  );
}

/**
 * Returns the newest complete copy, and that of each group in `ofGroups`. A group that never had a complete copy keeps
 * its newest.
 */
function newestComplete(copies: readonly Copy[], ofGroups: readonly Copy[]): (Copy | undefined)[] {
  const bestOf = (number: number): Copy | undefined => {
    const folderIn = ({ folders }: Copy) => folders.find((folder) => folder.number === number);
    return copies.find((copy) => folderIn(copy)?.complete) ?? copies.find(folderIn);
  };
  return [copies.find(({ complete }) => complete), ...groupNumbersOf(ofGroups).map(bestOf)];
}

/**
 * Returns the last copy, and the last complete copy, from before each time that a group's files were lost on every
 * computer. They may be the only source of those files. Such a copy has fewer lost files than every later one, so it is
 * released once the files are restored or removed from the group.
 */
function beforeLosses(copies: readonly Copy[], ofGroups: readonly Copy[]): Copy[] {
  return groupNumbersOf(ofGroups).flatMap((number) => {
    let fewest: { ofAny: number; ofComplete: number } | undefined;
    return copies.filter(({ folders }) => {
      const folder = folders.find((candidate) => candidate.number === number);
      if (!folder) return false;
      const { lost, complete } = folder;
      fewest ??= { ofAny: lost, ofComplete: lost };
      if (lost >= (complete ? fewest.ofComplete : fewest.ofAny)) return false;
      fewest = { ofAny: Math.min(lost, fewest.ofAny), ofComplete: complete ? lost : fewest.ofComplete };
      return true;
    });
  });
}

function groupNumbersOf(copies: readonly Copy[]): number[] {
  return [...new Set(copies.flatMap(({ folders }) => folders.map(({ number }) => number)))];
}
