// Updates a folder's rows after a rename: moves a subtree's base, local or remote entries to the new path.
import type { DirectoryMove } from '../../../../codec/tracker/tree-rpc.ts';
import { entryMarks, isIdentical, isSame, isSameFile, type Marks, type Row } from '../../core/entries.ts';
import { hasLeftGroup } from '../../core/moves.ts';
import { isSelected, isSelectedWhole } from '../../core/selection.ts';
import type { Trees } from '../database/trees.ts';
import { markAsFormer, markIfLeaving } from '../workspace/former-directories.ts';
import { setRemote } from '../workspace/remote-tree.ts';
import { noteIfReplaced } from '../workspace/replacements.ts';
import type { Workspace } from '../workspace/workspace.ts';

/**
 * Lets the bases follow a rename on the disk without publishing it. Unless the group has the entry at `to` as well, it
 * then looks as if the group had moved it away from there, so the reconciler renames it to the group's path.
 */
export function adoptMove(workspace: Workspace, from: string, to: string): void {
  const source = workspace.trees.get(from);
  // Only the base, which is about to leave, shows that another directory has taken the old name.
  if (!hasLeftGroup(source)) noteIfReplaced(workspace, source);
  for (const path of [to, from]) workspace.relyOn(workspace.diskPath(path));
  rebase(workspace, from, to);
  const moved = workspace.trees.get(to);
  // What the user has put there was not meant for the group's name.
  if (moved.local?.kind === 'directory' && hasLeftGroup(moved)) markAsFormer(workspace, to);
}

/**
 * Moves the bases of `from` and its descendants to `to`, with their entries' marks, after a move on both the disk and
 * the group.
 * @param clearsRemote the remote tree still has the entries at their old paths.
 */
function rebase({ trees, record }: Workspace, from: string, to: string, clearsRemote = false): void {
  for (const row of subtree(trees, from)) {
    if (!row.base) continue;
    // Another entry may have taken the old name while the move was unconfirmed.
    const { stopped: _stopped, unpacked: _unpacked, outdated: _outdated, ...staying } = row.marks;
    const left = { base: null, marks: staying, ...(clearsRemote && { remote: null }), state: 'dirty' } as const;
    const { path, local, marks: own } = trees.get(to + row.path.slice(from.length));
    // The base of a file that a stopped one has displaced does not bring that one's mark.
    const withheld = local && isSameFile(row.base.local, local) ? undefined : own.withheld;
    // An entry that the user has deleted in a renamed directory is still to be deleted at its new path.
    const removal = !local && row.marks.removed && { removed: row.marks.removed };
    const marks = { ...own, withheld, ...entryMarks(row.marks), ...unverifiedMarksOf(row), ...removal };
    // The scanner has already marked an entry that arrived at a deselected path. Elsewhere the selection may still
    // follow the move.
    if (!isSelected(path, record.selection)) marks.deselected = own.deselected;
    trees.move(row.path, left, path, { base: row.base, marks, state: 'dirty' });
  }
}

/**
 * Returns the marks to carry along if the group may have lost the base's file. Without them, the loss would look like a
 * member's deletion or edit at the new path.
 */
function unverifiedMarksOf({ base, remote, marks: { unverified, listedAtMs, wasMissing } }: Row): Marks | undefined {
  const mayBeLost = unverified && base!.local.kind === 'file' && !isSame(remote, base!.local);
  return mayBeLost ? { unverified, listedAtMs, wasMissing } : undefined;
}

/**
 * Updates the rows after the trackers have applied this folder's move.
 * @param isFeedOlder the remote tree does not show it yet.
 */
export function recordMove(workspace: Workspace, move: DirectoryMove, isFeedOlder: boolean): void {
  const { db, trees } = workspace;
  const { from, to, revision } = move;
  if (isFeedOlder && db.progress.isRemoteExact && trees.join(from, to, 'local', revision)) {
    moveRemoteBelow(workspace, move);
    db.progress.ownMove = move;
  } else if (isFeedOlder) delete db.progress.isRemoteExact;
  rebase(workspace, from, to, isFeedOlder);
}

/** Moves the remaining remote entries after the group's move of a directory. Its plain rows have already moved. */
export function moveRemoteBelow(workspace: Workspace, { from, to, revision }: DirectoryMove): void {
  for (const { path, remote } of workspace.trees.irregularBelow(from)) {
    if (!remote) continue;
    setRemote(workspace, to + path.slice(from.length), { ...remote, revision: Math.max(remote.revision, revision) });
    setRemote(workspace, path, null);
  }
}

/**
 * Moves a subtree's local entries after a rename on the disk. For a directory, the caller requests a scan at `to`.
 * @param keepsBase false for a conflict copy, which is new to the group.
 */
export function moveLocal({ trees, policy, record }: Workspace, from: string, to: string, keepsBase: boolean): void {
  markIfLeaving(trees, from);
  if (keepsBase && trees.join(from, to, 'remote') && !isSelectedWhole(to, record.selection))
    for (const { path } of trees.below(to)) if (!policy.isSelected(path)) trees.setState(path, 'dirty');
  for (const row of subtree(trees, from)) moveRow(trees, row, from, to, keepsBase);
}

function moveRow(trees: Trees, row: Row, from: string, to: string, keepsBase: boolean): void {
  const { path, local, marks } = row;
  const base = keepsBase ? row.base : null;
  // A deletion below a conflict copy is still to be published at its old path.
  if (!local && !base) return;
  const spelling = path === from ? undefined : marks.spelling;
  // A content or attributes that a crashed run has installed must not be mistaken for the user's at the new path.
  const isInstalled =
    keepsBase && !isIdentical(local, base?.local ?? null) && marks.incoming?.some((version) => isSame(version, local));
  const incoming = isInstalled ? marks.incoming : undefined;
  const arrived = { local, base, marks: { ...marks, spelling, incoming }, state: 'dirty' } as const;
  trees.move(path, { local: null, base: null, marks: {}, state: 'dirty' }, to + path.slice(from.length), arrived);
}

function* subtree(trees: Trees, path: string): Generator<Row> {
  const top = trees.get(path);
  yield top;
  if ([top.local, top.base?.local].some((local) => local?.kind === 'directory')) yield* trees.below(path);
}
