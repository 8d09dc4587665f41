// The periodic work of a folder: retrying failed steps, the safety scan, and checking and collecting the archive. It
// runs before and after the engine's rounds.

import { VERSION_RETENTION_MS } from '../../../../codec/limits.ts';
import { HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../../codec/time.ts';
import { longTermPauseMs } from '../../core/retention.ts';
import { selectsNothing } from '../../core/selection.ts';
import type { Workspace } from '../workspace/workspace.ts';
import type { Loop } from './loop.ts';

/**
 * Pauses between two attempts, by what failed. With many failed rows a pause grows, so that retrying takes a small
 * share of the time.
 */
const RETRY_MS = { disk: 1.5 * SECOND_MS, source: 15 * SECOND_MS, tracker: 5 * SECOND_MS } as const;
const RETRY_MS_PER_ROW = 2;
/**
 * The pause for each row that lacks a source. Rows may wait for another computer for days, and a notification usually
 * ends that wait.
 */
const SOURCE_POLL_MS_PER_ROW = 20;
/** The retry delay after a notification that sources have changed. */
const SOURCE_RETRY_MS = 200;
/** The root is verified this often without any event: unmounting a disk may cause none. */
const ROOT_CHECK_MS = 10 * SECOND_MS;
/**
 * That interval in the store on a network mount, where each check takes about 20 requests. A proof and a change verify
 * the root anyway.
 */
const REMOTE_ROOT_CHECK_MS = 10 * MINUTE_MS;
/** That interval in a dormant folder. In between, service/pacing.ts checks the marker on a local disk. */
const DORMANT_ROOT_CHECK_MS = HOUR_MS;
/** A quiet folder runs a round this often, even if service/quiet-root.ts finds its root unchanged. */
const QUIET_ROUND_MS = 10 * MINUTE_MS;
/** How much longer a dormant folder pauses between safety scans and collections. */
const DORMANT_FACTOR = 24;
/** Safety scans take at most this share of the time. */
const SCAN_SHARE = 1 / 50;
/** Collections take the same share, or this one while a refused download waits for the next. */
const AWAITED_SHARE = 1 / 4;
/** Files that were archived this recently are polled, since a program may still have them open. */
const POLL_AGE_MS = 10 * MINUTE_MS;
/** The pause between two polls, as a share of the age of the newest of these files. */
const POLL_BACKOFF = 1 / 10;
const POLLED_MAX = 100;
/** The archive is collected this long after it has grown, and every hour. */
const COLLECT_MS = 10 * SECOND_MS;
/** A collection reads the whole archive, so less growth than this waits for the hourly one. */
const GROWTH = { shareOfFiles: 1 / 200, shareOfLimit: 1 / 100, bytes: 64 * 2 ** 20 };

type RetryKind = keyof typeof RETRY_MS;

export class Maintenance {
  readonly #loop: Loop;
  readonly #workspace: Workspace;
  /** All times are on the monotonic clock. */
  readonly #retryAtMs: Record<RetryKind, number> = { disk: 0, source: 0, tracker: 0 };
  #sourceRetriedAtMs = 0;
  #roundAtMs = 0;
  #rootCheckedAtMs = 0;
  #scanAtMs = Number.POSITIVE_INFINITY;
  #scanCount = 0;
  /** The latest full scans in a row that found nothing that the events had missed. */
  #cleanScanCount = 0;
  #collectAtMs: number;
  #collectedAtMs = 0;
  #collectCostMs = 0;
  #archivedCount = 0;
  #evictedCount = 0;
  #recoveredCount = 0;
  #storeSearchCount = 0;
  #archiveLimitBytes: number | undefined;
  #problemCount = 0;
  #pollAtMs = 0;
  #isPolling = false;
  /** Paths with events. A write through the handle of a replaced file is reported under its old name. */
  readonly #eventPaths = new Set<string>();

  constructor(loop: Loop) {
    this.#loop = loop;
    this.#workspace = loop.workspace;
    this.#collectAtMs = loop.workspace.clock.monotonicMs() + COLLECT_MS;
  }

  /** Whether a retry, a poll or a collection is due within seconds. */
  get hasWorkSoon(): boolean {
    const isCollecting = this.#collectAtMs <= this.#workspace.clock.monotonicMs() + COLLECT_MS;
    return this.#problemCount > 0 || this.#isPolling || isCollecting;
  }

  /** Whether the safety scan is due before a quiet folder's next tick. */
  get isScanNear(): boolean {
    return this.#scanAtMs <= this.#workspace.clock.monotonicMs() + ROOT_CHECK_MS;
  }

  isDue(): boolean {
    const nowMs = this.#workspace.clock.monotonicMs();
    const isRetryDue = this.#problemCount > 0 && Object.values(this.#retryAtMs).some((atMs) => atMs <= nowMs);
    return (
      isRetryDue ||
      (this.#isPolling && nowMs >= this.#pollAtMs) ||
      (nowMs >= this.#collectAtMs && this.#loop.isSettled) ||
      nowMs >= Math.min(this.#rootCheckedAtMs + this.#rootCheckMs, this.#scanAtMs)
    );
  }

  onRootUnchanged(): void {
    this.#rootCheckedAtMs = Math.min(this.#workspace.clock.monotonicMs(), this.#roundAtMs + QUIET_ROUND_MS);
  }

  onEvent(diskPath: string): void {
    if (this.#eventPaths.size < POLLED_MAX) this.#eventPaths.add(diskPath.normalize());
  }

  /** Brings retries forward after sources have changed. @returns when failed fetches are to be tried again. */
  onSources(): number {
    if (this.#loop.deps.evictor.hasRefusals) this.#collectSoon(COLLECT_MS);
    const atMs = this.#sourceRetriedAtMs + SOURCE_RETRY_MS + this.#problemCount * RETRY_MS_PER_ROW;
    this.#retryAtMs.source = Math.min(this.#retryAtMs.source, atMs);
    return this.#problemCount > 0 ? atMs : Number.POSITIVE_INFINITY;
  }

  /** Makes everything due that can reveal or unblock a change. */
  expedite(): void {
    Object.assign(this.#retryAtMs, { disk: 0, source: 0, tracker: 0 });
    this.#scanAtMs = 0;
  }

  /**
   * Brings the next collection forward while a person waits for space. Evicted files that are still in the archive get
   * a new proof, however long the last collection took.
   */
  expediteCollection(): void {
    this.#collectCostMs = 0;
    const { archived, record } = this.#workspace;
    if (archived.hasEvicted() || selectsNothing(record.selection)) this.#collectSoon(0);
  }

  get isCollectionDue(): boolean {
    return this.#workspace.clock.monotonicMs() >= this.#collectAtMs;
  }

  onLinkEnded(): void {
    this.#collectSoon(0);
  }

  /** Runs one round of the engine, with the work that is due. @returns whether more work is left. */
  async round(isOnline: boolean): Promise<boolean> {
    const loop = this.#loop;
    const beganMs = this.#workspace.clock.monotonicMs();
    const hasMore = await loop.round(isOnline, () => this.#before(beganMs));

    const nowMs = this.#workspace.clock.monotonicMs();
    this.#roundAtMs = nowMs;
    this.#rootCheckedAtMs = nowMs;
    this.#problemCount = this.#workspace.trees.problemCount();
    this.#scheduleScan(nowMs, nowMs - beganMs);
    this.#scheduleCollection(nowMs, isOnline);

    // A collection stays due until the folder is settled. Postponed, it would meet the retried downloads of every later
    // tick.
    if (hasMore || !isOnline || !loop.isSettled || nowMs < this.#collectAtMs) return hasMore;
    const isCollected = await loop.collectArchive();
    this.#collectCostMs = this.#workspace.clock.monotonicMs() - nowMs;
    this.#collectedAtMs = nowMs;

    const { growth, longTermCount } = loop.deps.archive;
    const pauseMs =
      HOUR_MS * this.#pauseFactor + longTermPauseMs(HOUR_MS, { all: growth.foundCount, longTerm: longTermCount });
    this.#collectAtMs = nowMs + (isCollected ? pauseMs : COLLECT_MS);
    if (isCollected && this.#workspace.isDormant) this.#workspace.db.releaseMemory();
    return isCollected;
  }

  /** Schedules the next safety scan, if a full scan has ended. */
  #scheduleScan(nowMs: number, roundCostMs: number): void {
    const { fullScan, fullScanCount } = this.#workspace;
    if (fullScanCount === this.#scanCount) return;
    this.#cleanScanCount = fullScan.hasFoundMissed ? 0 : this.#cleanScanCount + 1;
    // 0: `expedite` has requested another scan meanwhile.
    if (this.#scanAtMs !== 0) {
      const costMs = Math.max(roundCostMs, fullScan.costMs);
      this.#scanAtMs = nowMs + Math.max(this.#scanIntervalMs() * this.#pauseFactor, costMs / SCAN_SHARE);
    }
    this.#scanCount = fullScanCount;
  }

  /** Brings the archive's next collection and poll forward, if the archive or the need for space has changed. */
  #scheduleCollection(nowMs: number, isOnline: boolean): void {
    const { archive, budget, evictor, storeCopies } = this.#loop.deps;
    if (archive.addedCount !== this.#archivedCount) {
      this.#archivedCount = archive.addedCount;
      if (this.#hasGrown()) this.#collectSoon(COLLECT_MS);
      budget.onArchived();
      this.#isPolling = true;
      this.#pollAtMs = Math.min(this.#pollAtMs, nowMs + SECOND_MS);
    }

    if (archive.evictedCount !== this.#evictedCount) {
      this.#evictedCount = archive.evictedCount;
      // A download that waits for this space must not wait fifty times as long as a slow collection took.
      if (budget.isShort) this.#collectCostMs = 0;
      if (this.#workspace.archived.hasEvicted()) this.#collectSoon(0);
    }

    // A collection announces the recovered files.
    if (archive.recoveredCount !== this.#recoveredCount) this.#collectSoon(0, AWAITED_SHARE);
    this.#recoveredCount = archive.recoveredCount;

    // The last collection has left the deletions that depend on the store's proof.
    if (storeCopies.endedCount !== this.#storeSearchCount) this.#collectSoon(0, AWAITED_SHARE);
    this.#storeSearchCount = storeCopies.endedCount;

    if (budget.isAwaitingCollection && this.#loop.isSettled && isOnline && !this.#workspace.record.isPaused)
      this.#collectSoon(0, AWAITED_SHARE);
    if (budget.isShort && evictor.hasRefusals) this.#collectSoon(COLLECT_MS);

    const { archiveLimitBytes } = this.#workspace.db.progress;
    if (archiveLimitBytes !== this.#archiveLimitBytes) this.#collectAtMs = 0;
    this.#archiveLimitBytes = archiveLimitBytes;
  }

  /** Whether this is the store on a disk without reliable events. Only the store writes there, so it need not poll. */
  get #isRemoteStore(): boolean {
    const { settings, disk } = this.#workspace;
    return settings.isStore === true && (disk.events === 'none' || disk.events === 'coarse');
  }

  get #rootCheckMs(): number {
    if (this.#workspace.isDormant) return DORMANT_ROOT_CHECK_MS;
    return this.#isRemoteStore ? REMOTE_ROOT_CHECK_MS : ROOT_CHECK_MS;
  }

  get #pauseFactor(): number {
    return this.#workspace.isDormant ? DORMANT_FACTOR : 1;
  }

  #hasGrown(): boolean {
    const { archive, budget } = this.#loop.deps;
    const { foundCount, count, bytes, hasOdd } = archive.growth;
    const limitBytes = this.#workspace.db.progress.archiveLimitBytes ?? Number.POSITIVE_INFINITY;
    const isLarge = bytes >= Math.min(GROWTH.bytes, limitBytes * GROWTH.shareOfLimit);
    // `hasOdd`: the trackers may not know one of the newly archived files.
    return hasOdd || isLarge || budget.isShort || count >= foundCount * GROWTH.shareOfFiles;
  }

  /**
   * Brings the next collection forward. Collections take a small share of the time, however often they are requested.
   */
  #collectSoon(delayMs: number, share = SCAN_SHARE): void {
    const earliestMs = this.#collectedAtMs + this.#collectCostMs / share;
    this.#collectAtMs = Math.min(
      this.#collectAtMs,
      Math.max(earliestMs, this.#workspace.clock.monotonicMs() + delayMs),
    );
  }

  async #before(nowMs: number): Promise<void> {
    const loop = this.#loop;
    for (const kind of ['disk', 'source', 'tracker'] as const) {
      if (this.#problemCount === 0 || nowMs < this.#retryAtMs[kind]) continue;
      const perRowMs = kind === 'source' ? SOURCE_POLL_MS_PER_ROW : RETRY_MS_PER_ROW;
      this.#retryAtMs[kind] = nowMs + RETRY_MS[kind] + this.#problemCount * perRowMs;
      if (kind === 'source') this.#sourceRetriedAtMs = nowMs;
      loop.retry(kind);
    }
    const isScanDue = this.#scanAtMs === 0 || (nowMs >= this.#scanAtMs && !this.#workspace.fullScan.isRunning);
    if (isScanDue) {
      this.#scanAtMs = Number.POSITIVE_INFINITY;
      loop.deps.scanner.requestDeep('');
    }
    if (this.#workspace.hasMarker) await this.#checkArchive(nowMs, isScanDue);
  }

  async #checkArchive(nowMs: number, isAll: boolean): Promise<void> {
    const { workspace, deps: parts } = this.#loop;
    const { archive, scanner } = parts;
    for (const path of this.#eventPaths) archive.check(workspace.archived.from(path));
    this.#eventPaths.clear();
    // Collections check the long-term versions.
    const sinceMs = archive.longTermCount > 0 ? workspace.clock.wallMs() - VERSION_RETENTION_MS : 0;
    for (const page of isAll ? workspace.archived.pagesSince(sinceMs, 1_000) : []) {
      archive.check(page);
      await workspace.pause();
    }
    if (!this.#isPolling || nowMs < this.#pollAtMs) return;
    const recent = workspace.archived.since(workspace.clock.wallMs() - POLL_AGE_MS, POLLED_MAX);
    const ageMs = recent[0] && archive.returned.size === 0 ? workspace.clock.wallMs() - recent[0].archivedAtMs : 0;
    this.#pollAtMs = nowMs + Math.max(SECOND_MS, ageMs * POLL_BACKOFF);
    archive.check(recent);
    // Archived files have returned to these paths in the folder.
    for (const path of archive.returned.rkeys()) scanner.request(path);
    this.#isPolling = recent.length + archive.returned.size > 0;
  }

  /**
   * Returns the interval between safety scans. Events are trusted on a local disk that is completely watched. A
   * recursive watcher earns that trust, and elsewhere scanning has to find the changes.
   */
  #scanIntervalMs(): number {
    if (this.#isRemoteStore) return HOUR_MS;
    const lossy = Math.min(HOUR_MS, MINUTE_MS * 2 ** this.#cleanScanCount);
    return { exact: HOUR_MS, lossy, coarse: MINUTE_MS, none: 10 * SECOND_MS }[this.#workspace.disk.events];
  }
}
