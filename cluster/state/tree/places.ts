// Whether a command that names one file may list it at its path in the tree. A commit's steps are checked in
// commit-plan.ts instead.

import { withCause } from '../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { parentOf, pathOfFileName } from '../../../codec/group-path.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { isProtectedFrom } from '../access/access.ts';
import type { Entry, File } from '../model/entry.ts';
import type { Group, User } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { talliesBelow } from './tree.ts';
import { mayEdit } from './versions.ts';

/**
 * Checks that a file may be published at this name. Directories without files or symlinks do not block it, since older
 * daemons can neither see nor remove them. Nor does a file at a parent's path: when a directory replaces a file, older
 * daemons publish its contents first. Since rules 4 that requires the right to remove the file.
 * @param name must not belong to a listed file.
 * @throws MtError FILE_EXISTS or FORBIDDEN
 */
export function requirePlace(state: State, group: Group, name: string, user: User): void {
  const { policy, totals } = state;
  const { id, tree } = group;
  const path = pathOfFileName(name);
  const entry = tree && nearestEntry(state, group, path);
  if (entry?.path === path && holdsSomething(state, entry)) {
    throw new MtError('FILE_EXISTS', `The group ${id} has a ${entry.kind} named "${path}"`, 'Rename your file.');
  }
  // Not FILE_EXISTS, since renaming the file would not help.
  if (entry?.kind === 'link') {
    throw new MtError('FORBIDDEN', `"${entry.path}" is a link in ${id}, not a directory`, 'Rename your directory.');
  }
  if (entry?.kind === 'file' && state.version >= RULES_SINCE.freshProof && !mayRemove(entry as File, user))
    throw fileAbove(entry);
  if (policy.entriesTotal === 0 || totals.entries < policy.entriesTotal) return;
  throw new MtError(
    'FORBIDDEN',
    withCause(`The trackers hold at most ${policy.entriesTotal} files, directories and links`, 'server_limit'),
    withCommand('Ask the people who run the trackers for more: ', 'mt trackerd limits --entries-total N'),
  );
}

/** Throws FILE_EXISTS if an ancestor of a file to be restored is a file, since no folder could hold both. */
export function requireNoFileAbove(state: State, group: Group, name: string): void {
  const { id, tree } = group;
  const entry = tree && nearestEntry(state, group, parentOf(pathOfFileName(name)));
  if (entry?.kind !== 'file') return;
  throw new MtError(
    'FILE_EXISTS',
    `"${entry.path}" is a file in ${id}, not a directory`,
    'Rename or remove that file first.',
  );
}

/** Throws FORBIDDEN if a new file's ancestor is a file. Applies to daemons that never need to publish below a file. */
export function requireDirectoriesAbove(state: State, group: Group, name: string): void {
  if (state.version < RULES_SINCE.freshProof || state.entries.file(group, name) !== undefined) return;
  const entry = group.tree && nearestEntry(state, group, parentOf(pathOfFileName(name)));
  if (entry?.kind === 'file') throw fileAbove(entry);
}

function mayRemove(file: File, user: User): boolean {
  return mayEdit(file, user) && !isProtectedFrom(file, user);
}

function fileAbove({ path, group }: Entry): MtError {
  return new MtError(
    'FORBIDDEN',
    `"${path}" is a file in ${group.id}, not a directory`,
    'Rename your file or directory.',
  );
}

/** Returns the entry at the path, or else that of its nearest ancestor. */
function nearestEntry(state: State, group: Group, path: string): Entry | undefined {
  return path === '' ? undefined : (state.entries.at(group, path) ?? nearestEntry(state, group, parentOf(path)));
}

function holdsSomething(state: State, entry: Entry): boolean {
  return (
    entry.kind !== 'directory' || talliesBelow(state, entry).some(({ kind }) => kind === 'file' || kind === 'link')
  );
}
