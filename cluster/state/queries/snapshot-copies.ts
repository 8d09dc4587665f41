// Counts the copies of a named snapshot. They change with the group's holders, unlike its hash and its size.

import { pathOfFileName } from '../../../codec/group-path.ts';
import { ENTRY_KINDS } from '../model/entry.ts';
import type { Daemon, Group } from '../model/records.ts';
import type { SharerSet } from '../model/sharers.ts';
import type { Span } from '../model/spans.ts';
import type { State } from '../model/state.ts';
import type { TreeSnapshot } from '../model/tree-records.ts';
import { LIMIT, storedName } from '../storage/database.ts';
import { flatPrefixAt, stateOfSpan } from '../tree/path-history.ts';
import { countedHolders } from './counted-copies.ts';
import { sourceOf } from './timeline-queries.ts';

/** The most files written after a snapshot that one call subtracts, at about 1 µs each. */
const LATER_FILES_MAX = 30_000;
const FILE = ENTRY_KINDS.indexOf('file');

/** The daemons that have all of some files, and the number of those files that nobody has. */
export class CopyCount {
  unavailable = 0;
  readonly #group: Group;
  /** Null before the first file. */
  #holders: Daemon[] | null = null;
  /** The sharers of the previous file, which most files have too. */
  #sharers: SharerSet | undefined;

  constructor(group: Group) {
    this.#group = group;
  }

  get copies(): number {
    return countedHolders(this.#holders ?? [], this.#group).length;
  }

  add(sharers: SharerSet | undefined, fileCount = 1): void {
    if (!sharers?.completeCount) this.unavailable += fileCount;
    if (this.#holders !== null && sharers === this.#sharers) return;
    this.#sharers = sharers;
    const candidates = this.#holders ?? (sharers?.values() ?? []).map(({ daemon }) => daemon);
    this.#holders = candidates.filter((daemon) => sharers?.get(daemon)?.complete);
  }
}

/**
 * Counts a snapshot's copies without reading its unchanged files. Those are the tallies of the current files, less the
 * files that were written later. Each of its other files has a pinned span.
 * @yields between slices of `spanCount` spans. Meanwhile the tree may change.
 * @returns null if too many files were written later, or the state was replaced.
 */
export function* recountCopies(
  currentState: () => State,
  { revision, tree: { group } }: TreeSnapshot,
  spanCount: number,
): Generator<void, CopyCount | null> {
  const count = new CopyCount(group);
  let last: Pick<Span, 'ended' | 'dir' | 'name'> = { ended: revision + 1, dir: 0, name: '' };
  for (;;) {
    const state = currentState();
    if (state.groups.get(group.id) !== group) return null;
    state.directories.limitCache();
    const key = [last.ended, last.dir, storedName(last.name)];
    const spans = state.spans.table.select('age', PINNED_AFTER, group.number, ...key, revision, spanCount);
    for (const span of spans) {
      const path = pathOfFileName(flatPrefixAt(state, state.directories.get(span.dir), revision) + span.name);
      count.add(sourceOf(state, group, stateOfSpan(span, path))?.sharers);
    }
    if (spans.length < spanCount) break;
    last = spans.at(-1)!;
    yield;
  }

  // This shares a turn with the last slice, so that no file can change between the two.
  const state = currentState();
  const later = state.storage.query(LATER_FILES, group.number, revision, LATER_FILES_MAX + 1) as [number, number][];
  if (later.reduce((sum, [, files]) => sum + files, 0) > LATER_FILES_MAX) return null;
  const unchanged = new Map(later.map(([sharers, files]) => [sharers, -files]));
  for (const tally of state.tallies.of(state.directories.rootOf(group)))
    if (tally.kind === 'file') unchanged.set(tally.sharers, (unchanged.get(tally.sharers) ?? 0) + tally.count);
  for (const [sharers, files] of unchanged) if (files > 0) count.add(state.sharerSets.get(sharers), files);
  return count;
}

const PINNED_AFTER = `tree = ? AND pinned = 1 AND (ended, dir, name) > (?, ?, ?) AND revision <= ? AND kind = ${FILE}
  ORDER BY ended, dir, name ${LIMIT}`;
const LATER_FILES = `SELECT sharers, count(*) FROM (SELECT sharers FROM entries INDEXED BY entries_feed
  WHERE retired = 0 AND tree = ? AND revision > ? AND kind = ${FILE} ${LIMIT}) GROUP BY sharers`;
