// The top folder of the user who is logged in: stores where it is, and provisions folders whenever the user's groups
// change. The server's store is a daemon with a top folder.

import * as fastq from 'fastq';
import type { Logger } from 'pino';
import type { Selection } from '../../../codec/control/folder-api.ts';
import { ASK_ABOVE_DEFAULT, type TopFolderStatus } from '../../../codec/control/top-folder-api.ts';
import { MtError, toMtError, withCommand } from '../../../codec/errors.ts';
import { homeDir } from '../../../codec/system/base/default-paths.ts';
import { hasTopMarker, markTopFolder, requireTopFolderLocation } from '../../../codec/system/files/top-folder.ts';
import { fileError } from '../../base/system/disk-error.ts';
import { isSilent, probeDisks } from '../../base/system/network-disks.ts';
import { every, everyWhileBusy, type Ticker } from '../../base/system/ticks.ts';
import type { CallSettings } from '../../network/trackers/client.ts';
import type { SettingsTable } from '../../storage/database/settings-table.ts';
import { resembles } from '../core/arrival.ts';
import { requireDirectory, requireWritableDirectory } from '../disk/root.ts';
import type { MoveSource } from '../rules/settings.ts';
import { candidatesIn } from './directories.ts';
import { finishMoves, requireMovableTo, startMoves } from './move.ts';
import {
  type Account,
  Provisioner,
  type ProvisionerDeps,
  type ProvisioningResult,
  type TopSetting,
} from './provisioner.ts';
import { Renames } from './renames.ts';
import { requireRoomForStore } from './store-room.ts';

/** The pause between retries. Nothing reports that a disk was mounted again, or that space was freed. */
const RETRY_MS = 9_000;
/** How often a folder that has failed is looked for under another name. */
const RENAME_CHECK_MS = 2_000;
/** The causes of waiting that can end without an event. */
const RETRIED = ['error', 'room', 'directory'];

interface TopFolderDeps extends ProvisionerDeps {
  readonly settings: SettingsTable;
  readonly isStore: () => boolean;
  readonly log: Logger;
}

/** A change to the top folder's configuration. An absent field stays as it is. */
export interface TopChange {
  /** null: stop using a top folder. */
  readonly path?: string | null | undefined;
  readonly askAboveBytes?: number | null | undefined;
  /** Do nothing if `path` is the top folder already, so that a missing top folder is not recreated. */
  readonly isUnlessSet?: boolean | undefined;
  /** The folders of earlier top folders move to `path`. */
  readonly isMove?: boolean | undefined;
}

/** Manages the directory in which each of the user's team groups gets a folder automatically. */
export class TopFolder {
  readonly renames: Renames;
  readonly #deps: TopFolderDeps;
  /** Checks and changes run one at a time. */
  readonly #tasks = fastq.promise((work: () => Promise<unknown>) => work(), 1);
  readonly #closing = new AbortController();
  readonly #ticks: readonly Ticker[];
  #outcome: ProvisioningResult | null = null;
  #isQueued = false;
  #isArriving = false;
  /** The last check has left something undone that may work later. */
  #isPending = false;

  constructor(deps: TopFolderDeps) {
    this.#deps = deps;
    this.renames = new Renames(deps);
    const isIdle = (): boolean => deps.folders.all.every(({ engine, view }) => !engine.isBusy && !view.failure);
    this.#ticks = [
      every(RETRY_MS, () => this.#isPending && this.onMemberships()),
      everyWhileBusy(RENAME_CHECK_MS, () => void this.#checkRenames(), isIdle),
    ];
  }

  get setting(): TopSetting | null {
    return this.#all().find(({ userId }) => userId === this.#deps.folders.userId) ?? null;
  }

  get state(): TopFolderStatus['state'] {
    const { setting } = this;
    if (setting === null) return 'off';
    return !isSilent(setting.path) && hasTopMarker(setting.path) ? 'ok' : 'missing';
  }

  /** Probes the disks of the top folder and of the folders. Call it before `state`, which reads the disk. */
  async probe(): Promise<void> {
    const { setting } = this;
    if (setting) await probeDisks([setting.path, ...this.#deps.folders.all.map(({ record }) => record.path)]);
  }

  /** The result of the last check; null if there was none for this user and this top folder. */
  get outcome(): ProvisioningResult | null {
    return this.#outcome?.account.userId === this.#deps.folders.userId ? this.#outcome : null;
  }

  /** Whether a check is creating folders now. */
  get isArriving(): boolean {
    return this.#isArriving;
  }

  /** Queues a check, because the user may have gained or lost a group. */
  onMemberships(): void {
    if (this.#isQueued) return;
    this.#isQueued = true;
    this.#serialized(() => {
      this.#isQueued = false;
      return this.#check({ signal: this.#closing.signal }, null);
    }).catch((error: unknown) => {
      const { code } = toMtError(error);
      if (code === 'NOT_LOGGED_IN') this.#isPending = false;
      if (code === 'INTERNAL') this.#deps.log.error({ err: error }, 'the top folder could not be checked');
    });
  }

  /**
   * Provisions folders for the user's groups.
   * @param acceptedId a waiting group that the user has accepted.
   * @throws MtError
   */
  check(wait: CallSettings, acceptedId: string | null = null): Promise<void> {
    return this.#serialized(() => this.#check(wait, acceptedId));
  }

  /** Returns the path of the top folder if a user's folder can start there now, and otherwise null. */
  async usablePath(): Promise<string | null> {
    await this.probe();
    return this.state === 'ok' && !this.#deps.isStore() ? this.setting!.path : null;
  }

  /** Starts a group's folder with only these paths, whether the group waits or would never arrive. @throws MtError */
  start(groupId: string, selection: Selection, wait: CallSettings): Promise<void> {
    return this.#serialized(async () => {
      const account = await this.#readAccount(wait);
      const group = account.groups.find(({ group_id }) => group_id === groupId);
      if (!group || this.state !== 'ok') return;
      await new Provisioner(this.#deps, account, this.setting!, wait).start(group, selection);
      await this.#arrive(account, wait, null);
    });
  }

  /**
   * Lets each folder whose directory was renamed in the top folder continue there. The store finds its directories by
   * their tags instead.
   * @throws MtError
   */
  async followRenames(wait: CallSettings): Promise<void> {
    if (this.#deps.isStore()) return;
    await this.probe();
    if (this.state === 'ok') await this.renames.follow(this.setting!.path, wait);
  }

  /** Changes the setting, and provisions the groups. It returns after a requested move has ended. @throws MtError */
  async change({ path, askAboveBytes, isUnlessSet, isMove = false }: TopChange, wait: CallSettings): Promise<void> {
    let sources: MoveSource[] = [];
    await this.#serialized(async () => {
      await this.#deps.folders.active();
      const before = this.setting;
      if (path === null) return this.#store(null);
      if (isUnlessSet && path !== undefined && (await this.#isSet(path))) return;
      if (path === undefined && before === null)
        throw new MtError(
          'INVALID_ARGUMENT',
          'This computer has no top folder',
          withCommand('Name one: ', 'mt top_folder <directory>'),
        );

      // First, so that nothing is created without the trackers.
      const account = await this.#readAccount(wait);
      await this.followRenames(wait);
      const limit = askAboveBytes === undefined ? before?.askAboveBytes : askAboveBytes;
      this.#store({
        ...(path === undefined ? before! : await this.#choose(path, account, isMove)),
        askAboveBytes: limit === undefined ? ASK_ABOVE_DEFAULT : limit,
      });

      if (isMove && !account.isStore) sources = await startMoves(this.#deps, this.setting!.path, wait);
      await this.#arrive(account, wait, null);
    });
    if (isMove) await finishMoves(this.#deps.folders.all, sources);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    for (const tick of this.#ticks) tick.stop();
    await this.#tasks.drained();
  }

  /** Queues a check if a folder has failed because it was renamed. */
  async #checkRenames(): Promise<void> {
    const hasFailed = this.#deps.folders.all.some(({ record, view }) => record.isActive && view.failure);
    if (!hasFailed || this.#deps.isStore()) return;
    await this.probe();
    if (this.#closing.signal.aborted) return;
    if (this.state === 'ok' && this.renames.pending(this.setting!.path).length > 0) this.onMemberships();
  }

  #serialized(work: () => Promise<void>): Promise<void> {
    return this.#tasks.push(work) as Promise<void>;
  }

  async #check(wait: CallSettings, acceptedId: string | null): Promise<void> {
    await this.#deps.folders.active();
    this.#isPending = this.setting !== null;
    if (this.#isPending) await this.#arrive(await this.#readAccount(wait), wait, acceptedId);
  }

  async #arrive(account: Account, wait: CallSettings, acceptedId: string | null): Promise<void> {
    const { setting } = this;
    if (setting === null) return;
    this.#isPending = true;
    await this.probe();
    if (isSilent(setting.path)) return;
    const wasThere = hasTopMarker(setting.path);
    const before = this.outcome?.waiting ?? [];
    await this.followRenames(wait);
    this.#isArriving = true;
    const outcome = await new Provisioner(this.#deps, account, setting, wait).run(acceptedId).finally(() => {
      this.#isArriving = false;
    });
    for (const { group_id, error } of outcome.waiting) {
      if (error && !before.some((was) => was.group_id === group_id && was.error?.code === error.code))
        this.#deps.log.warn({ group: group_id, code: error.code }, error.message);
    }
    this.#outcome = outcome;
    // Accepting a department also accepts the groups that follow it, once the trackers know its folder.
    const mayFollow = acceptedId !== null && account.groups.some(({ added }) => added?.through === acceptedId);
    this.#isPending = !wasThere || mayFollow || outcome.waiting.some(({ cause }) => RETRIED.includes(cause));
  }

  async #readAccount(wait: CallSettings): Promise<Account> {
    const { client, folders, isStore } = this.#deps;
    return { userId: folders.userId!, isStore: isStore(), groups: await client.listAll('list_own_groups', {}, wait) };
  }

  /**
   * Reports whether the path is the current top folder. A symlink on the way may dangle while its disk is not mounted,
   * so the path as it was named counts too.
   */
  async #isSet(path: string): Promise<boolean> {
    const { setting } = this;
    if (setting === null) return false;
    if (path === setting.path || path === setting.namedPath) return true;
    return (await requireDirectory(path).catch(() => null))?.path === setting.path;
  }

  /** Creates a top folder, and records which of its directories resemble the user's groups. @throws MtError */
  async #choose(typed: string, account: Account, isMove: boolean): Promise<Omit<TopSetting, 'askAboveBytes'>> {
    const path = await this.#make(typed, account, isMove);
    const { records } = this.#deps.folders;
    const resembling = (account.isStore ? [] : account.groups).flatMap((group) =>
      candidatesIn(path, group.group_id, records)
        .filter((candidate) => resembles(candidate, group))
        .map(({ name }) => ({ groupId: group.group_id, createdAt: group.created_at, name })),
    );
    return { path, namedPath: typed, resembling };
  }

  /** Creates and marks a top folder. @returns its path without symlinks. @throws MtError */
  async #make(typed: string, { isStore, groups }: Account, isMove: boolean): Promise<string> {
    const { folders } = this.#deps;
    const roots = folders.all.flatMap(({ record }) => (record.isActive ? record.path : []));
    requireTopFolderLocation(typed, roots, homeDir(process.env));
    const { path } = await requireWritableDirectory(typed);
    folders.requireNotData(path);
    const stored = groups.flatMap(({ group_id }) => folders.receiver(group_id) ?? []);
    if (isStore) await requireRoomForStore(stored, path);
    else if (isMove) await requireMovableTo(folders.all, path);
    try {
      markTopFolder(path);
    } catch (error) {
      throw fileError(error, path);
    }
    return path;
  }

  /**
   * Stores the user's setting. A former top folder keeps its marker, or a folder around it would publish its loose
   * files.
   */
  #store(setting: TopSetting | null): void {
    const userId = this.#deps.folders.userId!;
    const others = this.#all().filter((stored) => stored.userId !== userId);
    const all = setting === null ? others : [...others, { ...setting, userId }];
    this.#deps.settings.set('top_folders', all);
    this.#outcome = null;
  }

  #all(): (TopSetting & { userId: string })[] {
    return this.#deps.settings.get('top_folders') ?? [];
  }
}
