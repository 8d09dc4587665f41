// Named snapshots of a group's tree. A snapshot is only a pinned revision (timeline.ts), so taking one costs the same
// for any tree.

import { withCause } from '../../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../../codec/errors.ts';
import type { SnapshotEntry } from '../../../../codec/tracker/rewind-rpc.ts';
import { RULES_SINCE } from '../../../../codec/versions.ts';
import { isGroupManager, requireTreeRules, userOrOwner } from '../../access/guards.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import { fromHex } from '../../base/bytes.ts';
import { hasOldRules } from '../../base/limits.ts';
import type { Actor } from '../../log/types.ts';
import type { Stamp } from '../../model/entry.ts';
import { startJob } from '../../model/jobs.ts';
import { type Group, TABLE } from '../../model/records.ts';
import type { State } from '../../model/state.ts';
import type { Tree } from '../../model/tree-records.ts';
import { PINNED_SPANS_MAX } from '../../old-rules/count-limits.ts';
import type { ParamsOf } from '../../queries/queries.ts';
import { isBundle, PAGE_BYTES_MAX, ROW_BYTES_MAX, requireSnapshot, sourceOf } from '../../queries/timeline-queries.ts';
import { requireViewer } from '../../queries/tree-queries.ts';
import { pinnedBytesOf } from '../../tree/expiry.ts';
import { onlyAt, pathsOf, stateAt, wholeTree } from '../../tree/path-history.ts';
import { ensureTree } from '../../tree/tree.ts';
import { requireCallerInGroup } from './files.ts';

/** Snapshots are limited because every change of a path checks all of its group's. */
export const SNAPSHOTS_PER_GROUP_MAX = 256;

export const snapshotRules = {
  create_snapshot(tx, { group_id, name }) {
    const { state } = tx;
    requireTreeRules(state, 'A snapshot');
    const { group } = requireCallerInGroup(tx, group_id);

    const snapshots = group.tree?.snapshots ?? [];
    const remove = `mt remove_snapshot ${group.id} <name>`;
    if (snapshots.some((snapshot) => snapshot.name === name)) {
      const message = `${group.id} already has a snapshot named ${name}`;
      throw new MtError('SNAPSHOT_EXISTS', message, withCommand('Choose another name, or remove one with: ', remove));
    }
    if (snapshots.length >= SNAPSHOTS_PER_GROUP_MAX) {
      throw new MtError(
        'FORBIDDEN',
        `A group may have at most ${SNAPSHOTS_PER_GROUP_MAX} snapshots`,
        withCommand('First remove one with: ', remove),
      );
    }
    if (hasOldRules(state) && state.totals.pinnedSpans >= PINNED_SPANS_MAX) {
      const message = `The trackers keep at most ${PINNED_SPANS_MAX} earlier versions for snapshots`;
      throw new MtError('FORBIDDEN', message, withCommand('First remove one with: ', remove));
    }
    if (!hasOldRules(state) && pinnedBytesOf(group) > state.policy.historyPerGroup) {
      throw new MtError(
        'FORBIDDEN',
        withCause(
          `The snapshots of ${group.id} take all the room that the trackers have for its history`,
          'server_limit',
        ),
        withCommand(
          `First remove one with: ${remove}. Or ask the people who run the trackers for more: `,
          'mt trackerd limits --history-per-group SIZE',
        ),
      );
    }

    const tree = ensureTree(state, group);
    addSnapshot(state, tree, name, tree.revision, state.stamp);
    if (state.version >= RULES_SINCE.snapshotProofs) voidConfirmations(tx, group);
  },

  remove_snapshot(tx, { group_id, name }) {
    const { state } = tx;
    requireTreeRules(state, 'A snapshot');
    const { daemon, group } = requireCallerInGroup(tx, group_id);
    const snapshot = requireSnapshot(group, name);
    const { tree, stamp } = snapshot;
    // An account that reuses the name of a removed one inherits nothing.
    const isMaker = stamp.by === daemon.user.id && stamp.at >= daemon.user.createdAt;
    if (!isMaker && !isGroupManager(group, daemon.user)) {
      const message = `Only ${stamp.by}, who took the snapshot ${name}, and the owner and admins of ${group.id} can remove it`;
      throw new MtError('FORBIDDEN', message, `Ask ${userOrOwner(stamp.by, group)}.`);
    }
    const { snapshots } = tree;
    state.records.delete(snapshot);
    snapshots.splice(snapshots.indexOf(snapshot), 1);
    startJob(state, { kind: 'unpin', tree: group.number, subject: '' });
  },
} satisfies Partial<Rules>;

/**
 * Voids the pending proofs that rely on a folder whose files may be edited. Such a copy secures no snapshot, whose
 * maker may be counting on the copy that is about to be evicted.
 */
function voidConfirmations({ state, index }: Transaction, group: Group): void {
  const folders = [...group.members.values()]
    .flatMap(({ user }) => user.daemons.items())
    .flatMap(({ folders }) => folders);
  for (const folder of folders) {
    if (folder.group !== group || folder.mode === 'receive' || folder.state === null) continue;
    state.records.change(folder, { evictedAt: index });
  }
}

/** Adds a snapshot. No span may contain its revision yet. */
export function addSnapshot({ records }: State, tree: Tree, name: string, revision: number, stamp: Stamp): void {
  const row = [TABLE.treeSnapshot, tree.group.id, name, revision, stamp.by, stamp.at];
  tree.snapshots.push(records.insertFixed(row, { tree, name, revision, stamp }));
}

export function listSnapshotEntries(state: State, actor: Actor, params: ParamsOf<'list_snapshot_entries'>) {
  const { group_id, name, after } = params;
  const { group, guest } = requireViewer(state, actor, group_id);
  const { revision } = requireSnapshot(group, name);

  const entries: SnapshotEntry[] = [];
  let bytes = 0;
  for (const records of pathsOf(state, wholeTree(state, group), onlyAt(revision), after ?? '')) {
    const held = stateAt(records, revision);
    if (bytes > PAGE_BYTES_MAX && (held || !guest?.hidesCursor(records.path)))
      return { revision, entries, next: records.path };
    bytes += 64;
    if (held === null) continue;

    const { path, size, content, executable } = held;
    const isFile = held.kind === 'file';
    const found = isFile ? sourceOf(state, group, held, { guest }) : undefined;
    const kind =
      isFile && isBundle(state, group, held.content, found) ? 'bundle' : (held.kind as SnapshotEntry['kind']);
    const source = found?.name ?? null;
    const [hash, target] = isFile ? [fromHex(content), ''] : [null, content];
    entries.push({ path, kind, size, hash, source, mtime_ms: held.mtime, executable, target });
    bytes += ROW_BYTES_MAX + 3 * (path.length + target.length + (source?.length ?? 0));
  }
  return { revision, entries, next: null };
}
