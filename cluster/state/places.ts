// Whether a command that names one file may list it at its path in the tree. A commit's steps are checked in commit-plan.ts instead.
import { MtError } from '../../codec/errors.ts';
import { parentOf, pathOfFileName } from '../../codec/group-path.ts';
import type { Group } from './records.ts';
import type { State } from './state.ts';
import { below } from './tree.ts';
import type { Entry, Tree } from './tree-records.ts';

/**
 * Directories without any file or link in them do not stand in the way: older daemons can neither see nor remove them.
 * @param name one that no listed file has. @throws MtError FILE_EXISTS, or FORBIDDEN at the limit over all accounts.
 */
export function requirePlace({ policy, entryCount }: State, { id, tree }: Group, name: string): void {
  const path = pathOfFileName(name);
  const obstacle = tree && obstacleAt(tree, path);
  if (obstacle) {
    throw new MtError(
      'FILE_EXISTS',
      `The group ${id} has a ${obstacle.kind} named "${obstacle.path}"${obstacle.path === path ? '' : ', where this file needs a directory'}`,
      'Rename your file, or remove the other one first.',
    );
  }
  if (policy.entriesTotal === 0 || entryCount < policy.entriesTotal) return;
  throw new MtError(
    'FORBIDDEN',
    `The trackers hold at most ${policy.entriesTotal} files, directories and links`,
    'Ask the people who run the trackers for more: mt trackerd limits --entries-total N',
  );
}

function obstacleAt({ entries }: Tree, path: string): Entry | undefined {
  for (let at = path; at !== ''; at = parentOf(at)) {
    const entry = entries.get(at);
    if (entry === undefined) continue;
    if (entry.kind !== 'directory') return entry;
    if (at === path) for (const { kind } of below(entries, path)) if (kind !== 'directory') return entry;
    return undefined;
  }
  return undefined;
}
