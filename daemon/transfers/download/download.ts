// The state machine of one download. Its record and resume map survive a crash, and everything else is rebuilt from
// them.
//
//   running ⇄ halted (by the user, a disk, logout) ──▶ finishing ──▶ complete        failed: nothing is left behind
//
// A halt caused by the disk, or by the file's removal from its group, is retried automatically. A user's pause is not.

import { EventEmitter } from 'node:events';
import { rm } from 'node:fs/promises';
import { hasCause } from '../../../codec/causes/causes.ts';
import type { DownloadRow } from '../../../codec/control/control-api.ts';
import { isMtError, MtError, toMtError } from '../../../codec/errors.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { fileError, isErrno } from '../../base/system/disk-error.ts';
import { diskAnswers, requireAnswer } from '../../base/system/network-disks.ts';
import type { LocatedFile } from '../../network/flow/ports.ts';
import { SourceTally } from '../../network/flow/source-tally.ts';
import type { Admission } from '../../queue/admission.ts';
import { SMALL_FETCH_BYTES_MAX } from '../../queue/queue.ts';
import type { DownloadRecord, Placement } from '../../storage/database/download-table.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import type { PieceFile } from '../../storage/disk/piece-file.ts';
import { removePart } from '../fetch/directory.ts';
import { restorePart } from '../fetch/part-file.ts';
import { AWAITING_TURN, type StallReason } from '../fetch/reasons.ts';
import { retractPartial } from '../fetch/retract.ts';
import { requireSpace } from '../fetch/space.ts';
import { OpenDownload } from '../fetch/swarm/open-download.ts';
import { isDirectory, spaceToUnpack } from '../fetch/swarm/packed-tree.ts';
import { downloadRow } from '../fetch/swarm/row.ts';
import type { DownloadContext } from './context.ts';
import { flushFinished, recheckAndFlush } from './durability.ts';
import { finishWhole, giveFinalName, hadFinalName, shareOf, shareOfResumed } from './finish.ts';
import { discardStaging, referencedContentOf } from './finish-tree.ts';
import { newerVersion, switchToNewerVersion } from './newer-version.ts';
import { chooseBasis } from './placement.ts';
import { locateSuccessor, locateWithdrawn, mayBeForeignPart, swarmRequestOf } from './record.ts';
import { restoreOldVersion } from './replace.ts';
import { LONG_PAUSE_MS_MAX, RetryTimer } from './retry.ts';
import { fillPart, type Scheduler } from './scheduling.ts';
import { DownloadState } from './state.ts';

/** A download keeps its slot for this long without a source, which a peer may need to list its pieces. */
const SOURCELESS_GRACE_MS = 1_000;
/** A download that was parked announces itself only after this long, since it may be parked again. */
const RETRY_ANNOUNCE_MS = 30_000;
/** A small file does so only after this long: it is usually complete by then, and an announcement is a log entry. */
const SMALL_ANNOUNCE_MS = 1_000;

export type DownloadOutcome = { readonly warning: string | null } | { readonly error: MtError };

export type ScheduledContext = DownloadContext & { readonly scheduler: Scheduler };

export class Download {
  readonly state: DownloadState;
  open: OpenDownload | null = null;
  readonly #context: ScheduledContext;
  readonly #admission: Admission<StallReason>;
  /** Set after a disk error: open descriptors may stay dead when the disk returns. */
  #mustReopen = false;
  /** The user has asked to continue even if the part file is missing or was replaced. */
  #takesAnything = false;
  /** The verified bytes, reported while the download is not open. */
  #bytesKnown: number;
  readonly #retry = new RetryTimer(() => this.#then(() => (this.isActive ? this.#run() : this.#flushLate())));
  /** Serialises opening, finishing and closing. */
  #work: Promise<void> = Promise.resolve();
  #flushing: Promise<void> | null = null;
  #isStopped = true;
  /** Aborted to stop searching the basis. */
  #opening = new AbortController();
  #located: LocatedFile | null;
  /** Since when no connected peer has a missing piece, by performance.now(); null while one does. */
  sourcelessSinceMs: number | null = null;
  /** When it last had a source or was connecting, by performance.now(). */
  #hopefulAtMs = 0;
  /** Whether this computer had the content when the download last lacked a source. */
  #hadLocalCopy = false;
  /** Emits `end` when the download completes, fails, or is paused by anything but the user. */
  readonly events = new EventEmitter<{ end: [DownloadOutcome] }>().setMaxListeners(0);
  readonly tally = new SourceTally();

  /**
   * @param bytesKnown the verified bytes according to the resume map.
   * @param located the trackers' response, if the caller already has one.
   */
  constructor(context: ScheduledContext, record: DownloadRecord, bytesKnown: number, located: LocatedFile | null) {
    this.#context = context;
    this.state = new DownloadState(context, record);
    this.#bytesKnown = bytesKnown;
    this.#located = located;
    this.#admission = context.scheduler.admissionOf({
      record: () => this.record,
      wake: () => this.#then(() => this.#run()),
      fill: (bytes) => this.#fill(bytes),
      tally: this.tally,
    });
  }

  get record(): DownloadRecord {
    return this.state.record;
  }

  /** Whether it is neither complete nor failed. */
  get isActive(): boolean {
    return this.state.isActive;
  }

  /** Continues from the state in the record. @param isBulk it starts together with many others. */
  start({ isBulk }: { isBulk: boolean }): void {
    if (!this.#isStopped) return;
    this.#admission.isBulk = isBulk;
    this.#isStopped = false;
    const { phase, settled } = this.record;
    if (this.isActive) this.#context.resources.disk.at(this.record.partPath).warmUp(this.record.sizeBytes);
    this.#then(() => (phase === 'complete' && !settled ? this.#flushLate() : this.#run()));
  }

  /** Closes everything and keeps the record, for a logout or shutdown. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#leave();
    this.events.emit('end', { error: new MtError('NOT_LOGGED_IN', 'It continues when its user logs in here again') });
    this.#then(() => this.#close());
    await this.#work;
    await this.#flushing;
  }

  /** Pauses on the user's command, and resolves once its files are closed. Verified pieces are kept. */
  async pause(): Promise<void> {
    const { phase } = this.record;
    if (phase !== 'downloading' && phase !== 'paused') return;
    this.#halt({ reasonCode: null, reason: null });
    this.#then(() => this.#release());
    await this.#work;
  }

  /** Takes over the verdict of a caller that has examined the destination since this download began. */
  setPlacement(placement: Placement): void {
    this.state.change({ force: false, placement: { ...this.record.placement, ...placement } });
  }

  /** Resumes at once, whatever paused it. */
  resume(force = this.record.force): void {
    this.#admission.unpark();
    if (this.record.phase !== 'paused') return;
    this.state.change({ force, phase: this.state.isHalted ? 'paused' : 'downloading' });
    this.#retry.reset();
    this.#then(() => this.#run());
  }

  /** Resumes on the user's command, even if the part file is missing or was replaced. */
  forceResume(): void {
    this.#takesAnything = this.state.isHalted && this.record.reasonCode === 'PATH_NOT_FOUND';
    if (this.#takesAnything) this.#then(() => this.#run());
    else this.resume();
  }

  /** Stops fetching at once. `cancel` must follow. */
  abort(): void {
    this.#isStopped = true;
    if (!this.isActive) return;
    this.#leave();
    this.events.emit('end', { error: new MtError('CANCELLED', 'The download was cancelled') });
  }

  /** Cancels the download and deletes what was fetched. A finished file is kept. */
  async cancel(): Promise<void> {
    this.abort();
    if (this.isActive) this.#then(() => this.#discard());
    await this.#work;
    await this.#flushing;
  }

  /** Pauses because the trackers no longer offer the file to this user. Fetched pieces are kept. */
  withdraw(error: MtError): void {
    this.#onError(error);
    if (this.isActive) this.#admission.leave();
    this.#then(() => this.#close());
  }

  /** Fails the download permanently: records the reason and deletes its files. */
  #fail(error: MtError): void {
    if (!this.isActive) return;
    this.state.logError(error);
    this.state.change({ phase: 'failed', reasonCode: error.code, reason: error.message });
    this.#leave();
    // Waiters are notified after the cleanup.
    this.#then(() => this.#discard().finally(() => this.events.emit('end', { error })));
  }

  row(): DownloadRow {
    return downloadRow(this.record, {
      open: this.open,
      bytesKnown: this.#bytesKnown,
      reason: this.reason(),
      newerVersion: newerVersion(this.record, this.#context.ports.shares),
      tally: this.tally,
    });
  }

  /** Updates `sourcelessSinceMs`, and frees the slot of a download without a source. */
  noteSources(): void {
    const open = this.open;
    const admission = this.#admission;
    const nowMs = performance.now();
    // Waiting for a turn needs no source, and neither does searching a large basis, which takes minutes.
    const lacksSource = open?.isConnected
      ? open.swarm.stats.sources === 0 && !open.isFollowing
      : admission.isWaiting && admission.aloneReason !== null;
    // The time of a parked download runs on during its next attempts.
    const isStalled = lacksSource || admission.stall !== null;
    this.sourcelessSinceMs =
      isStalled && this.record.phase === 'downloading' ? (this.sourcelessSinceMs ?? nowMs) : null;
    if (!open?.isConnected) return;

    if (open.swarm.stats.sources > 0) admission.onSource();
    if (!lacksSource) admission.report(open.isFollowing ? 'following' : 'transferring');
    if (!lacksSource || (open.isConnecting && hasCause(open.stallReason(), 'connecting'))) this.#hopefulAtMs = nowMs;
    const stall = nowMs - this.#hopefulAtMs > SOURCELESS_GRACE_MS && open.stallReason();
    if (stall && !admission.idle()) this.#park(stall);
    else if (stall && this.#hasNewLocalCopy()) {
      // Until it starts again, peers get this download's few pieces instead of that copy.
      this.#mustReopen = true;
      this.#then(() => this.#run());
    }
  }

  /** Reports whether a local copy of the content has appeared since the last call, as when its disk returns. */
  #hasNewLocalCopy(): boolean {
    const hadCopy = this.#hadLocalCopy;
    this.#hadLocalCopy = this.#context.ports.copies.has(this.record, 'own');
    return this.#hadLocalCopy && !hadCopy;
  }

  /** Returns why the download is stalled, or null. */
  reason(): StallReason | null {
    const { phase, reason, reasonCode, userId } = this.record;
    if (reason !== null) return { code: reasonCode ?? 'INTERNAL', message: reason };
    if (phase !== 'downloading') return null;
    if (this.#isStopped) return { code: 'NOT_LOGGED_IN', message: `${userId} is not logged in here` };
    if (this.open?.isConnected) return this.open.stallReason();
    return this.#admission.stall ?? (this.#admission.isWaiting ? AWAITING_TURN : null);
  }

  /** Whether it is running, or will run again by itself. */
  get isDue(): boolean {
    return !this.#isStopped && this.isActive && !this.state.isPausedByUser;
  }

  /** Advances the download from its recorded state. A step that is blocked throws, and is retried (#onError). */
  async #run(): Promise<void> {
    if (!this.isDue) return;
    if (this.state.isWithdrawn) {
      this.#located = await locateWithdrawn(this.#context.ports.trackers, this.record);
      this.state.clearPause();
    }
    if (!this.isDue || !this.#isAdmitted()) {
      // The trackers' response will be out of date.
      this.#located = null;
      return;
    }

    await requireAnswer(this.record.partPath);
    const takesAnything = this.#takesAnything;
    this.#takesAnything = false;
    if (this.record.phase === 'finishing') await restoreOldVersion(this.record);
    if (await hadFinalName(this.record)) {
      await giveFinalName(this.record, null);
      return await this.#conclude(await shareOfResumed(this.record));
    }

    if (this.open?.file.hasFailedFlush) this.#mustReopen = true;
    if (this.open && (this.#mustReopen || !(await this.open.isInPlace()))) await this.#closeIfLost(this.open);
    this.open ??= await this.#openFile(takesAnything);
    await this.open.requireNames();
    if (this.open.isWhole) {
      const newer = !this.#located && (await locateSuccessor(this.#context.ports.trackers, this.record));
      return await (newer ? this.#follow(newer) : this.#finish());
    }
    const toCome = (await this.open.unallocatedBytes()) + spaceToUnpack(this.record, this.open.references);
    await requireSpace(this.record.partPath, toCome);
    // A pause may have ended the turn meanwhile.
    if (this.isDue && !this.open.isConnected && this.#isAdmitted()) this.#connect(this.open);
  }

  /** Enters the queue, unless it is in it. A download that must wait is woken later. */
  #isAdmitted(): boolean {
    if (this.#admission.stage === 'parked' && this.#hasNewLocalCopy()) this.#admission.stall = null;
    return this.#admission.request(this.#context.scheduler.findingOf(this.record, this.#located));
  }

  #connect(open: OpenDownload): void {
    const located = this.#located;
    this.#located = null;
    this.state.clearPause();
    this.#hopefulAtMs = performance.now();
    const { aloneReason, stall } = this.#admission;
    const isBrief = !aloneReason && this.record.sizeBytes <= SMALL_FILE_BYTES_MAX;
    const firstAnnounceMs = isBrief ? SMALL_ANNOUNCE_MS : 0;
    if (aloneReason && !this.#admission.idle()) this.#park(aloneReason);
    else open.connect(located, stall ? RETRY_ANNOUNCE_MS : firstAnnounceMs);
  }

  #park(stall: StallReason): void {
    this.#disconnect();
    this.#admission.park(stall);
    this.#then(() => this.#release());
  }

  /** Stores a content that a batch has brought. After a failure, opening the part file reports what is wrong. */
  async #fill(bytes: Uint8Array): Promise<boolean> {
    let isFilled = false;
    this.#then(async () => {
      const inode = this.isDue && !this.open ? await fillPart(this.record, bytes).catch(() => null) : null;
      if (inode === null) return;
      isFilled = true;
      if (!isDirectory(this.record)) this.state.change({ inode });
      await rm(this.#context.mapPath(this.record), { force: true });
      this.state.noteFetched(bytes.length);
    });
    await this.#work;
    return isFilled;
  }

  async #openFile(takesAnything: boolean): Promise<OpenDownload> {
    const { ports, mapPath } = this.#context;
    this.#opening = new AbortController();
    if (!this.isDue) this.#opening.abort();
    const events = {
      takesAnything,
      onOpened: (file: PieceFile) => this.state.noteFile(file),
      onFound: (bytesVerified: number) => {
        if (bytesVerified > this.#bytesKnown) this.#admission.stall = null;
        this.#bytesKnown = Math.max(this.#bytesKnown, bytesVerified);
      },
      onTreeDocument: () => this.#then(async () => this.open?.requireNames()),
      onWhole: () => this.#then(() => this.#finish()),
      onDiskError: (error: MtError) => this.#onError(error),
      onReplaced: (located: LocatedFile) => this.#then(() => this.#follow(located)),
      onRefused: (error: MtError) => this.withdraw(error),
    };

    const open = await OpenDownload.open(
      this.#context,
      swarmRequestOf(this.record, mapPath(this.record), this.tally),
      this.state.manifest,
      events,
      {
        signal: this.#opening.signal,
        located: this.#located,
        basis: await chooseBasis(this.record, ports),
      },
    );
    this.#mustReopen = false;
    return open;
  }

  async #follow(located: LocatedFile): Promise<void> {
    if (!this.isDue) return;
    await this.#close();
    this.#admission.leave();
    this.state.changeContent(await switchToNewerVersion(this.#context, this.record, located));
    this.#located = located;
    await this.#run();
  }

  /** Closes a part file that is no longer at its path, or whose disk failed. A deleted one is recreated. */
  async #closeIfLost(open: OpenDownload): Promise<void> {
    const { partPath } = this.record;
    if (await restorePart(partPath, open.file))
      this.#context.log.warn({ file: partPath }, 'an unfinished file was deleted: it is back');
    await this.#close();
  }

  #disconnect(): void {
    this.#retry.cancel();
    this.#opening.abort();
    this.open?.disconnect();
  }

  /** Stops fetching, and leaves the queue. */
  #leave(): void {
    this.#disconnect();
    this.#admission.leave();
  }

  /** Closes a download that will continue later, and notifies the trackers that it is no source until then. */
  async #release(): Promise<void> {
    const open = this.open;
    if (!open) return;
    await this.#closeIfLost(open).finally(() => this.#close());
    if (open.isAnnounced) await retractPartial(this.#context, this.record, this.record.manifestHash);
  }

  #halt(why: { reasonCode: string | null; reason: string | null }): void {
    this.state.change({ phase: 'paused', ...why });
    this.#leave();
  }

  /** Pauses with the reason and schedules a retry, for transient disk or tracker errors. */
  #onError(error: MtError): void {
    this.#admission.leave();
    if (!this.isDue) return;
    const { reasonCode, reason } = this.record;
    if (reasonCode !== error.code) this.state.logError(error);
    if (!isMtError(error, 'DISK_FULL', 'DESTINATION_EXISTS')) this.#mustReopen = true;
    if (!this.state.isHalted || reason !== error.message) this.#halt({ reasonCode: error.code, reason: error.message });
    // Opening it again at each retry would hash its pieces again.
    if (this.open && !this.#admission.idle()) this.#then(() => this.#release());
    this.events.emit('end', { error });
    this.#retry.schedule(this.state.isWithdrawn ? LONG_PAUSE_MS_MAX : undefined);
  }

  async #finish(): Promise<void> {
    const open = this.open;
    if (!this.isDue || !open?.isWhole) return;
    this.#disconnect();
    if (!(await open.isInPlace())) return await this.#run();
    this.#admission.onWhole();
    const isCancelled = () => this.#isStopped || !this.isActive;
    const finished = await finishWhole(this.#context, this.state, open, isCancelled);
    if (finished === 'damaged') {
      const { partPath } = this.record;
      this.#context.log.warn({ file: partPath }, 'verified pieces changed on the disk; they are fetched again');
      this.state.change({ phase: 'downloading' });
      this.#admission.leave();
      await this.#close();
      return await this.#run();
    }
    if (finished !== 'cancelled') await this.#conclude(await shareOf(this.record, finished.index));
  }

  /** Registers the renamed file as a share. It is flushed while it is already being served. */
  async #conclude(share: ServableShare): Promise<void> {
    const { ports, serving } = this.#context;
    this.#context.destinations.putFile(share);
    const open = this.open;
    if (open?.references) await open.file.useReferences(await referencedContentOf(share));
    this.state.noteFetched(open?.bytesFetched ?? 0);
    this.open = null;
    // The share is recorded locally at once. The trackers may take longer.
    const isAwaited = !this.#admission.isBulk || this.events.listenerCount('end') > 0;
    const recorded = ports.shares.addDownloaded(share, this.state.standing, isAwaited);
    recorded.catch(() => {});
    if (open) serving.becomeShare(this.record, open.swarm, share);
    this.state.change({ phase: 'complete' });
    this.#context.scheduler.onComplete(this.record);
    if (open) this.#flushing = this.#flush(open, recorded);
    else this.#then(() => this.#flushLate());
    this.events.emit('end', { warning: await this.state.awaitShareRecorded(recorded) });
  }

  async #flush(open: OpenDownload, first: Promise<unknown>): Promise<void> {
    if (await flushFinished(this.#context, this.state, open.file, first)) this.state.change({ settled: true });
    else if (!this.#isStopped) this.#retry.schedule(LONG_PAUSE_MS_MAX);

    // The server would keep it open for some seconds, in which hundreds of such downloads can finish.
    const isOneOfMany = this.#admission.isBulk || this.record.sizeBytes <= SMALL_FETCH_BYTES_MAX;
    if (isOneOfMany && open.swarm.connectionCount === 0) await open.close().catch(() => {});
    if (!this.isActive) this.#admission.leave();
  }

  async #flushLate(): Promise<void> {
    this.#admission.leave();
    const isReachable = await diskAnswers(this.record.destination);
    const found = isReachable ? await recheckAndFlush(this.#context, this.state) : 'unsure';
    if (found === 'safe') this.state.change({ settled: true });
    if (found === 'unsure' && !this.#isStopped) this.#retry.schedule(LONG_PAUSE_MS_MAX);
    if (found !== 'damaged') return;
    this.state.change({ phase: 'downloading' });
    await this.#run();
  }

  async #close(): Promise<void> {
    const open = this.open;
    if (!open) return;
    this.#bytesKnown = open.swarm.stats.bytesVerified;
    this.state.noteFetched(open.bytesFetched);
    this.open = null;
    await open.close();
  }

  async #discard(): Promise<void> {
    const { ports, mapPath } = this.#context;
    await this.#close();
    const wasOpened = this.record.inode !== null || isDirectory(this.record);
    if (wasOpened) ports.shares.reportCancelled(this.record, this.record.manifestHash);
    if (!(await mayBeForeignPart(this.record))) await removePart(this.record);
    await discardStaging(this.record);
    await rm(mapPath(this.record), { force: true });
    this.#bytesKnown = 0;
  }

  #then(work: () => Promise<void>): void {
    this.#work = this.#work.then(work).catch((caught: unknown) => {
      const error = isErrno(caught) ? fileError(caught, this.record.partPath) : toMtError(caught);
      if (error.code === 'INTERNAL') this.#context.log.error({ err: caught }, 'a download failed unexpectedly');
      if (isMtError(error, 'INTEGRITY', 'INVALID_NAME', 'TOO_LARGE')) this.#fail(error);
      else this.#onError(error);
    });
  }
}
