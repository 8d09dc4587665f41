// The folders of the user who is logged in: starts and stops them, and stores their settings. modes.ts has the commands
// that change them.

import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as fastq from 'fastq';
import type { Logger } from 'pino';
import { withCause } from '../../../codec/causes/causes.ts';
import type { ShareRow } from '../../../codec/control/control-api.ts';
import { isMtError, MtError, notLoggedIn, toMtError, withCommand } from '../../../codec/errors.ts';
import type { FileRef } from '../../../codec/ids.ts';
import { orNull } from '../../../codec/or-null.ts';
import type { GroupSettings } from '../../../codec/tracker/tree-rpc.ts';
import { attributesOf, type FileAttributes } from '../../base/system/attributes.ts';
import type { DirectoryIdentity } from '../../base/system/directory-handle.ts';
import { hexOf } from '../../base/system/hex.ts';
import { isSilent } from '../../base/system/network-disks.ts';
import type { FolderTransfers, ProofTransfers, TransferMeters } from '../../network/flow/folder-ports.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import type { Sqlite } from '../../storage/database/database.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import type { FileHasher } from '../../storage/disk/hash.ts';
import type { FolderPort } from '../../transfers/shares/folder-port.ts';
import type { Shares } from '../../transfers/shares/registry.ts';
import { SharedDisk } from '../core/shared-disk.ts';
import { RealDisk } from '../disk/real-disk.ts';
import { diskPathWithin, pathWithin } from '../disk/root.ts';
import { Watcher } from '../disk/watcher.ts';
import { checkDatabase, createDatabase, readRows } from '../engine/engine.ts';
import { type Disk, errnoOf } from '../ports/disk.ts';
import { hashBytesOf } from '../ports/trackers.ts';
import type { Inheritance } from '../rules/inheritance.ts';
import {
  DEFAULT_SETTINGS,
  type FolderRecord,
  type FolderSettings,
  isInDrive,
  isReceiver,
  movingFromAll,
} from '../rules/settings.ts';
import { FolderFiles, listStopped } from './files.ts';
import { Folder } from './folder.ts';
import { FolderRecords } from './folder-records.ts';
import { RemovedFolders } from './removed-folders.ts';
import { ServedContents } from './served-contents.ts';
import { hasForeignMarker } from './shared-directory.ts';
import { Siblings } from './siblings.ts';

export interface FoldersDeps {
  readonly db: Sqlite;
  /** Where each folder's database is, directly in the data directory. */
  readonly directory: string;
  /** The data directory, and those that the daemon makes in it. Absolute, without symlinks. */
  readonly dataDirectories: readonly string[];
  readonly client: TrackerClient;
  readonly shares: Shares;
  readonly transfers: () => FolderTransfers & ProofTransfers & TransferMeters;
  readonly hasher: FileHasher;
  readonly isStore: () => boolean;
  readonly storeUndoDays: number | null;
  readonly log: Logger;
}

export type NewFolder = Pick<FolderRecord, 'groupId' | 'path' | 'inode' | 'mode' | 'groupMadeAt'> &
  Partial<FolderRecord>;

/** The user's folders while none of them can run. */
export interface Unstarted {
  readonly failure: MtError;
  readonly records: readonly FolderRecord[];
}

export class Folders implements FolderPort {
  readonly files: FolderFiles;
  readonly contents: ServedContents;
  readonly removed: RemovedFolders;
  readonly #deps: FoldersDeps;
  readonly #records: FolderRecords;
  /** Commands and changes of the user run one at a time. */
  readonly #tasks = fastq.promise((work: () => Promise<unknown>) => work(), 1);
  readonly #sharedDisk = new SharedDisk();
  readonly #siblings = new Siblings();
  #userId: string | null = null;
  #userChange: Promise<unknown> = Promise.resolve();
  #folders: Folder[] = [];
  /** Indexes `#folders` by group. That array is replaced whenever a folder starts or stops. */
  #index = { folders: this.#folders, byGroup: new Map<string, Folder[]>() };
  #unstarted: Unstarted | null = null;
  #isSuperseded = false;
  /** The number of logins and logouts that have yet to start or stop the folders. */
  #changingUser = 0;
  /** Why folders were last closed. Each closing has an error of its own. */
  #closing: MtError | null = null;

  constructor(deps: FoldersDeps) {
    this.#deps = deps;
    this.#records = new FolderRecords(deps.db, dirname(deps.directory));
    this.removed = new RemovedFolders(deps.db);
    this.files = new FolderFiles(this);
    this.contents = new ServedContents(this, this.files);
    mkdirSync(deps.directory, { recursive: true, mode: 0o700 });
    this.#listWatches();
  }

  /** All running folders, including the inactive ones, which only seed. */
  get all(): readonly Folder[] {
    return this.#folders;
  }

  /** The user's folder records, including those of the folders that `runOnly` has stopped. */
  get records(): FolderRecord[] {
    return this.#userId === null ? [] : this.#records.of(this.#userId);
  }

  /** The records of the user's hidden folders. While nobody is logged in, those of all users. */
  get hidden(): FolderRecord[] {
    return (this.#userId === null ? this.#records.of(null) : this.#allRecords()).filter(isInDrive);
  }

  /** The directories of `records`, which are much cheaper to read. */
  get roots(): string[] {
    return this.#userId === null ? [] : this.#records.rootsOf(this.#userId);
  }

  get userId(): string | null {
    return this.#userId;
  }

  get isStore(): boolean {
    return this.#deps.isStore();
  }

  get transfers(): ProofTransfers {
    return this.#deps.transfers();
  }

  of(groupId: string): Folder[] {
    const folders = this.#folders;
    if (this.#index.folders !== folders)
      this.#index = { folders, byGroup: Map.groupBy(folders, ({ record }) => record.groupId) };
    return [...(this.#index.byGroup.get(groupId) ?? [])];
  }

  /** Returns the one folder into which the group's files arrive. */
  receiver(groupId: string): Folder | undefined {
    return this.of(groupId).find(({ record }) => isReceiver(record));
  }

  /**
   * Returns the active folders, once a login has taken effect.
   * @throws MtError NOT_LOGGED_IN, or why they cannot run.
   */
  async active(): Promise<Folder[]> {
    await this.#userChange;
    this.#requireRunning();
    return this.#folders.filter(({ record }) => record.isActive);
  }

  /** Returns the folders that could not be started and the reason; null if they run. */
  async unstarted(): Promise<Unstarted | null> {
    await this.#userChange;
    return this.#unstarted;
  }

  owns(groupId: string, absolute: string, asPath?: string): boolean {
    return this.#around(groupId, absolute).some((folder) => {
      const path = pathWithin(folder.record.path, absolute)!;
      return path === (asPath ?? path) && folder.view.rules().ignoredBy(path, false) === null;
    });
  }

  holds(groupId: string, manifestHash: Uint8Array, except?: Folder): boolean {
    const folders = this.of(groupId).filter((folder) => folder !== except && !folder.signal.aborted);
    return folders.some(({ view }) => view.holdings.counts(hexOf(manifestHash)));
  }

  hasAny(groupId: string): boolean {
    return this.of(groupId).length > 0 || this.#closedIn(groupId);
  }

  isReconciled(groupId: string): boolean {
    const isReady = ({ signal, view }: Folder): boolean => !signal.aborted && view.holdings.mayRelease();
    return this.#changingUser === 0 && !this.#closedIn(groupId) && this.of(groupId).every(isReady);
  }

  has(file: FileRef): boolean {
    return this.files.intact(file) !== undefined;
  }

  onShared(groupId: string, absolute: string): void {
    for (const folder of this.#around(groupId, absolute)) folder.engine.onShared();
  }

  onLost(groupId: string, manifestHash: Uint8Array): void {
    const [folder] = this.of(groupId);
    // A folder that has failed or closed cannot notify the trackers.
    folder?.engine.declare([hexOf(manifestHash)]).catch(() => {});
  }

  /** Returns the rows of `show_shares`: of the user who is logged in, else of all users. */
  async listShares(): Promise<ShareRow[]> {
    await this.#userChange;
    if (this.#userId !== null) return await this.files.list();
    return this.#records.of(null).flatMap((record) => listStopped(readRows(this.#databasePath(record)), record));
  }

  /** Stops the previous user's folders, and starts this user's. */
  setUser(userId: string | null): void {
    const change = async (): Promise<void> => {
      const isRunning = this.#unstarted === null && !this.#folders.some(({ signal }) => signal.aborted);
      if (userId === this.#userId && isRunning) return;
      await this.#stop();
      this.#userId = userId;
      await this.#startAll(this.records);
    };
    // Nothing of the previous user may be committed or served under the next session, however long a command still
    // runs.
    if (userId !== this.#userId) {
      if (this.#folders.length > 0) this.#closing = notLoggedIn();
      for (const folder of this.#folders) void folder.close();
    }
    this.#changingUser++;
    this.#userChange = this.#tasks
      .push(change)
      .catch((error: unknown) => this.#deps.log.error({ err: error }, 'the folders could not be started'))
      .finally(() => this.#changingUser--);
  }

  /** Makes folders reread their feed, after the session's notifications have restarted or the user has left a group. */
  onGap(groupId: string | null): void {
    for (const folder of groupId === null ? this.#folders : this.of(groupId)) folder.engine.onGap();
  }

  /**
   * Stops or resumes all folders. No folder runs while a copy of this daemon is online in its place: other members
   * would look for its files there.
   */
  setSuperseded(isSuperseded: boolean): void {
    if (isSuperseded === this.#isSuperseded) return;
    this.#isSuperseded = isSuperseded;
    if (isSuperseded) this.#deps.log.warn('another computer is online with a copy of this data directory');
    for (const { engine } of this.#folders) engine.setSuperseded(isSuperseded);
  }

  /**
   * Runs any command. A folder that closes meanwhile fails it with an abort or a closed database, which is no bug.
   * @throws MtError why the folder was closed, in place of INTERNAL.
   */
  async explainingClosing<T>(command: () => Promise<T> | T): Promise<T> {
    const before = this.#closing;
    try {
      return await command();
    } catch (error) {
      throw this.#closing !== before && toMtError(error).code === 'INTERNAL' ? this.#closing : error;
    }
  }

  /** Runs a command that adds, changes or removes folders. @throws MtError NOT_LOGGED_IN */
  async serialized<T>(work: () => Promise<T>): Promise<T> {
    return (await this.#tasks.push(async () => {
      this.#requireRunning();
      return await work();
    })) as T;
  }

  async add(folder: NewFolder, group: GroupSettings, inheritance: Inheritance): Promise<Folder> {
    const id = randomBytes(16).toString('hex');
    const record = { ...DEFAULT_SETTINGS, ...folder, id, userId: this.#userId!, localRules: inheritance.localRules };
    // Before the record, so that no crash leaves a folder without its rules.
    createDatabase(this.#databasePath(record), inheritance);
    // The folders around it learn first, so that none of them publishes what arrives in it.
    const around = this.#folders.filter((other) => nestedIn(other.record, [record]).length > 0);
    await this.#updateNesting([...this.#allRecords(), record], around);
    this.#records.put(record);
    this.#listWatches();
    this.removed.onInherited(record);
    const started = this.#start(record, this.#allRecords(), group);
    this.#folders = [...this.#folders, started];
    this.#deps.log.info({ group: record.groupId, directory: record.path, mode: record.mode }, 'a folder was added');
    return started;
  }

  /**
   * Applies and stores a change of a folder's record.
   * @param isNamed the user has named the directory again, and so accepts it as the folder.
   */
  async update(folder: Folder, change: Partial<FolderRecord>, isNamed = false): Promise<void> {
    const record = { ...folder.record, ...change, ...(isNamed && { isUpgraded: false }) };
    const records = this.#allRecords().map((other) => (other.id === record.id ? record : other));
    await folder.engine.configure(this.#settingsOf(record, records), isNamed);
    this.#records.put(record);
    this.#listWatches();
    await this.#updateNesting(records);
  }

  /**
   * Gives a folder inherited rules and private marks. Call it before the folder starts again, or in another directory.
   */
  async inherit(folder: Folder, inheritance: Inheritance): Promise<void> {
    await this.update(folder, { localRules: inheritance.localRules });
    await folder.engine.inherit(inheritance);
  }

  /** Forgets a folder with its base. Its files stay. */
  async remove(folder: Folder): Promise<void> {
    this.#folders = this.#folders.filter((other) => other !== folder);
    this.#closing = folderStopped();
    await folder.close();
    this.#records.delete(folder.record);
    this.#listWatches();
    for (const end of ['', '-wal']) rmSync(this.#databasePath(folder.record) + end, { force: true });
  }

  /**
   * Stops the unwanted folders, which keep their records and bases, and starts the wanted ones again. It lasts until
   * the next login or start.
   */
  async runOnly(isWanted: (record: FolderRecord) => boolean): Promise<void> {
    const { wanted = [], others = [] } = Object.groupBy(this.#folders, ({ record }) =>
      isWanted(record) ? 'wanted' : 'others',
    );
    const records = this.records.filter(isWanted);
    const runningIds = new Set(wanted.map(({ record }) => record.id));
    const stopped = records.filter(({ id }) => !runningIds.has(id));
    this.#folders = [...wanted, ...stopped.map((record) => this.#start(record, records))];
    if (others.length > 0) this.#closing = folderStopped();
    await Promise.all(others.map((folder) => folder.close()));
  }

  async close(): Promise<void> {
    this.setUser(null);
    await this.#userChange;
  }

  /** Returns the directories with the daemon's own data, as paths in a folder at `root`; '' if that is one. */
  dataIn(root: string): string[] {
    return this.#deps.dataDirectories.flatMap((path) => (path === root ? '' : (pathWithin(root, path) ?? [])));
  }

  /** @throws MtError if the directory is one with the daemon's own data. */
  requireNotData(path: string): void {
    if (!this.dataIn(path).includes('')) return;
    const message = withCause(`${path} holds the daemon's private data`, 'own_data', { path });
    throw new MtError('INVALID_ARGUMENT', message, 'Name another directory.');
  }

  /**
   * Returns the directories that a two-way folder at `path` would leave out. It would take the place of the group's
   * receiving folder.
   */
  nestedAt(groupId: string, path: string): string[] {
    const replaced = this.receiver(groupId)?.record;
    const others = this.#allRecords().filter((record) => record !== replaced);
    return nestedIn({ groupId, path }, others);
  }

  /** Reads a directory that need not be a folder, with the same care as a folder's. @throws MtError */
  async withDisk<T>(directory: DirectoryIdentity, read: (disk: Disk) => Promise<T>): Promise<T> {
    const watcher = new Watcher(() => {});
    const disk = new RealDisk(() => directory, watcher, this.#deps.hasher);
    try {
      await disk.open();
      return await read(disk);
    } finally {
      disk.release();
      watcher.close();
    }
  }

  /** Lists the watched directories for other programs. A failure is logged, since a full disk must not stop a start. */
  #listWatches(): void {
    // The store has no watch, and thousands of records to read.
    if (this.#userId !== null && this.isStore) return;
    try {
      this.#records.listWatches();
    } catch (error) {
      this.#deps.log.error({ err: error }, 'the list of watched directories could not be written');
    }
  }

  /** Reports whether the group has a folder that could not be started. */
  #closedIn(groupId: string): boolean {
    return this.#unstarted !== null && this.records.some((record) => record.groupId === groupId);
  }

  #requireRunning(): void {
    if (this.#userId === null) throw notLoggedIn();
    if (this.#unstarted) throw this.#unstarted.failure;
  }

  /** Starts all folders or none, because each accounts for the copies and the nested directories of the others. */
  async #startAll(records: readonly FolderRecord[]): Promise<void> {
    this.#unstarted = null;
    let database = '';
    try {
      for (const record of records) {
        database = this.#databasePath(record);
        checkDatabase(database);
      }
      for (const record of records) {
        database = this.#databasePath(record);
        this.#folders = [...this.#folders, this.#start(record, records)];
      }
    } catch (error) {
      const failure = isMtError(error) ? error : notStarted(database, error);
      this.#unstarted = { failure, records: records.filter(({ isActive }) => isActive) };
      await this.#stop();
      throw error;
    }
  }

  #settingsOf(record: FolderRecord, records: readonly FolderRecord[]): FolderSettings {
    return {
      record,
      nested: nestedIn(record, records),
      data: this.dataIn(record.path),
      isStore: this.#deps.isStore(),
      storeUndoDays: this.#deps.storeUndoDays,
    };
  }

  #allRecords(): FolderRecord[] {
    return this.#folders.map(({ record }) => record);
  }

  async #updateNesting(records: readonly FolderRecord[], folders = this.#folders): Promise<void> {
    for (const folder of folders) {
      const nested = nestedIn(folder.record, records);
      if (nested.join('\0') !== folder.view.settings.nested.join('\0'))
        await folder.engine.configure(this.#settingsOf(folder.record, records), false);
    }
    this.#siblings.invalidate();
  }

  #start(record: FolderRecord, records: readonly FolderRecord[], firstGroup?: GroupSettings): Folder {
    const { client, transfers, hasher, log, shares } = this.#deps;
    const folder: Folder = new Folder(this.#settingsOf(record, records), {
      client,
      hasher,
      log,
      firstGroup,
      transfers: transfers(),
      database: this.#databasePath(record),
      sharedDisk: this.#sharedDisk,
      // The store publishes no local change, so it need not follow entries between its folders.
      siblings: () => (this.isStore ? [] : this.#siblings.of(record.id, this.#folders).siblings),
      predecessors: () => (this.isStore ? [] : this.#siblings.of(record.id, this.#folders).predecessors),
      singles: {
        shares,
        stopped: () => this.#records.stoppedIn(record),
        forgetStopped: () => this.#records.forgetStopped(record),
      },
      isHeldElsewhere: (hash) =>
        this.holds(record.groupId, hashBytesOf(hash), folder) || this.#shared(record, hash) !== undefined,
      hasForeignMarker: () =>
        hasForeignMarker({ ...folder.record, own: this.of(record.groupId).map((own) => own.record) }),
      attributesElsewhere: (hash) => attributesAt(this.#shared(record, hash)),
      onMoved: (from) =>
        this.serialized(async () => {
          if (folder.record.movingFrom === from)
            await this.update(folder, { movingFrom: movingFromAll(folder.record.movingFrom.later ?? []) });
        }),
    });

    if (this.#isSuperseded) folder.engine.setSuperseded(true);
    return folder;
  }

  /** Returns a single share or earlier copy with this content, unless `stop_share` has withdrawn it. */
  #shared({ groupId }: FolderRecord, hash: string): ServableShare | undefined {
    const { shares } = this.#deps;
    const manifestHash = hashBytesOf(hash);
    const named = shares.namesOf(groupId, manifestHash).map((fileName) => ({ groupId, fileName, manifestHash }));
    return named.flatMap((copy) => (!shares.reports.isWithdrawn(copy) && shares.find(copy, manifestHash)) || [])[0];
  }

  /** Returns the active folders of a group that contain an absolute path. */
  #around(groupId: string, absolute: string): Folder[] {
    return this.of(groupId).filter(({ record }) => record.isActive && diskPathWithin(record.path, absolute) !== null);
  }

  #databasePath({ id }: FolderRecord): string {
    return join(this.#deps.directory, `${id}.sqlite`);
  }

  async #stop(): Promise<void> {
    const folders = this.#folders;
    this.#folders = [];
    await Promise.all(folders.map((folder) => folder.close()));
  }
}

function folderStopped(): MtError {
  return new MtError('CANCELLED', 'The folder was stopped while the command ran', 'Run the command again.');
}

function notStarted(database: string, cause: unknown): MtError {
  const message = `No folder syncs, because ${database} cannot be opened (${errnoOf(cause) || 'unknown error'})`;
  const advice = withCommand('Check its disk, then restart the daemon: ', 'mt daemon stop', ', then mt daemon start');
  return new MtError('NEEDS_ATTENTION', withCause(message, 'not_started'), advice, { cause });
}

function attributesAt(copy: ServableShare | undefined): FileAttributes | null {
  return copy && !isSilent(copy.path) ? orNull(() => attributesOf(statSync(copy.path, { bigint: true }))) : null;
}

/**
 * Returns the directories inside a folder that it leaves out: they are shared with the same group already, or receive
 * another group's files.
 */
function nestedIn(outer: Pick<FolderRecord, 'groupId' | 'path'>, records: readonly FolderRecord[]): string[] {
  return records
    .filter(({ path, movingFrom }) => movingFrom || path.startsWith(outer.path))
    .filter(({ isActive, groupId, mode }) => isActive && (groupId === outer.groupId || mode !== 'send'))
    .flatMap(({ path, movingFrom }) => [path, movingFrom?.path ?? []].flat())
    .flatMap((path) => pathWithin(outer.path, path) ?? []);
}
