// Feed cursors (log rules 4). A tracker that is started from a copy of its data directory keeps its epoch and repeats its log indexes, but
// not the times at which it made them. So a revision together with its time identifies a log.
import type { Cursor } from '../../codec/tree-rpc.ts';
import { REVISION_TIMES_MAX } from './limits.ts';
import type { State } from './state.ts';
import { PROOF_SINCE, RevisionTime, type Tree } from './tree-records.ts';

/** The tree has a new revision. */
export function recordRevision(state: State, tree: Tree): void {
  const times = tree.revisionTimes;
  if (state.version < PROOF_SINCE || times.at(-1)?.revision === tree.revision) return;
  addRevisionTime(state, new RevisionTime(tree, tree.revision, state.now));
  if (times.length > REVISION_TIMES_MAX) state.changing(times.shift()!);
}

export function addRevisionTime(state: State, time: RevisionTime): void {
  time.tree.revisionTimes.push(time);
  state.came(time);
}

/** `at` of the cursor for the tree's present revision. */
export function revisionTimeOf(tree: Tree | null): number {
  return tree?.revisionTimes.at(-1)?.at ?? 0;
}

/** Whether the cursor is from another log. One that is older than all remembered times passes. */
export function isForked(tree: Tree | null, { revision, at }: Cursor): boolean {
  if (revision > (tree?.revision ?? 0)) return true;
  const times = tree?.revisionTimes ?? [];
  if (times.length === REVISION_TIMES_MAX && revision < times[0]!.revision) return false;
  // Most readers are at the latest revision or close to it.
  let index = times.length - 1;
  while (index >= 0 && times[index]!.revision > revision) index--;
  const nearest = times[index];
  return nearest === undefined ? at !== 0 : nearest.revision !== revision || nearest.at !== at;
}
