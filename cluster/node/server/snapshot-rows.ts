// The figures of a named snapshot. Its hash and its size never change, so a tracker reads its files once after each
// start. Its copies are counted again only when the group has changed. Long reads take many turns of the event loop.

import { createHash } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { SnapshotRow } from '../../../codec/tracker/rewind-rpc.ts';
import type { State } from '../../state/model/state.ts';
import type { TreeSnapshot } from '../../state/model/tree-records.ts';
import { removedField } from '../../state/queries/authors.ts';
import { type CopyCount, recountCopies } from '../../state/queries/snapshot-copies.ts';
import { SnapshotSummary } from '../../state/queries/snapshot-summary.ts';

/** Paths read per event loop turn: a few milliseconds. */
const SLICE_PATHS = 2_000;
/** Spans read per turn. Each takes a few queries. */
const SLICE_SPANS = 200;

interface Figures extends Pick<SnapshotRow, 'sha256' | 'files' | 'size'> {
  readonly count: CopyCount;
}

/** With the group's `State.unchangedSince` from before they were read. */
const known = new WeakMap<TreeSnapshot, Figures & { readonly asOf: number }>();

/** Returns a snapshot's row. It is wrong if the snapshot is removed meanwhile, so check that afterwards. */
export async function rowOfSnapshot(state: () => State, snapshot: TreeSnapshot): Promise<SnapshotRow> {
  const asOf = state().unchangedSince(snapshot.tree.group);
  const earlier = known.get(snapshot);
  const recounted = earlier && (earlier.asOf === asOf ? earlier.count : await recount(state, snapshot));
  const { sha256, files, size, count } = recounted ? { ...earlier, count: recounted } : await readAll(state, snapshot);
  known.set(snapshot, { sha256, files, size, count, asOf });

  const { name, revision, stamp } = snapshot;
  const { copies, unavailable } = count;
  return {
    name,
    sha256,
    revision,
    files,
    size,
    user_id: stamp.by,
    ...removedField(state(), stamp.by, stamp),
    at: stamp.at,
    copies,
    unavailable,
  };
}

async function recount(state: () => State, snapshot: TreeSnapshot): Promise<CopyCount | null> {
  const slices = recountCopies(state, snapshot, SLICE_SPANS);
  for (;;) {
    await nextTurn();
    const { done, value } = slices.next();
    if (done) return value;
  }
}

async function readAll(state: () => State, snapshot: TreeSnapshot): Promise<Figures> {
  const summary = new SnapshotSummary(snapshot);
  const hash = createHash('sha256');
  while (!summary.isComplete) {
    await nextTurn();
    hash.update(summary.read(state(), SLICE_PATHS));
  }
  return { sha256: hash.digest('hex'), files: summary.files, size: summary.size, count: summary.count };
}
