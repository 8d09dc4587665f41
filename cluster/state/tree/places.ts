// Whether a command that names one file may list it at its path in the tree. A commit's steps are checked in commit-plan.ts instead.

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
 * Directories without any file or symlink in them do not stand in the way: older daemons can neither see nor remove them. Nor does a file
 * that has the name of a parent: when a directory replaces a file, they publish its contents before they remove the file. Since
 * rules 4 that takes the right to remove it.
 * @param name one that no listed file has. @throws MtError FILE_EXISTS or FORBIDDEN
 */
export function requirePlace(state: State, group: Group, name: string, user: User): void {
  const { policy, totals } = state;
  const { id, tree } = group;
  const path = pathOfFileName(name);
  const entry = tree && nearestEntry(state, group, path);
  if (entry?.path === path && holdsSomething(state, entry)) {
    throw new MtError('FILE_EXISTS', `The group ${id} has a ${entry.kind} named "${path}"`, 'Rename your file.');
  }
  // Not FILE_EXISTS, which older daemons answer by renaming the file, again and again.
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

/** No folder could hold both a restored file and a file with the name of one of its directories. @throws MtError FILE_EXISTS */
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

/** For a daemon that never needs to publish below a file. @throws MtError FORBIDDEN */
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

/** The entry at the path, or else that of its nearest ancestor. */
function nearestEntry(state: State, group: Group, path: string): Entry | undefined {
  return path === '' ? undefined : (state.entries.at(group, path) ?? nearestEntry(state, group, parentOf(path)));
}

function holdsSomething(state: State, entry: Entry): boolean {
  return (
    entry.kind !== 'directory' || talliesBelow(state, entry).some(({ kind }) => kind === 'file' || kind === 'link')
  );
}
