// A private mark: the record that this computer has ignored an entry, with each rule that has covered it. Each cover is
// lifted separately, or the removal of one rule would publish a file that another one was meant to keep private.

import { join, leafName, parentOf } from '../../../../codec/group-path.ts';
import type { IgnoreRules, RuleMatch } from '../../rules/ignore.ts';
import { Matcher } from '../../rules/matcher.ts';

/** One ignore rule that has matched an entry, and keeps it private until it is lifted. */
export interface Cover extends RuleMatch {
  /**
   * The origin, which is the last path that the rule matched, is in this directory. So all `*.o` there have equal
   * covers.
   */
  readonly parent: string;
  /** The origin's name, if that differs from the marked entry's. */
  readonly name?: string;
  readonly isDirectory: boolean;
  /** The .gitignore line has disappeared once, so no later edit of a .gitignore lifts it. */
  readonly isLost?: true;
  /** Only in an `UNREAD` mark: the rule, written from the folder's top. It may match below `parent`. */
  readonly pattern?: string;
  /** Only for the source `moved`: the group in whose folder the rule applied. */
  readonly groupId?: string;
}

/** The record that this computer has ignored an entry, so that losing the rule does not publish it. */
export interface PrivateMark {
  /** Invariant: not empty. */
  readonly covers: readonly Cover[];
  readonly isDirectory: boolean;
  /** Unix ms at which the entry was first found missing. */
  readonly absentSinceMs?: number;
}

/** A mark with this name stands for the entries of a directory that has not been read. No entry can have it. */
export const UNREAD = '.';

/**
 * A mark whose name has this prefix records that the entry was seen inside a marked directory. It ignores nothing,
 * because the user may release the directory by renaming it. No name that can sync has the prefix.
 */
export const SEEN = '\u0001';

/** A function that returns the covers that replace one cover. */
export type CoverRevision = (cover: Cover, path: string, mark: PrivateMark) => Cover | readonly Cover[];

/** Builds the record that an ignore rule has matched the path `origin`. */
export function coverAt(origin: string, isDirectory: boolean, { source, rule }: RuleMatch): Cover {
  return { source, rule, parent: parentOf(origin), isDirectory };
}

/** Reports whether two marks are equal. It compares field by field, because one scan may compare 100,000 marks. */
export function isSameMark(a: PrivateMark | null, b: PrivateMark | null): boolean {
  if (a === b || !a || !b) return a === b;
  const isSameEntry = a.isDirectory === b.isDirectory && a.absentSinceMs === b.absentSinceMs;
  return (
    isSameEntry &&
    a.covers.length === b.covers.length &&
    a.covers.every((cover, index) => isSameCover(cover, b.covers[index]!))
  );
}

function isSameCover(a: Cover, b: Cover): boolean {
  for (const field in a) if (a[field as keyof Cover] !== b[field as keyof Cover]) return false;
  for (const field in b) if (!(field in a)) return false;
  return true;
}

/** Returns the last path that a cover's rule matched, for the entry that is now at `path`. */
export function originOf({ parent, name }: Cover, path: string): string {
  return join(parent, name ?? leafName(path));
}

/** Adapts a cover of the entry at `from` to the entry at `to`. Its origin stays. */
export function transferCover(cover: Cover, from: string, to: string): Cover {
  return leafName(from) === leafName(to) ? cover : { name: leafName(from), ...cover };
}

/**
 * Returns the covers that apply to an entry of this kind. `build/` has never covered a file that takes the directory's
 * name.
 */
export function coversFor(mark: PrivateMark | null | undefined, isDirectory: boolean): readonly Cover[] {
  if (!mark?.isDirectory || isDirectory) return mark?.covers ?? [];
  return mark.covers.filter(({ rule, name }) => name !== undefined || !lineOf(rule).endsWith('/'));
}

/** Returns the covers of the path rules that reach into a directory. */
export function coversInside(rules: IgnoreRules, directory: string): Cover[] {
  const inside = join(directory, UNREAD);
  return rules.reachingInto(directory).map((match) => ({ ...coverAt(inside, false, match), pattern: match.rule }));
}

/**
 * Deduplicates covers. A later cover replaces an earlier one of the same rule. A .gitignore line is the same rule after
 * its file has moved.
 */
export function mergeCovers(covers: readonly Cover[]): readonly Cover[] {
  if (covers.length < 2) return covers;
  if (covers.every((cover) => isSameCover(cover, covers[0]!))) return covers.slice(-1);
  const byRule = new Map<string, Cover>();
  for (const cover of covers) {
    const { source, rule, pattern, parent } = cover;
    const key = `${source} ${pattern ? `${pattern}\n${parent}` : source === 'gitignore' ? lineOf(rule) : rule}`;
    byRule.set(key, byRule.get(key)?.isLost ? { ...cover, isLost: true } : cover);
  }
  return [...byRule.values()];
}

function lineOf(gitignoreRule: string): string {
  return gitignoreRule.split(' (', 1)[0]!;
}

/** Maps each of a private mark's covers through `revision`. Returns null if none remains. */
export function reviseMark(mark: PrivateMark, path: string, revision: CoverRevision): PrivateMark | null {
  const covers = mergeCovers(mark.covers.flatMap((cover) => revision(cover, path, mark)));
  return covers.length > 0 ? { ...mark, covers } : null;
}

/**
 * Returns a predicate for whether these `!` rules, given without the `!`, name the marked entry or the cover's origin.
 */
export function negatedBy(patterns: readonly string[]): (...cover: Parameters<CoverRevision>) => boolean {
  const matcher = new Matcher(patterns);
  return (cover, path, { isDirectory }) =>
    cover.pattern === undefined &&
    Boolean(matcher.match(path, isDirectory) || matcher.match(originOf(cover, path), cover.isDirectory));
}

/**
 * Returns a function that lifts the covers whose rules people have removed or negated with `mt ignore`. Another rule
 * that matches the origin takes over: after a restore of the trackers, that is the kept rule.
 * @param known the `!` rules that were in force before, and so lift nothing.
 */
export function liftedBy(
  rules: IgnoreRules,
  known: { readonly negations?: readonly string[]; readonly localNegations?: readonly string[] },
): CoverRevision {
  const added = (source: 'group' | 'local', before: readonly string[] = []): ReturnType<typeof negatedBy> =>
    negatedBy(rules.negationsOf(source).filter((pattern) => !before.includes(pattern)));
  const isNegatedByGroup = added('group', known.negations);
  const isNegatedHere = added('local', known.localNegations ?? known.negations);
  return (cover, path, mark) => {
    if (isNegatedHere(cover, path, mark)) return [];
    if (cover.source === 'gitignore' || cover.source === 'symlink' || cover.source === 'moved') return cover;
    const found =
      cover.pattern === undefined
        ? rules.matchesAt(originOf(cover, path), cover.isDirectory).map((match) => ({ ...cover, ...match }))
        : coversInside(rules, cover.parent);
    const same = found.filter(({ rule }) => rule === cover.rule);
    return (same.length > 0 ? same : found).filter(
      (next) => next.source === 'local' || !isNegatedByGroup(next, path, mark),
    );
  };
}
