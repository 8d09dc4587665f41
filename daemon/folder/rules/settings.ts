// What a user has chosen for one folder.

import { UNDO_DAYS_MIN } from '../../../codec/undo-period.ts';
import type { KeepOptions } from '../core/keeper-plan.ts';
import type { StoredSelection } from '../core/selection.ts';
import type { Mode } from '../core/steps.ts';

/** The directory that a folder is leaving. */
export interface MoveSource {
  readonly path: string;
  /** Decimal. */
  readonly inode: string;
  /** Everything in it moves, not only the group's files. */
  readonly isWhole: boolean;
}

/** The stored configuration of one synced folder. */
export interface FolderRecord {
  /** Names the folder's marker and its database. */
  readonly id: string;
  readonly userId: string;
  readonly groupId: string;
  /** Absolute, without symlinks. */
  readonly path: string;
  readonly inode: bigint;
  readonly mode: Mode;
  /** False after unsync, unkeep or unwatch: the folder keeps its base and only seeds. */
  readonly isActive: boolean;
  readonly isPaused: boolean;
  readonly selection: StoredSelection;
  readonly localRules: readonly string[];
  /** False: a watch with --no-subdirectories. */
  readonly isDeep: boolean;
  /** When the group that the user meant was created; null if that is not known. */
  readonly groupMadeAt: number | null;
  readonly keep: KeepOptions;
  /** Set until its files have arrived at `path`. `later`: the targets of moves that did not finish, emptied next. */
  readonly movingFrom: (MoveSource & { readonly later?: readonly MoveSource[] }) | null;
  /**
   * A keeper of release 0.2.0 that its user has not named again. Until it has a marker, its archive directory proves
   * the root.
   */
  readonly isUpgraded?: boolean;
  /** A top folder has chosen the folder's directory, and the user has not named another one. */
  readonly isArrived?: boolean;
  /** The directory is hidden, and takes the saves of the drive. */
  readonly isHidden?: boolean;
}

/** A folder's stored configuration, with the facts about its daemon that affect it. */
export interface FolderSettings {
  readonly record: FolderRecord;
  /** Subdirectories that are folders of their own. */
  readonly nested: readonly string[];
  /** The directories with the daemon's own data; '' if the folder is one. */
  readonly data?: readonly string[];
  /** The daemon is logged in as the server's store. */
  readonly isStore?: boolean;
  /** The undo period that `mt server` has set for all folders of its store. */
  readonly storeUndoDays?: number | null;
}

/** A file in a watched directory whose share a user ended in release 0.2.0. */
export interface StoppedFile {
  readonly diskPath: string;
  readonly size: number;
  /** Decimal Unix ns; '0' for a directory. */
  readonly mtime: string;
}

export const DEFAULT_SETTINGS: Pick<
  FolderRecord,
  'isActive' | 'isPaused' | 'selection' | 'localRules' | 'isDeep' | 'keep' | 'movingFrom'
> = {
  isActive: true,
  isPaused: false,
  selection: { only: [], skip: [] },
  localRules: [],
  isDeep: true,
  keep: { roomBytes: null, copies: null, versions: 0 },
  movingFrom: null,
};

/** Reports whether the folder fetches the group's files. */
export function isReceiver({ isActive, mode }: FolderRecord): boolean {
  return isActive && mode !== 'send';
}

/** Reports whether the folder takes the saves of the drive. */
export function isInDrive({ isActive, mode, isHidden }: FolderRecord): boolean {
  return isActive && mode === 'two-way' && isHidden === true;
}

/**
 * Returns the settings with which an ended folder or a watch begins to receive: those of a new folder. Only the undo
 * period and the number of versions stay, because less of either would delete versions from the archive.
 */
export function settingsOfNewReceiver({ keep: { undoDays, versions } }: Pick<FolderRecord, 'keep'>) {
  const { isPaused, selection, isDeep, keep } = DEFAULT_SETTINGS;
  return { isPaused, selection, isDeep, keep: { ...keep, versions, ...(undoDays && { undoDays }) } };
}

/** Reports whether the folder is a keeper. A two-way folder is a keeper only if `mt keep` gave it an option. */
export function isKeeper({ isActive, mode, keep }: FolderRecord): boolean {
  const hasOptions =
    keep.roomBytes !== null || keep.copies !== null || keep.versions > 0 || (keep.undoDays ?? 0) > UNDO_DAYS_MIN;
  return isActive && (mode === 'receive' || (mode === 'two-way' && hasOptions));
}

/** Returns how many days the folder keeps replaced and deleted files. */
export function undoDaysOf({ record, storeUndoDays }: FolderSettings): number {
  return Math.max(record.keep.undoDays ?? UNDO_DAYS_MIN, storeUndoDays ?? 0);
}

/** Lists the directories that a folder is leaving, oldest first. */
export function moveSourcesOf({ movingFrom }: FolderRecord): MoveSource[] {
  if (movingFrom === null) return [];
  const { later = [], ...first } = movingFrom;
  return [first, ...later];
}

/** Returns the `movingFrom` of a folder that is to leave these directories in turn. */
export function movingFromAll([first, ...later]: readonly MoveSource[]): FolderRecord['movingFrom'] {
  return first ? { ...first, ...(later.length > 0 && { later }) } : null;
}

/** Reports whether the folder is a watch, running or ended, with a local rule that may keep files private. */
export function hasWatchRules({ mode, localRules }: FolderRecord): boolean {
  return mode === 'send' && localRules.some((rule) => !rule.startsWith('!'));
}
