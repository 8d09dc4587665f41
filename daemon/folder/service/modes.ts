// The commands that start, change and stop folders. `keep` adds the receiving half to a directory and `watch` the
// sending half, so both together are `sync`.
//
// An ended folder still serves its unchanged files. When it starts again, a receiving folder fetches the missing files,
// and a watch republishes those that the group has removed. An edit in a directory that others have renamed meanwhile
// is published at its old path.
//
// What protects files outlasts a folder's end, such as ignore rules, private marks and the archive. The rest does not:
// its selection, its pause, `--room`, `--copies` and `--guard off`.

import { realpath } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Selection } from '../../../codec/control/folder-api.ts';
import { describeHold, holdAdvice } from '../../../codec/control/hold-text.ts';
import { MtError, nullOn, withCommand } from '../../../codec/errors.ts';
import { SELECTED_PATHS_MAX } from '../../../codec/limits.ts';
import { orNull } from '../../../codec/or-null.ts';
import { shellWord } from '../../../codec/system/base/shell-word.ts';
import { revealHiddenFolder } from '../../../codec/system/files/hidden-folders.ts';
import { hasTopMarker } from '../../../codec/system/files/top-folder.ts';
import type { GroupSettings } from '../../../codec/tracker/tree-rpc.ts';
import { requireNotShorter, UNDO_DAYS_MIN } from '../../../codec/undo-period.ts';
import type { DirectoryIdentity } from '../../base/system/directory-handle.ts';
import type { CallSettings, TrackerClient } from '../../network/trackers/client.ts';
import type { KeepOptions } from '../core/keeper-plan.ts';
import { EVERYTHING, isSelectedWhole, withDeselected } from '../core/selection.ts';
import type { Mode } from '../core/steps.ts';
import {
  countSubdirectories,
  hasFilesApartFrom,
  hasMarker,
  isInPlace,
  pathWithin,
  requireDirectory,
  requireWritableDirectory,
} from '../disk/root.ts';
import { GroupReplaced, topFolderError } from '../rules/failures.ts';
import { type Inheritance, inheritanceAt } from '../rules/inheritance.ts';
import {
  DEFAULT_SETTINGS,
  type FolderRecord,
  isInDrive,
  isReceiver,
  type MoveSource,
  moveSourcesOf,
  movingFromAll,
  settingsOfNewReceiver,
} from '../rules/settings.ts';
import type { Folder } from './folder.ts';
import type { Folders } from './folders.ts';
import { inheritanceSourceOf } from './inheritance-source.ts';
import { requireMovable, requireNoOpenFiles, requireNoWriters } from './move-check.ts';
import { requireUnpaired } from './pairing.ts';
import { deleteForeignMarkers, requireUnshared, type SharedDirectoryCheck } from './shared-directory.ts';

/** The most active folders. Each has a database and a stream of notifications. */
export const FOLDERS_MAX = 200;
/** The store keeps every team group, of which most are archived after some years. */
export const STORE_FOLDERS_MAX = 2_000;

export interface StartedFolder {
  readonly folder: Folder;
  /** The folder did not already sync in the requested direction. */
  readonly isNew: boolean;
  /** The directory of the provisioned folder that this one has replaced. */
  readonly ended?: string | undefined;
}

/** The settings that `mt sync` changes. null leaves a setting as it is. */
export interface SyncChange {
  readonly selection: Selection | null;
  readonly isPaused: boolean | null;
}

/** The options that `mt keep` changes. undefined leaves one as it is. */
type KeepChange = { readonly [Option in keyof KeepOptions]?: KeepOptions[Option] | undefined } & {
  /** The user accepts that a shorter undo period deletes versions. */
  readonly isConfirmed?: boolean | undefined;
};

type Sharing = Partial<FolderRecord> & Pick<FolderRecord, 'groupId' | 'path' | 'mode'>;

export interface NewWatch {
  readonly groupId: string;
  readonly group: GroupSettings;
  readonly directory: DirectoryIdentity;
  readonly isDeep: boolean;
}

interface WatchPlan {
  /** The active folder in the directory. */
  readonly before: Folder | null;
  /** The folder that already publishes it as a subdirectory. */
  readonly outer: Folder | undefined;
  readonly change: Pick<FolderRecord, 'mode' | 'isDeep'>;
  /** Set if the watch reaches files that this installation has never published. */
  readonly newWatch: NewWatch | null;
}

export class Modes {
  readonly #folders: Folders;
  readonly #client: TrackerClient;

  constructor(folders: Folders, client: TrackerClient) {
    this.#folders = folders;
    this.#client = client;
  }

  /**
   * Starts or changes a group's two-way folder.
   * @param typed absolute; null changes only the existing folder.
   * @throws MtError
   */
  sync(
    groupId: string,
    typed: string | null,
    { selection, isPaused }: SyncChange,
    wait: CallSettings,
  ): Promise<StartedFolder> {
    const change = { ...(selection && { selection }), ...(isPaused !== null && { isPaused }) };
    return this.#folders.serialized(async () => {
      if (typed === null) {
        const folder = this.requireReceiver(groupId);
        this.#requireOwnEvictions({ ...folder.record, ...change });
        if (selection) await this.#claimDirectory(folder, wait);
        await this.#folders.update(folder, change);
        return { folder, isNew: false };
      }

      const group = await this.#enterGroup(groupId, wait);
      const arrived = await this.#yieldingTo(groupId, typed);
      const known = arrived ? undefined : this.#folders.receiver(groupId);
      const leavesDrive = known !== undefined && isInDrive(known.record);
      if (known && !leavesDrive) await requireNoFilesElsewhere(known.record, typed);

      const isNew = known?.record.mode !== 'two-way';
      const directory = await requireWritableDirectory(typed);
      const move = leavesDrive && { movingFrom: await this.#prepareDriveMove(known, directory.path, wait) };
      const place = () =>
        this.#place(groupId, group, directory, { mode: 'two-way', isDeep: true, ...change, ...move }, wait, known);
      return { folder: await this.#insteadOf(arrived, place), isNew, ended: arrived?.record.path };
    });
  }

  /**
   * Starts a group's hidden folder with nothing selected, or moves the group's folder there with its files. Such a
   * folder keeps a selection that the user has made. If it has synced everything, it stops fetching, since the group
   * may not fit.
   * @throws MtError
   */
  syncInDrive(groupId: string, typed: string, wait: CallSettings): Promise<StartedFolder> {
    return this.#folders.serialized(async () => {
      const group = await this.#enterGroup(groupId, wait);
      const known = this.#folders.receiver(groupId);
      if (known?.record.mode === 'receive') {
        const advice = withCommand('End that first with: ', `mt unkeep ${groupId}`);
        throw new MtError('INVALID_ARGUMENT', `${groupId} is kept in ${known.record.path}`, advice);
      }

      const directory = await requireWritableDirectory(typed);
      const move = known && { movingFrom: await this.#prepareDriveMove(known, directory.path, wait) };
      const keepsSelection = known && (isInDrive(known.record) || !isSelectedWhole('', known.record.selection));
      const selection = !keepsSelection && { selection: withDeselected(EVERYTHING, '') };
      const requested = { mode: 'two-way', isDeep: true, isHidden: true, ...move, ...selection } as const;
      return { folder: await this.#place(groupId, group, directory, requested, wait, known), isNew: !known };
    });
  }

  /** Checks a move into or out of the drive. @returns as `#moveSource`. @throws MtError */
  async #prepareDriveMove(folder: Folder, to: string, wait: CallSettings): Promise<MoveSource | null> {
    const movingFrom = this.#moveSource(folder, to);
    if (movingFrom?.path !== folder.record.path) return movingFrom;
    await requireNoOpenFiles(folder.record);
    await this.#claimDirectory(folder, wait);
    return movingFrom;
  }

  /** Makes the checks of `sync` that need no other computer, so that a preview announces nothing that is refused. */
  async requireSyncable(groupId: string, group: GroupSettings, path: string): Promise<void> {
    const known = this.#folders.receiver(groupId);
    // A provisioned folder may yield to this directory, and a hidden one moves there.
    const mayYield = !known || known.record.isArrived || known.predates(group);
    if (!mayYield && !isInDrive(known.record)) await requireNoFilesElsewhere(known.record, path);
    this.requireUsable(path);
    const there = this.#at(groupId, path)?.record;
    const before = there?.isActive ? there : null;
    requireUnpaired({ groupId, path, mode: 'two-way', isDeep: true }, before, this.#folders.all);
  }

  /** Changes a part of the selection. @throws MtError */
  select(groupId: string, change: (before: Selection) => Selection): Promise<void> {
    return this.#folders.serialized(async () => {
      const folder = this.requireReceiver(groupId);
      const selection = change(folder.record.selection);
      if (Object.values(selection).some((paths) => paths!.length > SELECTED_PATHS_MAX))
        throw new MtError(
          'TOO_LARGE',
          `A selection has at most ${SELECTED_PATHS_MAX} paths`,
          'Name their directories.',
        );
      await this.#claimDirectory(folder, {});
      if (isDeepStrictEqual(selection, folder.record.selection)) return;
      this.#requireOwnEvictions({ ...folder.record, selection });
      await this.#folders.update(folder, { selection });
    });
  }

  /** Starts or changes a keeper. @throws MtError */
  keep(
    groupId: string,
    typed: string,
    { isConfirmed, ...options }: KeepChange,
    wait: CallSettings,
  ): Promise<StartedFolder> {
    return this.#folders.serialized(async () => {
      const group = await this.#enterGroup(groupId, wait);
      const directory = await requireWritableDirectory(typed);
      const arrived = await this.#yieldingTo(groupId, directory.path);
      const known = arrived ? undefined : this.#folders.receiver(groupId);
      const before = known ?? this.#at(groupId, directory.path) ?? this.#endedMovedTo(groupId, directory.path);

      const former = known?.record.keep ?? settingsOfNewReceiver(before?.record ?? DEFAULT_SETTINGS).keep;
      const fromDays = former.undoDays ?? UNDO_DAYS_MIN;
      const { roomBytes = former.roomBytes, copies = former.copies, versions = former.versions } = options;
      const undoDays = options.undoDays ?? former.undoDays;
      if (!isConfirmed) requireNotShorter({ fromDays, toDays: undoDays ?? fromDays });
      const keep = { roomBytes, copies, versions, ...(undoDays && { undoDays }) };

      // Keeping does not end the publishing of a folder that is synced or watched.
      const isSending = known?.record.mode === 'two-way' || this.#at(groupId, directory.path)?.record.isActive === true;
      const staysKeeper = known?.record.mode === 'receive' && known.record.path === directory.path;
      const mode: Mode = isSending && !staysKeeper ? 'two-way' : 'receive';

      const movingFrom = known ? this.#moveSource(known, directory.path) : null;
      if (known && movingFrom?.path === known.record.path) {
        await (isInDrive(known.record) ? requireNoOpenFiles(known.record) : requireNoWriters(known, directory.path));
        await this.#claimDirectory(known, wait);
      }
      const place = () => this.#place(groupId, group, directory, { mode, isDeep: true, keep, movingFrom }, wait, known);
      return { folder: await this.#insteadOf(arrived, place), isNew: !known, ended: arrived?.record.path };
    });
  }

  /**
   * Starts a folder in a directory of the top folder, or moves the store's folder there. Call it within
   * `Folders.serialized`.
   * @throws MtError
   */
  async provision(
    { group_id: groupId, created_at }: { readonly group_id: string; readonly created_at: number },
    path: string,
    settings: { readonly mode: Mode; readonly selection?: Selection },
    wait: CallSettings,
  ): Promise<void> {
    const group = await this.#enterGroup(groupId, wait);
    if (group.created_at !== created_at) throw new GroupReplaced(groupId);
    const known = this.#folders.receiver(groupId);
    if (known && hasFilesApartFrom(known.record.path, path, known.record)) requireMovable(known, path, []);
    const movingFrom = known ? remainingSources(known.record, path) : null;
    const directory = await requireDirectory(path);
    await this.#place(groupId, group, directory, { ...settings, movingFrom, isArrived: true }, wait, known);
  }

  /**
   * Continues in the directory to which the folder was moved with its marker. Call it within `Folders.serialized`.
   * @throws MtError
   */
  async follow(folder: Folder, path: string, wait: CallSettings): Promise<void> {
    const { groupId, mode, isArrived = false } = folder.record;
    const current = await this.settingsOf(groupId, wait).catch(nullOn('NOT_MEMBER', 'NO_SUCH_GROUP'));
    // A folder outlasts its user's membership and its group, and then moves with the settings that it last read.
    const known = current && !folder.predates(current) ? current : folder.view.progress.settings;
    const group = known ?? (await this.settingsOf(groupId, wait));
    if (folder.predates(group)) throw new GroupReplaced(groupId);
    const movingFrom = remainingSources(folder.record, path);
    await this.#place(groupId, group, await requireDirectory(path), { mode, isArrived, movingFrom }, wait, folder);
  }

  /**
   * Starts publishing a directory.
   * @param isDeep null: as before, and at first without subdirectories.
   * @param check may refuse a watch that reaches files which this installation has never published.
   */
  watch(
    groupId: string,
    typed: string,
    isDeep: boolean | null,
    wait: CallSettings,
    check?: (watch: NewWatch) => Promise<void>,
  ): Promise<StartedFolder & { subdirectories: number | null }> {
    return this.#folders.serialized(async () => {
      const directory = await requireDirectory(typed);
      const group = await this.#enterGroup(groupId, wait);
      const { before, outer, change, newWatch } = this.planWatch(groupId, group, directory, isDeep);
      const isNew = !outer && (before === null || before.record.mode === 'receive');
      if (newWatch) await check?.(newWatch);
      const folder = outer ?? (await this.#place(groupId, group, directory, change, wait));
      const { record, view } = folder;
      const subdirectories = record.isDeep ? await countSubdirectories(record.path, view.rules(group)) : null;
      return { folder, isNew, subdirectories };
    });
  }

  /** Decides what `watch` would do, and changes nothing. */
  planWatch(groupId: string, group: GroupSettings, directory: DirectoryIdentity, isDeep: boolean | null): WatchPlan {
    const there = this.#at(groupId, directory.path);
    const known = there?.predates(group) ? undefined : there;
    const before = known?.record.isActive ? known : null;
    const outer = before ? undefined : this.#around(groupId, directory.path, group);
    const receives = before !== null && before.record.mode !== 'send';
    const change = {
      mode: receives ? 'two-way' : 'send',
      isDeep: receives || (isDeep ?? before?.record.isDeep ?? false),
    } as const;

    // A keeper has published nothing, and a watch without subdirectories has published nothing in those.
    const hasPublished = known !== undefined && known.record.mode !== 'receive';
    const isCovered = outer !== undefined || (hasPublished && (known.record.isDeep || !change.isDeep));
    return { before, outer, change, newWatch: isCovered ? null : { groupId, group, directory, isDeep: change.isDeep } };
  }

  unsync(groupId: string): Promise<Folder> {
    return this.#folders.serialized(async () => {
      const folder = this.#folders.receiver(groupId);
      if (folder?.record.mode !== 'two-way') throw notSynced(groupId);
      const wasInDrive = isInDrive(folder.record);
      if (wasInDrive) await requireNoOpenFiles(folder.record);
      await this.#folders.update(folder, { isActive: false, isPaused: false });
      if (wasInDrive) await this.#reveal(folder);
      return folder;
    });
  }

  /** Gives an ended hidden folder a visible directory. One that cannot be renamed stays, and the command names it. */
  async #reveal(folder: Folder): Promise<void> {
    const path = folder.engine.isMoving ? null : orNull(() => revealHiddenFolder(folder.record.path));
    await this.#folders.update(folder, { isHidden: false, ...(path && { path }) }, path !== null);
  }

  unkeep(groupId: string): Promise<Folder> {
    return this.#folders.serialized(async () => {
      const folder = this.#folders.receiver(groupId);
      if (!folder)
        throw new MtError(
          'NO_SUCH_GROUP',
          `You do not keep ${groupId} here`,
          withCommand('See what is kept with: ', 'mt show_kept'),
        );
      requireVisible(folder.record);
      // A folder that only sends could neither confirm nor undo.
      const { hold } = folder.view.guard;
      if (hold && folder.record.mode === 'two-way')
        throw new MtError('NEEDS_ATTENTION', describeHold(hold), holdAdvice(groupId));
      await this.#folders.update(folder, {
        isPaused: false,
        ...(folder.record.mode === 'two-way' ? { mode: 'send' } : { isActive: false }),
      });
      return folder;
    });
  }

  /** Returns the folders that publish a directory. @param groupId null: for every group. */
  async publishersOf(typed: string, groupId: string | null): Promise<Folder[]> {
    // The directory may be gone: then the path is what was typed.
    const paths = [typed.replace(/(.)\/+$/, '$1'), await realpath(typed).catch(() => null)];
    return this.#folders.all
      .filter(({ record }) => record.isActive && record.mode !== 'receive' && paths.includes(record.path))
      .filter(({ record }) => (groupId ?? record.groupId) === record.groupId);
  }

  /** Stops publishing a directory. @param groupId null: for every group. */
  unwatch(typed: string, groupId: string | null): Promise<Folder[]> {
    return this.#folders.serialized(async () => {
      const watched = await this.publishersOf(typed, groupId);
      if (watched.length === 0)
        throw new MtError(
          'NO_SUCH_SHARE',
          `${typed} is not watched`,
          withCommand('List the watched directories with: ', 'mt watch'),
        );

      for (const { record } of watched) requireVisible(record);

      // A two-way folder goes on receiving.
      for (const folder of watched) {
        const isTwoWay = folder.record.mode === 'two-way';
        await this.#folders.update(folder, isTwoWay ? { mode: 'receive' } : { isActive: false });
      }
      return watched;
    });
  }

  requireReceiver(groupId: string): Folder {
    const folder = this.#folders.receiver(groupId);
    if (folder) return folder;
    throw notSynced(groupId);
  }

  /** Checks a directory for use as a folder. @throws MtError if no folder may be in this directory. */
  requireUsable(path: string): void {
    this.#folders.requireNotData(path);
    if (hasTopMarker(path)) throw topFolderError(path);
  }

  /** Returns what a folder in this directory would ignore, apart from the group's rules. @throws MtError */
  async inheritanceAt(
    groupId: string,
    group: GroupSettings,
    { path, inode }: DirectoryIdentity,
    wait: CallSettings,
  ): Promise<Inheritance> {
    const folders = this.#folders;
    const sources = await Promise.all(
      folders.of(groupId).map(async (folder) => ({
        ...(await inheritanceSourceOf(folder, group, this.#client, wait)),
        // The directory is that folder, or a copy of it.
        ...(hasMarker(path, folder.record) && { path }),
      })),
    );
    const removed = folders.removed.of({ userId: folders.userId!, groupId });
    return inheritanceAt({ path, inode: String(inode) }, [...sources, ...removed]);
  }

  /**
   * Reads the group's settings.
   * @throws MtError NO_SUCH_GROUP, NOT_MEMBER, PROTOCOL_VERSION, or why the trackers are unreachable.
   */
  async settingsOf(groupId: string, wait: CallSettings): Promise<GroupSettings> {
    const since = Number.MAX_SAFE_INTEGER;
    return (await this.#client.read('changes', { group_id: groupId, since, after: null }, wait)).settings!;
  }

  /**
   * Reads the group's settings, and removes the folders of an earlier group of that name: the user now means the
   * present one.
   */
  async #enterGroup(groupId: string, wait: CallSettings): Promise<GroupSettings> {
    const group = await this.settingsOf(groupId, wait);
    for (const folder of this.#folders.of(groupId)) {
      if (!folder.predates(group)) continue;
      this.#folders.removed.add(folder.record, await inheritanceSourceOf(folder, group, this.#client, wait));
      await this.#folders.remove(folder);
    }
    return group;
  }

  /**
   * Returns the provisioned folder that is to stop because the user names another directory. One that the user has
   * worked in counts as the user's own.
   */
  async #yieldingTo(groupId: string, typed: string): Promise<Folder | undefined> {
    const folder = this.#folders.receiver(groupId);
    if (!folder?.record.isArrived || folder.record.mode !== 'two-way') return undefined;
    const { record, engine } = folder;
    const path = await realpath(typed).catch(() => typed);
    if (path === record.path || (hasMarker(path, record) && !hasFilesApartFrom(record.path, path, record)))
      return undefined;
    // Without its marker it is missing, and goes on in the new directory. Or it has not had its first round yet.
    await engine.afterQueued();
    if (!hasMarker(record.path, record)) return undefined;
    return (await engine.hasLocalChanges()) ? undefined : folder;
  }

  /**
   * Replaces a provisioned folder with a new one. A group has one receiving folder, so the old one stops first, and
   * restarts if the new one is refused.
   */
  async #insteadOf(arrived: Folder | undefined, place: () => Promise<Folder>): Promise<Folder> {
    if (!arrived) return await place();
    await this.#folders.update(arrived, { isActive: false });
    try {
      return await place();
    } catch (error) {
      await this.#folders.update(arrived, { isActive: true });
      throw error;
    }
  }

  /**
   * Starts a folder in a directory, or changes the one that is there.
   * @param moved the folder that is to be there from now on.
   */
  async #place(
    groupId: string,
    group: GroupSettings,
    { path, inode }: DirectoryIdentity,
    requested: Partial<FolderRecord> & Pick<FolderRecord, 'mode'>,
    wait: CallSettings,
    moved?: Folder,
  ): Promise<Folder> {
    this.requireUsable(path);
    const there = this.#at(groupId, path);
    const folder = moved ?? there ?? this.#endedMovedTo(groupId, path);
    const beginsReceiving = folder !== undefined && !isReceiver(folder.record) && requested.mode !== 'send';
    const change = { ...(beginsReceiving && settingsOfNewReceiver(folder.record)), ...requested };
    if (!this.#folders.isStore) {
      const wanted = { isDeep: true, ...folder?.record, groupId, path, ...change };
      requireUnpaired(wanted, there?.record.isActive ? there.record : null, this.#folders.all);
    }
    this.#requireOwnEvictions({ ...folder?.record, groupId, path, ...change });

    // A store that takes over thousands of directories must not ask the members about each.
    const mayShare = requested.mode !== 'send' && !this.#folders.isStore;
    // Only the user's own command deletes a marker. The top folder's requests set `isArrived`.
    const isTyped = requested.isArrived === undefined;
    if (mayShare && (isTyped || !(there && isReceiver(there.record))))
      await requireUnshared(this.#sharingOf(groupId, path, wait));

    // A folder that moves here replaces the one that this directory had.
    const replaced = moved && there !== moved ? there : undefined;
    const inherited = replaced?.view.contents.hashes() ?? [];
    const inheritance = await this.inheritanceAt(groupId, group, { path, inode }, wait);
    const isStarting = !folder?.record.isActive || folder !== there;
    if (folder && isStarting) await this.#folders.inherit(folder, inheritance);
    if (mayShare && isTyped) deleteForeignMarkers(this.#sharingOf(groupId, path, wait, replaced));
    if (replaced) await this.#folders.remove(replaced);

    const isArrived = !isStarting && folder.record.isArrived === true;
    const isHidden = !isStarting && isInDrive(folder.record);
    const place = { groupId, path, inode, groupMadeAt: group.created_at, isArrived, isHidden };
    const record = { ...place, isActive: true, ...change };
    if (folder) {
      if (beginsReceiving && !folder.view.guard.isOn) await folder.engine.store({ isGuarded: undefined });
      if (isStarting || folder.record.mode === 'send') folder.engine.announce();
      await this.#folders.update(folder, record, true);
      if (isStarting) this.#folders.removed.onInherited(folder.record);
      // The trackers count the contents of the replaced folder until this one has declared whether it has them.
      if (inherited.length > 0) await folder.engine.declare(inherited);
      return folder;
    }

    const countMax = this.#folders.isStore ? STORE_FOLDERS_MAX : FOLDERS_MAX;
    if (this.#folders.all.filter((other) => other.record.isActive).length < countMax) {
      const added = await this.#folders.add(record, group, inheritance);
      added.engine.announce();
      return added;
    }
    throw new MtError(
      'TOO_LARGE',
      `At most ${countMax} directories can be synced, kept or watched`,
      withCommand('End one with ', 'mt unsync', ', mt unkeep or mt unwatch.'),
    );
  }

  /** Makes the folder its directory's only owner, before files leave it. @throws MtError */
  async #claimDirectory({ record }: Folder, wait: CallSettings): Promise<void> {
    if (this.#folders.isStore || !(await isInPlace(record))) return;
    const sharing = this.#sharingOf(record.groupId, record.path, wait);
    await requireUnshared(sharing);
    deleteForeignMarkers(sharing);
  }

  #sharingOf(groupId: string, path: string, wait: CallSettings, replaced?: Folder): SharedDirectoryCheck {
    const own = this.#folders.of(groupId).flatMap((folder) => (folder === replaced ? [] : folder.record));
    return { client: this.#client, transfers: this.#folders.transfers, groupId, path, own, wait };
  }

  /**
   * Returns where the folder's files are to be moved from; null if they are at `to` already, or nowhere.
   * @throws MtError
   */
  #moveSource(folder: Folder, to: string): MoveSource | null {
    const { record } = folder;
    const pending = record.movingFrom && hasMarker(record.movingFrom.path, record) ? record.movingFrom : null;
    if (!hasFilesApartFrom(record.path, to, record))
      return pending && hasFilesApartFrom(pending.path, to, record) ? pending : null;
    if (pending && pending.path !== to) {
      throw new MtError(
        'INVALID_ARGUMENT',
        `The files of ${record.groupId} are still being moved to ${record.path}`,
        withCommand(
          'Wait with: ',
          `mt wait ${record.groupId}`,
          `. Or move them back: mt keep ${record.groupId} ${shellWord(pending.path)}`,
        ),
      );
    }
    const others = this.#folders.all.flatMap((other) => (other === folder ? [] : other.record));
    if (!pending) requireMovable(folder, to, others);
    return { path: record.path, inode: String(record.inode), isWhole: pending?.isWhole ?? record.mode === 'two-way' };
  }

  /**
   * Refuses evictions in a directory that two groups have shared since before 0.12.0. A file that one group evicts
   * would look deleted to the other.
   * @throws MtError
   */
  #requireOwnEvictions(wanted: Sharing): void {
    const evicts = ({ selection, keep }: Sharing): boolean =>
      Boolean(selection?.only.length || selection?.skip.length) || (keep?.roomBytes ?? keep?.copies ?? null) !== null;
    const other = this.#folders.all.find(({ record }) => {
      if (!record.isActive || record.groupId === wanted.groupId || record.path !== wanted.path) return false;
      return (evicts(wanted) && record.mode === 'two-way') || (evicts(record) && wanted.mode === 'two-way');
    });
    if (!other) return;
    throw new MtError(
      'INVALID_ARGUMENT',
      `${wanted.path} is in use for ${other.record.groupId} too, so a file that one group leaves out would be deleted in the other`,
      withCommand('Give each group a directory of its own, or do without ', '--only', ', --skip, --room and --copies.'),
    );
  }

  /** Returns the inactive folder that the user has moved to this directory. Its bases and marks are still true. */
  #endedMovedTo(groupId: string, path: string): Folder | undefined {
    const isMoved = ({ record }: Folder): boolean =>
      !record.isActive && hasMarker(path, record) && !hasMarker(record.path, record);
    return this.#folders.of(groupId).find(isMoved);
  }

  #at(groupId: string, path: string): Folder | undefined {
    return this.#folders.of(groupId).find(({ record }) => record.path === path);
  }

  /** Returns the folder that already publishes this directory as one of its subdirectories. */
  #around(groupId: string, path: string, group: GroupSettings): Folder | undefined {
    return this.#folders.of(groupId).find(({ record, view }) => {
      const inner = record.isActive && record.mode !== 'receive' ? pathWithin(record.path, path) : null;
      return inner !== null && view.rules(group).ignoredBy(inner, true) === null;
    });
  }
}

/**
 * Lists every directory apart from `to` that still has files of the folder, so that a move also finishes earlier ones.
 */
function remainingSources(record: FolderRecord, to: string): FolderRecord['movingFrom'] {
  const present = { path: record.path, inode: String(record.inode), isWhole: record.mode === 'two-way' };
  return movingFromAll([...moveSourcesOf(record), present].filter(({ path }) => hasFilesApartFrom(path, to, record)));
}

/** Refuses to end one direction of a hidden folder, whose files could then be reached nowhere. */
function requireVisible(record: FolderRecord): void {
  if (!isInDrive(record)) return;
  const advice = withCommand('To end that: ', `mt unsync ${record.groupId}`);
  throw new MtError('INVALID_ARGUMENT', `${record.groupId} is saved in the drive`, advice);
}

function notSynced(groupId: string): MtError {
  return new MtError(
    'NO_SUCH_SHARE',
    `${groupId} is not synced here`,
    withCommand('Start with: ', `mt sync ${groupId} <directory>`),
  );
}

/** Refuses to sync a second directory while the group's folder still has its files in another. */
async function requireNoFilesElsewhere(record: FolderRecord, typed: string): Promise<void> {
  const { groupId, path } = record;
  if (!hasFilesApartFrom(path, await realpath(typed).catch(() => typed), record)) return;
  throw new MtError(
    'INVALID_ARGUMENT',
    `${groupId} already has a folder on this computer: ${path}`,
    withCommand(
      'To sync that folder: ',
      `mt sync ${groupId} ${shellWord(path)}`,
      `. To move it to the new directory: mt keep ${groupId} ${shellWord(typed)}`,
    ),
  );
}
