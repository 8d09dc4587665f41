// The engine of one folder, in all three modes. This class is its boundary: only the engine changes the folder's files
// and rows, and everything else sends it commands or reads its `view`. It has no socket and no clock of its own, so the
// simulator runs it unchanged.
//
//   watcher ──▶ scanner ──▶ local ─┐                 ┌─▶ executor ──▶ disk, archive ◀── staging ◀── fetcher ◀── peers
//                           base ──┼─▶ reconcile() ──┤
//   trackers ──▶ feed ───▶ remote ─┘                 └─▶ publisher ──▶ commit ──▶ trackers

import { isDeepStrictEqual } from 'node:util';
import type { GuardHold, WaitingEntry } from '../../../codec/control/folder-api.ts';
import type { ArchivePreview } from '../../../codec/control/preview-api.ts';
import { MtError } from '../../../codec/errors.ts';
import type { CopyClaim } from '../../storage/local-content/holder.ts';
import { isOsMetadata, isSame, type Row } from '../core/entries.ts';
import { RootChanged } from '../ports/disk.ts';
import { CLONED, explainFailure, FolderCloned } from '../rules/failures.ts';
import { PRIVATE_DIRECTORY, type RuleChange } from '../rules/ignore.ts';
import type { Inheritance } from '../rules/inheritance.ts';
import { withoutRules } from '../rules/kept-rules.ts';
import { type FolderRecord, type FolderSettings, isInDrive, isKeeper } from '../rules/settings.ts';
import { LinkCopier } from './archive/link-copies.ts';
import type { Sibling } from './base/sibling.ts';
import { Drive } from './commands/drive.ts';
import { Edits } from './commands/edits.ts';
import { Importer } from './commands/import.ts';
import { allowEviction, markCorrupt, shareDirectory } from './commands/marks.ts';
import { MoveRunner } from './commands/relocate-runner.ts';
import type { Progress } from './database/progress.ts';
import { Keeper } from './keeper/keeper.ts';
import { Verifier } from './keeper/verifier.ts';
import { inherit } from './private/inherit.ts';
import { type Uncovered, uncoveredBy } from './private/uncovering.ts';
import { previewLimit } from './round/archive-limit.ts';
import { Deps } from './round/deps.ts';
import { Loop } from './round/loop.ts';
import { Maintenance } from './round/maintenance.ts';
import { NotificationPacer } from './round/notifications.ts';
import { TaskQueue } from './round/task-queue.ts';
import { SiblingView } from './siblings/sibling-view.ts';
import { type FolderStatus, folderStatusOf, type StatusInput } from './status.ts';
import { FolderView } from './view.ts';
import type { EnginePorts } from './workspace/engine-ports.ts';
import type { InUse } from './workspace/in-use.ts';
import { stopSharing } from './workspace/stop-sharing.ts';
import { Workspace } from './workspace/workspace.ts';

export type { Sibling } from './base/sibling.ts';
export { DriveRefusal } from './commands/drive.ts';
export { checkDatabase } from './database/folder-db.ts';
export type { OfficeDocument, ScrubCursor } from './database/progress.ts';
export { createDatabase } from './private/inherit.ts';
export type { Uncovered } from './private/uncovering.ts';
export { type FolderStatus, rowOf } from './status.ts';
export { type ArchivedCopy, type FolderView, readRows } from './view.ts';
export type { EnginePorts, MovePorts } from './workspace/engine-ports.ts';

/** The pause before a round that finds out what has taken the root's place. */
const ROOT_CHANGED_MS = 200;

export class Engine {
  readonly view: FolderView;
  /** What the daemon's other folders may read of this one. */
  readonly asSibling: Sibling;
  /** The same without reading the disk, for a folder that must not depend on this one's network mount. */
  readonly asRemoteSibling: Sibling;
  /** The file manager's commands. */
  readonly edits: Edits;
  /** The calls of the drive, for a hidden folder. */
  readonly drive: Drive;
  readonly lockFiles: Pick<InUse, 'takeSeenLockFiles' | 'isCopiedLock'>;
  /** Called after each round that did not fail. */
  onRound: () => void = () => {};
  readonly #workspace: Workspace;
  readonly #deps: Deps;
  readonly #loop: Loop;
  readonly #tasks: TaskQueue;
  readonly #maintenance: Maintenance;
  readonly #notifications: NotificationPacer;
  readonly #keeper: Keeper;
  readonly #verifier: Verifier;
  readonly #importer: Importer;
  readonly #move: MoveRunner;
  readonly #closing = new AbortController();
  #isCloned = false;
  #isSuperseded = false;

  /** Creates the engine, and starts its first round. */
  constructor(settings: FolderSettings, ports: EnginePorts) {
    this.#workspace = new Workspace(settings, ports, { signal: this.#closing.signal, wake: () => this.wake() });
    this.#deps = new Deps(this.#workspace);
    this.#notifications = new NotificationPacer(ports.clock, (revision) => this.#onRevision(revision));
    this.#loop = new Loop(this.#deps, this.#notifications);
    this.#tasks = new TaskQueue(this.#loop, () => this.#round());
    this.#maintenance = new Maintenance(this.#loop);
    this.#importer = new Importer(this.#loop);
    this.#move = new MoveRunner(this.#loop, this.#tasks, (error) => this.#onFailure(error));
    this.#keeper = new Keeper(this.#deps, this.#tasks, () => this.isMoving);
    this.#verifier = new Verifier(this.#deps, this.#tasks);
    this.view = new FolderView(this.#deps);
    this.asSibling = new SiblingView(this.#workspace, this.#deps.scanner);
    this.asRemoteSibling = new SiblingView(this.#workspace, this.#deps.scanner, { readsDisk: false });
    this.edits = new Edits(this.#deps, this.#tasks, () => this.isMoving);
    this.drive = new Drive(this.#deps, this.#tasks);
    this.lockFiles = this.#workspace.inUse;
    this.wake();
  }

  get record(): FolderRecord {
    return this.#workspace.record;
  }

  /** Aborts when the folder closes. */
  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  /** Whether a round or a command is running or about to. */
  get isBusy(): boolean {
    return this.#tasks.isBusy;
  }

  /** Whether a collection of the archive is due, or is waiting for proof. */
  get isCollecting(): boolean {
    return this.#maintenance.isCollectionDue || this.#deps.evictor.isBusy;
  }

  /** Whether the folder's files are being moved to another directory. */
  get isMoving(): boolean {
    return this.#move.isPending;
  }

  /** Whether the trackers are about to learn that this folder receives the group's files, or has local rules. */
  get isAnnouncing(): boolean {
    const { failure, trackerError, trackers } = this.#workspace;
    return this.#loop.isUnannounced && !failure && !trackerError && trackers.epoch() !== null && !this.isMoving;
  }

  /** Whether this is the store's folder of an archived group. */
  get isDormant(): boolean {
    return this.#workspace.isDormant;
  }

  /** Whether the folder is dormant and has nothing to retry, so that a rare `onTick` is enough. */
  get isResting(): boolean {
    const { isDormant, failure, trackerError } = this.#workspace;
    return isDormant && !failure && !trackerError && !this.isBusy && !this.isMoving && !this.#maintenance.hasWorkSoon;
  }

  /**
   * Whether a round would only verify the root. A keeper is never quiet, since its plans and its verifier follow the
   * rounds. Nor is a folder on a disk whose events are incomplete.
   */
  get isQuiet(): boolean {
    const { failure, trackerError, settings, disk, trackers, db } = this.#workspace;
    if (failure || trackerError || this.isBusy || this.isMoving || this.#maintenance.hasWorkSoon) return false;
    if (this.#maintenance.isScanNear) return false;
    if (settings.isStore || isKeeper(settings.record) || disk.events === 'none' || disk.events === 'coarse')
      return false;
    return trackers.epoch() === db.progress.epoch && this.#loop.isQuiet;
  }

  /** The group's revision according to the last notification; 0 before the first. */
  get notifiedRevision(): number {
    return this.#workspace.notifiedRevision;
  }

  /** Whether a keeper's plan is under way or pending. */
  get isPlanning(): boolean {
    return this.#keeper.isBusy;
  }

  /**
   * Returns the folder's status.
   * @param probe the result of a fresh tracker query: the group's revision, or the error.
   * @param marked which of the waiting private files count.
   */
  status(probe: number | MtError, marked: StatusInput['marked'] = 'waiting'): FolderStatus {
    const isPlanning = this.#keeper.isBusy || this.#deps.budget.isAwaitingCollection;
    const isWorking = this.#tasks.hasWork || this.isMoving || isPlanning || !this.#loop.isSettled;
    return folderStatusOf(this.#deps, { probe, isWorking, keeper: this.#keeper, marked });
  }

  /** Resolves after the next round or the next notification from the trackers, and at the latest after `withinMs`. */
  nextChange(withinMs: number, ...signals: AbortSignal[]): Promise<void> {
    return this.#tasks.nextChange(withinMs, ...signals);
  }

  /** Requests a round. */
  wake(): void {
    if (!this.#isCloned) this.#tasks.wake();
  }

  /** Does now what a stream of changes has deferred, because a user waits for it. */
  hurry(): void {
    this.#notifications.flush();
    if (Number.isFinite(this.#loop.reportDueMs)) this.wake();
  }

  /**
   * Makes the folder report to the trackers before its first scan, so that `mt wait` on another computer waits for it.
   */
  announce(): void {
    this.#loop.mustAnnounce = true;
    this.wake();
  }

  /** Handles a watcher's event. @param isDeep everything below the path may have changed too. */
  onDiskEvent(diskPath: string, isDeep: boolean): void {
    this.#deps.scanner.notify(diskPath, isDeep);
    this.#maintenance.onEvent(diskPath);
    // A folder that has failed waits for its tick, since each attempt starts with a full scan.
    if (!this.#workspace.failure) this.#tasks.wakeAt(this.#deps.scanner.bursts.dueMs);
  }

  /** Handles an event of `watch_tree`. */
  onTreeEvent({ revision, sources }: { revision: number; sources: boolean }): void {
    if (this.signal.aborted) return;
    if (sources) this.#tasks.wakeAt(this.#maintenance.onSources());
    if (sources) this.#keeper.onSources();
    this.#workspace.notifiedRevision = revision;
    this.#notifications.add(revision, !this.#loop.isSettled);
    this.#tasks.notify();
  }

  #onRevision(revision: number): void {
    if (this.signal.aborted) return;
    const isChanged = revision !== this.#workspace.db.progress.revision;
    if (isChanged) this.#deps.committer.isFeedCurrent = false;
    if (isChanged || !this.#loop.isSettled) this.wake();
  }

  /** Handles a gap in the trackers' notifications, which may have hidden the end of the membership too. */
  onGap(): void {
    this.#deps.committer.isFeedCurrent = false;
    this.#loop.hasGap = true;
    this.wake();
  }

  /** Postpones the periodic round of a quiet folder, whose root the caller has found unchanged. */
  onRootUnchanged(): void {
    this.#maintenance.onRootUnchanged();
  }

  /** Starts a round if a retry or periodic work is due. Call it every few seconds. */
  onTick(): void {
    const { failure, trackerError } = this.#workspace;
    if (failure || trackerError || this.#maintenance.isDue() || this.#deps.outgoingMoves.isDue) this.wake();
  }

  /** Resolves after a round that has read the change feed, or has failed to. */
  async readFeed(): Promise<void> {
    await this.#tasks.change(() => {
      this.#deps.committer.isFeedCurrent = false;
    });
    await this.afterQueued();
  }

  /** Requests the import of a single share that is now served from inside the folder. */
  onShared(): void {
    // The trackers' notification may come later. Until then the file would seem to be missing from the group.
    this.#deps.committer.isFeedCurrent = false;
    this.#importer.request();
    this.wake();
  }

  /**
   * Stops or resumes the folder. No folder runs while a copy of this daemon is online in its place: other members would
   * look for its files there.
   */
  setSuperseded(isSuperseded: boolean): void {
    this.#isSuperseded = isSuperseded;
    this.onGap();
  }

  /**
   * Changes the folder's settings or its directory. The caller stores the record afterwards.
   * @param isNamed the user has named the directory again, and so accepts it as the folder. @throws MtError
   */
  async configure(settings: FolderSettings, isNamed: boolean): Promise<void> {
    const before = this.#workspace.settings;
    const { record } = settings;
    await this.#move.stop();

    try {
      await this.#tasks.change(async () => {
        const mustScan = !isNamed || this.#workspace.fullScan.isRunning;
        if (record.selection !== before.record.selection && mustScan)
          await this.#loop.scanBeforeSelecting(record.selection);
        // A selection that the caller has left alone may have followed a move meanwhile.
        if (!isDeepStrictEqual(record.selection, before.record.selection))
          this.#loop.select(record.selection, { keepsFiles: isInDrive(record) && !isInDrive(before.record) });

        this.#loop.configure(settings);
        if (isNamed && record.movingFrom) await this.#move.markNewRoot();
        // The other directory may be an incomplete copy, whose missing files nobody deleted.
        if (record.path !== before.record.path || record.inode !== before.record.inode) this.#loop.unconfirmBases();
        if (record.inode !== before.record.inode) this.#workspace.confirmations.onCopied();
        if (isNamed) await this.#loop.accept();

        this.#keeper.configure();
        this.#importer.request();
      });
      if (!this.#isCloned) this.#workspace.failure = null;
    } catch (error) {
      // The rollback has restored the database, but not the settings in memory.
      await this.#tasks.change(() => this.#loop.configure(before)).catch(() => {});
      this.#workspace.settings = before;
      this.#keeper.configure();
      throw error;
    } finally {
      this.#move.resume();
    }
  }

  /**
   * Scans the whole folder, and retries everything that has failed.
   * @returns the count of full scans before: a scan that is running may have passed a change already, so the next one
   * counts.
   */
  rescan(): Promise<number> {
    return this.#tasks.change(() => {
      if (this.#workspace.fullScan.isRunning) this.#deps.scanner.requestDeep('');
      this.#maintenance.expedite();
      this.#keeper.expedite();
      return this.#workspace.fullScanCount;
    });
  }

  /** Scans one path with its descendants, and reads the change feed, by the end of the next round. */
  refresh(path: string): Promise<void> {
    return this.#tasks.change(async () => {
      this.#deps.scanner.requestDeep(path);
      // A round would read only one step of the whole folder.
      if (path === '') await this.#loop.scanPending();
      this.#deps.committer.isFeedCurrent = false;
    });
  }

  /**
   * Until the result is disposed, the files at and below a path are published also while a program has them open. A
   * script that waits for the folder may be writing its own log there.
   */
  publishOpenFiles(path: string): Disposable {
    return this.#workspace.inUse.markAwaited(path);
  }

  /** Scans the folder. @returns whether the user has changed anything in an arrived folder, published or not. */
  hasLocalChanges(): Promise<boolean> {
    return this.#tasks.change(async () => {
      const { scanner } = this.#deps;
      if (this.#workspace.db.progress.hasPublished) return true;
      scanner.requestDeep('');
      await this.#loop.scanPending();
      for (const row of this.#workspace.trees.below('')) {
        const isUsers = row.path !== PRIVATE_DIRECTORY && !isOsMetadata(row);
        if (isUsers && !isSame(row.local, row.base?.local) && !isSame(row.local, row.remote)) return true;
      }
      return false;
    });
  }

  /** Resolves after the rounds and commands that are queued now. */
  afterQueued(): Promise<void> {
    return this.#tasks.change(() => {});
  }

  /** Fetches these files before all bulk. */
  prioritise(paths: readonly string[]): Promise<void> {
    return this.#tasks.change(() => this.#deps.fetcher.prioritise(paths));
  }

  /** Returns a verified large file that waits in the staging area. It is no copy, and gives no proof. */
  stagedWith(hash: string): { readonly diskPath: string; readonly manifest: Uint8Array } | null {
    return this.#deps.fetcher.stagedWith(hash);
  }

  /** Rechecks the files with this content, after one did not match `view.holdings`. */
  reportChanged(hash: string): void {
    const { holdings, scanner, archive } = this.#deps;
    for (const { path } of holdings.find(hash)) {
      if (path !== null) scanner.request(path);
      else this.#tasks.change(() => archive.check(this.#workspace.archived.withContent(hash))).catch(() => {});
      this.wake();
    }
  }

  /**
   * Checks these copies, as fresh proof for another daemon. The result is empty if the folder confirms nothing at
   * present.
   */
  confirm(copies: readonly CopyClaim[]): boolean[] {
    if (this.signal.aborted) return [];
    const answers = this.#deps.holdings.confirm(copies);
    if (this.#workspace.assumed.awaited.size > 0) this.wake();
    return answers;
  }

  /** Begins to copy a fixed link's files to the archive. */
  keepForLink(id: string, bytesMax: number): LinkCopier {
    return new LinkCopier(this.#deps, { id, bytesMax }, (work) => this.#tasks.change(work));
  }

  /**
   * Brings the next archive collection forward, since the copies for an expired or revoked link may be redundant now.
   */
  onLinkEnded(): void {
    this.#maintenance.onLinkEnded();
    this.wake();
  }

  /** Reports to the trackers again whether this daemon has these contents. */
  declare(hashes: readonly string[]): Promise<void> {
    return this.#tasks.change(() => {
      for (const hash of hashes) this.#workspace.contents.claim(hash);
    });
  }

  /** Stops sharing a path until its file changes. The caller notifies the trackers. */
  stopSharing(path: string): Promise<void> {
    return this.#tasks.change(() => stopSharing(this.#workspace, path));
  }

  /** Allows the eviction of these paths, which `mt free` has deselected. */
  allowEviction(paths: readonly string[]): Promise<void> {
    return this.#tasks.change(() => {
      for (const path of paths) allowEviction(this.#workspace, path);
      this.#maintenance.expediteCollection();
    });
  }

  /** Scans a directory, and shares it again if its sharing was stopped. @returns whether the group does not have it. */
  share(path: string): Promise<boolean> {
    return this.#tasks.change(() => shareDirectory(this.#deps, path));
  }

  /**
   * Marks a file in which the scrub found other bytes than the row describes.
   * @param manifest of those bytes; null if they cannot be read.
   * @returns false if the file has a new stamp.
   */
  markCorrupt(row: Row, manifest: Uint8Array | null): Promise<boolean> {
    return this.#tasks.change(() => markCorrupt(this.#deps, row, manifest));
  }

  /** As `markCorrupt`, for a file in the archive. A keeper then fetches that version again. */
  markCorruptArchived(name: string, pieces: number): Promise<boolean> {
    return this.#tasks.change(() => this.#deps.archive.markCorrupt(name, pieces));
  }

  recheckCorruptArchived(name: string): Promise<void> {
    return this.#tasks.change(() => this.#deps.archive.recheckCorrupt(name));
  }

  /**
   * Turns the guard on or off, or confirms or undoes the held changes.
   * @returns the hold that the action has resolved, and the files that an undo moves to the archive.
   */
  guard(action: 'on' | 'off' | 'confirm' | 'undo'): Promise<{ released: GuardHold | null; archived: string[] }> {
    const { guard } = this.#deps;
    return this.#tasks.change(async () => {
      const isAnswer = action === 'confirm' || action === 'undo';
      if (isAnswer && this.#workspace.fullScan.isRunning) await this.#loop.scanPending();
      const { hold } = guard;
      if (action === 'on' || action === 'off') guard.setEnabled(action === 'on');
      if (action === 'confirm' && hold) await guard.confirm();
      const archived = action === 'undo' && guard.isUndoable ? await guard.undo() : [];
      return { released: action === 'on' ? null : hold, archived };
    });
  }

  /** Publishes the entries that wait for confirmation, or only these. @returns those entries. */
  confirmWaiting(only?: readonly WaitingEntry[]): Promise<WaitingEntry[]> {
    return this.#tasks.change(() => {
      const released = this.#workspace.confirmations.confirm(only);
      for (const { path, cause } of released) if (cause === 'uncovered') this.#deps.scanner.requestDeep(path);
      return released;
    });
  }

  /** Fetches the entries again whose deletion waits for confirmation. @returns their number. */
  undoMoves(): Promise<number> {
    return this.#tasks.change(() => this.#workspace.confirmations.undoMoves());
  }

  /** Scans the folder, and returns the marked entries that would wait after a change of the rules. */
  uncoveredBy(change: RuleChange): Promise<Uncovered[]> {
    return this.#tasks.change(async () => {
      const { exclusions } = this.#workspace;
      this.#deps.scanner.requestDeep('');
      await this.#loop.scanUnderLatestRules(change.source);
      return exclusions.rules ? uncoveredBy(this.#workspace, exclusions.privateFiles, exclusions.rules, change) : [];
    });
  }

  /**
   * Ends the marks of entries from `uncoveredBy`, once the change has been made.
   * @returns those that sync now. The others stay ignored, or wait.
   */
  releaseUncovered(change: RuleChange, entries: readonly Uncovered[]): Promise<Uncovered[]> {
    return this.#tasks.change(async () => {
      const { exclusions, trees } = this.#workspace;
      await this.#loop.scanUnderLatestRules(change.source);
      const released = entries.filter(({ path }) => exclusions.privateFiles.releaseUncovered(path));
      // The marks of the directories above them may have ended too.
      if (entries.length > 0) this.#deps.scanner.requestDeep('');
      trees.wake(['ignored']);
      return released;
    });
  }

  /** Adopts another folder's private marks and kept rules. */
  inherit(inheritance: Inheritance): Promise<void> {
    return this.#tasks.change(() => {
      inherit(this.#workspace.db, inheritance);
      this.#workspace.exclusions.reload();
    });
  }

  /** Removes rules that the folder has kept over a restore of the trackers. */
  removeKeptRules(rules: readonly string[]): Promise<void> {
    return this.#tasks.change(() => {
      const { progress } = this.#workspace.db;
      progress.keptRules = withoutRules(progress.keptRules ?? [], rules);
    });
  }

  /** Predicts what a limit for the archive deletes. @param bytes null for the default limit. */
  previewArchiveLimit(bytes: number | null): Promise<ArchivePreview> {
    return previewLimit(this.#deps, bytes);
  }

  /** Stores values that the folder's database keeps for code outside the engine. */
  async store(values: Pick<Progress, 'archiveLimitBytes' | 'isGuarded' | 'scrub' | 'documents'>): Promise<void> {
    await this.#tasks.change(() => this.#workspace.db.updateProgress(values));
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#move.stop();
    await this.#tasks.close(() => {
      this.#workspace.disk.release();
      this.#workspace.db.sql.close();
    });
  }

  async #round(): Promise<void> {
    if (this.#isCloned) return;
    const workspace = this.#workspace;
    const epoch = workspace.trackers.epoch();
    if (this.isMoving) {
      if (this.#move.hasFailed && epoch !== null) await this.#loop.reportFailure().catch(() => {});
      return this.#move.start();
    }

    if (epoch !== null && epoch !== workspace.db.progress.epoch) this.#deps.committer.isFeedCurrent = false;
    try {
      if (this.#isSuperseded) throw new MtError('NEEDS_ATTENTION', CLONED.message, CLONED.advice);
      await this.#importer.run();
      // After a failure, another round reports the recovery to the trackers.
      if ((await this.#maintenance.round(epoch !== null)) || workspace.failure) this.wake();
      workspace.failure = null;

      this.#tasks.wakeAt(this.#deps.scanner.nextDueMs);
      this.#tasks.wakeAt(this.#loop.reportDueMs);
      this.#tasks.wakeAt(this.#deps.driveRecords.dueMs);
      this.#keeper.afterRound();
      this.#verifier.afterRound();
      this.onRound();
    } catch (error) {
      this.#onFailure(error);
      const mayReport = workspace.failure !== null && epoch !== null && !this.#isCloned && !this.#isSuperseded;
      // After a failure the next tick tries again.
      if (mayReport) await this.#loop.reportFailure().catch(() => {});
    }
  }

  #onFailure(error: unknown): void {
    const workspace = this.#workspace;
    if (this.signal.aborted) return;
    // The next round finds out what is there now.
    if (error instanceof RootChanged) return this.#tasks.wakeAt(workspace.clock.monotonicMs() + ROOT_CHANGED_MS);
    this.#isCloned = error instanceof FolderCloned;
    const failure = explainFailure(error, workspace.record);
    const about = { group: workspace.groupId, directory: workspace.record.path };
    if (failure.message !== workspace.failure?.message) {
      if (failure.code === 'INTERNAL') workspace.ports.log.error({ ...about, err: error }, 'folder sync failed');
      else workspace.ports.log.warn({ ...about, code: failure.code }, failure.message);
    }
    workspace.failure = failure;
  }
}
