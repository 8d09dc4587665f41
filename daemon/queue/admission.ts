// The stages of a user's download, which outlives its command and waits for a source. It opens its files only once it
// is admitted.
//
//   closed ──▶ locating ──▶ batched ──▶ queued ──▶ admitted ──▶ closed, or parked and then locating
//
// Small downloads are batched if they are bulk, or part of a series. A few downloads without a source stay open, and
// notice a seeder at once. All others are parked: they are closed, and take turns to query the trackers.

import { backoffMs } from '../../codec/backoff.ts';
import { hasCause } from '../../codec/causes/causes.ts';
import type { Reason } from '../../codec/errors.ts';
import type { Activity } from './activity.ts';
import { FEW_FILES_MAX, type FetchQueue, type Job, type Priority, type Want } from './queue.ts';

/** The downloads that stay open without a slot: those without a source or halted by an error, and those that finish. */
const OPEN_MAX = { idle: 8, finishing: 16 };
const POLL_BACKOFF = { minMs: 2_000, maxMs: 20_000 };
/** Larger downloads are paced, in a lane for each factor of 8, so that none waits for a much larger one. */
const UNPACED_BYTES_MAX = 256 * 1024;

/** What the trackers have said about a download. */
export interface Finding<Stall> {
  readonly hasPeer: boolean;
  /** Why they list no source, or null. */
  readonly aloneReason: Stall | null;
  /** It follows many other downloads, so a connection for batches will serve more than one file. */
  readonly isInSeries?: boolean;
  fitsBatch(): boolean;
}

/** The download, which does all I/O. */
export interface Applicant<Stall> {
  describe(): { readonly lane: string; readonly sizeBytes: number; readonly isHalted: boolean };
  /** Queries the trackers. @returns null if they did not respond. */
  locate(): Promise<Finding<Stall> | null>;
  /** Has a batch fill the part file. @returns the function that withdraws it. */
  joinBatch(onEnd: (isFilled: boolean) => void, priority: Priority): () => void;
  /** Makes the download call `request` again. */
  wake(): void;
}

/** What the downloads of one daemon share. */
export class Admissions {
  readonly interactive = new Set<Admission>();
  readonly idle = new Set<Admission>();
  readonly finishing = new Set<Admission>();
  /** When each is due; null while it is being tried. The longest parked comes first. */
  readonly parked = new Map<Admission, number | null>();
  /** The queue in which a download waits at each stage. */
  readonly queues: Readonly<Record<'locating' | 'queued', FetchQueue>>;
  /** The lanes that have had a poll in this round. */
  readonly #polledLanes = new Set<string>();

  constructor({ queue, queries }: Record<'queue' | 'queries', FetchQueue>) {
    this.queues = { locating: queries, queued: queue };
  }

  /** Lets one parked download query the trackers, so that their load does not grow with the number of downloads. */
  poll(): void {
    const nowMs = this.queues.queued.nowMs();
    const due = [...this.parked].flatMap(([admission, dueMs]) => (dueMs !== null && dueMs <= nowMs ? admission : []));

    // Lanes take turns, or a thousand files of an absent publisher would delay another's file by minutes.
    const unpolled = due.find(({ lane }) => !this.#polledLanes.has(lane));
    if (!unpolled) this.#polledLanes.clear();
    const next = unpolled ?? due[0];
    if (!next) return;
    this.#polledLanes.add(next.lane);
    next.unpark();
  }
}

export class Admission<Stall extends Reason = Reason> {
  stage: 'closed' | 'locating' | 'batched' | 'queued' | 'admitted' | 'parked' = 'closed';
  /** It was requested together with many others. */
  isBulk = false;
  /** Why the trackers listed no source at the last query; null if they listed one, or did not respond. */
  aloneReason: Stall | null = null;
  /** Why it was parked, until there is a sign of a source. */
  stall: Stall | null = null;
  readonly #all: Admissions;
  readonly #applicant: Applicant<Stall>;
  #job: Job | null = null;
  /** Ends the current wait. */
  #withdraw: (() => void) | null = null;
  #parkCount = 0;

  constructor(all: Admissions, applicant: Applicant<Stall>) {
    this.#all = all;
    this.#applicant = applicant;
  }

  get isWaiting(): boolean {
    return this.stage === 'locating' || this.stage === 'batched' || this.stage === 'queued';
  }

  get lane(): string {
    return this.#applicant.describe().lane;
  }

  /**
   * Enters the queue, unless the download is in it.
   * @param finding a recent one.
   * @returns whether the download may open its files. Otherwise it is woken later.
   */
  request(finding: Finding<Stall> | null): boolean {
    if (this.stage === 'closed' || this.stage === 'parked') {
      const { interactive, parked } = this.#all;
      if (parked.has(this)) parked.set(this, null);
      this.isBulk ||= interactive.size >= 2 * FEW_FILES_MAX;
      if (!finding && !this.#applicant.describe().isHalted && (this.isBulk || this.stall)) this.#locate();
      else this.#enter(finding);
    }
    return this.stage === 'admitted';
  }

  report(activity: Activity): void {
    this.#job?.report(activity);
  }

  /** Frees the slot of a download that cannot go on. @returns false if too many such are open, so it must close. */
  idle(): boolean {
    const { idle, interactive } = this.#all;
    if (!idle.has(this) && idle.size >= OPEN_MAX.idle) return false;
    idle.add(this);
    interactive.delete(this);
    this.report('sourceless');
    return true;
  }

  /** Notes that the download has a source. If it had none before, its publisher's other files are tried too. */
  onSource(): void {
    const { idle, parked } = this.#all;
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
    const { finishing } = this.#all;
    this.onSource();
    if (finishing.size >= OPEN_MAX.finishing) return;
    this.#job?.end('complete');
    this.leave();
    finishing.add(this);
  }

  park(stall: Stall): void {
    this.leave();
    this.stage = 'parked';
    this.stall = stall;
    this.#all.parked.set(this, this.#all.queues.queued.nowMs() + backoffMs(POLL_BACKOFF, this.#parkCount++));
  }

  unpark(): void {
    const { parked } = this.#all;
    if (!parked.get(this)) return;
    parked.set(this, null);
    this.#applicant.wake();
  }

  /** Releases everything that the download holds or waits for. */
  leave(): void {
    const { interactive, idle, finishing, parked } = this.#all;
    for (const members of [interactive, idle, finishing, parked]) members.delete(this);
    this.#withdraw?.();
    this.#job?.end();
    this.#withdraw = null;
    this.#job = null;
    this.stage = 'closed';
    this.stall = null;
  }

  /** Queries the trackers without a slot. The swarm reports their errors. */
  #locate(): void {
    const start = async (job: Job): Promise<void> => {
      const wait = this.#withdraw;
      const finding = await this.#applicant.locate();
      job.end();
      if (this.#withdraw !== wait) return;
      this.#enter(finding);
      if (this.stage === 'admitted') this.#applicant.wake();
    };
    this.#wait('locating', { priority: 'bulk', lane: `${this.lane} queries`, sizeBytes: 0, start });
  }

  #enter(finding: Finding<Stall> | null): void {
    if (finding?.hasPeer && (this.aloneReason || hasCause(this.stall, 'offline'))) this.stall = null;
    this.aloneReason = finding?.aloneReason ?? null;

    // Even without a source it opens once, because this computer may have the content.
    if (this.aloneReason && this.stall) this.park(this.aloneReason);
    else if (this.aloneReason) this.#enqueue('alone');
    else if ((this.isBulk || finding?.isInSeries) && finding?.fitsBatch()) this.#joinBatch();
    else this.#enqueue('swarm');
  }

  #joinBatch(): void {
    this.stage = 'batched';
    const onEnd = (isFilled: boolean): void => {
      if (isFilled) this.onSource();
      this.#enqueue(isFilled ? 'filled' : 'swarm');
      if (this.stage === 'admitted') this.#applicant.wake();
    };
    this.#withdraw = this.#applicant.joinBatch(onEnd, this.#priority);
  }

  get #priority(): Priority {
    return this.isBulk ? 'bulk' : 'interactive';
  }

  /** Requests a turn. Each kind has its own lane, so that quick work does not wait for a long transfer. */
  #enqueue(kind: 'alone' | 'filled' | 'swarm'): void {
    const { lane, sizeBytes } = this.#applicant.describe();
    const isPaced = kind === 'swarm' && sizeBytes > UNPACED_BYTES_MAX;
    if (!this.isBulk) this.#all.interactive.add(this);
    let hasWaited = false;
    this.#wait('queued', {
      priority: this.#priority,
      lane: `${lane} ${isPaced ? Math.ceil(Math.log2(sizeBytes / UNPACED_BYTES_MAX) / 3) : kind}`,
      pace: isPaced ? 'paced' : 'free',
      sizeBytes,
      start: (job) => {
        this.#job = job;
        this.stage = 'admitted';
        if (hasWaited) this.#applicant.wake();
      },
    });
    hasWaited = true;
  }

  #wait(stage: 'locating' | 'queued', want: Want): void {
    this.stage = stage;
    this.#withdraw = () => this.#all.queues[stage].remove(want);
    this.#all.queues[stage].add([want]);
  }
}
