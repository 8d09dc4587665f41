// Reads the arguments and flags of `mt sync` into the one action that they ask for.
import { MtError } from '../../codec/errors.ts';
import { requireId } from '../../codec/ids.ts';

export type SyncAction =
  | { readonly kind: 'list' }
  | { readonly kind: 'show'; readonly group_id: string }
  | { readonly kind: 'in-drive'; readonly group_id: string }
  | { readonly kind: 'dry-run'; readonly group_id: string; readonly directory: string }
  | { readonly kind: 'archive-limit'; readonly group_id: string; readonly limit: string }
  | { readonly kind: 'guard'; readonly group_id: string; readonly action: GuardAction }
  | { readonly kind: 'confirm'; readonly group_id: string; readonly paths: readonly string[] }
  | ({ readonly kind: 'change'; readonly group_id: string } & FolderChange);

export type GuardAction = 'on' | 'off' | 'undo';

/** The settings that one command line can combine. Each is null if it stays as it is. */
export interface FolderChange {
  readonly directory: string | null;
  readonly selection: TypedSelection | null;
  readonly paused: boolean | null;
  readonly guard: 'on' | 'off' | null;
}

/** The paths as typed. With --all, both lists are empty. */
export interface TypedSelection {
  readonly only: readonly string[];
  readonly skip: readonly string[];
}

interface SyncLine {
  readonly group_id: string | undefined;
  readonly directory?: string | undefined;
  /** The paths after --confirm. */
  readonly path?: readonly string[] | undefined;
  readonly only: readonly string[] | undefined;
  readonly skip: readonly string[] | undefined;
  readonly all: boolean;
  readonly pause: boolean;
  readonly resume: boolean;
  readonly guard: 'on' | 'off' | undefined;
  readonly confirm: boolean;
  readonly undo: boolean;
  readonly 'in-drive': boolean;
  readonly 'dry-run': boolean;
  readonly 'archive-limit': string | undefined;
}

/** Chooses the action. @throws MtError USAGE for flags that cannot be combined; INVALID_NAME */
export function readSyncAction(line: SyncLine): SyncAction {
  const change = folderChangeOf(line);
  const { directory } = change;
  const changesTransfers = change.selection !== null || change.paused !== null;
  const changesFolder = directory !== null || changesTransfers;
  const guardAction = guardActionOf(line, { changesFolder });
  const changesNothing = !changesFolder && guardAction === null;
  const limit = line['archive-limit'];

  if (line['in-drive']) {
    if (line.group_id === undefined || !changesNothing || line['dry-run'] || limit !== undefined)
      throw usageError('--in-drive takes only the group', '--in-drive');
    return { kind: 'in-drive', group_id: requireId('group', line.group_id) };
  }

  if (line['dry-run']) {
    const hasOtherFlag = changesTransfers || guardAction !== null || limit !== undefined;
    if (line.group_id === undefined || directory === null || hasOtherFlag) {
      const message = '--dry-run takes a group and a directory, and no flag that changes the folder';
      throw usageError(message, '~/Team --dry-run');
    }
    return { kind: 'dry-run', group_id: requireId('group', line.group_id), directory };
  }

  if (limit !== undefined) {
    if (!line.group_id || !changesNothing)
      throw usageError('--archive-limit takes only the group', '--archive-limit 20G');
    return { kind: 'archive-limit', group_id: requireId('group', line.group_id), limit };
  }

  if (line.group_id === undefined) {
    if (changesNothing) return { kind: 'list' };
    throw usageError('sync needs <group_id> before these flags', '--skip video');
  }

  const group_id = requireId('group', line.group_id);
  if (changesFolder) return { kind: 'change', group_id, ...change };
  if (guardAction === 'confirm') return { kind: 'confirm', group_id, paths: line.path ?? [] };
  if (guardAction !== null) return { kind: 'guard', group_id, action: guardAction };
  return { kind: 'show', group_id };
}

function folderChangeOf({ directory, only, skip, all, pause, resume, guard }: SyncLine): FolderChange {
  const hasPaths = only !== undefined || skip !== undefined;
  if (pause && resume) throw new MtError('USAGE', '--pause and --resume cannot be combined');
  if (all && hasPaths) throw new MtError('USAGE', '--all cannot be combined with --only or --skip');

  return {
    directory: directory ?? null,
    selection: hasPaths || all ? { only: only ?? [], skip: skip ?? [] } : null,
    paused: pause || resume ? pause : null,
    guard: guard ?? null,
  };
}

/** Returns what the line asks of the guard. --guard may accompany other changes; --confirm and --undo may not. */
function guardActionOf(
  { guard, confirm, undo }: SyncLine,
  { changesFolder }: { changesFolder: boolean },
): GuardAction | 'confirm' | null {
  if (!confirm && !undo) return guard ?? null;

  const hasOtherChange = changesFolder || guard !== undefined || (confirm && undo);
  if (!hasOtherChange) return confirm ? 'confirm' : 'undo';
  throw confirm
    ? usageError('--confirm takes only the group before it, and waiting paths after it', '--confirm docs/plan.txt')
    : usageError('--undo takes only the group', '--undo');
}

function usageError(message: string, exampleWords: string): MtError {
  return new MtError('USAGE', message, `For example: mt sync lab ${exampleWords}`);
}
