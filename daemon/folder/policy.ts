// Combines a folder's settings with its group's into the policy by which the reconciler decides.
import type { Selection } from '../../codec/folder-api.ts';
import { isRefusedName } from '../../codec/system/names.ts';
import type { GroupSettings } from '../../codec/tree-rpc.ts';
import type { Remote, Row } from './core/entries.ts';
import { isSelected } from './core/selection.ts';
import type { Mode, Policy } from './core/steps.ts';
import { IgnoreRules } from './ignore.ts';
import { lastName } from './workspace.ts';

export interface FolderSettings {
  readonly mode: Mode;
  /** False after unsync, unkeep or unwatch: the folder keeps its base and only seeds. */
  readonly isActive: boolean;
  readonly isPaused: boolean;
  readonly selection: Selection;
  readonly localRules: readonly string[];
  /** False: a watch with --no-subdirectories. */
  readonly isDeep: boolean;
  /** Subdirectories that are folders of their own. */
  readonly nested: readonly string[];
  /** When the group that the user meant was created; null if that is not known. */
  readonly groupMadeAt: number | null;
}

/** Limits what a keeper holds. */
export interface Quota {
  want(row: Row): 'fetch' | 'hold' | 'evict';
  /** How many other daemons must have a content before it is evicted. */
  othersFor(hash: string): number;
  /** Whether a deferred row may be one that the folder should have. The applied revision waits for it. */
  readonly isBehind: boolean;
}

export function rulesOf(settings: FolderSettings, group: Pick<GroupSettings, 'team' | 'rules'>): IgnoreRules {
  const { mode, localRules: local, nested, isDeep } = settings;
  return new IgnoreRules({ mode, isTeam: group.team, group: group.rules, local, nested, isDeep });
}

export function policyOf(
  userId: string,
  settings: FolderSettings,
  group: GroupSettings,
  quota: () => Quota | null,
  holderOf: (entryId: number) => string | undefined = () => undefined,
): Policy {
  const isReader = group.reader === true;
  const lockedBy = ({ id }: Remote): string | null => (holderOf(id) === userId ? null : (holderOf(id) ?? null));
  const isFree = (remote: Remote): boolean => !isReader && lockedBy(remote) === null;
  const rules = rulesOf(settings, group);
  return {
    mode: settings.mode,
    ignoredBy: (path, isDirectory) => rules.ignoredBy(path, isDirectory),
    want: (row) => (isSelected(row.path, settings.selection) ? (quota()?.want(row) ?? 'fetch') : 'evict'),
    isReader,
    lockedBy,
    mayEdit: (remote) =>
      isFree(remote) && (group.everyone_edits || remote.publisher === userId || group.owner === userId),
    // The owner removes other members' files with remove_file only, so that tidying a folder does not delete them for everybody.
    mayRemove: (remote) => isFree(remote) && (group.everyone_edits || remote.publisher === userId),
    nameProblem: (path) =>
      isRefusedName(lastName(path)) ? 'Windows does not allow its name. Rename it on another computer' : null,
  };
}
