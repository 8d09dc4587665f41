// Writes an entry of the group's tree into its row.

import { hasCause } from '../../../../codec/causes/causes.ts';
import { isIdentical, isLostCopy, isSame, type Remote, type Row } from '../../core/entries.ts';
import { stateAfterLoss } from '../../core/steps.ts';
import type { Workspace } from './workspace.ts';

/** Superseded entries that a row remembers until it is reconciled: the oldest ones, and the latest. */
const INCOMING_MAX = 4;

/** Stores the group's entry for a path in its row, and queues the row for reconciling if that is a change. */
export function setRemote({ trees }: Pick<Workspace, 'trees'>, path: string, remote: Remote | null): void {
  const row = trees.get(path);
  if (isIdentical(row.remote, remote)) return;
  const incoming =
    isUnapplied(row) || hasUnappliedAttributes(row)
      ? [...(row.marks.incoming ?? []).slice(0, INCOMING_MAX - 1), row.remote!]
      : row.marks.incoming;
  const state = remote ? 'dirty' : stateAfterLoss({ ...row, remote });
  // A member may have published the store's unlisted version, or its successor, since the trackers were asked.
  const isUnlisted = hasCause(row.problem, 'only_in_store');
  const doubt = (isUnlisted || (remote && maySupersede(remote, row))) && ({ unverified: true } as const);
  trees.update(path, { remote, marks: { ...row.marks, incoming, ...doubt }, state });
}

/**
 * Reports whether another computer's file has overtaken a lost one that this folder was about to publish again. It may
 * be an edit of that one.
 */
function maySupersede(remote: Remote, row: Row): boolean {
  if (remote.kind !== 'file' || row.local?.kind !== 'file') return false;
  if (!isLostCopy(row) && (row.base || row.marks.queried !== row.local.content)) return false;
  return ![row.local, row.remote, row.base?.remote].some((known) => isSame(known, remote));
}

function hasUnappliedAttributes({ base, local, remote }: Row): boolean {
  if (remote?.kind !== 'file' || !base || !local) return false;
  return remote.executable !== base.remote.executable || remote.mtimeMs !== base.remote.mtimeMs;
}

/** Reports whether the row's remote entry is still to be installed, as far as the row knows. */
export function isUnapplied({ base, remote, state }: Row): boolean {
  if (!remote || state === 'unselected') return false;
  if (!isSame(remote, base?.remote)) return true;
  // All directories have the same content.
  return remote.kind === 'directory' && base!.remote.id !== 0 && base!.remote.id !== remote.id;
}
