// Writes an entry of the group's tree into its row.

import { ancestorsOf } from '../../core/ancestors.ts';
import {
  isFallbackOf,
  isIdentical,
  isLostCopy,
  isSame,
  type Marks,
  type Remote,
  type Row,
} from '../../core/entries.ts';
import { stateAfterLoss } from '../../core/steps.ts';
import type { Workspace } from './workspace.ts';

/** Superseded entries that a row remembers until it is reconciled: the oldest ones, and the latest. */
const INCOMING_MAX = 4;

export function setRemote(space: Workspace, path: string, remote: Remote | null): void {
  const { trees } = space;
  const row = trees.get(path);
  if (isIdentical(row.remote, remote)) return;
  const incoming = isUnapplied(row)
    ? [...(row.marks.incoming ?? []).slice(0, INCOMING_MAX - 1), row.remote!]
    : row.marks.incoming;
  const state = remote ? 'dirty' : stateAfterLoss({ ...row, remote });
  const doubt = remote && doubtOf(space, row, remote);
  trees.update(path, { remote, marks: { ...row.marks, incoming, ...doubt }, state });
}

/** The marks of a local file that the group's new entry must not replace before the trackers have been asked about it. */
function doubtOf(space: Workspace, row: Row, remote: Remote): Marks | undefined {
  if (maySupersede(remote, row)) return { unverified: true };
  const { base, local } = row;
  if (!remote.fallbackTo || !base || !isSame(local, base.local) || isSame(local, remote)) return undefined;
  const isNext = remote.id === base.remote.id && remote.version === base.remote.version + 1;
  if (!isNext && !isFallbackOf(base, remote)) return undefined;
  // The trackers did not know of this copy when they gave the version up.
  const lost = lostOf(space, row, false);
  return lost && { unverified: true, lost, listedAtMs: space.db.progress.revisionAtMs };
}

/** Whether another computer's file has overtaken a lost one that this folder was about to publish again. It may be an edit of that one. */
function maySupersede(remote: Remote, row: Row): boolean {
  if (remote.kind !== 'file' || row.local?.kind !== 'file' || !isLostCopy(row)) return false;
  return ![row.local, row.remote, row.base?.remote].some((known) => isSame(known, remote));
}

/** Whether the row's remote entry is still to be installed, as far as the row knows. */
export function isUnapplied({ base, remote, state }: Row): boolean {
  if (!remote || state === 'unselected') return false;
  if (!isSame(remote, base?.remote)) return true;
  // All directories have the same content.
  return remote.kind === 'directory' && base!.remote.id !== 0 && base!.remote.id !== remote.id;
}

/** A keeper's outdated copy counts too: the trackers may have lost what they knew of it, and it would then pass for an edit. */
export function lostOf(
  { trees, record: { mode } }: Workspace,
  { path, base, marks }: Row,
  isOtherLog: boolean,
): Marks['lost'] {
  if (!base || (marks.outdated && mode !== 'receive') || marks.corrupt || marks.stopped) return undefined;
  const { kind, content, publisher, fallbackTo } = base.remote;
  const began = fallbackTo ?? base.remote.began;
  const above = !isOtherLog && ancestorsOf(path, trees).flatMap((directory) => directory.base?.remote.id ?? []);
  return { kind, content, publisher, ...(began > 0 && { began }), ...(above && { above }) };
}
