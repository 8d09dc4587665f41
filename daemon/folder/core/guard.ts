// The guard's decisions: which pending changes destroy a file of the group, when there are too many of them, and how
// `--undo` turns a local change into something to fetch. It is pure; engine/round/guard.ts applies it.

import { GUARD_FILES_MIN, GUARD_SHARE_DIVISOR } from '../../../codec/control/folder-api.ts';
import { ancestorsOf } from './ancestors.ts';
import {
  ABSENT,
  assumedRemote,
  hasContent,
  isSame,
  isSameFile,
  type Local,
  lastingMarks,
  type Row,
  type TreeView,
} from './entries.ts';
import { isRenamed, isUnsettled, successorsOf } from './moves.ts';
import { reconcile, unconfirmedBase } from './reconcile.ts';
import type { Policy, Step } from './steps.ts';

const SYNCED_KINDS: ReadonlySet<Local['kind']> = new Set(['file', 'bundle', 'directory', 'link']);

/** Whether the trackers count this folder as a holder of the content, which is therefore not new. */
type IsPublished = (hash: string) => boolean;

/** The counts of distinct files by which the guard decides. */
export interface GuardTally {
  /** Deleted or overwritten by commits within the window. */
  readonly published: number;
  /** Deleted or overwritten here, and not committed. A file that is also among `published` counts here only. */
  readonly pending: number;
  /** Still being debounced or hashed, so each may turn out to be a rename or no change. */
  readonly unsettled: number;
  /** The most files that the folder has had within the window. */
  readonly files: number;
}

/**
 * The guard's decision. `wait`: nothing is published until the unsettled files decide it, so that the first part of a
 * mass change does not slip through.
 */
export type GuardVerdict = 'publish' | 'wait' | 'hold';

/** Decides whether deletions and overwrites are published, held as a mass change, or wait for the scanner. */
export function guardVerdictOf({ published, pending, unsettled, files }: GuardTally): GuardVerdict {
  if (pending > 0 && isMassChange(published + pending, files)) return 'hold';
  return unsettled > 0 && isMassChange(published + pending + unsettled, files) ? 'wait' : 'publish';
}

/** Reports whether `count` destructive changes in a folder of `files` files reach the guard's threshold. */
export function isMassChange(count: number, files: number): boolean {
  return count >= GUARD_FILES_MIN && count * GUARD_SHARE_DIVISOR >= files;
}

/** Returns how a row counts in the tally; null if it does not. */
export function classifyForGuard(
  row: Row,
  view: TreeView,
  policy: Policy,
  isPublished: IsPublished,
): 'pending' | 'unsettled' | null {
  if (!hasContent(row.remote) || isSame(row.local, row.base?.local)) return null;
  const step = reconcile(row, view, policy);
  // The entry may turn out to be an old copy.
  if (step.op === 'ask') return 'unsettled';
  if (step.op !== 'rest') {
    if (!isDestructive(row, step, view, isPublished)) return null;
    return hasPublishedFile(row, isPublished) && successorsOf(row, view).some(isUnsettled) ? 'unsettled' : 'pending';
  }
  if (step.state === 'unsettled') return 'unsettled';
  if (step.state !== 'waiting') return null;
  if (successorsOf(row, view).some(isUnsettled)) return 'unsettled';
  // A file that was edited and renamed: its removal follows once the new name is published.
  const isRemoved = !row.local && row.base !== null && isRenamed(row, view);
  return isRemoved && isDestructive(row, { op: 'remove' }, view, isPublished) ? 'pending' : null;
}

/** Reports whether the step removes or replaces a file of the group, and the user has not confirmed that. */
export function isDestructive(row: Row, { op }: Step, view: TreeView, isPublished: IsPublished): boolean {
  const { base, local, remote, marks } = row;
  if (!hasContent(remote) || !['put', 'link', 'mkdir', 'remove'].includes(op)) return false;
  if (marks.confirmed === confirmationOf(row)) return false;
  if (local && !hasPublishedFile(row, isPublished)) return true;
  // A rename that cannot be published as a move is still a rename, also if another file of the group has taken the old
  // name.
  return !successorsOf(row, view).some((other) => isSame(other.local, base!.local));
}

function hasPublishedFile({ local }: Row, isPublished: IsPublished): boolean {
  return local?.kind === 'file' && isPublished(local.content);
}

/**
 * Reports whether the row is a file that the user has added, or may turn out to be one. Each added file offsets one
 * deletion of its content: the group loses nothing if a copy stays, or if the file was not there ten minutes ago. A
 * renamed file is not an addition.
 */
export function isAddition({ path, base, local, remote, marks }: Row, view: TreeView): boolean {
  if (!local?.inode || base || remote || marks.preexisting || marks.unshared) return false;
  if (local.kind !== 'file' && local.kind !== 'unsettled') return false;
  return !view.withInode(local.inode).some((other) => other.path !== path && isMovedFrom(other, local));
}

function isMovedFrom({ base, local }: Row, moved: Local): boolean {
  return base !== null && isSameFile(base.local, moved) && local?.inode !== moved.inode;
}

/** Returns the value for the mark `confirmed`. It names the content, so a later change of the file is not covered. */
export function confirmationOf({ local }: Row): string {
  return local?.content ?? '';
}

/**
 * Returns the base and marks that undo a local change. The reconciler then treats the change as an outdated copy: it
 * fetches the group's entry, and archives the local one for 30 days.
 * @returns null if the row has no change to publish.
 */
export function undoFieldsOf(row: Row, view: TreeView, policy: Policy): Pick<Row, 'base' | 'marks'> | null {
  const { base, local, remote, marks } = row;
  if (!local) return base && { base: unconfirmedBase(base), marks: { ...marks, deselected: undefined } };
  if (!SYNCED_KINDS.has(local.kind) || completesUnpacking(row, view)) return null;
  const step = reconcile(row, view, policy);
  // Without a base, the group's attributes win.
  if (step.op === 'touch') return { base: null, marks };
  const isRefused = step.op === 'problem' && policy.isReader === true && step.problem.code === 'FORBIDDEN';
  if (isRefused && isSame(local, remote)) return { base: null, marks };
  const isExcluded =
    (step.op === 'problem' && !isRefused) || step.op === 'ignore' || (step.op === 'rest' && step.state === 'ignored');
  if (isExcluded || isSame(local, base?.local) || isSame(local, remote)) return null;
  // A file that was absent before the change is absent again.
  const absence = base?.local.ctime === ABSENT && { deselected: undefined };
  return {
    base: { local, remote: assumedRemote(local) },
    marks: { ...lastingMarks(marks), ...absence, outdated: true },
  };
}

/** Reports whether the group lacks the entry only because this folder has unpacked the bundle that contained it. */
function completesUnpacking({ path, local, remote, marks }: Row, view: TreeView): boolean {
  if (remote || marks.pendingPart !== local!.content) return false;
  return ancestorsOf(path, view).every((above) => above.remote?.kind !== 'bundle');
}
