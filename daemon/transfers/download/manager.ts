// The registry of users' downloads: it starts them, finds them by name, and serves the control API's calls about them.

import { rm, unlink } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { decodeManifest } from '../../../codec/content/manifest.ts';
import type { DownloadRow } from '../../../codec/control/control-api.ts';
import { MtError, notLoggedIn, withCommand } from '../../../codec/errors.ts';
import { isNameWithin } from '../../../codec/group-path.ts';
import { type FileRef, userFileKey } from '../../../codec/ids.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import { FairQueue } from '../../../codec/service/fair-queue.ts';
import { fileArgument } from '../../../codec/system/base/shell-word.ts';
import { allSettled } from '../../base/system/concurrently.ts';
import { requireAnswer } from '../../base/system/network-disks.ts';
import { every, type Ticker } from '../../base/system/ticks.ts';
import type { Fetches } from '../../network/flow/folder-ports.ts';
import type {
  DownloadCallOptions,
  DownloadRequest,
  DownloadResult,
  LocatedFile,
  VersionStatus,
} from '../../network/flow/ports.ts';
import { FEW_FILES_MAX } from '../../queue/queue.ts';
import type { Placement } from '../../storage/database/download-table.ts';
import type { LocalVersion } from '../../storage/database/share-table.ts';
import { verifiedBytes } from '../../storage/disk/resume.ts';
import { compareShare } from '../../storage/disk/tree/tree-index.ts';
import { requireFreeDestination } from '../../storage/disk/unpack.ts';
import { locate } from '../fetch/locating.ts';
import { AWAITING_TURN, noSourceError } from '../fetch/reasons.ts';
import { foldName, requireSupportedNames } from '../fetch/swarm/names.ts';
import type { OpenDownload } from '../fetch/swarm/open-download.ts';
import { chooseVersion, fetchesRequested } from './choose-version.ts';
import type { DownloadContext } from './context.ts';
import {
  createPartFile,
  type Destination,
  type EarlierCopy,
  resolveDestination,
  resolvesToDestination,
} from './destination.ts';
import { Download, type DownloadOutcome, type ScheduledContext } from './download.ts';
import { isReplaced } from './newer-version.ts';
import { destinationBusyError, downloadResultOf, requireVersion, stepsAt } from './results.ts';
import { Scheduler } from './scheduling.ts';
import { examineDestination, previewResult } from './up-to-date.ts';

const PROGRESS_MS = 200;
/** After this long without a source, the caller gets an error. The download continues. */
const SOURCELESS_MS_MAX = 30_000;
/** A download that waits for its turn reports only every so often, since thousands may wait. */
const WAITING_PROGRESS_MS = 2_000;
/** The cancelled downloads that are deleted at once. Each has its directory open. */
const REMOVALS = { total: 8, each: 8 };

/** The check sets `placement` to the verdict of `examine`. */
type Request = DownloadRequest & Omit<DownloadCallOptions, 'placement'> & { placement?: Placement };

/** Answers a request that needs no download. */
type Answer = () => Promise<DownloadResult>;

interface Started {
  readonly download: Download;
  /** It existed before the request. */
  readonly isJoined: boolean;
}

interface Beginning {
  readonly destination: Destination;
  readonly existing: Download | undefined;
  readonly earlier: EarlierCopy | null;
  readonly standing: VersionStatus;
  readonly located: LocatedFile;
  readonly manifest: Uint8Array;
}

export class DownloadManager {
  readonly #context: ScheduledContext;
  /** The downloads of all users, oldest first. */
  readonly #downloads = new Map<string, Download>();
  /** The same downloads, by their folded destination. */
  readonly #byDestination = new Map<string, Download[]>();
  /** Downloads being started: a second call for the same file waits for the first one's checks. */
  readonly #starting = new Map<string, Promise<unknown>>();
  /** Runs only while a download is due. */
  #timer: Ticker | null = null;
  #userId: string | null = null;
  /** Whose downloads the commands see: the latest user to log in. Unlike `setUser`, it waits for no slow disk. */
  listedUserId: string | null = null;

  constructor(context: DownloadContext, fetches: Fetches) {
    this.#context = { ...context, scheduler: new Scheduler(context.ports, fetches) };
    for (const record of context.table.all()) {
      const isDone = record.phase === 'complete' || record.phase === 'failed';
      const bytes = isDone
        ? 0
        : verifiedBytes(context.mapPath(record), decodeManifest(record.manifest), record.manifestHash);
      this.#add(new Download(this.#context, record, bytes, null));
    }
  }

  /** Resumes this user's downloads and stops those of others. */
  async setUser(userId: string | null): Promise<void> {
    this.#userId = userId;
    const others = [...this.#downloads.values()].filter(({ record }) => record.userId !== userId);
    const isBulk = this.#ofUser().filter(({ record }) => record.phase === 'downloading').length > FEW_FILES_MAX;
    for (const download of this.#ofUser()) download.start({ isBulk });
    this.#followProgress();
    await Promise.all(others.map((download) => download.stop()));
  }

  async download(request: DownloadRequest, options: DownloadCallOptions): Promise<DownloadResult> {
    const { tally } = options;
    const placed = { ...request, ...options };
    const started = await (request.dry_run ? this.#preview(placed) : this.#startOnce(placed));
    if (typeof started === 'function') return await started();

    const { download, isJoined } = started;
    this.#followProgress();
    if (request.detach && download.isActive) return downloadResultOf(download, null);
    const answer = await this.#follow(download, options).finally(() => tally && download.tally.followers.delete(tally));
    if (typeof request.version === 'number') return requireVersion(answer, request.version);
    // A download that had all its pieces when it was joined may have missed a newer version, which this caller wants.
    const isOld = isJoined && (await isReplaced(download.record, this.#context.ports.trackers).catch(() => false));
    return isOld ? await this.download(request, options) : answer;
  }

  async listAsComplete(files: readonly LocalVersion[]): Promise<void> {
    const userId = this.#context.ports.identity.userId();
    if (userId === null) throw notLoggedIn();
    const keyOf = (file: FileRef): string => userFileKey(userId, file);
    for (const file of files) {
      const earlier = this.#downloads.get(keyOf(file));
      if (earlier && !earlier.isActive) await this.#remove(earlier);
    }
    const unlisted = files.filter((file) => !this.#downloads.has(keyOf(file)) && !this.#starting.has(keyOf(file)));
    for (const record of this.#context.table.addComplete(userId, unlisted))
      this.#add(new Download(this.#context, record, 0, null));
  }

  list(): DownloadRow[] {
    return this.#listed().map((download) => download.row());
  }

  /** Reports whether the logged-in user has an unfinished download of this file, or in this directory. */
  isFetching(file: FileRef): boolean {
    return this.#userId !== null && this.#named(file).some(({ isActive }) => isActive);
  }

  /** Returns a file's download if it is open. For a directory, it is the first open one. */
  openOf(file: FileRef): OpenDownload | null {
    return this.#require(file).find(({ open }) => open)?.open ?? null;
  }

  async pause(file: FileRef): Promise<void> {
    await Promise.all(this.#require(file).map((download) => download.pause()));
  }

  async resume(file: FileRef): Promise<void> {
    for (const download of this.#require(file)) download.forceResume();
    this.#followProgress();
  }

  async cancel(file: FileRef): Promise<void> {
    const downloads = this.#require(file);
    // All stop first, or each would pass its slot to the next.
    for (const download of downloads) download.abort();
    const removals = new FairQueue(REMOVALS);
    await allSettled(downloads.map((download) => removals.run(file.fileName, () => this.#remove(download))));
  }

  transferring(): OpenDownload[] {
    return this.#ofUser().flatMap(({ record, open }) => (record.phase === 'downloading' && open ? open : []));
  }

  /** Pauses the downloads of this file, or of the whole group (null), until it is available again. */
  withdraw(which: { groupId: string; fileName: string | null }, error: () => MtError): void {
    for (const download of this.#ofUser()) {
      const { groupId, fileName } = download.record;
      if (groupId === which.groupId && (which.fileName === null || fileName === which.fileName))
        download.withdraw(error());
    }
  }

  async close(): Promise<void> {
    this.#timer?.stop();
    await Promise.all([...this.#downloads.values()].map((download) => download.stop()));
  }

  /** Returns the rate of users' downloads in bytes per second; null if none is receiving. */
  #foregroundRate(): number | null {
    const moving = this.#active().filter(({ open }) => open && open.sourcesNow.peers > 0);
    return moving.length === 0 ? null : moving.reduce((sum, { open }) => sum + (open?.swarm.wireMeter.rate() ?? 0), 0);
  }

  #followProgress(): void {
    this.#timer ??= every(PROGRESS_MS, () => {
      const active = this.#active();
      for (const download of active) download.noteSources();
      this.#context.scheduler.poll();
      this.#context.resources.backgroundLimiter.yieldTo(this.#foregroundRate());
      if (active.some(({ isDue }) => isDue)) return;
      this.#timer?.stop();
      this.#timer = null;
    });
  }

  #ofUser(): Download[] {
    return [...this.#downloads.values()].filter(({ record }) => record.userId === this.#userId);
  }

  #listed(): Download[] {
    return [...this.#downloads.values()].filter(({ record }) => record.userId === this.listedUserId);
  }

  /** Returns the download of this file, and those in a directory of this name. */
  #named(file: FileRef): Download[] {
    return this.#listed().filter(
      ({ record }) => record.groupId === file.groupId && isNameWithin(record.fileName, file.fileName),
    );
  }

  #require(file: FileRef): Download[] {
    const found = this.#named(file);
    if (found.length > 0) return found;
    throw new MtError(
      'NO_SUCH_DOWNLOAD',
      `You have no download of "${file.fileName}" from ${file.groupId} here`,
      withCommand('List your downloads with: ', 'mt show_downloads'),
    );
  }

  #add(download: Download): void {
    const { record } = download;
    this.#downloads.set(userFileKey(record.userId, record), download);
    getOrInsert(this.#byDestination, foldName(record.destination), () => []).push(download);
  }

  async #remove(download: Download): Promise<void> {
    await download.cancel();
    const { record } = download;
    this.#context.table.delete(record);
    if (this.#downloads.get(userFileKey(record.userId, record)) !== download) return;
    this.#downloads.delete(userFileKey(record.userId, record));

    const key = foldName(record.destination);
    const others = this.#byDestination.get(key)!.filter((other) => other !== download);
    if (others.length > 0) this.#byDestination.set(key, others);
    else this.#byDestination.delete(key);
  }

  async #startOnce(request: Request): Promise<Started | Answer> {
    const userId = this.#context.ports.identity.userId();
    if (userId === null) throw notLoggedIn();
    const key = userFileKey(userId, { groupId: request.group_id, fileName: request.file_name });
    while (this.#starting.has(key)) await this.#starting.get(key)?.catch(() => {});
    const starting = this.#start(key, userId, request);
    this.#starting.set(key, starting);
    try {
      return await starting;
    } finally {
      this.#starting.delete(key);
    }
  }

  async #start(key: string, userId: string, request: Request): Promise<Started | Answer> {
    const verdict = await this.#check(key, request);
    if (typeof verdict === 'function') return verdict;
    if (verdict instanceof Download) {
      if (request.placement) verdict.setPlacement(request.placement);
      if (request.tally && !request.detach) verdict.tally.followers.add(request.tally);
      verdict.resume(request.force || verdict.record.force);
      return { download: verdict, isJoined: true };
    }
    await using _directory = verdict.destination.directory;
    const file = { groupId: request.group_id, fileName: request.file_name, userId, ...verdict.standing };
    return { download: await this.#begin(file, request, verdict), isJoined: false };
  }

  /** Returns what `#start` would do. */
  async #preview(request: Request): Promise<Answer> {
    const userId = this.#context.ports.identity.userId();
    if (userId === null) throw notLoggedIn();
    const file = { groupId: request.group_id, fileName: request.file_name };
    const verdict = await this.#check(userFileKey(userId, file), request);
    if (typeof verdict === 'function') return verdict;
    if (verdict instanceof Download) {
      const { destination: path, manifest, version } = verdict.record;
      return async () => previewResult({ ...file, path, manifest }, version, await stepsAt(path, { setsAside: false }));
    }

    const { destination, earlier, located, manifest } = verdict;
    await destination.directory.close();
    const { path } = destination;
    const isEditedBundle =
      earlier?.path === path && earlier.isEdited && decodeManifest(manifest).treeSize !== undefined;
    const steps = await stepsAt(path, { setsAside: isEditedBundle || request.placement?.setsAside === true });
    return async () => previewResult({ ...file, path, manifest }, request.version ?? located.file.version ?? 1, steps);
  }

  /**
   * Makes every check of a request that writes nothing.
   * @returns an answer; the download to join; or what a new one needs, whose directory the caller closes.
   */
  async #check(key: string, request: Request): Promise<Answer | Download | Beginning> {
    const file = { groupId: request.group_id, fileName: request.file_name };
    const existing = this.#downloads.get(key);
    const { ports } = this.#context;
    const isOther = existing?.state.isWithdrawn && (await isReplaced(existing.record, ports.trackers));
    const running = existing?.isActive && !isOther ? existing : null;
    // A paused download may be waiting for another verdict on its destination.
    if (running && running.record.phase !== 'paused' && !request.update)
      return await this.#requireJoinable(running, request);

    const choice = await chooseVersion(ports, file, request);
    const verdict = request.placement ?? (await examineDestination(this.#context, request, choice));
    if (typeof verdict === 'function') return verdict;
    if (verdict) request.placement = verdict;
    if (running) return await this.#requireJoinable(running, request);

    const { wanted, standing, isHere, earlier } = choice;
    if (isHere && !request.placement) await this.#refuseShared(file, request);
    const destination = await resolveDestination(
      request,
      file.fileName,
      request.force,
      request.placement ? 'examined' : earlier,
    );
    await using opened = new AsyncDisposableStack();
    opened.use(destination.directory);
    if (this.#isTaken(destination.path, existing)) throw destinationBusyError(destination.path);
    const found = wanted ?? (await locate(ports.trackers, file, request.timeout_ms));
    const isBundle = decodeManifest(found.manifest).treeSize !== undefined;
    if (isBundle && destination.path !== earlier?.path && !request.placement)
      await requireFreeDestination(destination.path);
    opened.move();
    return { destination, existing, earlier, standing, ...found };
  }

  async #begin(
    file: FileRef & VersionStatus & { userId: string },
    request: Request,
    { destination, existing, located, manifest }: Beginning,
  ): Promise<Download> {
    const content = decodeManifest(manifest);
    await requireSupportedNames(destination.directory, destination.path, [
      destination.name,
      ...this.#namesBeside(destination.path),
    ]);

    const partPath = await createPartFile(destination, { ...request, isBundle: content.treeSize !== undefined });
    if (existing) await this.#remove(existing);
    // Another download to the same path may have started since the check.
    if (this.#isTaken(destination.path)) {
      await unlink(destination.directory.at(basename(partPath)));
      throw destinationBusyError(destination.path);
    }

    const record = this.#context.table.add({
      ...file,
      destination: destination.path,
      partPath,
      force: request.force,
      placement: { ...request.placement, umask: request.umask },
      peer: request.peer,
      publisher: located.file.publisher,
      // Copies, because a view would keep the whole buffer of the trackers' responses in memory.
      manifestHash: new Uint8Array(located.file.manifest_hash),
      manifest: new Uint8Array(manifest),
      sizeBytes: content.size,
      version: request.version ?? located.file.version ?? 1,
      createdAt: Date.now(),
    });

    const download = new Download(this.#context, record, 0, located);
    if (request.tally && !request.detach) download.tally.followers.add(request.tally);
    this.#add(download);
    // Ids are never reused, but a crash may have left a map under this one.
    await rm(this.#context.mapPath(record), { force: true });
    // A logout may have come meanwhile.
    if (this.#context.ports.identity.userId() === record.userId) download.start({ isBulk: request.isBulk ?? false });
    return download;
  }

  /** Reports whether another download, of any group or user, has the same destination. */
  #isTaken(destination: string, except?: Download): boolean {
    return this.#activeAt(destination).some(
      (download) => download !== except && download.record.destination === destination,
    );
  }

  /** Returns the destination names of other active downloads that some disks confuse with this one. */
  #namesBeside(destination: string): string[] {
    const others = this.#activeAt(destination).map(({ record }) => record.destination);
    return others
      .filter((other) => dirname(other) === dirname(destination) && other !== destination)
      .map((other) => basename(other));
  }

  #activeAt(destination: string): Download[] {
    return this.#byDestination.get(foldName(destination))?.filter(({ isActive }) => isActive) ?? [];
  }

  #active(): Download[] {
    return [...this.#downloads.values()].filter(({ isActive }) => isActive);
  }

  /** Returns a running download if it brings the requested version to the requested destination. */
  async #requireJoinable(existing: Download, request: Request): Promise<Download> {
    const { record } = existing;
    if (!(await fetchesRequested(this.#context.ports, record, request))) {
      throw new MtError(
        'ALREADY_DOWNLOADED',
        `Version ${record.version} of "${record.fileName}" is being downloaded to "${record.destination}"`,
        withCommand(
          'Let it finish, or end it: ',
          `mt cancel_download ${record.groupId} ${fileArgument(record.fileName)}`,
        ),
      );
    }
    if (!(await resolvesToDestination(request, record))) {
      throw new MtError(
        'ALREADY_DOWNLOADED',
        `"${record.fileName}" is already being downloaded to "${record.destination}"`,
        withCommand('Wait until it is complete, or cancel it with ', 'mt cancel_download', '.'),
      );
    }
    return existing;
  }

  /**
   * Refuses to download a file that is already here. With `update`, a copy in another place does not count.
   * @throws MtError ALREADY_DOWNLOADED, unless the file was moved or edited since the last check.
   */
  async #refuseShared(file: FileRef, request: DownloadRequest): Promise<void> {
    const { shares } = this.#context.ports;
    const share = shares.find(file);
    if (!share || request.force) return;
    await requireAnswer(share.path);
    const found = await compareShare(share);
    if (found !== 'intact') return shares.reportChanged(file, found, share.manifestHash);
    if (request.update && !(await resolvesToDestination(request, { ...file, destination: share.path }))) return;
    throw new MtError(
      'ALREADY_DOWNLOADED',
      `You already have "${file.fileName}" from ${file.groupId}: it is at "${share.path}"`,
      withCommand('To download it again, add ', '--force', '.'),
    );
  }

  /** Waits for the outcome and reports progress. The download continues if the caller leaves. */
  #follow(download: Download, { signal, onProgress }: DownloadCallOptions): Promise<DownloadResult> {
    return new Promise((resolve, reject) => {
      const beganMs = performance.now();
      const settle = (outcome: DownloadOutcome): void => {
        clearInterval(timer);
        download.events.off('end', settle);
        signal.removeEventListener('abort', onAbort);
        onProgress(download.row());
        if ('error' in outcome) reject(outcome.error);
        else resolve(downloadResultOf(download, outcome.warning));
      };
      const onAbort = (): void =>
        settle({ error: new MtError('CANCELLED', 'The command was cancelled, but the download continues') });
      download.events.on('end', settle);

      let ticks = 0;
      const timer = setInterval(() => {
        const isQuiet = ticks++ % (WAITING_PROGRESS_MS / PROGRESS_MS) > 0 && download.reason() === AWAITING_TURN;
        if (!isQuiet) onProgress(download.row());
        const sinceMs = download.sourcelessSinceMs;
        if (sinceMs === null || download.record.phase === 'paused') return;
        if (performance.now() - Math.max(sinceMs, beganMs) < SOURCELESS_MS_MAX) return;
        settle({ error: noSourceError(download.record.fileName, download.reason()) });
      }, PROGRESS_MS);

      signal.addEventListener('abort', onAbort, { once: true });
      if (signal.aborted) return onAbort();
      onProgress(download.row());
      // The download may have ended before this caller began to wait.
      const { phase, reasonCode, reason } = download.record;
      const code = reasonCode === 'INTEGRITY' ? reasonCode : 'INTERNAL';
      if (phase === 'complete') settle({ warning: null });
      else if (phase === 'failed') settle({ error: new MtError(code, reason ?? 'The download failed') });
      else if (this.#context.ports.identity.userId() !== download.record.userId) settle({ error: notLoggedIn() });
    });
  }
}
