// Combines a folder's settings with its group's into the policy by which the reconciler decides.

import { because } from '../../../codec/causes/causes.ts';
import { leafName, parentOf } from '../../../codec/group-path.ts';
import { isRefusedName } from '../../../codec/system/files/names.ts';
import type { GroupSettings } from '../../../codec/tracker/tree-rpc.ts';
import { isOsMetadata, isSame, type Remote, type Row } from '../core/entries.ts';
import { isSelected } from '../core/selection.ts';
import type { Policy } from '../core/steps.ts';
import { GITIGNORE } from './gitignore.ts';
import { IgnoreRules, isJunkName, type Rules } from './ignore.ts';
import type { KeptRules } from './kept-rules.ts';
import { type FolderSettings, isInDrive } from './settings.ts';

/** Limits what a keeper holds. */
export interface Quota {
  want(row: Row): 'fetch' | 'hold' | 'evict';
  /** Returns how many other daemons must have a content before it is evicted. */
  othersFor(hash: string): number;
  /** Whether a deferred row may be one that the folder should have. The applied revision waits for it. */
  readonly isBehind: boolean;
  /** Whether the latest plan had no room for a file. */
  readonly isShort: boolean;
  /** What the files that it has left out mean for the folder's state; null: nothing. */
  readonly lack: 'syncing' | 'attention' | null;
}

/** Builds a folder's ignore rules from its own settings and its group's. */
export function rulesOf(
  { record, nested, data, isStore }: FolderSettings,
  group: Pick<GroupSettings, 'team' | 'rules'>,
  kept?: KeptRules,
): IgnoreRules {
  const { mode, localRules: local, isDeep } = record;
  return new IgnoreRules({ mode, isTeam: group.team, group: group.rules, local, kept, nested, data, isDeep, isStore });
}

export function policyOf(
  settings: FolderSettings,
  group: GroupSettings,
  rules: Rules,
  quota: () => Quota | null,
  holderOf: (entryId: number) => string | undefined,
  below: (directory: string) => Iterable<Row>,
): Policy {
  const { userId, mode, selection } = settings.record;
  const isReader = group.reader === true;
  const isManager = group.owner === userId || group.admin === true;
  const lockedBy = ({ id }: Remote): string | null => (holderOf(id) === userId ? null : (holderOf(id) ?? null));
  const isFree = (remote: Remote): boolean => !isReader && lockedBy(remote) === null;

  // A .gitignore is needed wherever a part of its directory is.
  const selects = (path: string): boolean =>
    rules.usesGitignore && leafName(path) === GITIGNORE
      ? path === GITIGNORE || isSelected(parentOf(path), selection)
      : isSelected(path, selection);
  // It is also needed while a deselected entry in its directory stays on this computer.
  const coversLocalEntry = ({ path }: Row): boolean => {
    if (mode !== 'two-way' || !rules.usesGitignore || leafName(path) !== GITIGNORE) return false;
    for (const row of below(parentOf(path))) if (row.path !== path && staysUnselected(row)) return true;
    return false;
  };
  // `stays`: the user has changed the entry at an unselected path, so it syncs like a selected one.
  const isWanted = (row: Row): boolean =>
    row.marks.deselected === 'stays' || selects(row.path) || coversLocalEntry(row);

  return {
    mode,
    ignoredBy: (path, isDirectory) => rules.ignoredBy(path, isDirectory),
    isSelected: selects,
    want: (row) => (isWanted(row) ? (quota()?.want(row) ?? 'fetch') : 'evict'),
    isInDrive: isInDrive(settings.record),
    isReader,
    isArchived: group.archived === true,
    // A restore of the trackers may have lost such a file, and the store may have its only copy.
    reportsUnlisted: (path) => settings.isStore === true && !isJunkName(leafName(path), false),
    lockedBy,
    mayEdit: (remote) => isFree(remote) && (group.everyone_edits || remote.publisher === userId || isManager),
    // The owner and admins remove other members' files with remove_file only, so that tidying a folder does not delete
    // them for everybody.
    mayRemove: (remote) => isFree(remote) && (group.everyone_edits || remote.publisher === userId),
    nameProblem: (path) => (isRefusedName(leafName(path)) ? because('windows_name') : null),
  };
}

/**
 * Reports whether the disk has an entry that no selection removes: it is ignored, or the user has made or changed it.
 */
function staysUnselected(row: Row): boolean {
  const { base, local, state, marks } = row;
  if (!local || isOsMetadata(row)) return false;
  return state === 'ignored' || marks.deselected === 'stays' || !isSame(local, base?.local);
}
