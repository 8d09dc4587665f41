// A directory's move that only the rows of the directory itself show so far. The rows below it stay at their old paths, unchanged, until the
// disk and the group both have the move, and one statement then gives them their new paths.
//
// It is an optimisation that lasts for part of one round, in which no other row is reconciled. If the other side cannot follow at once, or
// after a crash, the move is expanded: every row below it becomes what a scan or the feed would have made of it.

import { isBelow } from '../../../../codec/group-path.ts';
import { isSelectedWhole } from '../../core/selection.ts';
import type { Scanner } from '../scan/scanner.ts';
import type { DeferredMove } from '../store/folder-db.ts';
import { setRemote } from '../workspace/remote-tree.ts';
import type { Workspace } from '../workspace/workspace.ts';
import { moveLocalBelow, rebase } from './rebase.ts';

type GroupMove = Omit<Extract<DeferredMove, { side: 'group' }>, 'side'>;

/** The path of the row that has the group's entry at `path`. */
export function rowPathOf({ db }: Workspace, path: string): string {
  const move = db.progress.deferredMove;
  return move?.side === 'group' && isBelow(path, move.to) ? move.from + path.slice(move.to.length) : path;
}

/** The executor has renamed a directory. If that was the group's deferred move, the rows below it follow. */
export function completeOnDisk(space: Workspace, from: string, to: string): void {
  const move = space.db.progress.deferredMove;
  if (move?.side === 'group' && move.from === from && move.to === to && !space.trees.hasBelow(to))
    complete(space, move);
}

/** The feed has told of a move. @returns whether it is the user's deferred one, which is complete then. */
export function completeInGroup(space: Workspace, told: GroupMove): boolean {
  const { db, disk, trees } = space;
  const { from, to } = told;
  const move = db.progress.deferredMove;
  if (move?.side !== 'disk' || move.from !== from || move.to !== to || trees.hasBelow(to)) return false;
  disk.unwatch(space.diskPath(from), true);
  complete(space, told);
  rebase(space, from, to, true);
  return true;
}

/** The local entries are the last known ones, so the caller has `to` scanned before any of them is reconciled. */
function complete(space: Workspace, move: GroupMove): void {
  const { db, trees, policy, record } = space;
  const { from, to, revision } = move;
  delete db.progress.deferredMove;
  trees.moveSynced(from, to, revision);
  if (!isSelectedWhole(to, record.selection))
    for (const { path } of trees.below(to)) if (!policy.isSelected(path)) trees.setState(path, 'dirty');
  for (const { path } of trees.below(from)) moveRemote(space, path, move);
  moveLocalBelow(trees, from, to);
}

/** After the user's move, the next scan must precede the next step: until then the moved entries look deleted. */
export async function expand(space: Workspace, scanner: Scanner): Promise<void> {
  const { db, trees, clock } = space;
  const move = db.progress.deferredMove!;
  delete db.progress.deferredMove;
  if (move.side === 'disk') {
    scanner.forgetBelow(move.from, null);
    scanner.request(move.to, true);
    if (!move.isCommitted) return;
    rebase(space, move.from, move.to, true);
    delete db.progress.isRemoteExact;
    return;
  }
  for (const { path } of trees.below(move.from)) {
    moveRemote(space, path, move);
    if (clock.isSliceOver()) await space.pause();
  }
}

function moveRemote(space: Workspace, path: string, { from, to, revision }: GroupMove): void {
  const { remote } = space.trees.get(path);
  if (!remote) return;
  setRemote(space, to + path.slice(from.length), { ...remote, revision: Math.max(remote.revision, revision) });
  setRemote(space, path, null);
}
