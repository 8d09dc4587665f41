// Rules 1 to 3 limit history by count, because their trackers kept it in memory. A tracker must evict exactly the same
// rows while it runs beside such a tracker or replays its log, so never change this file's behaviour. Since rules 4,
// ../tree/expiry.ts expires history by age.

import { RULES_SINCE } from '../../../codec/versions.ts';
import { EVICTED_SHARE, hasOldRules } from '../base/limits.ts';
import { compareText } from '../base/sorted-list.ts';
import type { StateEvent } from '../log/types.ts';
import type { Entry, File } from '../model/entry.ts';
import { BEFORE_ALL_EVENTS } from '../model/events.ts';
import type { Group, User } from '../model/records.ts';
import type { Span } from '../model/spans.ts';
import type { State } from '../model/state.ts';
import type { Tree } from '../model/tree-records.ts';
import { LIMIT, nameOfStored } from '../storage/database.ts';
import { isNeededBySnapshot } from '../tree/timeline.ts';
import { changeTree } from '../tree/tree.ts';
import { forgetVersion, versionsAt } from '../tree/versions.ts';

/** Earlier versions and removed files of all groups. */
const RETIRED_FILES_MAX = 100_000;
/** Unpinned spans of all groups. Beyond that, a sixteenth of the largest timeline goes. */
const SPANS_MAX = 500_000;
/** The cluster's limit on history rows that snapshots retain, under log rules 1 to 3. */
export const PINNED_SPANS_MAX = 2_000_000;
const TOMBSTONES_MAX = 1_000_000;
const TOMBSTONES_PER_GROUP_MAX = 200_000;
/** What a group may keep even when all groups together have too many. */
const TOMBSTONES_PER_GROUP_MIN = 1_000;
const EVENTS_MAX = 32_768;
const EVENTS_PER_GROUP_MAX = 8_192;
const FETCHES_PER_GROUP_MAX = 2_048;
/** Entries that one commit may move. */
export const MOVED_ENTRIES_MAX = 25_000;

/** An earlier version's sort key for eviction. There may be 100,000, and few of them are read in full. */
interface Candidate {
  readonly group: Group;
  readonly rowid: number;
  readonly name: string;
  readonly retired: number;
  readonly hash: string;
  readonly isHeld: boolean;
  /** The file was removed with it, and no version of the name is younger. */
  readonly isFinal: boolean;
}

const CANDIDATES = `SELECT rowid, dir, name, retired, lower(hex(hash)), sharers, removed AND NOT EXISTS
  (SELECT 1 FROM entries WHERE dir = a.dir AND stage = 2 AND name = a.name AND retired > a.retired)
  FROM entries AS a INDEXED BY entries_versions WHERE stage = 2 AND tree = ? AND owner = coalesce(?, owner)`;

/** Enforces RETIRED_FILES_MAX by evicting the oldest versions of the group that has the most. */
export function limitVersions(state: State): void {
  if (state.totals.versions - state.totals.pinnedSpans <= RETIRED_FILES_MAX) return;
  let crowded: Candidate[] = [];
  for (const group of state.groupsInOrder.items()) {
    if (group.counts.versions <= crowded.length) continue;
    const isFree = (one: Candidate): boolean =>
      !state.spans.isPinned(group, one.hash) || !isNeededBySnapshot(state, fileOf(state, one));
    const free = candidatesOf(state, group, null).filter(isFree);
    if (free.length > crowded.length) crowded = free;
  }
  const oldest: File[] = [];
  for (const file of inOrderOfForgetting(state, crowded)) {
    if (oldest.push(file) >= crowded.length / EVICTED_SHARE) break;
  }
  for (const file of oldest) forgetVersion(state, file);
}

/** Evicts the user's oldest versions if the user's files exceed the metadata quota. */
export function enforceMetadataQuota(state: State, user: User): void {
  const { metadataPerUser } = state.policy;
  if (!hasOldRules(state) || state.version < RULES_SINCE.fileVersions) return;
  if (user.metadataBytes <= metadataPerUser || user.retiredBytes === 0) return;
  const groups = state.groupsInOrder.items().filter(({ counts }) => counts.versions > 0);
  const own = groups.flatMap((group) => candidatesOf(state, group, user.id));
  const enough = metadataPerUser - Math.floor(user.retiredBytes / EVICTED_SHARE);
  for (const file of [...inOrderOfForgetting(state, own)]) {
    if (user.metadataBytes <= enough) return;
    forgetVersion(state, file);
  }
}

function candidatesOf(state: State, group: Group, owner: string | null): Candidate[] {
  state.entries.write();
  return state.storage.query(CANDIDATES, group.number, owner).map((row) => {
    const [rowid, dir, leaf, retired, hash, sharers, isFinal] = row as [
      number,
      number,
      string,
      number,
      string,
      number,
      number,
    ];
    const name = state.directories.get(dir).flatPrefix + nameOfStored(leaf);
    return {
      group,
      rowid,
      name,
      retired,
      hash,
      isHeld: state.sharerSets.get(sharers).completeCount > 0,
      isFinal: isFinal === 1,
    };
  });
}

function fileOf(state: State, { rowid }: Candidate): File {
  return state.entries.select(null, 'rowid = ?', rowid)[0] as File;
}

/**
 * Yields the versions in eviction order, oldest first. Since rules 3, versions without a copy come first, and the
 * version from which a deleted file would be restored comes last.
 */
function* inOrderOfForgetting(state: State, candidates: Candidate[]): Generator<File> {
  candidates.sort(
    (a, b) => a.retired - b.retired || compareText(a.group.id, b.group.id) || compareText(a.name, b.name),
  );
  const last: Candidate[] = [];
  const isPlain = state.version < RULES_SINCE.trees;
  for (const one of candidates) if (isPlain || !one.isHeld) yield fileOf(state, one);
  for (const one of isPlain ? [] : candidates.filter(({ isHeld }) => isHeld)) {
    const file = one.isFinal ? null : fileOf(state, one);
    if (file === null || isRestorePoint(state, file)) last.push(one);
    else yield file;
  }
  for (const one of last) yield fileOf(state, one);
}

function isRestorePoint(state: State, file: File): boolean {
  const { earlier, removed } = versionsAt(state, file);
  const origin = state.entries.live(file)?.origin ?? 0;
  const deleted = [...removed, ...earlier.filter(({ version }) => version < origin)];
  return deleted.filter(({ completeCount }) => completeCount > 0).at(-1) === file;
}

/** Enforces SPANS_MAX by evicting the oldest spans of the group that has the most. */
export function limitSpans(state: State): void {
  if (state.totals.spans <= SPANS_MAX) return;
  const group = state.groupsInOrder
    .items()
    .reduce((most, other) => (other.counts.spans > most.counts.spans ? other : most));
  const count = Math.ceil(group.counts.spans / 16);
  const { table } = state.spans;
  const { ended, end_at } = table.first(
    'age',
    'tree = ? AND pinned = 0 ORDER BY ended LIMIT 1 OFFSET ?',
    group.number,
    count - 1,
  )!;
  const pathOf = ({ dir, name }: Span): string => state.directories.get(dir).prefix + name;
  const spans = table.select('age', 'tree = ? AND pinned = 0 AND ended <= ?', group.number, ended);
  spans.sort((a, b) => a.ended - b.ended || compareText(pathOf(a), pathOf(b)));
  for (const span of spans.slice(0, count)) state.spans.delete(group, span);
  if (ended > group.tree!.start) changeTree(state, group.tree!, { start: ended, startAt: end_at });
}

/** The tombstones of a tree's oldest revision, last path first, as one command has read them. */
const oldestTombstones = new WeakMap<Tree, { readonly index: number; readonly tombstones: Entry[] }>();

/** Evicts a tree's oldest tombstones beyond its limit, which is lower while all groups together have too many. */
export function limitTombstones(state: State, tree: Tree): void {
  const { counts, number } = tree.group;
  const allowed = () =>
    state.totals.tombstones > TOMBSTONES_MAX ? TOMBSTONES_PER_GROUP_MIN : TOMBSTONES_PER_GROUP_MAX;
  while (counts.tombstones > allowed()) {
    let known = oldestTombstones.get(tree);
    if (known?.index !== state.index || (known.tombstones[0]?.revision ?? state.index) === state.index) {
      const { revision } = state.entries.select(
        'tombstones',
        'stage = 1 AND tree = ? ORDER BY revision LIMIT 1',
        number,
      )[0]!;
      const tombstones = state.entries.select(
        'tombstones',
        'stage = 1 AND tree = ? AND revision = ?',
        number,
        revision,
      );
      known = { index: state.index, tombstones: tombstones.sort((a, b) => compareText(b.path, a.path)) };
      oldestTombstones.set(tree, known);
    }
    const oldest = known.tombstones.pop()!;
    if (oldest.isDeleted) continue;
    state.entries.delete(oldest);
    if (oldest.revision > tree.horizon) changeTree(state, tree, { horizon: oldest.revision });
  }
}

/**
 * Evicts the oldest events beyond the per-group limits, then beyond the global limit, after a command's events were
 * added.
 */
export function limitEvents(state: State, emitted: readonly StateEvent[]): void {
  const { events, totals } = state;
  for (const id of new Set(emitted.map((event) => ('group_id' in event ? event.group_id : null)))) {
    const group = id === null ? undefined : state.groups.get(id);
    if (group === undefined) continue;
    const { counts, number } = group;
    if (state.version >= RULES_SINCE.trees && counts.fetches > FETCHES_PER_GROUP_MAX) {
      const condition = `tree = ? AND type = 'fetched' ORDER BY log_index, position ${LIMIT}`;
      for (const event of events.table.select('age', condition, number, counts.fetches - FETCHES_PER_GROUP_MAX)) {
        events.delete(group, event);
      }
    }
    for (const event of counts.events > EVENTS_PER_GROUP_MAX ? events.after(group, BEFORE_ALL_EVENTS) : []) {
      events.delete(group, event);
      if (counts.events <= EVENTS_PER_GROUP_MAX) break;
    }
    if (totals.events <= EVENTS_MAX) continue;
    // Rows are inserted in the order of their age.
    for (const event of events.table.select(null, `true ORDER BY rowid ${LIMIT}`, totals.events - EVENTS_MAX)) {
      events.delete(state.groupsByNumber.get(event.tree)!, event);
    }
  }
}
