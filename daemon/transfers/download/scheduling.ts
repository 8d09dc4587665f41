// How downloads wait for the daemon's queue. A download opens its files only once it is admitted.
//
//   new ──▶ batched ──▶ queued ──▶ admitted ──▶ parked ──▶ new
//
// Only small bulk downloads are batched. A few downloads without a source stay open, and notice a seeder at once. All
// others are parked: they are closed, and take turns to query the trackers.

import { backoffMs } from '../../../codec/backoff.ts';
import { hasCause } from '../../../codec/causes/causes.ts';
import { FairQueue } from '../../../codec/service/fair-queue.ts';
import { sameBytes } from '../../base/system/same-bytes.ts';
import type { DataPlanePorts, LocatedFile } from '../../network/flow/ports.ts';
import type { SourceTally } from '../../network/flow/source-tally.ts';
import type { Activity } from '../../queue/activity.ts';
import { FEW_FILES_MAX, SMALL_FETCH_BYTES_MAX, type Turn } from '../../queue/queue.ts';
import type { DownloadRecord } from '../../storage/database/download-table.ts';
import { AWAITING_TURN, nobodyOnline, type StallReason } from '../fetch/reasons.ts';
import { swarmRequestOf } from './record.ts';
import { fitsBatch, type SmallDownload, SmallDownloads, type Transfers } from './small-downloads.ts';

/** The downloads that stay open without a slot: those without a source or halted by an error, and those that finish. */
const OPEN_MAX = { idle: 8, finishing: 16 };
const POLL_BACKOFF = { minMs: 2_000, maxMs: 20_000 };
const LOCATES_AT_ONCE = 16;
const LOCATE_MS_MAX = 3_000;

/** What the downloads of one daemon share. */
export class Scheduler {
  readonly ports: DataPlanePorts;
  readonly transfers: Transfers;
  readonly small: SmallDownloads;
  readonly locates = new FairQueue({ total: LOCATES_AT_ONCE, each: LOCATES_AT_ONCE });
  readonly interactive = new Set<Admission>();
  readonly idle = new Set<Admission>();
  readonly finishing = new Set<Admission>();
  /** When each is due, by performance.now(); null while it is being tried. The longest parked comes first. */
  readonly parked = new Map<Admission, number | null>();
  /** The lanes that have had a poll in this round. */
  readonly #polledLanes = new Set<string>();

  constructor(ports: DataPlanePorts, transfers: Transfers) {
    this.ports = ports;
    this.transfers = transfers;
    this.small = new SmallDownloads(transfers);
  }

  /** Lets one parked download query the trackers, so that their load does not grow with the number of downloads. */
  poll(): void {
    const nowMs = performance.now();
    const due = [...this.parked]
      .filter(([, dueMs]) => dueMs !== null && dueMs <= nowMs)
      .map(([admission]) => admission);

    // Lanes take turns, or a thousand files of an absent publisher would delay another's file by minutes.
    const unpolled = due.find(({ lane }) => !this.#polledLanes.has(lane));
    if (!unpolled) this.#polledLanes.clear();
    const next = unpolled ?? due[0];
    if (!next) return;
    this.#polledLanes.add(next.lane);
    next.unpark();
  }
}

interface Applicant {
  readonly tally: SourceTally;
  record(): DownloadRecord;
  /** Makes the download call `request` again. */
  wake(): void;
  /** Stores a batch's content in the part file. @returns whether it did. */
  fill(bytes: Uint8Array): Promise<boolean>;
}

/** One download's way through the queue. */
export class Admission {
  /** It was requested together with many others. */
  isBulk = false;
  /** Why the trackers listed no source at the last query; null if they listed one, or did not respond. */
  aloneReason: StallReason | null = null;
  /** Why it was parked, until there is a sign of a source. */
  stall: StallReason | null = null;
  readonly #scheduler: Scheduler;
  readonly #applicant: Applicant;
  #turn: Turn | null = null;
  #batched: SmallDownload | null = null;
  #locating: AbortController | null = null;
  #parkCount = 0;

  constructor(scheduler: Scheduler, applicant: Applicant) {
    this.#scheduler = scheduler;
    this.#applicant = applicant;
  }

  get isWaiting(): boolean {
    return this.#batched !== null || this.#locating !== null || this.#turn?.place === 'waiting';
  }

  /** Why the closed download does not run, or null. */
  get reason(): StallReason | null {
    return this.stall ?? (this.isWaiting ? AWAITING_TURN : null);
  }

  get lane(): string {
    const { groupId, publisher, peer } = this.#applicant.record();
    return `${groupId} ${publisher} downloads ${peer ?? ''}`;
  }

  /**
   * Enters the queue, unless the download is in it.
   * @param located a recent response of the trackers.
   * @returns whether the download may open its files. Otherwise it is woken later.
   */
  request(located: LocatedFile | null): boolean {
    if (!this.#turn && !this.isWaiting) {
      const { interactive, parked } = this.#scheduler;
      if (parked.has(this)) parked.set(this, null);
      this.isBulk ||= interactive.size >= 2 * FEW_FILES_MAX;
      const isHalted = this.#applicant.record().phase !== 'downloading';
      if (!located && !isHalted && (this.isBulk || this.stall)) void this.#locate();
      else this.#enter(located);
    }
    return this.#turn !== null && !this.isWaiting;
  }

  report(activity: Activity): void {
    this.#turn?.report(activity);
  }

  /** Frees the slot of a download that cannot go on. @returns false if too many such are open, so it must close. */
  idle(): boolean {
    const { idle, interactive } = this.#scheduler;
    if (!idle.has(this) && idle.size >= OPEN_MAX.idle) return false;
    idle.add(this);
    interactive.delete(this);
    this.report('sourceless');
    return true;
  }

  /** Notes that the download has a source. If it had none before, its publisher's other files are tried too. */
  onSource(): void {
    const { idle, parked } = this.#scheduler;
    if (!idle.delete(this) && this.#parkCount === 0) return;
    this.report('transferring');
    const lane = this.lane;
    for (const admission of [this, ...parked.keys()]) {
      if (admission.lane !== lane) continue;
      admission.stall = null;
      admission.#parkCount = 0;
      admission.unpark();
      parked.delete(admission);
    }
  }

  /** Frees the slot of a download that has all its pieces, unless too many wait for the disk or the trackers. */
  onWhole(): void {
    const { finishing } = this.#scheduler;
    this.onSource();
    if (finishing.size >= OPEN_MAX.finishing) return;
    this.leave();
    finishing.add(this);
  }

  park(stall: StallReason): void {
    this.leave();
    this.stall = stall;
    this.#scheduler.parked.set(this, performance.now() + backoffMs(POLL_BACKOFF, this.#parkCount++));
  }

  unpark(): void {
    const { parked } = this.#scheduler;
    if (!parked.get(this)) return;
    parked.set(this, null);
    this.#applicant.wake();
  }

  /** Releases everything that the download holds or waits for. */
  leave(): void {
    const { small, interactive, idle, finishing, parked } = this.#scheduler;
    for (const members of [interactive, idle, finishing, parked]) members.delete(this);
    if (this.#batched) small.delete(this.lane, this.#batched);
    this.#locating?.abort();
    this.#turn?.end();
    this.#batched = null;
    this.#locating = null;
    this.#turn = null;
    this.stall = null;
  }

  /** Queries the trackers without a slot. The swarm reports their errors. */
  async #locate(): Promise<void> {
    const { ports, locates } = this.#scheduler;
    const { versionRef } = swarmRequestOf(this.#applicant.record(), '', this.#applicant.tally);
    this.#locating = new AbortController();
    const { signal } = this.#locating;
    const query = async (): Promise<LocatedFile | null> =>
      ports.trackers.connectionError()
        ? null
        : await ports.trackers.locateFile(versionRef, { signal, timeoutMs: LOCATE_MS_MAX });
    const located = await locates.run(this.lane, query, signal).catch(() => null);
    if (signal.aborted) return;

    this.#locating = null;
    this.#enter(located);
    if (this.#turn && !this.isWaiting) this.#applicant.wake();
  }

  #enter(located: LocatedFile | null): void {
    const { identity, copies } = this.#scheduler.ports;
    const record = this.#applicant.record();
    const isCurrent = located !== null && sameBytes(located.file.manifest_hash, record.manifestHash);
    const hasPeer = located?.peers.some(
      ({ fingerprint, user_id }) => fingerprint !== identity.fingerprint && user_id === (record.peer ?? user_id),
    );
    if (hasPeer && (this.aloneReason || hasCause(this.stall, 'offline'))) this.stall = null;
    this.aloneReason = isCurrent && !hasPeer ? nobodyOnline(record.peer, located?.changed_holder) : null;

    // Even without a source it opens once, because this computer may have the content.
    if (this.aloneReason && this.stall) this.park(this.aloneReason);
    else if (this.aloneReason) this.#enqueue('alone');
    else if (this.isBulk && isCurrent && fitsBatch(record) && !copies.has(record, 'own')) this.#joinBatch(record);
    else this.#enqueue(record.sizeBytes > SMALL_FETCH_BYTES_MAX ? 'long' : 'short');
  }

  #joinBatch(record: DownloadRecord): void {
    const deliver = async (bytes: Uint8Array | null): Promise<void> => {
      const isFilled = bytes !== null && this.#batched === batched && (await this.#applicant.fill(bytes));
      if (this.#batched !== batched) return;
      this.#batched = null;
      if (isFilled) this.onSource();
      this.#enqueue(isFilled ? 'filled' : 'short');
      if (!this.isWaiting) this.#applicant.wake();
    };
    const batched = { record, deliver, tally: this.#applicant.tally };
    this.#batched = batched;
    this.#scheduler.small.add(this.lane, batched);
  }

  /** Requests a turn. Each kind has its own lane, so that quick work does not wait for a long transfer. */
  #enqueue(kind: 'alone' | 'filled' | 'short' | 'long'): void {
    const { transfers, interactive } = this.#scheduler;
    const turn = transfers.queue.request({
      priority: this.isBulk ? 'bulk' : 'interactive',
      lane: `${this.lane} ${kind}`,
      sizeBytes: this.#applicant.record().sizeBytes,
    });
    this.#turn = turn;
    if (!this.isBulk) interactive.add(this);
    if (this.isWaiting) void turn.ready.then(() => this.#turn === turn && this.#applicant.wake());
  }
}
