// Plans a one-time download of a tree from the wanted entries, the record of what was written, and a scan. Snapshots
// and subdirectories share it. daemon/tree-downloads/install/installer.ts carries the plan out.

import { parentOf } from '../../../codec/group-path.ts';
import { getOrInsert } from '../../../codec/maps.ts';

/** What a path holds: `directory`, `link TARGET`, `file HASH`, `executable HASH` or `bundle HASH`. It is stored. */
export type Signature = string;

/** An entry of the destination. */
export interface Scanned {
  readonly path: string;
  /** null: it was not read, or it equals nothing, like a socket or a database with a log. */
  readonly signature: Signature | null;
  /** Set if it is not compared. `metadata` only describes its directory, and may be deleted with it. */
  readonly ignored: 'metadata' | 'excluded' | null;
}

export interface Situation<T extends Scanned> {
  /** By path, parents first. */
  readonly wanted: ReadonlyMap<string, Signature>;
  /** Parents first. An entry that is not wanted must go, so a subdirectory's scan leaves out those that may stay. */
  readonly found: readonly T[];
  /** Returns what the entry may hold without being the user's change. */
  knownAt(entry: T): readonly Signature[];
  /** Whether the executable bit is a difference. */
  readonly comparesModes: boolean;
  /** Files and bundles are replaced even if they are as wanted. */
  readonly fetchesAgain?: boolean;
}

/** An entry that must go. A changed one is refused or set aside, and never deleted. */
export interface Removal<T> {
  readonly entry: T;
  readonly isChanged: boolean;
}

export interface Plan<T> {
  /** The entries that are as wanted, by path. */
  readonly current: ReadonlyMap<string, T>;
  /** The other wanted paths, parents first. */
  readonly missing: readonly string[];
  /** For each path that must be vacated: its entry and that entry's descendants, parents first. */
  readonly removals: ReadonlyMap<string, readonly Removal<T>[]>;
  /** The paths of the user's changes. */
  readonly changed: readonly string[];
}

/** What a directory has at any depth. */
interface Descendants {
  hasIgnored: boolean;
  hasChanged: boolean;
}

/** Decides what stays, what is written and what must go, in time linear in the number of entries. */
export function planDownload<T extends Scanned>(situation: Situation<T>): Plan<T> {
  const { wanted, found, comparesModes } = situation;
  const { changes, descendants } = findChanges(situation);
  const current = new Map<string, T>();
  const removals = new Map<string, Removal<T>[]>();
  const changed: string[] = [];
  // For each directory that goes, the list that its children join. null: they are set aside with it.
  const lists = new Map<string, Removal<T>[] | null>();

  for (const entry of found) {
    const { path, signature, ignored } = entry;
    const outer = lists.get(parentOf(path));
    if (outer === null) {
      lists.set(path, null);
      continue;
    }
    if (isSameSignature(signature, wanted.get(path), comparesModes)) {
      const isRefetched = situation.fetchesAgain && /^(file|executable|bundle) /.test(signature!);
      if (isRefetched) removals.set(path, [{ entry, isChanged: false }]);
      else current.set(path, entry);
      continue;
    }
    const isInTheWay = outer !== undefined || wanted.has(path);
    if (!isInTheWay && (ignored || descendants.get(path)?.hasIgnored)) continue;

    const isChanged = changes.has(entry) || ignored === 'excluded';
    const list = outer ?? getOrInsert(removals, path, () => []);
    list.push({ entry, isChanged });
    if (isChanged) changed.push(path);
    if (signature === 'directory') lists.set(path, isChanged ? null : list);
  }
  return { current, missing: [...wanted.keys()].filter((path) => !current.has(path)), removals, changed };
}

/** Finds the entries that no download has written. An unknown directory is judged by what it holds. */
function findChanges<T extends Scanned>({ found, knownAt, comparesModes }: Situation<T>) {
  const changes = new Set<T>();
  const descendants = new Map<string, Descendants>();
  for (const entry of found.toReversed()) {
    const below = descendants.get(entry.path);
    const isKnown = knownAt(entry).some((known) => isSameSignature(entry.signature, known, comparesModes));
    if (!entry.ignored && !isKnown && (below?.hasChanged ?? true)) changes.add(entry);

    const parent = getOrInsert(descendants, parentOf(entry.path), () => ({ hasIgnored: false, hasChanged: false }));
    if (entry.ignored || below?.hasIgnored) parent.hasIgnored = true;
    if (changes.has(entry) || below?.hasChanged) parent.hasChanged = true;
  }
  return { changes, descendants };
}

export function isSameSignature(found: Signature | null, other: Signature | undefined, comparesModes = false): boolean {
  if (found === null || other === undefined) return false;
  return found === other || (!comparesModes && withoutMode(found) === withoutMode(other));
}

/** Returns the hashes of the files and bundles among these entries. */
export function hashesAmong(entries: ReadonlyMap<string, Signature>): Set<string> {
  return new Set([...entries.values()].flatMap((signature) => hashIn(signature) ?? []));
}

/** Returns the hash in a file's or bundle's signature, or null. */
export function hashIn(signature: Signature): string | null {
  return /^(?:file|executable|bundle) (.+)/.exec(signature)?.[1] ?? null;
}

function withoutMode(signature: Signature): Signature {
  return signature.replace(/^executable /, 'file ');
}
