// The state that the parts of one folder's engine share: the tables, the disk, the clock and the current policy.

import type { MtError } from '../../../../codec/errors.ts';
import { isAscii, join, leafName, parentOf } from '../../../../codec/group-path.ts';
import type { ConflictAuthor } from '../../../base/system/conflict-name.ts';
import { localDate } from '../../../base/system/local-date.ts';
import type { Policy } from '../../core/steps.ts';
import type { Clock } from '../../ports/clock.ts';
import { type Disk, RootChanged } from '../../ports/disk.ts';
import type { FolderTrackers } from '../../ports/trackers.ts';
import { PRIVATE_DIRECTORY, type Rules } from '../../rules/ignore.ts';
import { type Quota, rulesOf } from '../../rules/policy.ts';
import type { FolderRecord, FolderSettings } from '../../rules/settings.ts';
import type { Sibling } from '../base/sibling.ts';
import { ArchiveTable } from '../database/archive-table.ts';
import { AssumedFiles } from '../database/assumed-files.ts';
import { Contents } from '../database/contents.ts';
import { FolderDb } from '../database/folder-db.ts';
import { Trees } from '../database/trees.ts';
import { Confirmations } from '../private/confirmations.ts';
import { Exclusions } from '../private/exclusions.ts';
import { Recorder } from '../private/recorder.ts';
import { WaitingEntries } from '../private/waiting-entries.ts';
import type { EnginePorts } from './engine-ports.ts';
import { Flushes } from './flushes.ts';
import { FullScan } from './full-scan.ts';
import { InUse } from './in-use.ts';
import { Marker } from './marker.ts';
import { PurgeBacklog } from './purge-backlog.ts';

export class Workspace {
  readonly ports: EnginePorts;
  readonly groupId: string;
  readonly userId: string;
  readonly db: FolderDb;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly trackers: FolderTrackers;
  /** Aborts when the folder closes. */
  readonly signal: AbortSignal;
  /** Requests another round, after background work has finished. */
  readonly wake: () => void;
  readonly contents: Contents;
  readonly trees: Trees;
  readonly archived: ArchiveTable;
  readonly assumed: AssumedFiles;
  readonly purgeBacklog: PurgeBacklog;
  readonly marker: Marker;
  readonly flushes: Flushes;
  readonly inUse: InUse;
  readonly exclusions: Exclusions;
  readonly waitingEntries: WaitingEntries;
  readonly confirmations: Confirmations;
  readonly recorder: Recorder;
  readonly fullScan = new FullScan();
  readonly archiveDirectory: string;
  readonly stagingDirectory: string;
  /** Set by the engine before the first scan. */
  policy!: Policy;
  /** Set while the folder is a keeper. */
  quota: Quota | null = null;
  /** Why the whole folder cannot go on. */
  failure: MtError | null = null;
  /** Why the trackers could not be used in the last round. */
  trackerError: MtError | null = null;
  /** The revision in the trackers' latest notification. The feed may be read up to half a second later. */
  notifiedRevision = 0;
  /** Counts the scans of the whole folder that have finished. */
  fullScanCount = 0;
  /** Contents whose eviction is on its way through the log. No other daemon may rely on them. */
  readonly evicting = new Set<string>();
  /** The root cannot be reached, and only the database changes. */
  isDetached = false;
  /** Paths whose step has failed its precondition since the engine was last at rest. */
  readonly stale = new Set<string>();
  /** `#given` has the caller's settings, and `#settings` the same with the selection from `Progress`. */
  #given: FolderSettings;
  #settings: FolderSettings;

  constructor(settings: FolderSettings, ports: EnginePorts, lifecycle: Pick<Workspace, 'signal' | 'wake'>) {
    const { id, groupId, userId } = settings.record;
    this.#given = settings;
    this.#settings = settings;
    this.ports = ports;
    this.groupId = groupId;
    this.userId = userId;
    this.db = new FolderDb(ports.database);
    this.disk = ports.disk;
    this.clock = ports.clock;
    this.trackers = ports.trackers;
    this.signal = lifecycle.signal;
    this.wake = lifecycle.wake;

    this.contents = new Contents(this.db);
    this.trees = new Trees(this.db, this.contents, (err) =>
      ports.log.error({ err, group: groupId }, 'folder sync has a bug'),
    );
    this.archived = new ArchiveTable(this.db, this.contents);
    this.assumed = new AssumedFiles(this.db);
    this.purgeBacklog = new PurgeBacklog(this.db);

    this.archiveDirectory = `${PRIVATE_DIRECTORY}/${this.groupId}`;
    this.stagingDirectory = `${this.archiveDirectory}/.staging-${id}`;
    this.flushes = new Flushes(this, this.archiveDirectory);
    this.inUse = new InUse(this);
    this.exclusions = new Exclusions(this);
    this.waitingEntries = new WaitingEntries(this, this.exclusions.privateFiles.lookBack);
    this.confirmations = new Confirmations(this, this.exclusions, this.waitingEntries);
    this.recorder = new Recorder(this, this.exclusions, this.waitingEntries);
    this.marker = new Marker(this.disk, this.groupId, id);
  }

  get settings(): FolderSettings {
    const { record } = this.#given;
    const selection = this.db.progress.selection ?? record.selection;
    if (selection !== this.#settings.record.selection)
      this.#settings = { ...this.#given, record: { ...record, selection } };
    return this.#settings;
  }

  set settings(settings: FolderSettings) {
    this.#given = settings;
    this.#settings = settings;
  }

  get siblings(): readonly Sibling[] {
    return this.ports.siblings?.() ?? [];
  }

  get predecessors(): readonly Sibling[] {
    return this.ports.predecessors?.() ?? [];
  }

  get record(): FolderRecord {
    return this.settings.record;
  }

  /** Whether this is the store's folder of an archived group, whose periodic work is rare. */
  get isDormant(): boolean {
    return this.settings.isStore === true && this.db.progress.settings?.archived === true;
  }

  /** False for a folder that only seeds what it has. */
  get isActive(): boolean {
    return this.record.isActive;
  }

  /** False for a sending folder, which writes nothing into its directory. */
  get hasMarker(): boolean {
    return this.record.mode !== 'send';
  }

  /** Returns the ignore rules in force. Without the group's settings, the rules are those of release 0.2.0. */
  rules(group = this.db.progress.settings ?? this.ports.firstGroup): Rules {
    return this.exclusions.over(
      rulesOf(this.settings, group ?? { team: false, rules: [] }, this.db.progress.keptRules),
    );
  }

  /** Returns a path of the trees as the disk spells it. */
  diskPath(path: string): string {
    if (isAscii(path)) return path;
    return join(this.diskPath(parentOf(path)), this.trees.get(path).marks.spelling ?? leafName(path));
  }

  conflictAuthor(userId = this.userId): ConflictAuthor {
    return { userId, date: localDate(this.clock.wallMs()) };
  }

  /**
   * Schedules a flush of the entry at this disk path, or of its absence, so that it is durable before the next
   * checkpoint stores a base that relies on it.
   */
  relyOn(diskPath: string, isFileContent = false): void {
    this.flushes.add(diskPath, isFileContent);
  }

  /** Makes everything so far durable: first the files, then the marker, then the database. @throws RootChanged */
  async checkpoint(): Promise<void> {
    const { db, trees } = this;
    if (!this.isDetached) await this.#flushDisk();
    trees.flush();
    this.exclusions.privateFiles.table.flush();
    db.commit();
    trees.isBaseChanged = false;
    trees.isRemoteChanged = false;
  }

  async #flushDisk(): Promise<void> {
    const { db, trees } = this;
    await this.flushes.run().catch((error: unknown) => {
      // The flushes of a failed round stay pending. They must not fail the command that names the directory's new
      // place.
      if (!(error instanceof RootChanged) || this.failure === null || trees.isBaseChanged) throw error;
    });
    if (trees.isBaseChanged && this.hasMarker && db.progress.generation > 0) {
      await this.marker.advance(db.progress.generation);
      db.progress.generation++;
    }
  }

  /** Returns to the last checkpoint, as a crash would. */
  rollback(): void {
    this.db.rollback();
    this.trees.onRollback();
    this.archived.onRollback();
    this.flushes.onRollback();
    this.exclusions.reload();
    this.recorder.reload();
    this.purgeBacklog.reset();
  }

  /** Lets other work run. @throws the abort reason if the folder has closed meanwhile. */
  async pause(): Promise<void> {
    this.disk.release();
    await this.clock.pause();
    this.signal.throwIfAborted();
  }
}
