// Which contents a row counts as having, and why it releases one.
//
//   held       the bytes are here, or may be: the file is unchanged, unreadable, or its change is not reconciled yet
//   withheld   a user's change has replaced them and may still be published: it is ignored, held, being written or
//              refused for now
//   gone       anything else. Only this lets the trackers make an earlier version current
//
// Holdings are declared by content, and archived versions count, so neither a move nor the archiving of a deleted file
// needs a declaration.

import { ABSENT, hasContent, isIntact, isSame, type Row } from './entries.ts';
import { UNDER_WAY, UNRECONCILED } from './states.ts';

/** Returns the content for which the trackers should count this row as a copy. */
export function heldContentOf({ base, local, state, problem, marks }: Row): string | null {
  if (!base || marks.stopped || !hasContent(base.local)) return null;
  // This disk has never had that content.
  if (base.local.ctime === ABSENT && !isSame(local, base.local)) return null;
  // A row that is being retried was reconciled before, and so was an ignored one.
  const isWaiting = UNRECONCILED.includes(state) || state === 'waiting' || state === 'moving' || state === 'leaving';
  const isUndecided = isWaiting && problem === null && marks.rule === undefined;
  return isSame(local, base.local) || isUndecided || local?.kind === 'problem' ? base.local.content : null;
}

/** Returns the base's content hash if a local change has replaced it and may still be published; otherwise null. */
export function withheldContentOf(row: Row): string | null {
  const { base, local, state, problem, marks } = row;
  if (!base || marks.stopped || !hasContent(base.local) || heldContentOf(row) !== null) return null;
  if (base.local.ctime === ABSENT) return null;
  const isPending =
    marks.rule !== undefined ||
    state === 'held' ||
    // A changed bundle that stays whole.
    (state === 'problem' && base.local.kind === 'bundle' && local?.kind === 'directory') ||
    local?.kind === 'unsettled' ||
    problem?.retry === 'tracker' ||
    problem?.cause === 'needs_confirmation' ||
    problem?.cause === 'moved_away' ||
    problem?.code === 'OVERLOADED';
  return isPending ? base.local.content : null;
}

/** Reports whether the row has a new or changed content that nothing marks as private or corrupt. */
export function isOfferedChange(row: Row): boolean {
  const { stopped, withheld, corrupt, purge } = row.marks;
  return hasContent(row.local) && !isIntact(row) && !stopped && !withheld && !corrupt && !purge?.waits;
}

/** Returns the group's content at this path, if the row has come to rest without it. */
export function wantedContentOf(row: Row): string | null {
  const { remote, state } = row;
  if (!hasContent(remote) || state === 'synced' || UNDER_WAY.includes(state)) return null;
  return isIntact(row) && isSame(row.local, remote) ? null : remote!.content;
}
