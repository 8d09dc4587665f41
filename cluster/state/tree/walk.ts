// Reads a tree in the order of its whole paths, or of its flat names, one directory at a time.

import type { Directory, Separator } from '../model/directories.ts';
import type { State } from '../model/state.ts';
import { grouped, mapped } from '../storage/sequences.ts';

/** `B` stands for a directory. */
export interface Walk<B, T> {
  readonly separator: Separator;
  /** What a directory itself has, sorted by name, from the name `from` on. */
  items(branch: B, prefix: string, from: string): Iterable<T>;
  /** Its subdirectories, sorted by name and separator, from that key on. */
  branches(branch: B, from: string): Iterable<readonly [name: string, branch: B]>;
  /** The item's whole path or flat name. */
  keyOf(item: T): string;
  /** An empty item that sorts before all in a directory. With it, a caller can stop among many directories that have no items. */
  opening?(prefix: string): T | undefined;
}

/** The items at any depth whose key is not below `from`. @param prefix the branch's path and a separator; '' for the top. */
export function* walk<B, T>(source: Walk<B, T>, branch: B, prefix: string, from: string): Generator<T> {
  if (from > prefix && !from.startsWith(prefix)) return;
  const rest = from.slice(0, prefix.length) === prefix ? from.slice(prefix.length) : '';
  const below = descend(source, branch, prefix, from, rest.slice(0, rest.indexOf(source.separator) + 1 || undefined));
  let next = below.next();
  for (const item of source.items(branch, prefix, rest)) {
    for (; next.done !== true && source.keyOf(next.value) < source.keyOf(item); next = below.next()) yield next.value;
    yield item;
  }
  if (next.done === true) return;
  yield next.value;
  yield* below;
}

function* descend<B, T>(source: Walk<B, T>, branch: B, prefix: string, from: string, first: string): Generator<T> {
  for (const [name, child] of source.branches(branch, first)) {
    const inner = prefix + name + source.separator;
    const opening = source.opening?.(inner);
    if (opening !== undefined && source.keyOf(opening) >= from) yield opening;
    yield* walk(source, child, inner, from);
  }
}

/** The subdirectories that flat names lead to. */
export function* flatBranches(state: State, parent: Directory, from: string): Generator<readonly [string, Directory]> {
  for (const child of state.directories.childrenOf(parent, '\u2215', from))
    if (child.row!.displaced === 0) yield [child.name, child];
}

/** The same with the displaced ones, for reads of deleted files. */
export function allFlatBranches(state: State, parents: readonly Directory[], from: string) {
  const children = parents.map((parent) => state.directories.childrenOf(parent, '\u2215', from));
  return mapped(
    grouped(children, ({ name }) => `${name}\u2215`),
    (named): readonly [string, Directory[]] => [named[0]!.name, named],
  );
}
