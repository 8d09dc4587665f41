// Keeps the earlier states of a tree's paths, within bounds. A span that a snapshot contains is pinned: it is never thinned or forgotten.
import { leastWorth } from '../../codec/thinning.ts';
import { LATEST_KEPT, RETIRED_PER_FILE_MAX } from './limits.ts';
import type { File, Group } from './records.ts';
import type { State } from './state.ts';
import { type PathState, Span } from './timeline-records.ts';
import { fileOf, filesWith } from './tree.ts';
import type { Entry, Tree } from './tree-records.ts';

/** Unpinned spans of all groups, at about 300 bytes each. */
const SPANS_MAX = 500_000;
/** Beyond that, this share of the largest timeline goes at once, so that it is sorted rarely. */
const FORGOTTEN_SHARE = 1 / 16;

export function stateOf(entry: Entry): PathState {
  const { path, revision, stamp, kind, id } = entry;
  const file = kind === 'file' ? fileOf(entry) : null;
  const content = file?.content.manifestHash ?? entry.target;
  const [size, mtime, executable] = [file?.content.size ?? 0, file?.mtime ?? null, file?.executable ?? false];
  return { path, revision, stamp, kind, id, content, size, mtime, executable };
}

/** Oldest first. */
export function spansAt({ timeline }: Tree, path: string): Span[] {
  const spans: Span[] = [];
  for (const span of timeline.spans.values({ path, revision: 0 })) {
    if (span.path !== path) break;
    spans.push(span);
  }
  return spans;
}

/** Records an entry that is about to change. It reads the entry's file, so it must run before that changes. A repetition does nothing. */
export function endSpan(state: State, entry: Entry): void {
  const { tree } = entry;
  if (entry.revision === state.index || tree.timeline.spans.has(entry)) return;
  addSpan(
    state,
    new Span(tree, stateOf(entry), {
      ended: state.index,
      endStamp: state.stamp,
      exactUntil: state.index,
      exactUntilAt: state.now,
    }),
  );
  thin(state, spansAt(tree, entry.path));
  if (state.unpinnedSpanCount > SPANS_MAX) forgetOldest(state);
}

export function addSpan(state: State, span: Span): void {
  span.tree.timeline.spans.insert(span, span);
  count(state, span, 1);
  state.came(span);
}

function deleteSpan(state: State, span: Span): void {
  state.changing(span);
  span.tree.timeline.spans.delete(span);
  count(state, span, -1);
}

function isPinned({ tree, kind, revision, ended }: Span): boolean {
  return kind !== 'removed' && tree.timeline.snapshots.some((one) => revision <= one.revision && one.revision < ended);
}

function count(state: State, span: Span, by: 1 | -1): void {
  if (!isPinned(span)) {
    state.unpinnedSpanCount += by;
    return;
  }
  const { timeline } = span.tree;
  timeline.pinnedCount += by;
  state.pinnedSpanCount += by;
  if (span.kind !== 'file') return;
  const pins = (timeline.pins.get(span.content) ?? 0) + by;
  if (pins === 0) timeline.pins.delete(span.content);
  else timeline.pins.set(span.content, pins);
}

/** Runs `change`, which removes a snapshot at this revision, and updates the pins. */
export function repin(state: State, { timeline }: Tree, revision: number, change: () => void): void {
  const contained = timeline.spans.items().filter((span) => span.revision <= revision && revision < span.ended);
  for (const span of contained) count(state, span, -1);
  change();
  for (const span of contained) count(state, span, 1);
}

/** Merges one span of a path that has too many into its predecessor. */
function thin(state: State, spans: readonly Span[]): void {
  if (spans.length <= RETIRED_PER_FILE_MAX) return;
  const { snapshots } = spans[0]!.tree.timeline;
  const free = spans.filter(
    (span) => !snapshots.some((one) => span.revision <= one.revision && one.revision < span.ended),
  );
  if (free.length <= RETIRED_PER_FILE_MAX) return;
  const predecessors = new Map(spans.map((span) => [span.ended, span]));
  const candidates = free.slice(0, -LATEST_KEPT).filter(({ revision }) => predecessors.has(revision));
  const span = leastWorth(candidates, ({ stamp, endStamp }) => ({ fromMs: stamp.at, untilMs: endStamp.at }), state.now);
  if (span === undefined) return;
  const before = predecessors.get(span.revision)!;
  deleteSpan(state, span);
  deleteSpan(state, before);
  addSpan(
    state,
    new Span(span.tree, before, { ...span, exactUntil: before.exactUntil, exactUntilAt: before.exactUntilAt }),
  );
}

/** The group with the most spans loses its oldest, so no group can make the others forget. */
function forgetOldest(state: State): void {
  const freeCount = ({ timeline }: Tree): number => timeline.spans.size - timeline.pinnedCount;
  const trees = state.groupsInOrder.items().flatMap(({ tree }) => tree ?? []);
  const tree = trees.reduce((most, other) => (freeCount(other) > freeCount(most) ? other : most));
  const free = tree.timeline.spans.items().filter((span) => !isPinned(span));
  const oldest = free.sort((a, b) => a.ended - b.ended).slice(0, Math.ceil(free.length * FORGOTTEN_SHARE));
  for (const span of oldest) deleteSpan(state, span);
  const { ended, endStamp } = oldest.at(-1)!;
  if (ended > tree.timeline.start) startTimeline(state, tree, ended, endStamp.at);
}

function startTimeline(state: State, tree: Tree, start: number, startAt: number): void {
  state.changing(tree);
  Object.assign(tree.timeline, { start, startAt });
  state.came(tree);
}

/** The group has ended. */
export function removeTimeline(state: State, { timeline }: Tree): void {
  for (const span of timeline.spans.items()) deleteSpan(state, span);
  for (const snapshot of timeline.snapshots) state.changing(snapshot);
}

/** Whether a snapshot needs this content at a path that has changed since. */
export function isPinnedContent({ tree }: Group, hash: string): boolean {
  return tree?.timeline.pins.has(hash) ?? false;
}

/** Whether forgetting this version would lose the manifest or holders of a pinned content. */
export function isNeededBySnapshot(file: File): boolean {
  const { group, content, completeCount } = file;
  if (!isPinnedContent(group, content.manifestHash)) return false;
  for (const twin of filesWith(group, content.manifestHash)) {
    if (twin !== file && twin.completeCount >= completeCount) return false;
  }
  return true;
}
